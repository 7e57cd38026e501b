"""What must hold of namespaces that are deleted.

Sources: Kubernetes documentation and source, and ``kubernetes_invariants`` names in brackets. Rules
of this file: what is in a namespace is looked for among all objects there are.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator

from wavetank.invariants.counted import counted
from wavetank.invariants.invariant import eventually, history, transition
from wavetank.invariants.kube.owners import all_objects
from wavetank.invariants.kube.patience import rounds_to_rest
from wavetank.model.api.kinds import kind_named
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.namespace import Namespace
from wavetank.model.apiserver.requests import List
from wavetank.model.client.observed import Answered, ReconcileBegan, ReconcileRan
from wavetank.model.cluster.cluster import CLIENTS, ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.sorts import ProcessName
from wavetank.model.world import Action

NAMESPACES = ProcessName("namespace-controller")


@eventually("kube", source="Kubernetes documentation: Namespaces [NS-1]", within=rounds_to_rest)
def a_deleted_namespace_goes(plane: ControlPlane) -> Iterator[str]:
    """A namespace whose deletion was asked for is gone in the end, unless a finalizer holds it.

    Or one holds something in it. Asked where the namespace controller runs.
    """
    if NAMESPACES not in plane.processes:
        return
    for namespace in plane.objects(Namespace.kind):
        if not is_deleting(namespace) or namespace.metadata.finalizers:
            continue
        name = namespace.metadata.name
        inside = [obj for obj in all_objects(plane) if obj.metadata.namespace == name]
        others = [each for each in namespace.spec.finalizers if each != "kubernetes"]
        if not others and not any(obj.metadata.finalizers for obj in inside):
            yield f"the namespace {name} is still there, with {counted(len(inside), 'object')}"


@transition(
    "kube",
    source="namespace/deletion: all content is deleted first [NS-1]",
    sees=(ApiEvent,),
    of=("Namespace",),
)
def a_namespace_goes_last(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """A namespace is removed when nothing is in it any more."""
    for seen in observed:
        if seen.kind != Namespace.kind or seen.verb != "deleted":
            continue
        inside = [obj for obj in all_objects(after) if obj.metadata.namespace == seen.key]
        if inside:
            first = f"{inside[0].kind} {key_of(inside[0])}"
            yield f"the namespace {seen.key} is gone, and {first} is in it"


@transition("kube", source="admission plugin NamespaceLifecycle [NS-2]", sees=(ApiEvent,))
def nothing_new_in_a_terminating_namespace(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """Nothing is created in a namespace that the API server knows to be on its way out.

    Asked over the atomic store, where a creation is admitted and written in one step.
    """
    if after.etcd is not None:
        return
    for seen in observed:
        namespace = seen.obj.metadata.namespace
        if seen.verb != "created" or not namespace:
            continue
        asked = before.connections.get(ProcessName(seen.by), before.connections.get(CLIENTS))
        cache = None if asked is None else before.servers[asked].cache
        known = None if cache is None else cache.objects.get(Namespace.kind, {}).get(namespace)
        if known is not None and is_deleting(known.obj):
            yield f"{seen.sentence()}, though the namespace {namespace} is on its way out"


@transition(
    "kube",
    source="namespaced_resources_deleter.go: OrderedNamespaceDeletion [NS-1]",
    sees=(ApiEvent,),
)
def what_guards_pods_outlives_them(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """The namespace controller deletes nothing else before the last pod is gone."""
    for seen in observed:
        if seen.by != NAMESPACES or seen.kind in ("Pod", Namespace.kind):
            continue
        namespace = seen.obj.metadata.namespace
        for pod in before.objects("Pod"):
            if pod.metadata.namespace == namespace and is_deleting(pod):
                yield f"{seen.sentence()}, while the pod {key_of(pod)} has not ended"
                break


FINALIZER_ESTIMATE = 15
"""Seconds that something is expected to take which has no grace of its own."""


@history(
    "kube",
    source="namespace_controller.go: worker, ResourcesRemainingError [NS-1]",
    start=FrozenMap(),
    sees=(ReconcileBegan, Answered, ReconcileRan),
    by=(NAMESPACES,),
)
def a_namespace_is_looked_at_again_half_way(
    left: FrozenMap[str, int], seen: ReconcileBegan | Answered | ReconcileRan
) -> Generator[str, None, FrozenMap[str, int]]:
    """Kinds of namespaces are listed until they are empty, and what is left of them is looked for
    just after half the time that the slowest may take."""
    if seen.process != NAMESPACES:
        return left
    if isinstance(seen, Answered):
        if not isinstance(seen.request, List) or not seen.response.ok:
            return left
        kind = seen.request.kind
        if left.get(kind) == 0 or not kind_named(kind).namespaced:
            yield f"{seen.sentence()}, though none of them can be there"
        graces = (kv.value.metadata.deletion_grace_period_seconds for kv in seen.response.obj)
        return left.set(kind, max((each or FINALIZER_ESTIMATE for each in graces), default=0))
    longest = max(left.values(), default=0)
    if (
        isinstance(seen, ReconcileRan)
        and longest
        and seen.requeue_after not in (0, longest // 2 + 1)
    ):
        yield f"{seen.sentence()}: that may take {longest} s, it waits for {seen.requeue_after}"
    return FrozenMap()
