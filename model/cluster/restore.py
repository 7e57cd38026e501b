"""etcd restore fault: the revision and the objects roll back, and no informer is notified.

Models ``etcdutl snapshot restore`` without ``--bump-revision`` (kubernetes/kubernetes issue
131115). The API servers restart. A reflector resumes from its last resourceVersion, which is now in
the future, so it waits silently. The fault limit is 0 unless a configuration raises it.
"""

from __future__ import annotations

from wavetank.model.apiserver.api_server import start_api_server
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.etcd.mvcc import Store
from wavetank.model.etcd.requests import Range
from wavetank.model.evolve import evolve
from wavetank.model.fault_impact import Impact
from wavetank.model.faults import fault_rule
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action, Rule, Transition
from wavetank.model.values import frozen

SNAPSHOT_AGES = (1, 2, 3, 4, 6, 8, 16, 32)
"""The possible ages of a snapshot, in number of writes."""


@frozen
class RestoreEtcd(Action):
    """etcd is restored from a snapshot.

    ``lost``: the number of writes made since the snapshot was taken.
    """

    affects = Impact("etcd", is_opt_in=True, is_tolerated=False)

    lost: int = 1

    def sentence(self) -> str:
        writes = "write" if self.lost == 1 else f"{self.lost} writes"
        return f"etcd is restored from a snapshot and loses its last {writes}"


def _restore_etcd(plane: ControlPlane, action: RestoreEtcd) -> Transition[ControlPlane]:
    revision = plane.store.revision - action.lost
    kept = plane.store.find(Range("/registry/", "/registry0", revision=revision))
    store = Store(revision, FrozenMap({kv.key: kv for kv in kept}), compact_revision=revision)
    for server in plane.servers.values():
        plane = plane.with_api_server(start_api_server(server, store))
    return Transition(evolve(plane, store=store))


def _why_not_restore(plane: ControlPlane, action: RestoreEtcd) -> str | None:
    if plane.etcd is not None:
        return "restores are not modelled in a replicated etcd"
    if any(server.handling for server in plane.servers.values()):
        return "an API server is still handling a request"
    is_in_history = plane.store.revision - action.lost >= max(plane.store.compact_revision, 1)
    return None if is_in_history else "no snapshot is that old"


def restore_rules() -> tuple[Rule[ControlPlane], ...]:
    """Return the rule for the etcd restore fault."""
    return (
        fault_rule(
            "restore etcd",
            RestoreEtcd,
            _restore_etcd,
            lambda plane: (SNAPSHOT_AGES,),
            _why_not_restore,
        ),
    )
