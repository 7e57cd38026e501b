"""How etcd's servers are set up, and what their clients and operators may ask in a run."""

from __future__ import annotations

from attrs import field, frozen
from attrs.validators import deep_iterable, ge, in_

SUBJECTS = (
    "compaction",
    "defragmentation",
    "alarms",
    "auth",
    "members",
    "leader",
    "status",
    "users",
    "corruption",
)
"""What an operator can be busy with."""


@frozen
class ServerConfig:
    """What every server is started with.

    ``counts_leases``: seconds pass, and the leader revokes what has expired.
    ``checkpoint_interval``: seconds after which it tells the log what a lease has left; 0: never.
    ``works_behind``: to run a compaction and to open a snapshot are steps of their own.
    ``quota``: bytes that a database may have (``--quota-backend-bytes``); 0: any number.
    ``max_request_bytes``: bytes of keys and values that a write may have; 0: any number.
    ``slow_applies``: an apply loop often stands still for whole rounds of replication.
    """

    counts_leases: bool = False
    checkpoint_interval: int = field(default=0, validator=ge(0))
    works_behind: bool = False
    quota: int = field(default=0, validator=ge(0))
    max_request_bytes: int = field(default=0, validator=ge(0))
    slow_applies: bool = False


@frozen
class OperatorConfig:
    """``subjects``: of ``SUBJECTS``, none for no operator. ``requests``: his in a run, at most."""

    subjects: tuple[str, ...] = field(default=(), validator=deep_iterable(in_(SUBJECTS)))
    requests: int = 6
