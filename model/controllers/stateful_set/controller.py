"""StatefulSet sync: creates, deletes and updates pods, in order or in parallel.

Models ``stateful_set_control.go`` (pkg/controller/statefulset). The controller acts on its cache
and keeps no other state. With OrderedReady it handles one pod at a time, and an unavailable pod
blocks all later ones. That includes a pod of a broken revision, which only a user can then remove
(kubernetes/kubernetes#67250). With Parallel, pods are created and deleted in batches that double in
size. In both modes a rolling update replaces at most ``maxUnavailable`` pods at once, highest
ordinal first.
"""

from __future__ import annotations

from collections.abc import Generator, Iterable
from typing import Any

from wavetank.model.api.controller_revision import ControllerRevision
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.pod import Pod, available_in
from wavetank.model.api.stateful_set import StatefulSet
from wavetank.model.api.storage import PersistentVolumeClaim
from wavetank.model.apiserver.requests import Create, Response
from wavetank.model.client.controller import Controller, WatchEvent, owner_key
from wavetank.model.client.effects import (
    Ask,
    Recall,
    Reconciled,
    Reconciling,
    Remember,
    again_after,
    has_failed,
)
from wavetank.model.client.view import View
from wavetank.model.controllers.adoption import claim, keys_for_orphan
from wavetank.model.controllers.deployment_scaling import resolve_int_or_percent
from wavetank.model.controllers.expectations import ends_a_batch
from wavetank.model.controllers.revisions import Versions, forget_old, template_in, versions_of
from wavetank.model.controllers.stateful_set.claims import (
    has_its_volumes,
    is_stale,
    make_claims,
    own_claims,
    volumes_for,
)
from wavetank.model.controllers.stateful_set.members import (
    POD_INDEX,
    POD_NAME,
    Members,
    is_healthy,
    is_member,
    keeps_version,
    new_pod,
    ordinal_of,
    revision_of,
    runs,
)
from wavetank.model.controllers.stateful_set.status import status_of
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import program
from wavetank.model.semantic_types import ProcessName
from wavetank.model.values import frozen

Working = Generator[Ask, Any, Response | None]
"""One step of a sync. Returns None to continue, or a response (failed or not) to stop."""


@frozen
class Sync:
    """Inputs to one sync.

    - ``view``: the controller's caches.
    - ``owner``: the StatefulSet.
    - ``members``: its pods.
    - ``versions``: its revision history.
    - ``current``: its current revision, from which an update starts.
    - ``in_order``: whether the pod management policy is OrderedReady.
    - ``as_of_1_20``: whether to behave as Kubernetes 1.20 does.
    """

    view: View
    owner: StatefulSet
    members: Members
    versions: Versions
    current: ControllerRevision
    in_order: bool
    as_of_1_20: bool

    def is_healthy(self, pod: Pod | None) -> bool:
        """Return whether the pod exists, is available and is not terminating."""
        return is_healthy(pod, self.owner.spec.min_ready_seconds, self.view.now)

    def runs(self, pod: Pod) -> bool:
        """Return whether the pod is available, even if it is terminating."""
        return runs(pod, self.owner.spec.min_ready_seconds, self.view.now)


@program
def reconcile(view: View, key: str) -> Reconciling:
    """Move the pods one step toward the desired state, then update the status."""
    return (yield from _sync(view, key, as_of_1_20=False))


@program
def reconcile_1_20(view: View, key: str) -> Reconciling:
    """Reconcile as Kubernetes 1.20 does: a failed pod is recreated within the same sync."""
    return (yield from _sync(view, key, as_of_1_20=True))


@program
def reconcile_1_34(view: View, key: str) -> Reconciling:
    """Reconcile as Kubernetes 1.34 does: it can notice a pod's availability late."""
    return (yield from _sync(view, key, as_of_1_20=False, polls=True))


