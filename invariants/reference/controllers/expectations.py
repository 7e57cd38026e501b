"""Expectations and staleness guards of the controllers that create pods.

A controller's *expectations* are the pod creations and deletions that it has requested and waits to
see in its cache. A *round* is one round of the recovery phase.

Sources: ``controller_utils.go`` and KEP-5647. The ReplicaSet controller's use of expectations is
checked in detail in :mod:`invariants.reference.apps.replica_set_expectations`.
"""

from __future__ import annotations

from collections.abc import Iterator, Set
from typing import Any

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import eventually, transition
from wavetank.invariants.kube.oracle.public_facts import last_delivered
from wavetank.invariants.kube.oracle.stalls import expected_pod_was_never_observed
from wavetank.invariants.plurals import format_count
from wavetank.invariants.topics import Only
from wavetank.invariants.triggers import ExcusedSubjects, TriggerResult, trigger, with_subject
from wavetank.model.api.meta import controller_of
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Create
from wavetank.model.client.observed import Answered, Notified
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.interface import Action
from wavetank.model.semantic_types import ProcessName

CONTROLLERS_WITH_EXPECTATIONS = ("replicaset-controller", "daemonset-controller", "job-controller")
"""The controllers that create pods and then wait until their cache shows them."""

CATCH_UP_ROUNDS = 20
"""Rounds for a cache to catch up. Expectations expire after 30 rounds, so this must be less."""


@transition(
    "kube",
    source="KEP-5647: stale controller handling",
    sees=(Answered,),
    by=(*CONTROLLERS_WITH_EXPECTATIONS, "statefulset-controller"),
)
def controller_records_created_pod_resource_version(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Answered, ...]
) -> Iterator[str]:
    """A controller records the resourceVersion of each pod that it creates, to wait for its cache.

    This applies from Kubernetes 1.36.
    """
    if after.config.stale_controller_consistency:
        for event in observed:
            response = event.response
            if isinstance(event.request, Create) and response.ok and isinstance(response.obj, Pod):
                recorded = after.processes[event.process].written.values()
                if all(each.get(Pod.kind, 0) < response.resource_version for each in recorded):
                    yield (
                        f"{event.sentence()}, but the controller does not record the new pod's "
                        f"resourceVersion {response.resource_version}, so it will not wait for its "
                        "cache to catch up"
                    )


MissedPods = frozenset[tuple[str, bool]]
"""Pairs of an owner's UID, and whether only a relist can make it miss its pod."""


@ghost("kube", start=lambda plane: MissedPods(), sees=(ApiEvent,), of=(Pod.kind,))
def may_miss_a_pod(
    owners: MissedPods, before: ControlPlane, event: ApiEvent, after: ControlPlane
) -> MissedPods:
    """The owners that may never observe one of their pods.

    Either its controller reference changed, or it was deleted before the controller saw it as
    theirs. A watch still reports the latter, but a relist does not.
    """
    owner = controller_of(event.before) if event.kind == Pod.kind and event.before else None
    if owner is None or (event.verb != "deleted" and controller_of(event.obj) == owner):
        return owners
    cached = last_delivered(before, f"{owner.kind.lower()}-controller", Pod.kind, event.key)
    is_known = event.verb == "deleted" and cached is not None and controller_of(cached) == owner
    return owners if is_known else owners | {(owner.uid, event.verb == "deleted")}


@trigger("kube", sees=(Notified,), only=Only(streams=("Pod",)), by=CONTROLLERS_WITH_EXPECTATIONS)
def controller_relisted_pods(
    before: ControlPlane, event: Notified, after: ControlPlane
) -> TriggerResult:
    """A controller with expectations has relisted its pods."""
    if event.stream != Pod.kind or event.process not in CONTROLLERS_WITH_EXPECTATIONS:
        return False
    return not before.is_watching(event.process, Pod.kind) and (event.process,)


def _awaits_pod_events(plane: ControlPlane, name: ProcessName, stored_uids: Set[str]) -> bool:
    """Return whether a pod event has yet to reach the controller, or its API server."""
    if plane.next_change(name, Pod.kind) is not None:
        return True
    cached = {each.obj.metadata.uid for each in plane.informers[Pod.kind][name].objects.values()}
    return plane.is_behind(plane.connections[name]) and cached != stored_uids


@eventually(
    "kube",
    source="controller_utils.go: ControllerExpectations",
    within=CATCH_UP_ROUNDS,
    ghosts=(may_miss_a_pod, controller_relisted_pods),
    unless=expected_pod_was_never_observed,
)
def controller_expectations_eventually_clear(
    plane: ControlPlane, missed: MissedPods, relisted: ExcusedSubjects = False
) -> Iterator[str]:
    """A controller whose cache is current expects no creation or deletion that has happened."""
    uids = {pod.metadata.uid for pod in plane.objects(Pod.kind)}
    for name in CONTROLLERS_WITH_EXPECTATIONS:
        process = plane.processes.get(ProcessName(name))
        if process is not None and _awaits_pod_events(plane, process.name, uids):
            continue  # a DaemonSet with maxSurge replaces rejected pods without a pause
        memory: Any = None if process is None else process.memory
        has_relisted = isinstance(relisted, frozenset) and name in relisted
        exempt = {uid for uid, by_relist in missed if not by_relist or has_relisted}
        # An unanswered creation has not happened. A full quota keeps one in flight in every round.
        requests = (each.request for each in process.running.values()) if process else ()
        owners = (controller_of(each.obj) for each in requests if isinstance(each, Create))
        exempt |= {owner.uid for owner in owners if owner is not None}
        for uid, expected in (memory or {}).items():
            gone = [pod for pod in getattr(expected, "deletions", ()) if pod not in uids]
            if uid not in exempt and (getattr(expected, "creations", 0) > 0 or gone):
                awaited = (
                    f"{format_count(expected.creations, 'pod creation')} and "
                    f"{format_count(len(gone), 'pod deletion')} for owner {uid}"
                )
                yield with_subject(
                    uid, f"{name} still expects {awaited}, although its cache is up to date"
                )
