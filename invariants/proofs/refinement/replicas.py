"""Maps each ReplicaSet to the system of ``proofs/replicas.py``.

An abstract run starts at a sync whose cache has caught up. It ends when an assumption of the proof
fails, and the ReplicaSet is not covered until the next such sync. The abstraction function counts
the active pods in the store and in the controller's cache. Expectations are not read: the abstract
system keeps its own, and so decides when the controller must act and when it must wait.
"""

from __future__ import annotations

from typing import Any

from attrs import evolve, frozen

from wavetank.invariants.kube.oracle.names import REPLICA_SET_CONTROLLER
from wavetank.invariants.kube.oracle.ownership import is_controlled_by, selects_cached_orphan
from wavetank.invariants.kube.oracle.pods import is_active_for
from wavetank.invariants.proofs.language.interpreter import ConcreteState, Execution
from wavetank.invariants.proofs.refinement.mapping import NotCovered, Refinement
from wavetank.invariants.proofs.replicas import replicas
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.pod import Pod
from wavetank.model.api.workloads import ReplicaSet
from wavetank.model.apiserver.requests import Create, Delete, UpdateStatus
from wavetank.model.client.observed import Answered, ReconcileBegan, ReconcileRan
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent, Corrupted, StoppedLeading
from wavetank.model.faults import Faults
from wavetank.model.frozen_map import FrozenMap

BURST_REPLICAS = 500
EXPECTATIONS_TIMEOUT = 300


@frozen
class AbstractRun:
    """An abstract run. ``cached`` and ``synced_at`` are as of the last sync."""

    values: ConcreteState
    replica_set: ReplicaSet
    process: str
    faults: Faults
    cached: frozenset[str]
    synced_at: int = 0


AbstractRuns = FrozenMap[str, AbstractRun | None]
"""The abstract run of each ReplicaSet, or None if it is not covered."""


def start_refinement(plane: ControlPlane) -> AbstractRuns:
    if plane.etcd is not None:
        raise NotCovered("requests can outlive their process with a replicated etcd")
    return FrozenMap()


def refine_step(
    runs: AbstractRuns, before: ControlPlane, seen: Any, after: ControlPlane
) -> AbstractRuns:
    if isinstance(seen, ApiEvent):
        if seen.kind not in (Pod.kind, ReplicaSet.kind):
            return runs
        if seen.kind == ReplicaSet.kind and seen.verb == "deleted":
            return runs.discard(seen.key)
    elif not isinstance(seen, StoppedLeading | Corrupted) and not seen.process.startswith(
        REPLICA_SET_CONTROLLER
    ):
        return runs
    for key, old in runs.items():
        new = old and _advance_abstract_run(key, old, seen, after)
        if new is not old:
            runs = runs.set(key, new)
    if isinstance(seen, ReconcileBegan) and runs.get(str(seen.key)) is None:
        key = str(seen.key)
        if before.object(ReplicaSet.kind, key) is not None:
            return runs.set(key, _start_abstract_run(key, seen, after))
    return runs


def _counts_as_replica(rs: ReplicaSet, pod: Pod | None) -> bool:
    return pod is not None and is_controlled_by(pod, rs) and is_active_for(rs, pod)


def _cached_replica_uids(rs: ReplicaSet, seen: ReconcileBegan) -> frozenset[str]:
    pods = seen.view.managed_by(Pod, rs.metadata.uid)
    return frozenset(pod.metadata.uid for pod in pods if _counts_as_replica(rs, pod))


def _start_abstract_run(key: str, seen: ReconcileBegan, plane: ControlPlane) -> AbstractRun | None:
    """Start an abstract run if the state is one of the proof's initial states."""
    rs = plane.object(ReplicaSet.kind, key)
    lag = min(plane.synced(seen.process, kind) for kind in (Pod.kind, ReplicaSet.kind))
    if lag < plane.store.revision:
        if lag < plane.store.compact_revision:
            return None
        kinds = {event.current.value.kind for event in plane.store.events_after(lag)}
        if kinds & {Pod.kind, ReplicaSet.kind}:
            return None
    expected = seen.memory.get(rs.metadata.uid)
    if expected is not None and (expected.creations > 0 or expected.deletions):
        return None
    if is_deleting(rs) or selects_cached_orphan(seen.view, rs, Pod):
        return None
    pods = sum(_counts_as_replica(rs, pod) for pod in plane.objects(Pod.kind))
    cached = _cached_replica_uids(rs, seen)
    run = Execution.start(
        replicas, desired=rs.spec.replicas, burst=BURST_REPLICAS, pods=pods, cached=len(cached)
    )
    return _refine_sync(AbstractRun(run.values, rs, seen.process, plane.faults, cached), seen)


def _advance_abstract_run(
    key: str, state: AbstractRun, seen: Any, plane: ControlPlane
) -> AbstractRun | None:
    """Return the run after an observation, or None if an assumption of the proof has failed."""
    if isinstance(seen, StoppedLeading | Corrupted) or plane.faults != state.faults:
        return None
    if isinstance(seen, ApiEvent):
        return _refine_write(key, state, seen)
    if seen.process != state.process:
        return None
    if isinstance(seen, Answered):
        return state if seen.response.ok or isinstance(seen.request, UpdateStatus) else None
    if str(seen.key) != key:
        return state
    if isinstance(seen, ReconcileBegan):
        return _refine_sync(state, seen)
    run = Execution(replicas, state.values)
    run.expect(f"the number of pods that the sync of {key} left to create", 0, run["to_create"])
    run.expect(f"the number of pods that the sync of {key} left to delete", 0, run["to_delete"])
    return state


def _refine_sync(state: AbstractRun, seen: ReconcileBegan) -> AbstractRun | None:
    run, cached = Execution(replicas, state.values), _cached_replica_uids(state.replica_set, seen)
    for _ in cached - state.cached:
        run.take("observe_creation")
    for _ in state.cached - cached:
        run.take("observe_deletion")
    has_expired = run["expected"] > 0 and seen.view.now - state.synced_at > EXPECTATIONS_TIMEOUT
    if has_expired or selects_cached_orphan(seen.view, state.replica_set, Pod):
        return None
    if run.is_enabled("sync"):
        run.take("sync")
        state = evolve(state, synced_at=seen.view.now)
    return evolve(state, values=run.values, cached=cached) if run.steps else state


def _refine_write(key: str, state: AbstractRun, seen: ApiEvent) -> AbstractRun | None:
    rs = state.replica_set
    if seen.kind == ReplicaSet.kind:
        is_edited = seen.key == key and (seen.obj.spec != rs.spec or is_deleting(seen.obj))
        return None if is_edited else state
    had, has = (
        _counts_as_replica(rs, seen.before),
        seen.verb != "deleted" and _counts_as_replica(rs, seen.obj),
    )
    if had == has:
        return state
    if seen.by != state.process or not isinstance(seen.request, Create | Delete):
        return None
    run = Execution(replicas, state.values)
    run.take("create_pod" if has else "delete_pod")
    return evolve(state, values=run.values)


def coverage_gap(runs: AbstractRuns) -> str:
    is_covered = all(run is not None for run in runs.values())
    return "" if is_covered else "a fault or an edit, after which the cache has not caught up"


REFINEMENT = Refinement(
    start_refinement,
    refine_step,
    (ApiEvent, ReconcileBegan, Answered, ReconcileRan, StoppedLeading, Corrupted),
    coverage_gap,
)