def _sync(view: View, key: str, *, as_of_1_20: bool, polls: bool = False) -> Reconciling:
    owner = view.get(StatefulSet, key)
    if owner is None:
        return Reconciled(note="the StatefulSet no longer exists")
    selector = owner.spec.selector
    pods = yield from claim(view, owner, selector, Pod, belongs=lambda pod: is_member(owner, pod))
    if isinstance(pods, Response):
        return again_after(pods)
    versions = yield from versions_of(view, owner)
    if isinstance(versions, Response):
        return again_after(versions)
    in_order = owner.spec.pod_management_policy != "Parallel"
    members, current = Members.of(owner.spec, pods), current_of(owner, versions)
    sync = Sync(view, owner, members, versions, current, in_order, as_of_1_20)
    failed: Response | None = None
    if not is_deleting(owner):
        failed = yield from _work(sync)
    status = status_of(owner, pods, versions, current, view.now)
    if status != owner.status:
        response: Response = yield view.update_status(evolve(owner, status=status))
        failed = failed if response.ok else response
    live = [current.metadata.name, *map(revision_of, pods)]
    if (limit := owner.spec.revision_history_limit) >= 0:  # a negative limit keeps all revisions
        failed = (yield from forget_old(view, versions, limit, live)) or failed
    if failed is not None and not failed.ok:
        return again_after(failed)
    wait = available_in(pods, owner.spec.min_ready_seconds, view.now)
    if polls and (wait or status.available_replicas != owner.spec.replicas):
        wait = yield from _poll_after(owner.spec.min_ready_seconds, key, view.now)
    return Reconciled(wait, f"its cache showed {len(pods)} of {owner.spec.replicas} desired pods")


def _poll_after(seconds: int, key: str, now: int) -> Generator[Ask, Any, int | None]:
    """Return the delay of a requeue after a whole ``minReadySeconds`` (``syncStatefulSet``).

    The work queue keeps only the earliest timer of a key, so a pending one is not restarted.
    """
    if not seconds:
        return None
    timers: FrozenMap[str, int] = (yield Recall()) or FrozenMap()
    due = now + seconds
    if now < timers.get(key, now) < due:
        due = timers[key]
    yield Remember(timers.set(key, due))
    return due - now


def current_of(owner: StatefulSet, versions: Versions) -> ControllerRevision:
    """Return the current revision: that of the StatefulSet's last completed update."""
    name = owner.status.current_revision
    return next((each for each in versions.every if each.metadata.name == name), versions.wanted)


STOP = Response()
"""Result that ends the sync without an error."""


def _work(sync: Sync) -> Working:
    """Process the desired replicas, then the condemned pods, then the outdated ones."""
    replicas = (_tend(sync, ordinal) for ordinal in sync.members.replicas)
    stopped = yield from _for_all(sync, replicas)
    if stopped is None:
        stopped = yield from _for_all(
            sync, (_bequeath(sync, pod) for pod in sync.members.condemned)
        )
    if stopped is None:
        stopped = yield from _for_all(sync, (_condemn(sync, pod) for pod in sync.members.condemned))
    if stopped is not None or sync.owner.spec.update_strategy.type == "OnDelete":
        return stopped
    return (yield from _replace(sync))


def _for_all(sync: Sync, steps: Iterable[Working]) -> Working:
    """Run the steps in order until one stops, or (Parallel) in doubling batches until one fails."""
    failed: Response | None = None
    for count, step in enumerate(steps, 1):
        stopped = yield from step
        if sync.in_order and stopped is not None:
            return stopped
        if stopped is not None and not stopped.ok:
            failed = stopped
        if failed and ends_a_batch(count):
            break
    return failed


def _tend(sync: Sync, ordinal: int) -> Working:
    """Process one desired replica: create, recreate, repair or wait for its pod."""
    pod = sync.members.replicas[ordinal]
    if pod is not None and is_over(pod, as_of_1_20=sync.as_of_1_20):
        if is_deleting(pod) and not sync.as_of_1_20:
            return STOP  # recreate it once it is gone
        deleted: Response = yield sync.view.delete(pod)
        if not deleted.ok or not sync.as_of_1_20:
            return deleted
        pod = None
    if pod is None:
        return (yield from _make(sync, ordinal))
    if pod.status.phase == "Pending":
        claim_error = yield from make_claims(sync.view, sync.owner, ordinal)
        if claim_error is not None:
            return claim_error
        if sync.in_order:
            return (
                yield from own_claims(sync.view, sync.owner, pod, ordinal, condemned=False)
            ) or STOP
    if sync.in_order and not sync.is_healthy(pod):
        return STOP
    if pod.metadata.labels.get(POD_NAME) != pod.metadata.name:
        labels = pod.metadata.labels.update({POD_NAME: pod.metadata.name, POD_INDEX: str(ordinal)})
        relabelled = evolve(pod, metadata=evolve(pod.metadata, labels=labels))
        updated: Response = yield sync.view.update(relabelled)
        return updated
    if not has_its_volumes(sync.owner, pod, ordinal):
        return (yield from _give_volumes(sync, pod, ordinal))
    return (yield from own_claims(sync.view, sync.owner, pod, ordinal, condemned=False))


def _give_volumes(sync: Sync, pod: Pod, ordinal: int) -> Working:
    """Try to add the pod's missing volumes. API servers always reject this (issue 141876)."""
    failed = yield from make_claims(sync.view, sync.owner, ordinal)
    if failed is not None:
        return failed
    rest = pod.spec.rest
    rest = rest.set("volumes", volumes_for(sync.owner, ordinal, rest))
    updated: Response = yield sync.view.update(evolve(pod, spec=evolve(pod.spec, rest=rest)))
    return updated


