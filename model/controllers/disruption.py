"""The disruption controller: how many pods of each budget may be evicted now.

Models ``pkg/controller/disruption``; the arithmetic is in ``budget.py``. Rules of this file: one
write a sync, refused on a conflict (the eviction API writes the same status) and then computed
anew, never written again as it was (kubernetes/kubernetes#82149).
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from wavetank.model.api.meta import OwnerReference, controller_of, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.policy import (
    PodDisruptionBudget,
    PodDisruptionBudgetSpec,
    PodDisruptionBudgetStatus,
)
from wavetank.model.api.selectors import matches
from wavetank.model.api.workloads import Deployment, ReplicaSet
from wavetank.model.apiserver.requests import Get, Response
from wavetank.model.client.asks import (
    Ask,
    Reconciled,
    Reconciling,
    again_after,
    has_failed,
)
from wavetank.model.client.controller import Controller, WatchEvent
from wavetank.model.client.view import View
from wavetank.model.controllers.budget import DELETION_TIMEOUT, Budget, Guarded, budget_status
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import Program, program
from wavetank.model.sorts import ProcessName, Uid

NOBODY = Uid("")
"""The controller of pods that have none."""


@program
def reconcile(view: View, key: str) -> Reconciling:
    """Count the pods of one budget, and write how many may be evicted."""
    return (yield from _sync(view, key, counts_unmanaged=False))


@program
def reconcile_1_20(view: View, key: str) -> Reconciling:
    """The same as of Kubernetes 1.20: pods that nobody manages stop all evictions."""
    return (yield from _sync(view, key, counts_unmanaged=True))


def _sync(view: View, key: str, *, counts_unmanaged: bool) -> Program[Ask, Any, Reconciled]:
    pdb = view.get(PodDisruptionBudget, key)
    if pdb is None:
        return Reconciled()
    namespace = pdb.metadata.namespace
    pods = view.cache(Pod).selected(namespace, pdb.spec.selector)
    scales: dict[Uid, int] = {} if counts_unmanaged else {NOBODY: 0}
    managers: dict[Uid, Uid] = {}
    for pod in pods if needs_scales(pdb.spec) else ():
        owner = controller_of(pod)
        if owner is not None and owner.uid not in managers:
            found = yield from _scale_of(view, namespace, owner)
            if isinstance(found, Response):
                return again_after(found)
            if found is not None:
                managers[owner.uid] = found[0]
                scales[found[0]] = found[1]
    evicted = {name: view.now - at for name, at in pdb.status.disrupted_pods.items()}
    wanted = Budget(pdb.spec.min_available, pdb.spec.max_unavailable)
    counted = budget_status(wanted, [_guarded(pod, managers) for pod in pods], scales, evicted)
    if counted is None:
        status, again = evolve(pdb.status, disruptions_allowed=0), None
    else:
        kept = {name: pdb.status.disrupted_pods[name] for name in counted.disrupted}
        status = evolve(
            pdb.status,
            observed_generation=pdb.metadata.generation,
            expected_pods=counted.expected_pods,
            desired_healthy=counted.desired_healthy,
            current_healthy=counted.current_healthy,
            disruptions_allowed=counted.disruptions_allowed,
            disrupted_pods=FrozenMap(kept),
        )
        again = min((DELETION_TIMEOUT - evicted[name] for name in kept), default=None)
    if counted is None or status != pdb.status:  # what cannot be counted is always said
        answer = yield from write(view, pdb, status)
        if not answer.ok:
            return again_after(answer)
    return Reconciled(requeue_after=again)


def write(
    view: View, pdb: PodDisruptionBudget, status: PodDisruptionBudgetStatus
) -> Program[Ask, Response, Response]:
    """Write the status over the budget that was counted, and over no later one."""
    return (yield view.update_status(evolve(pdb, status=status)))


def needs_scales(spec: PodDisruptionBudgetSpec) -> bool:
    """Whether it matters how many pods there should be: not for a plain number of them."""
    return not isinstance(spec.min_available, int)


def _scale_of(
    view: View, namespace: str, owner: OwnerReference
) -> Program[Ask, Any, tuple[Uid, int] | Response | None]:
    """(who decides, how many pods there should be) for the pods of this owner, None if unknown.

    Of a Deployment's ReplicaSets the Deployment decides, so a surge counts for nothing; where
    that is gone, each for itself. A real controller has caches of workloads, which cannot fail: so
    a failed read is given back, to be made again.
    """
    alone = None
    if owner.kind == ReplicaSet.kind:
        rs = view.get(ReplicaSet, f"{namespace}/{owner.name}")
        if rs is None or rs.metadata.uid != owner.uid:
            return None
        alone, above = (owner.uid, rs.spec.replicas), controller_of(rs)
        if above is None or above.kind != Deployment.kind:
            return alone
        owner = above
    found: Response = yield Get(owner.kind, f"{namespace}/{owner.name}")
    if not found.ok or found.obj.metadata.uid != owner.uid:
        return found if has_failed(found) else alone
    replicas = getattr(getattr(found.obj, "spec", None), "replicas", None)
    return None if replicas is None else (owner.uid, replicas)


def _guarded(pod: Pod, managers: Mapping[Uid, Uid]) -> Guarded:
    owner = controller_of(pod)
    return Guarded(
        pod.metadata.name,
        NOBODY if owner is None else managers.get(owner.uid, owner.uid),
        ready=pod.status.ready,
        terminating=is_deleting(pod),
    )


def _keys(view: View, event: WatchEvent) -> tuple[str, ...]:
    if event.kind == "PodDisruptionBudget":
        return (event.key,)
    obj, old, namespace = event.obj, event.old, event.obj.metadata.namespace
    if event.kind == "ReplicaSet":
        # Where a real one asks the API server, this waits for its cache to show a new one.
        if old is not None and old.metadata.uid == obj.metadata.uid:
            return ()
        return tuple(map(key_of, view.list(PodDisruptionBudget, namespace)))
    budgets = view.list(PodDisruptionBudget, namespace)
    said = {obj.metadata.labels, (old or obj).metadata.labels}
    return tuple(sorted({key for labels in said for key in _selecting(budgets, labels)}))


def _selecting(budgets: Iterable[PodDisruptionBudget], labels: Mapping[str, str]) -> list[str]:
    pairs = labels.items()
    return [
        key_of(pdb)
        for pdb in budgets
        if (selector := pdb.spec.selector) is not None
        and selector.match_labels.items() <= pairs  # spares nearly all calls
        and matches(selector, labels)
    ]


DISRUPTION = Controller(
    name=ProcessName("disruption-controller"),
    watches=("PodDisruptionBudget", "ReplicaSet", "Pod"),
    reconcile=reconcile,
    keys=_keys,
)

DISRUPTION_1_20 = evolve(DISRUPTION, reconcile=reconcile_1_20)
"""As of Kubernetes 1.20."""
