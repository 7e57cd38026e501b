"""What must hold of every write: what the API server alone decides, and what nobody may undo.

Sources: Kubernetes API conventions, and ``kubernetes_invariants`` names in brackets. Rules of this
file: a write is judged by the object before and after it; nothing that the API server itself
decides with is asked.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.invariants.invariant import transition
from wavetank.invariants.kube.views import stored_keys
from wavetank.model.api.kinds import store_key
from wavetank.model.api.meta import ObjectMeta, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Bind, Create, Delete, Update, UpdateStatus
from wavetank.model.client.observed import Answered
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import GIVEN_UP, ApiEvent
from wavetank.model.etcd.requests import KeyValue
from wavetank.model.evolve import evolve
from wavetank.model.same import once
from wavetank.model.world import Action

CONVENTIONS = "Kubernetes API conventions"
Events = tuple[ApiEvent, ...]


@once
def _updated(observed: Events) -> tuple[tuple[ApiEvent, Any, Any], ...]:
    """The updates of a step, each with the object before and after; many ask for them."""
    return tuple([(each, each.before, each.obj) for each in observed if each.verb == "updated"])


@transition(
    "kube",
    source=f"{CONVENTIONS}: resourceVersion [API-1]",
    each=stored_keys,
)
def a_resource_version_stands_for_one_state(
    key: str, before: KeyValue | None, action: Action, after: KeyValue | None
) -> Iterator[str]:
    """An object that has changed has a higher resourceVersion."""
    if before is None or after is None or after.mod_revision > before.mod_revision:
        return
    if after.value != before.value:
        yield f"{key} has changed from {before.mod_revision} to {after.mod_revision}"


@transition("kube", source=f"{CONVENTIONS}: resourceVersion [API-1]", sees=(Answered,))
def an_answer_tells_what_was_written(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Answered, ...]
) -> Iterator[str]:
    """Who has written an object is told its new state, and the resourceVersion of that.

    The last write of an object on its way out, which takes its last finalizer, removes it.
    """
    store = after.store
    for answered in observed:
        request, response = answered.request, answered.response
        if not response.ok or not isinstance(request, Create | Update | UpdateStatus):
            continue
        version, obj = response.resource_version, response.obj
        if obj is None or version <= store.compact_revision:
            continue
        key = store_key(obj.kind, key_of(obj))
        there = store.events_after(version - 1, version)
        if not any(
            each.key == key and (each.kind == "delete" or each.current.value == obj)
            for each in there
        ):
            yield (
                f"{answered.process} is told that {obj.kind} {key_of(obj)} is at {version}, where "
                "it was never like that"
            )


@transition("kube", source=f"{CONVENTIONS}: metadata [API-5]", sees=(ApiEvent,))
def an_identity_never_changes(
    before: ControlPlane, action: Action, after: ControlPlane, observed: Events
) -> Iterator[str]:
    """An update leaves uid, name, namespace and creationTimestamp as they were."""
    for event, was, now in _updated(observed):
        for name in ("uid", "name", "namespace", "creation_timestamp"):
            old, new = getattr(was.metadata, name), getattr(now.metadata, name)
            if old != new:
                yield f"{event.kind} {event.key}: {name} went from {old} to {new}"


@transition("kube", source=f"{CONVENTIONS}: generation [API-5]", sees=(ApiEvent,))
def the_generation_counts_changes_of_the_spec(
    before: ControlPlane, action: Action, after: ControlPlane, observed: Events
) -> Iterator[str]:
    """The generation grows by one when the spec changes or deletion is asked for, else never.

    Kinds without a generation have 0; of one without a spec everything but metadata counts. When a
    Deployment's annotations change it may grow, too: the Deployment strategy of the registry.
    Whether a binding does is not told by the conventions.
    """
    for event, was, now in _updated(observed):
        old, new = was.metadata.generation, now.metadata.generation
        if not old or isinstance(event.request, Bind):
            continue
        marked = was.metadata.deletion_timestamp != now.metadata.deletion_timestamp
        has_changed = _content(was) != _content(now)
        if event.kind == "Deployment":
            marked |= was.metadata.annotations != now.metadata.annotations
        if new != old + 1 if has_changed else new != old and not (marked and new == old + 1):
            what = "has changed" if has_changed else "is the same"
            yield f"{event.kind} {event.key}: generation {old} became {new}, the spec {what}"


_PARTS = {UpdateStatus: ("status", "spec"), Update: ("spec", "status")}
"""What a request is about, and what it leaves alone."""


def _content(obj: Any) -> Any:
    return obj.spec if hasattr(obj, "spec") else evolve(obj, metadata=ObjectMeta())


@transition("kube", source=f"{CONVENTIONS}: spec and status [API-5]", sees=(ApiEvent,))
def spec_and_status_are_written_apart(
    before: ControlPlane, action: Action, after: ControlPlane, observed: Events
) -> Iterator[str]:
    """Who updates the status changes no spec, and who updates an object not its status.

    A pod begins as Pending, whatever it brings.
    """
    for event in observed:
        if event.verb == "created" and event.kind == "Pod" and event.obj.status.phase != "Pending":
            yield f"{event.sentence()}: it begins as {event.obj.status.phase}"
    for event, was, now in _updated(observed):
        written, kept = _PARTS.get(type(event.request), ("", ""))
        if kept and getattr(was, kept, None) != getattr(now, kept, None):
            yield f"{event.sentence()}: its {written} was to be updated, its {kept} has changed"


@transition("kube", source=f"{CONVENTIONS}: finalizers [API-6]", sees=(ApiEvent,))
def no_finalizer_comes_after_the_deletion(
    before: ControlPlane, action: Action, after: ControlPlane, observed: Events
) -> Iterator[str]:
    """Once an object's deletion was asked for nobody can hold it back any more."""
    for event, was, now in _updated(observed):
        new = set(now.metadata.finalizers) - set(was.metadata.finalizers)
        if was.metadata.deletion_timestamp is not None and new - set(_OF_DELETIONS):
            yield f"{event.kind} {event.key} is being deleted, and gets {', '.join(sorted(new))}"