def is_over(pod: Pod, *, as_of_1_20: bool) -> bool:
    """Return whether the pod is terminal and must be recreated. In 1.20, only Failed counts."""
    return pod.status.phase == "Failed" or (pod.status.phase == "Succeeded" and not as_of_1_20)


def _make(sync: Sync, ordinal: int) -> Working:
    owner = sync.owner
    if is_stale(sync.view, owner, ordinal):
        return STOP
    failed = yield from make_claims(sync.view, owner, ordinal)
    if failed is not None:
        return failed
    version = sync.current if keeps_version(owner, ordinal) else sync.versions.wanted
    template = template_in(version.data)
    created: Response = yield Create(new_pod(owner, template, version.metadata.name, ordinal))
    return created


def _bequeath(sync: Sync, pod: Pod) -> Working:
    """Make a condemned pod the owner of its claims if the retention policy requires it."""
    return (yield from own_claims(sync.view, sync.owner, pod, ordinal_of(pod), condemned=True))


def _condemn(sync: Sync, pod: Pod) -> Working:
    """Delete one condemned pod.

    With OrderedReady, an unavailable pod is deleted only if it is the first unhealthy one, which
    would otherwise block the others forever.
    """
    if is_deleting(pod):
        return STOP
    unhealthy = [each for each in sync.members.condemned if not sync.is_healthy(each)]
    if sync.in_order and not sync.runs(pod) and pod is not unhealthy[-1]:
        return STOP
    deleted: Response = yield sync.view.delete(pod)
    return deleted


def _replace(sync: Sync) -> Working:
    """Delete outdated pods from the highest ordinal down, within maxUnavailable."""
    for pod in outdated(sync):
        deleted: Response = yield sync.view.delete(pod)
        if has_failed(deleted):
            return deleted
    return None


def outdated(sync: Sync) -> list[Pod]:
    """Return the outdated pods to replace in this sync."""
    update, spec = sync.owner.spec.update_strategy.rolling_update, sync.owner.spec
    first = spec.start + (0 if update is None else update.partition)
    wanted = sync.versions.wanted.metadata.name
    downwards = [pod for _, pod in sorted(sync.members.replicas.items(), reverse=True)]
    if sync.as_of_1_20:
        for pod in downwards:
            if pod is None or ordinal_of(pod) < first or is_over(pod, as_of_1_20=True):
                return []
            if revision_of(pod) != wanted and not is_deleting(pod):
                return [pod]
            if not sync.is_healthy(pod):
                return []
        return []
    unavailable = sum(not sync.is_healthy(pod) for pod in downwards)
    old = [
        pod
        for pod in downwards
        if pod is not None
        and ordinal_of(pod) >= first
        and revision_of(pod) != wanted
        and not is_deleting(pod)
    ]
    return old[: max(0, most_unavailable(sync.owner) - unavailable)]


def most_unavailable(owner: StatefulSet) -> int:
    """Resolve the rolling update's maxUnavailable to a pod count of at least 1."""
    update = owner.spec.update_strategy.rolling_update
    limit = 1 if update is None or update.max_unavailable is None else update.max_unavailable
    return max(1, resolve_int_or_percent(limit, owner.spec.replicas, round_up=False))


def _keys(view: View, event: WatchEvent) -> tuple[str, ...]:
    """Return the keys of the StatefulSets to enqueue for an event.

    Claim events enqueue nothing, because stateful_set.go has no handler for them. A pod that waits
    for its old claim to be deleted is therefore created only after another event on the StatefulSet
    or its pods.
    """
    if event.kind == StatefulSet.kind:
        return (event.key,)
    if event.kind != Pod.kind:
        return ()
    return (*owner_key(StatefulSet.kind, event), *keys_for_orphan(view, event, StatefulSet))


STATEFUL_SET = Controller(
    name=ProcessName("statefulset-controller"),
    watches=("StatefulSet", "Pod", "ControllerRevision", PersistentVolumeClaim.kind),
    reconcile=reconcile,
    keys=_keys,
    reads_its_writes=True,
    for_kinds=("StatefulSet",),
)

STATEFUL_SET_1_34 = evolve(STATEFUL_SET, reconcile=reconcile_1_34)
"""The StatefulSet controller of Kubernetes 1.34."""

STATEFUL_SET_1_20 = evolve(STATEFUL_SET, reconcile=reconcile_1_20)
"""The StatefulSet controller of Kubernetes 1.20."""
