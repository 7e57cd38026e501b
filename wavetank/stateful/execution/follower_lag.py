"""The stores from which a healthy follower of etcd may still answer a read.

In the model, all members have applied a write when its call returns. A real follower can learn of
the commit as late as with the next heartbeat. So a run remembers each member's store before each
recent write, which may also be the end of a lease. The search lets a member answer a local read
from one of those.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from wavetank.core.traces.places import MAX_LAG_SECONDS

if TYPE_CHECKING:
    from wavetank.model.etcd.cluster import EtcdState
    from wavetank.model.etcd.mvcc import Store
    from wavetank.model.semantic_types import MemberId
    from wavetank.stateful.execution.execution import Execution
    from wavetank.stateful.execution.simulated_time import SimulatedTime


class PastStore(NamedTuple):
    """A member's ``store`` before a write, which it has applied by the time ``until``."""

    store: Store
    until: float


class FollowerLag:
    """The past stores of each member in one run. A member never goes back behind its answers."""

    def __init__(self) -> None:
        self._latest: dict[MemberId, Store] = {}
        self._past: dict[MemberId, list[PastStore]] = {}
        self._lasting: dict[MemberId, PastStore] = {}
        self._is_following = False

    def follow(self, execution: Execution[EtcdState]) -> None:
        """Remember the stores of a run from now on, unless that has begun."""
        if not self._is_following:
            self._is_following = True
            time = execution.time
            self._note_stores(execution.state, time)
            time.observers.append(lambda *_: self._note_stores(execution.state, time))

    def _note_stores(self, state: EtcdState, time: SimulatedTime) -> None:
        # A member that has restarted passes through stores that it has left behind long ago.
        for member, server in state.servers():
            latest = self._latest.setdefault(member, server.store)
            if server.store is not latest and server.store.revision >= latest.revision:
                now = time.now
                newest = PastStore(latest, round(now + MAX_LAG_SECONDS, 3))
                self._past[member] = [newest, *self.past_stores(member, latest, now)]
                self._latest[member] = server.store

    def note_current(self, member: MemberId) -> None:
        """Record that a member has shown a client its present store."""
        self._past.pop(member, None)
        self._lasting.pop(member, None)

    def past_stores(self, member: MemberId, present: Store, now: float) -> list[PastStore]:
        """Return the other stores that a member could have now, newest first."""
        past = self._past.get(member, ())
        return [e for e in past if e.until > round(now, 3) and e.store is not present]

    def keep_behind(self, member: MemberId, past: PastStore) -> None:
        """Let a member keep a past store for as long as it can."""
        self._lasting[member] = past

    def kept_store(self, member: MemberId, now: float) -> Store | None:
        """Return the store of :meth:`keep_behind`, until the member has caught up."""
        past = self._lasting.get(member)
        return past.store if past is not None and past.until > round(now, 3) else None
