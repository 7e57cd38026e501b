"""What keeps a control plane from working, as a value that claims, causes and the viewer read.

``control_plane_health`` and ``etcd_health`` find the obstacles. They are not part of the state.
"""

from __future__ import annotations

from collections.abc import Iterable
from enum import Enum

from wavetank.model.semantic_types import MemberId
from wavetank.model.values import frozen


class ObstacleKind(Enum):
    """The kinds of obstacle. Code distinguishes obstacles by these, never by their text."""

    HOST_DOWN = "a host is not running"
    SERVER_DOWN = "an API server is down"
    OUT_OF_ROTATION = "the balancer has dropped an API server"
    ROUTE = "a client cannot leave its API server"

    NO_QUORUM = "etcd has no quorum"
    NO_ETCD_LEADER = "etcd has no leader"
    ALARM = "etcd has an alarm"
    DATABASE_FULL = "a member's database has reached its quota"
    LEADERLESS_MEMBER = "an API server keeps calling a member without a leader"
    SLOW_DISK = "a disk of etcd is too slow"
    NO_WORKING_MEMBER = "an API server has no working etcd member"

    WEBHOOK = "a webhook rejects or delays writes"

    NO_LEASE_HOLDER = "no replica holds a Lease"
    PROCESS_DOWN = "a process without a standby is down"

    STALLED_SERVER = "an API server gets no events"
    SILENT_MEMBER = "an API server watches a silent member"
    RESTART_BACK_OFF = "a process is in its restart back-off"
    WATCH_BACK_OFF = "the watches of a process are in their back-off"
    CLOSED_WATCH = "a watch is closed"
    STALE_CACHE = "a cache will not catch up"


@frozen
class Obstacle:
    """One reason why writes fail, or why a process cannot do its work.

    - ``kind``, ``text``: what is in the way. The text is a clause in the present tense.
    - ``server``, ``host``, ``member``: the API server, the host and the etcd member that are at
      fault, where there is one.
    - ``remedy``: what usually removes it, or "". Reports have their own for some kinds.
    - ``components``: the controllers that it stops, if it is an obstacle to reconciliation.
    - ``error``, ``slow_kind``: the error of a webhook, or else the kind that webhooks delay.
    """

    kind: ObstacleKind
    text: str
    server: str = ""
    host: str = ""
    member: MemberId | None = None
    remedy: str = ""
    components: tuple[str, ...] = ()
    error: str = ""
    slow_kind: str = ""

    def sentence(self) -> str:
        """Return the text, and the components that the obstacle stops."""
        return f"{self.text} ({', '.join(self.components)})" if self.components else self.text


def describe_obstacles(obstacles: Iterable[Obstacle]) -> str:
    """Return the obstacles in one line, or "" if there are none."""
    return "; ".join(dict.fromkeys(each.sentence() for each in obstacles))
