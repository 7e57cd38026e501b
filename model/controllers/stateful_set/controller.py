"""One sync of a StatefulSet: make, wait, delete, replace; in order, or all at once.

Models ``stateful_set_control.go`` (pkg/controller/statefulset). Rules of this file: it acts on what
its cache shows and remembers nothing. With OrderedReady one pod is dealt with at a time, and a pod
that is not available stops everything behind it (kubernetes/kubernetes#67250: a broken version too,
which nobody but a user then removes). With Parallel pods are made and deleted in batches that
double. Either way at most ``maxUnavailable`` pods are replaced at once, the highest ordinal first.
"""

from __future__ import annotations

from collections.abc import Generator, Iterable
from typing import Any

from attrs import frozen

from wavetank.model.api.controller_revision import ControllerRevision
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.pod import Pod, available_in
from wavetank.model.api.stateful_set import StatefulSet
from wavetank.model.api.storage import PersistentVolumeClaim
from wavetank.model.apiserver.requests import Create, Response
from wavetank.model.client.asks import (
    Ask,
    Reconciled,
    Reconciling,
    again_after,
    has_failed,
)
from wavetank.model.client.controller import Controller, WatchEvent, owner_key
from wavetank.model.client.view import View
from wavetank.model.controllers.adoption import claim, keys_for_orphan
from wavetank.model.controllers.expectations import ends_a_batch
from wavetank.model.controllers.revisions import Versions, forget_old, template_in, versions_of
from wavetank.model.controllers.scaling import resolve_int_or_percent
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
from wavetank.model.program import program
from wavetank.model.sorts import ProcessName

Working = Generator[Ask, Any, Response | None]
"""Part of a sync; gives None to go on, else the answer after which to stop, failed or not."""


@frozen
class Sync:
    """What one sync goes by.

    ``view``: what the controller sees; ``owner``: the StatefulSet; ``members``: its pods.
    ``versions``: all of them; ``current``: that from which it comes. ``in_order``: one pod after
    the other. ``as_of_1_20``: as Kubernetes 1.20 did it.
    """

    view: View
    owner: StatefulSet
    members: Members
    versions: Versions
    current: ControllerRevision
    in_order: bool
    as_of_1_20: bool

    def is_healthy(self, pod: Pod | None) -> bool:
        """Whether the pod is there, available, and stays."""
        return is_healthy(pod, self.owner.spec.min_ready_seconds, self.view.now)

    def runs(self, pod: Pod) -> bool:
        """Whether the pod is available, whether it stays or not."""
        return runs(pod, self.owner.spec.min_ready_seconds, self.view.now)


@program
def reconcile(view: View, key: str) -> Reconciling:
    """Bring the pods one step nearer to what they should be, and report."""
    return (yield from _sync(view, key, as_of_1_20=False))


@program
def reconcile_1_20(view: View, key: str) -> Reconciling:
    """The same as Kubernetes 1.20 does it: a failed pod is replaced within the sync."""
    return (yield from _sync(view, key, as_of_1_20=True))


def _sync(view: View, key: str, *, as_of_1_20: bool) -> Reconciling:
    owner = view.get(StatefulSet, key)
    if owner is None:
        return Reconciled(note="it is gone")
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
        answer: Response = yield view.update_status(evolve(owner, status=status))
        failed = failed if answer.ok else answer
    live = [current.metadata.name, *map(revision_of, pods)]
    forgotten = yield from forget_old(view, versions, owner.spec.revision_history_limit, live)
    failed = forgotten or failed
    if failed is not None and not failed.ok:
        return again_after(failed)
    wait = available_in(pods, owner.spec.min_ready_seconds, view.now)
    return Reconciled(wait, f"{len(pods)} of {owner.spec.replicas} pods")


def current_of(owner: StatefulSet, versions: Versions) -> ControllerRevision:
    """The version from which the StatefulSet comes: that of its last finished update."""
    name = owner.status.current_revision
    return next((each for each in versions.every if each.metadata.name == name), versions.wanted)


STOP = Response()
"""Nothing has failed, but nothing more is to be done in this sync."""