_OF_DELETIONS = ("orphan", "foregroundDeletion")
"""Finalizers that say how an object is deleted: a later deletion may say it anew."""


@transition("kube", source=f"{CONVENTIONS}: finalizers [API-6]", sees=(ApiEvent,))
def what_a_finalizer_holds_stays(
    before: ControlPlane, action: Action, after: ControlPlane, observed: Events
) -> Iterator[str]:
    """No deletion removes an object that somebody still has to let go."""
    for event in observed:
        if event.verb == "deleted" and isinstance(event.request, Delete):
            left = [name for name in event.obj.metadata.finalizers if name not in _OF_DELETIONS]
            if left:
                yield f"{event.sentence()}, though {', '.join(left)} was to let it go first"


@transition(
    "kube",
    source="Kubernetes documentation: Pod termination [API-6]",
    sees=(ApiEvent,),
    of=("Pod",),
)
def a_pod_has_its_time_to_end(
    before: ControlPlane, action: Action, after: ControlPlane, observed: Events
) -> Iterator[str]:
    """A pod on a node is removed when it has ended, or by who gives it no time."""
    for event in observed:
        if event.verb != "deleted" or not isinstance(event.obj, Pod):
            continue
        pod, request = event.obj, event.request
        given = getattr(request, "grace_period_seconds", None)
        if pod.metadata.deletion_grace_period_seconds == 0:
            continue  # it was given none before, and something else has held it
        own = pod.spec.termination_grace_period_seconds
        has_ended = pod.status.phase in ("Succeeded", "Failed")
        if pod.spec.node_name and not has_ended and given != 0 and own != 0:
            yield f"{event.sentence()}, while it was {pod.status.phase} on {pod.spec.node_name}"


@transition(
    "kube", source="Kubernetes pod registry, BindingREST [API-8]", sees=(ApiEvent,), of=("Pod",)
)
def a_pod_that_ends_is_not_bound(
    before: ControlPlane, action: Action, after: ControlPlane, observed: Events
) -> Iterator[str]:
    """No pod gets a node after its deletion was asked for."""
    for event, was, now in _updated(observed):
        is_late = was.metadata.deletion_timestamp is not None
        if isinstance(now, Pod) and is_late and was.spec.node_name != now.spec.node_name:
            yield f"pod {event.key} is being deleted, and is bound to {now.spec.node_name}"


@transition(
    "kube", source="KEP-3521: Pod Scheduling Readiness [GATE-1]", sees=(ApiEvent,), of=("Pod",)
)
def a_gated_pod_is_not_bound(
    before: ControlPlane, action: Action, after: ControlPlane, observed: Events
) -> Iterator[str]:
    """No pod gets a node while it has scheduling gates."""
    for event, _, now in _updated(observed):
        if isinstance(now, Pod) and now.spec.node_name and now.spec.rest.get("schedulingGates"):
            yield f"pod {event.key} has scheduling gates, and is bound to {now.spec.node_name}"


@transition(
    "kube", source="Kubernetes documentation: Pod lifecycle [POD-2]", sees=(ApiEvent,), of=("Pod",)
)
def restarts_are_not_forgotten(
    before: ControlPlane, action: Action, after: ControlPlane, observed: Events
) -> Iterator[str]:
    """How often a container was started again only grows.

    But a kubelet's write has no precondition but the uid: one that it has given up, and that the
    API server goes on trying, may land after its next.
    """
    for event, was, now in _updated(observed):
        if not isinstance(now, Pod) or event.by == f"kubelet-{now.spec.node_name}{GIVEN_UP}":
            continue
        counts = {each.name: each.restart_count for each in was.status.container_statuses}
        for each in now.status.container_statuses:
            if each.restart_count < counts.get(each.name, 0):
                yield (
                    f"pod {event.key}: {each.name} was restarted {counts[each.name]} times, and "
                    f"now {each.restart_count}"
                )
