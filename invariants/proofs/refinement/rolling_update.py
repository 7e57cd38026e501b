"""Maps each sync of the Deployment controller to the system of ``proofs/rolling_update.py``.

The abstraction function sums up the ReplicaSets in the controller's cache. Every such state is an
initial state of the proof, so each sync is checked by itself: its writes must be the step that the
abstract controller takes, and it must take one if one is enabled.
"""

from __future__ import annotations

from typing import Any

from attrs import evolve, frozen

from wavetank.invariants.kube.oracle.names import DEPLOYMENT_CONTROLLER
from wavetank.invariants.kube.oracle.ownership import selected_dependents, selects_cached_orphan
from wavetank.invariants.kube.oracle.rollouts import (
    has_current_template,
    is_scaling_event,
    owned_replica_sets,
    rollout_bounds,
)
from wavetank.invariants.proofs.language.interpreter import Execution
from wavetank.invariants.proofs.refinement.mapping import Refinement
from wavetank.invariants.proofs.rolling_update import rollout
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.workloads import Deployment, ReplicaSet
from wavetank.model.apiserver.requests import Create, Request, Update, UpdateStatus
from wavetank.model.client.observed import Answered, Asked, ReconcileBegan, ReconcileRan
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.frozen_map import FrozenMap


@frozen
class SyncRecord:
    """One sync of the Deployment controller.

    - ``gap``: why the proof does not cover it, or "".
    - ``deployment``, ``owned``: the Deployment and its ReplicaSets in the cache when it began.
    - ``requests``: the requests that it has sent so far.
    """

    gap: str = ""
    deployment: Deployment | None = None
    owned: tuple[ReplicaSet, ...] = ()
    requests: tuple[Request, ...] = ()


SyncRecords = FrozenMap[tuple[str, str], SyncRecord]
"""By process and key, the sync in progress, or the last one if it was not covered."""


def refine_step(
    syncs: SyncRecords, before: ControlPlane, seen: Any, after: ControlPlane
) -> SyncRecords:
    """Record the requests of each sync, and check the sync when it ends."""
    if not seen.process.startswith(DEPLOYMENT_CONTROLLER):
        return syncs
    if isinstance(seen, Answered):
        if not seen.response.ok and isinstance(seen.request, Create | Update):
            for sync_id, each in syncs.items():
                if seen.request in each.requests:
                    syncs = syncs.set(sync_id, SyncRecord("a write of the sync failed"))
        return syncs
    sync_id = seen.process, str(seen.key)
    if isinstance(seen, ReconcileBegan):
        return syncs.set(sync_id, _begin_sync(seen))
    sync = syncs.get(sync_id)
    if sync is None or sync.gap:
        return syncs
    if isinstance(seen, Asked):
        return syncs.set(sync_id, evolve(sync, requests=(*sync.requests, seen.request)))
    if sync.deployment is not None:
        _check_sync_refines(sync.deployment, sync)
    return syncs.discard(sync_id)


def _begin_sync(began: ReconcileBegan) -> SyncRecord:
    view = began.view
    deployment = view.get(Deployment, str(began.key))
    if deployment is None or is_deleting(deployment):
        return SyncRecord()
    spec = deployment.spec
    owned = owned_replica_sets(deployment, view.managed_by(ReplicaSet, deployment.metadata.uid))
    if spec.paused or spec.strategy.type == "Recreate":
        return SyncRecord("a paused or Recreate Deployment")
    is_releasing = len(selected_dependents(view, deployment, ReplicaSet)) != len(owned)
    if is_releasing or selects_cached_orphan(view, deployment, ReplicaSet):
        return SyncRecord("adoption or release of a ReplicaSet")
    if any(is_scaling_event(rs, deployment) for rs in owned):
        return SyncRecord("a resized Deployment")
    if any(rs.status.available_replicas > rs.spec.replicas for rs in owned):
        return SyncRecord("a status that lags behind a scale-down")
    return SyncRecord("", deployment, tuple(owned))


def _abstract_replica_counts(deployment: Deployment, sets: list[ReplicaSet]) -> dict[str, int]:
    """Return the proof's variables: the desired and available pods, new and old."""
    current = next((rs for rs in sets if has_current_template(rs, deployment)), None)
    sums = dict.fromkeys(("new", "new_available", "old", "old_available"), 0)
    for rs in sets:
        age = "new" if rs is current else "old"
        sums[age] += rs.spec.replicas
        sums[f"{age}_available"] += min(rs.status.available_replicas, rs.spec.replicas)
    return sums


def _annotates(deployment: Deployment, sync: SyncRecord) -> bool:
    # The controller writes a Deployment's revision through the status subresource.
    written = (each.obj for each in sync.requests if isinstance(each, Update | UpdateStatus))
    annotations = (each.metadata.annotations for each in written if each.kind == Deployment.kind)
    return any(each != deployment.metadata.annotations for each in annotations)


def _check_sync_refines(deployment: Deployment, sync: SyncRecord) -> None:
    """Raise ``NotAStep`` unless the sync's writes are the abstract controller's step."""
    written = [each.obj for each in sync.requests if isinstance(each, Create | Update)]
    sets = {rs.metadata.name: rs for rs in (*sync.owned, *written) if isinstance(rs, ReplicaSet)}
    old = _abstract_replica_counts(deployment, list(sync.owned))
    new = _abstract_replica_counts(deployment, list(sets.values()))
    if old == new and (len(sets) > len(sync.owned) or _annotates(deployment, sync)):
        return  # it created an empty ReplicaSet or annotated the Deployment, and will sync again
    bounds = rollout_bounds(deployment)
    replicas = deployment.spec.replicas
    limits = {"max_surge": bounds.most - replicas, "max_unavailable": replicas - bounds.least}
    run = Execution.start(rollout, replicas=replicas, **limits, **old)
    if run.is_enabled("scale_new"):
        run.take("scale_new")
    else:
        removed = old["old"] - new["old"]
        healthy = old["old_available"] - new["old_available"]
        # Search for the step, so that a sync that does nothing when it could is caught too.
        steps = [(removed - healthy, healthy)] if removed else []
        # Candidates for the arguments of scale_old: (unhealthy, healthy) pods removed.
        steps += [
            (u, h)
            for u in range(old["old"] - old["old_available"] + 1)
            for h in range(old["old_available"] + 1)
            if not removed and run.is_enabled("scale_old", u, h)
        ]
        if steps:
            run.take("scale_old", *steps[0])
    for name, value in new.items():
        run.expect(
            f"{name} after a sync of {deployment.metadata.name} from {old}", run[name], value
        )


REFINEMENT = Refinement(
    lambda plane: FrozenMap(),
    refine_step,
    (ReconcileBegan, Asked, Answered, ReconcileRan),
    lambda syncs: next((sync.gap for sync in syncs.values() if sync.gap), ""),
)