def _work(sync: Sync) -> Working:
    """Pods that should be there, then those that are too many, then those that are outdated."""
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
    """One after the other until one stops; at once: in batches that double until one fails."""
    failed: Response | None = None
    for asked, step in enumerate(steps, 1):
        stopped = yield from step
        if sync.in_order and stopped is not None:
            return stopped
        if stopped is not None and not stopped.ok:
            failed = stopped
        if failed and ends_a_batch(asked):
            break
    return failed


def _tend(sync: Sync, ordinal: int) -> Working:
    """One pod that should be there: made, made anew, waited for, or all right."""
    pod = sync.members.replicas[ordinal]
    if pod is not None and is_over(pod, as_of_1_20=sync.as_of_1_20):
        if is_deleting(pod) and not sync.as_of_1_20:
            return STOP  # the next one comes when this one is gone
        gone: Response = yield sync.view.delete(pod)
        if not gone.ok or not sync.as_of_1_20:
            return gone
        pod = None
    if pod is None:
        return (yield from _make(sync, ordinal))
    if pod.status.phase == "Pending":
        lacks = yield from make_claims(sync.view, sync.owner, ordinal)
        if lacks is not None:
            return lacks
        if sync.in_order:
            return (
                yield from own_claims(sync.view, sync.owner, pod, ordinal, condemned=False)
            ) or STOP
    if sync.in_order and not sync.is_healthy(pod):
        return STOP
    if pod.metadata.labels.get(POD_NAME) != pod.metadata.name:
        labels = pod.metadata.labels.update({POD_NAME: pod.metadata.name, POD_INDEX: str(ordinal)})
        named = evolve(pod, metadata=evolve(pod.metadata, labels=labels))
        told: Response = yield sync.view.update(named)
        return told
    if not has_its_volumes(sync.owner, pod, ordinal):
        return (yield from _give_volumes(sync, pod, ordinal))
    return (yield from own_claims(sync.view, sync.owner, pod, ordinal, condemned=False))


def _give_volumes(sync: Sync, pod: Pod, ordinal: int) -> Working:
    """Write the volumes that the pod lacks; no API server lets them be changed (issue 141876)."""
    failed = yield from make_claims(sync.view, sync.owner, ordinal)
    if failed is not None:
        return failed
    rest = pod.spec.rest
    rest = rest.set("volumes", volumes_for(sync.owner, ordinal, rest))
    told: Response = yield sync.view.update(evolve(pod, spec=evolve(pod.spec, rest=rest)))
    return told


def is_over(pod: Pod, *, as_of_1_20: bool) -> bool:
    """Whether the pod has come to an end, of which ever kind, and has to be made anew."""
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
    made: Response = yield Create(new_pod(owner, template, version.metadata.name, ordinal))
    return made


def _bequeath(sync: Sync, pod: Pod) -> Working:
    """The claims of a pod that is too many go with it, where the policy says so."""
    return (yield from own_claims(sync.view, sync.owner, pod, ordinal_of(pod), condemned=True))


def _condemn(sync: Sync, pod: Pod) -> Working:
    """One pod that is too many: it goes, in order only when all others are well.

    But the first that is not well may go: it would hold up the others for ever.
    """
    if is_deleting(pod):
        return STOP
    unwell = [each for each in sync.members.condemned if not sync.is_healthy(each)]
    if sync.in_order and not sync.runs(pod) and pod is not unwell[-1]:
        return STOP
    gone: Response = yield sync.view.delete(pod)
    return gone


def _replace(sync: Sync) -> Working:
    """Delete outdated pods from the highest ordinal down, as many as may be unavailable."""
    for pod in outdated(sync):
        gone: Response = yield sync.view.delete(pod)
        if has_failed(gone):
            return gone
    return None


def outdated(sync: Sync) -> list[Pod]:
    """The pods to be replaced now."""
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
    """How many pods may be unavailable for an update: at least one."""
    update = owner.spec.update_strategy.rolling_update
    said = 1 if update is None or update.max_unavailable is None else update.max_unavailable
    return max(1, resolve_int_or_percent(said, owner.spec.replicas, round_up=False))


def _keys(view: View, event: WatchEvent) -> tuple[str, ...]:
    """Which StatefulSets are looked at again.

    None for a claim (stateful_set.go handles no event of one): a pod that waits for its old claim
    to go comes when something else happens to the StatefulSet or its pods.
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

STATEFUL_SET_1_20 = evolve(STATEFUL_SET, reconcile=reconcile_1_20)
"""The same controller as of Kubernetes 1.20."""
