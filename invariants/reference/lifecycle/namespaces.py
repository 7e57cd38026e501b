"""The syncs of the namespace controller for a terminating namespace, and their timing.

Source: ``namespaced_resources_deleter.go`` of the namespace controller.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from typing import Any

from wavetank.invariants.invariant import eventually, history
from wavetank.invariants.kube.lifecycle.namespaces import NAMESPACE_FINALIZER
from wavetank.invariants.kube.oracle.convergence import rounds_to_converge
from wavetank.invariants.kube.oracle.names import NAMESPACE_CONTROLLER
from wavetank.invariants.kube.oracle.state import all_objects, runs_controllers
from wavetank.model.api.kind_table import KINDS
from wavetank.model.api.kinds import kind_by_name
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.namespace import Namespace
from wavetank.model.apiserver.requests import List
from wavetank.model.client.observed import Answered, ReconcileBegan, ReconcileRan
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.frozen_map import FrozenMap

MAX_POLL_DELAY = 60
"""A namespace is not checked while the controller waits longer than this for a grace period."""


def _find_unfinished_cleanup(namespace: Namespace, contents: list[Any]) -> Iterator[str]:
    """Yield each piece of work that the controller still owes a terminating namespace."""
    pods = [obj for obj in contents if obj.kind == "Pod"]
    built_in = [obj for obj in contents if obj.kind in KINDS]
    if not contents:
        yield "it is empty, but still has the kubernetes finalizer"
    for obj in (each for each in pods or built_in if not is_deleting(each)):
        yield f"{obj.kind} {key_of(obj)} has not been deleted"
    if pods and not namespace.status.conditions:
        yield "it reports no conditions while it waits for its pods"
    true_types = {each.type for each in namespace.status.conditions if each.status == "True"}
    expected = {"NamespaceContentRemaining"}
    if any(obj.metadata.finalizers for obj in built_in):
        expected.add("NamespaceFinalizersRemaining")
    if built_in and not pods and not expected <= true_types:
        yield f"condition {min(expected - true_types)} is not True"


@eventually(
    "kube",
    source="Kubernetes documentation: Namespaces; NamespaceConditionType",
    within=rounds_to_converge,
    needs=runs_controllers(NAMESPACE_CONTROLLER),
)
def namespace_is_emptied_despite_blocking_finalizer(plane: ControlPlane) -> Iterator[str]:
    """Even if a finalizer blocks a terminating namespace, the controller does the rest of its work.

    It deletes the pods and then all other objects, reports what remains in the conditions, and
    removes its own finalizer once nothing does.
    """
    process = plane.processes[NAMESPACE_CONTROLLER]
    postponed = {key for due, key in process.later if due - plane.now(process) > MAX_POLL_DELAY}
    for namespace in plane.stored_objects(Namespace.kind):
        name = namespace.metadata.name
        if is_deleting(namespace) and NAMESPACE_FINALIZER in namespace.spec.finalizers:
            contents = [obj for obj in all_objects(plane) if obj.metadata.namespace == name]
            for why in () if name in postponed else _find_unfinished_cleanup(namespace, contents):
                yield f"namespace {name} is terminating: {why}"


FINALIZER_ESTIMATE_SECONDS = 15
"""The estimated seconds until an object without a grace period is removed."""


@history(
    "kube",
    source="namespace_controller.go: worker, ResourcesRemainingError",
    start=FrozenMap(),
    sees=(ReconcileBegan, Answered, ReconcileRan),
    by=(NAMESPACE_CONTROLLER,),
)
def namespace_requeued_after_half_grace_period(
    left: FrozenMap[str, int], seen: ReconcileBegan | Answered | ReconcileRan
) -> Generator[str, None, FrozenMap[str, int]]:
    """The namespace controller requeues a namespace after half the longest remaining grace period.

    The delay is one second more than that half. Within a sync, it lists only namespaced kinds, and
    each only until it is empty.
    """
    # The monitor's state is the longest grace period of each kind that this sync has listed. It is
    # 0 for a kind without objects.
    if seen.process != NAMESPACE_CONTROLLER:
        return left
    if isinstance(seen, Answered):
        if not isinstance(seen.request, List) or not seen.response.ok:
            return left
        kind = seen.request.kind
        if left.get(kind) == 0 or not kind_by_name(kind).namespaced:
            yield (
                f"{seen.sentence()}, but this LIST is unnecessary: the kind is cluster-scoped or "
                "was already found empty"
            )
        graces = (kv.value.metadata.deletion_grace_period_seconds for kv in seen.response.obj)
        return left.set(
            kind, max((each or FINALIZER_ESTIMATE_SECONDS for each in graces), default=0)
        )
    longest = max(left.values(), default=0)
    if (
        isinstance(seen, ReconcileRan)
        and longest
        and seen.requeue_after not in (0, longest // 2 + 1)
    ):
        yield (
            f"{seen.sentence()}, and requeues after {seen.requeue_after} s; expected "
            f"{longest // 2 + 1} s for a remaining grace period of {longest} s"
        )
    return FrozenMap()
