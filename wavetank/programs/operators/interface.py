"""The interface between the search (``hunt.py``) and a way of running an operator.

The search chooses user operations and faults, judges final states and shrinks. A runner performs
one run: it starts the operator, passes its requests to an :class:`OperatorCluster`, and decides
when things happen.
"""

from __future__ import annotations

from collections.abc import Sequence
from hashlib import blake2b
from typing import Any, Protocol

from attrs import field, frozen

from wavetank.core.errors import BadInput
from wavetank.programs.operators.cluster import OperatorCluster
from wavetank.programs.operators.user_operations import UserOperation
from wavetank.programs.serve.fault_schedule import FaultSchedule, InjectedFault


class OperatorExitError(BadInput):
    """The operator has exited in its first run."""


@frozen
class OperatorRun:
    """The result of one operator run.

    - ``cluster``: the cluster in its final state, with the trace.
    - ``operations``: the user operations.
    - ``faults``: the injected faults.
    - ``log``: every request and watch delivery.
    - ``said``: the warnings that the operator logged.
    - ``ended``: one reason for each time the operator exited on its own.
    - ``output``: the last lines that a Python operator printed.
    - ``entry_point``: the part of a Python operator that was run.
    - ``written_files``: the files that a Python operator opened for writing, and left behind.
    """

    cluster: OperatorCluster = field(repr=False)
    operations: tuple[UserOperation, ...]
    faults: tuple[InjectedFault, ...]
    log: tuple[str, ...] = field(repr=False)
    said: tuple[str, ...] = field(repr=False)
    ended: tuple[str, ...]
    output: tuple[str, ...] = field(default=(), repr=False)
    entry_point: str = field(default="", kw_only=True)
    written_files: tuple[str, ...] = field(default=(), kw_only=True)

    @property
    def digest(self) -> str:
        """A hash of all traffic between the operator and the cluster."""
        return blake2b("\n".join(self.log).encode(), digest_size=8).hexdigest()


class OperatorRunner(Protocol):
    """A way of running one operator."""

    @property
    def name(self) -> str:
        """The operator's name in messages and traces."""

    @property
    def supports_failover(self) -> bool:
        """Whether the operator can start a second replica, which takes over the leader's Lease."""
        return True

    def with_patience(self, seconds: float) -> OperatorRunner | None:
        """Return a runner that waits this much longer after the faults stop, or None if it cannot.

        A hunt uses it to see whether a periodic resync repairs a wrong final state.
        """
        return None

    def run(
        self, config: Any, operations: Sequence[UserOperation], fate: FaultSchedule
    ) -> OperatorRun:
        """Run the operator in a new cluster until it has converged after the last user operation.

        With a new :class:`OperatorCluster`, call ``respond`` for each request, ``perform`` for each
        user operation, then ``end_faults``, and ``finish`` at the end. The runner applies the
        faults that concern time and processes: it asks ``fate`` for those of user operations,
        watches and controllers. Raises ``BadInput`` if the operator cannot be started.
        """
