"""Wasted requests of the built-in controllers: duplicate creations and futile retries.

Sources: Kubernetes API conventions (idempotency; concurrency control) and Kubernetes community
documentation (Writing Controllers). Each of these bugs heals by itself or leaves the desired state
intact, so no convergence invariant reports it.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator
from typing import Any

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import transition
from wavetank.invariants.kube.batch.cron_jobs import job_was_read_without_namespace
from wavetank.invariants.kube.controllers.waste import REACTIVE_CONTROLLERS, REPEATS
from wavetank.invariants.kube.oracle.daemon_sets import target_node
from wavetank.invariants.kube.oracle.names import (
    COMPLETION_INDEX_ANNOTATION,
    KUBELET_PREFIX,
    REVISION_HASH_LABEL,
)
from wavetank.invariants.kube.oracle.pods import is_terminal
from wavetank.invariants.kube.oracle.public_facts import has_received_all_events
from wavetank.invariants.kube.oracle.state import is_not_a_success, was_fault_injected
from wavetank.invariants.topics import Only
from wavetank.invariants.triggers import about
from wavetank.model.api.meta import controller_of, is_deleting, key_of
from wavetank.model.apiserver.requests import Create, Delete, Request, Update, UpdateStatus
from wavetank.model.client.observed import Answered, Asked
from wavetank.model.cluster.cast import component_of
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.sorts import ProcessName
from wavetank.model.values import frozen
from wavetank.model.world import Action

OTHER_CONTROLLERS = frozenset(
    {"cronjob-controller", "horizontal-pod-autoscaler", "pod-garbage-collector"}
)
"""The built-in controllers that schedules, metrics or periodic sweeps drive."""

EXPECTATIONS_TIMEOUT = 300
"""Seconds after which a controller stops waiting to observe the pods that it created."""


def _dependent_purpose(obj: Any) -> Hashable:
    """Return what a dependent exists for, or None if its owner may need several alike."""
    metadata, owner = obj.metadata, controller_of(obj)
    if owner is None or is_deleting(obj):
        return None
    match owner.kind, obj.kind:
        case "Deployment", "ReplicaSet":
            template = obj.spec.template
            labels = template.metadata.labels.discard("pod-template-hash")
            return evolve(template.metadata, labels=labels), template.spec
        case _, "ControllerRevision":
            return obj.data, metadata.labels
        case "Service", "EndpointSlice":
            return obj.ports, obj.endpoints, metadata.labels
        case "DaemonSet", "Pod" if not is_terminal(obj):
            return target_node(obj), metadata.labels.get(REVISION_HASH_LABEL)
        case "Job", "Pod" if not is_terminal(obj):
            index: str | None = metadata.annotations.get(COMPLETION_INDEX_ANNOTATION)
            return index
    return None


def _may_have_lost_track(plane: ControlPlane, obj: Any) -> bool:
    """Return whether a controller may not know that this dependent, which it cannot see, exists."""
    config = plane.config
    if config.controller_replicas > 1 or plane.etcd is not None:
        return True
    if not config.stale_controller_consistency and plane.clock > EXPECTATIONS_TIMEOUT:
        return True
    reference = controller_of(obj)
    if reference and reference.uid not in (e.metadata.uid for e in plane.objects(reference.kind)):
        return True  # the owner's deletion clears its expectations, even during a sync
    is_supplied = any(key_of(each) == key_of(obj) for each in (*config.objects, *config.edits))
    return is_supplied or was_fault_injected(plane, *config.faults)


@transition(
    "kube",
    source="API conventions: idempotency; controller_utils.go: ControllerExpectations",
    sees=(Asked,),
    by=("deployment-", "statefulset-", "daemonset-", "job-controller", "endpointslice-"),
)
def controller_creates_no_duplicate_dependents(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Asked, ...]
) -> Iterator[str]:
    """A controller does not create a dependent for a purpose that an existing one serves.

    The purpose is a template, a node, a completion index or a set of endpoints. A duplicate of an
    object that is not in the cache yet is exempt after a fault, an expectations timeout, or the
    deletion of its owner.
    """
    for seen in observed:
        if (
            not isinstance(seen.request, Create)
            or component_of(seen.process) not in REACTIVE_CONTROLLERS
        ):
            continue
        new = seen.request.obj
        purpose, owner = _dependent_purpose(new), controller_of(new)
        if purpose is None or owner is None or new.kind not in seen.view.kinds:
            continue
        for other in after.objects(new.kind):
            if controller_of(other) != owner or key_of(other) == key_of(new):
                continue
            if _dependent_purpose(other) != purpose:
                continue
            cached = seen.view.get(new.kind, key_of(other))
            if cached is None:
                prefix = new.metadata.generate_name
                is_own = prefix and other.metadata.generate_name == prefix
                if not is_own or _may_have_lost_track(after, other):
                    continue
            elif controller_of(cached) != owner or _dependent_purpose(cached) != purpose:
                continue
            yield (
                f"{seen.sentence()}, although {owner.kind} {owner.name} already has {other.kind} "
                f"{key_of(other)} for the same purpose"
            )


@frozen
class Rejections:
    """A ``request`` that was rejected ``count`` times while the caches were at ``positions``.

    ``positions`` ends with the remaining budgets for crashes: a restarted process knows nothing of
    its earlier attempts.
    """

    request: Request
    positions: tuple[int, ...]
    count: int


RejectionsByProcess = FrozenMap[ProcessName, tuple[Rejections, ...]]


def _is_predictable(plane: ControlPlane, seen: Answered) -> bool:
    """Return whether the sender's own cache shows that the request must be rejected.

    A name that another owner's object holds is not such a case: real controllers keep trying.
    """
    request = seen.request
    if not isinstance(request, Create | Update | UpdateStatus | Delete):
        return False
    kind = request.kind if isinstance(request, Delete) else request.obj.kind
    if not any(
        stream.partition("@")[0] == kind and seen.process in informers
        for stream, informers in plane.informers.items()
    ):
        return False
    if not isinstance(request, Create):
        return True
    holder, owner = plane.stored_object(kind, key_of(request.obj)), controller_of(request.obj)
    return holder is not None and owner is not None and controller_of(holder) == owner


@ghost(
    "kube",
    start=lambda plane: RejectionsByProcess(),
    sees=(Answered,),
    only=Only(where=is_not_a_success),
)
def predictable_rejections(
    rejections: RejectionsByProcess, before: ControlPlane, seen: Answered, after: ControlPlane
) -> RejectionsByProcess:
    """The 404 and 409 responses that each process has received since its caches last changed."""
    if seen.response.ok:
        return rejections
    name = seen.process
    component = component_of(name)
    is_built_in = component in REACTIVE_CONTROLLERS or component in OTHER_CONTROLLERS
    if not is_built_in and not name.startswith(KUBELET_PREFIX):
        return rejections
    if seen.response.code not in (404, 409) or not has_received_all_events(after, name):
        return rejections.discard(name) if name in rejections else rejections
    if not _is_predictable(after, seen):
        return rejections
    positions = tuple(each[name].position for each in after.informers.values() if name in each)
    positions += tuple(after.faults.position(each) for each in ("crash process", "crash node"))
    kept = [each for each in rejections.get(name, ()) if each.positions == positions]
    count = sum(each.count for each in kept if each.request == seen.request)
    others = [each for each in kept if each.request != seen.request]
    return rejections.set(name, (*others, Rejections(seen.request, positions, count + 1)))


@transition(
    "kube",
    source="API conventions: concurrency control and consistency",
    sees=(Answered,),
    ghosts=(predictable_rejections,),
    unless=job_was_read_without_namespace,
    only=Only(where=is_not_a_success),
)
def controller_does_not_repeat_doomed_request(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[Answered, ...],
    rejections: RejectionsByProcess,
) -> Iterator[str]:
    """A controller does not keep sending a request that its own up-to-date cache shows must fail.

    Examples are a create for a name that its own dependent holds, an update with an old
    resourceVersion, and a write to a deleted object. Rejections by admission control are exempt:
    real controllers retry those with a rate limit. So is the Job of anomaly T22.
    """
    for seen in observed if rejections else ():
        for each in () if seen.response.ok else rejections.get(seen.process, ()):
            if each.count >= REPEATS and each.request == seen.request:
                yield about(
                    each.request.obj.metadata.name if isinstance(each.request, Create) else None,
                    f"{seen.sentence()}; it has sent this request {each.count} times, although its "
                    "caches are up to date and have not changed",
                )
