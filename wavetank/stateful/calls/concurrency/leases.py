"""The leases that a pause can outlast: those of etcd, and the Lease objects of a test's clients."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Any, NamedTuple

from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.model.api.meta import key_of

if TYPE_CHECKING:
    from wavetank.stateful.execution.execution import Execution


class LiveLease(NamedTuple):
    """A lease that lasts ``seconds``, of which ``left`` remain. ``id`` is etcd's, or 0.

    A Lease object has a ``holder``, and the time at which it was ``renewed``.
    """

    name: str
    seconds: int
    left: int
    id: int = 0
    holder: str = ""
    renewed: int = 0

    def continues(self, earlier: LiveLease) -> bool:
        """Return whether this lease is the earlier one, and has been kept alive."""
        is_same = (self.name, self.holder) == (earlier.name, earlier.holder)
        return is_same and (bool(self.id) or self.renewed != earlier.renewed)


def live_leases(execution: Execution[Any]) -> list[LiveLease]:
    """Return the leases that are held now."""
    is_cluster = execution.time.raft_schedule is None
    return list(_lease_objects(execution) if is_cluster else _etcd_leases(execution))


def expired_leases(
    execution: Execution[Any], earlier: list[LiveLease], seconds: float
) -> list[LiveLease]:
    """Return the ``earlier`` leases that have run out in the ``seconds`` since then."""
    live = live_leases(execution)
    due = (each for each in earlier if each.left <= seconds)
    return [each for each in due if not any(later.continues(each) for later in live)]


def _etcd_leases(execution: Execution[Any]) -> Iterator[LiveLease]:
    state = execution.state
    leader = state.leader()
    if leader is not None and hasattr(state, "server"):
        server = state.server(leader)
        for number, timer in (server.lessor or {}).items():
            ttl = server.store.leases[number].ttl
            yield LiveLease(f"lease {number} (TTL {ttl} s)", ttl, timer.left, number)


def _lease_objects(execution: Execution[Any]) -> Iterator[LiveLease]:
    plane = execution.plane
    start = control_plane_of(execution.setup.start.state)
    for lease in plane.objects("Lease"):
        namespace = lease.metadata.namespace
        if namespace == "kube-node-lease":
            continue
        key = key_of(lease)
        is_systems = namespace == "kube-system" and start.object("Lease", key) is not None
        spec = lease.spec
        if (seconds := spec.lease_duration_seconds) and spec.holder_identity and not is_systems:
            age = plane.clock - spec.renew_time
            left = seconds - age if 0 <= age < seconds else seconds
            name = f"Lease {key} ({seconds} s)"
            yield LiveLease(name, seconds, left, 0, spec.holder_identity, spec.renew_time)
