"""What brings a controller to look: an event, or a time that it has set itself.

Sources: the event handlers and the flags of kube-controller-manager. Rules of this file: a look
that is missed is told where it is missed, though some other event would mostly make up for it.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from typing import Any

from wavetank.invariants.invariant import history, transition
from wavetank.invariants.kube.owners import COLLECTORS
from wavetank.invariants.selection import selects
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.pod import Pod
from wavetank.model.api.service import Service
from wavetank.model.apiserver.requests import Get
from wavetank.model.apiserver.watch_cache import EVERYTHING
from wavetank.model.client.observed import Answered, Notified, ReconcileBegan, ReconcileRan
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.sorts import ProcessName
from wavetank.model.world import Action

SELECTING = {"endpointslice-controller": "Service", "disruption-controller": "PodDisruptionBudget"}
"""Controllers of objects that select pods without owning them, and the kind of those."""

PERIODS = {
    "address-repair": 180,
    "node-lifecycle-controller": 5,
    "pod-garbage-collector": 20,
    "resourcequota-controller": 300,
}
"""Seconds between two looks, as Kubernetes has them by default."""


def _is_about(obj: Any, pod: Pod) -> bool:
    wanted, labels = obj.spec.selector, pod.metadata.labels
    if obj.metadata.namespace != pod.metadata.namespace:
        return False
    if isinstance(obj, Service):
        return bool(wanted) and all(labels.get(key) == value for key, value in wanted.items())
    return selects(wanted, labels)


@transition(
    "kube",
    source="endpointslice_controller.go, disruption.go: addPod, updatePod, deletePod [EP-2, PDB-2]",
    sees=(Notified,),
    by=tuple(SELECTING),
)
def a_pod_wakes_those_that_select_it(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Notified, ...]
) -> Iterator[str]:
    """News of a pod puts the Services and budgets into the queue that select it, and no others."""
    for told in observed if after.config.rare_wishes else ():
        name = told.process
        if told.stream != Pod.kind or name not in SELECTING:
            continue
        had, has = before.processes[name].queue, after.processes[name].queue
        for key, each in after.informers[SELECTING[name]][name].objects.items():
            does = any(_is_about(each.obj, event.obj) for event in told.events)
            did = any(event.old and _is_about(each.obj, event.old) for event in told.events)
            if does and key not in has:
                yield f"{told.sentence()}, and does not look at {key}"
            elif not does and not did and key in has and key not in had:
                yield f"{told.sentence()}, and looks at {key}, which selects others"


@history(
    "kube",
    source="--node-monitor-period; podgc: gcCheckPeriod; RepairServicesInterval",
    sees=(ReconcileRan,),
    by=tuple(PERIODS),
)
def who_looks_regularly_keeps_the_period(nothing: None, seen: ReconcileRan) -> Iterator[str]:
    """Those that look regularly do so again after their period, or at once after a failure."""
    period = PERIODS.get(seen.process)
    if period is not None and seen.requeue_after not in (None, 0, period):
        yield f"{seen.sentence()}, and looks again after {seen.requeue_after} s, not {period}"


Looks = FrozenMap[str, tuple[frozenset[str], bool]]
"""By collector, while it has only read: the owners of the object that it is at, and whether the
API server has shown one of them."""


@history(
    "kube",
    source="garbagecollector.go: attemptToDeleteWorker, a node that was not observed [GC-2]",
    start=Looks(),
    sees=(ReconcileBegan, Answered, ReconcileRan),
    by=COLLECTORS,
)
def an_owner_that_no_cache_shows_is_asked_for_again(
    looks: Looks, seen: ReconcileBegan | Answered | ReconcileRan
) -> Generator[str, None, Looks]:
    """No event may ever tell of the end of an owner that only the API server has shown."""
    name = seen.process
    if isinstance(seen, ReconcileBegan):
        item: Any = seen.key
        obj = seen.view.get(item.kind, item.key) if item.kind in seen.view.kinds else None
        owners = () if obj is None else obj.metadata.owner_references
        return looks.set(name, (frozenset(each.uid for each in owners), False))
    if name not in looks:
        return looks
    uids, is_shown = looks[name]
    if isinstance(seen, Answered) and isinstance(seen.request, Get):
        found = seen.response.obj
        holds = seen.response.ok and found.metadata.uid in uids and not is_deleting(found)
        return looks.set(name, (uids, is_shown or holds))
    if isinstance(seen, ReconcileRan) and is_shown and seen.requeue_after is None:
        yield f"{seen.sentence()}, and never asks for its owner again"
    return looks.discard(name)


def _is_staying(plane: ControlPlane, name: ProcessName, obj: Any, owner: Any) -> bool:
    """Whether the collector's caches show the owner beside the object, and not on its way out."""
    if name not in plane.informers.get(owner.kind, ()):
        return False
    shown = plane.informers[owner.kind][name].objects.get(f"{obj.metadata.namespace}/{owner.name}")
    return shown is not None and shown.obj.metadata.uid == owner.uid and not is_deleting(shown.obj)


@transition(
    "kube",
    source="graph_builder.go: processGraphChanges [GC-2, HOT-1]",
    sees=(Notified,),
    by=COLLECTORS,
)
def the_collector_looks_at_what_may_be_garbage(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Notified, ...]
) -> Iterator[str]:
    """It looks at what loses an owner, also to a namesake, and not at what all its owners hold."""
    for told in observed if after.config.rare_wishes else ():
        name = told.process
        if name not in COLLECTORS or told.stream == EVERYTHING:
            continue
        had, has = (set(map(str, each.processes[name].queue)) for each in (before, after))
        lost = {e.old.metadata.uid for e in told.events if e.old}
        lost -= {e.obj.metadata.uid for e in told.events if e.type != "DELETED"}
        for stream, informers in after.informers.items() if lost or has != had else ():
            for key, each in informers[name].objects.items() if name in informers else ():
                obj, item = each.obj, f"{stream} {key}"
                owners = obj.metadata.owner_references
                if item not in has and any(owner.uid in lost for owner in owners):
                    yield f"{told.sentence()}, and does not look at {item}"
                if (
                    item in has - had
                    and not is_deleting(obj)
                    and all(_is_staying(after, name, obj, owner) for owner in owners)
                ):
                    yield f"{told.sentence()}, and looks at {item}, which its owners hold"
