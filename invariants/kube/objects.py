"""What must hold of the cluster at any time, at each write, and in the end.

Sources: Kubernetes documentation and source, and ``kubernetes_invariants`` names in brackets. Rules
of this file: a transition looks only at the objects that the step has written.
"""

from __future__ import annotations

from collections.abc import Iterator
from operator import attrgetter
from typing import Any

from wavetank.invariants.counted import counted
from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import eventually, sometimes, transition
from wavetank.invariants.kube.kubelet.container_restarts import has_struck
from wavetank.invariants.kube.letting_in import is_let_in
from wavetank.invariants.kube.patience import is_waited_for, rounds_to_rest
from wavetank.invariants.kube.pods import counts, has_ended, in_all
from wavetank.invariants.kube.rollouts import is_of_its_template, owned_by
from wavetank.invariants.kube.room import can_be_ready
from wavetank.invariants.kube.unwoken import DEPLOYMENTS, Unwoken, unwoken
from wavetank.invariants.kube.views import stored, stored_keys
from wavetank.model.api.kinds import store_prefix
from wavetank.model.api.meta import controller_of, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Bind
from wavetank.model.apiserver.watch_cache import EVERYTHING
from wavetank.model.client.observed import Answered, ReconcileBegan
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import GIVEN_UP, ApiEvent, Bound
from wavetank.model.etcd.mvcc import Store
from wavetank.model.etcd.requests import KeyValue
from wavetank.model.sorts import ProcessName
from wavetank.model.world import Action


def written(observed: tuple[ApiEvent, ...], kind: str) -> Iterator[tuple[Any, Any]]:
    """(object before, object after) for the writes of this step; None for not there."""
    for event in observed:
        if event.kind == kind:
            yield event.before, None if event.verb == "deleted" else event.obj


@transition(
    "kube",
    source="Pod binding subresource: nodeName is set once [API-8, SCHED-3]",
    sees=(ApiEvent,),
    of=("Pod",),
)
def one_bind_a_pod(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """A pod is bound to a node at most once, and stays there."""
    for was, now in written(observed, "Pod"):
        if was is None or now is None or was.metadata.uid != now.metadata.uid:
            continue
        if was.spec.node_name and was.spec.node_name != now.spec.node_name:
            yield f"pod {key_of(now)} moved from {was.spec.node_name} to {now.spec.node_name}"


def _configured_by_hand(plane: ControlPlane) -> frozenset[str]:
    found = (
        plane.object(Pod.kind, key_of(obj))
        for obj in plane.config.objects
        if isinstance(obj, Pod) and obj.spec.node_name
    )
    return frozenset(pod.metadata.uid for pod in found if pod is not None)


@ghost("kube", start=_configured_by_hand, sees=(ApiEvent,))
def placed_by_hand(
    uids: frozenset[str], before: ControlPlane, seen: ApiEvent, after: ControlPlane
) -> frozenset[str]:
    """The uids of the pods that were created with a node, so that no scheduler has placed them."""
    by_hand = seen.kind == Pod.kind and seen.verb == "created" and seen.obj.spec.node_name
    return uids | {seen.uid} if by_hand else uids


_SCHEDULER = ProcessName("scheduler")


def _scheduler_is_up(plane: ControlPlane) -> bool:
    return _SCHEDULER in plane.processes and plane.processes[_SCHEDULER].up


@ghost("kube", start=lambda plane: frozenset[str](), when=_scheduler_is_up)
def missed_at_a_restart(
    uids: frozenset[str], before: ControlPlane, seen: None, after: ControlPlane
) -> frozenset[str]:
    """The uids of bound pods that the first list of a scheduler which starts again has not so."""
    if not _scheduler_is_up(after):
        return uids
    listed = (each.obj for _, each in after.informers[Pod.kind][_SCHEDULER].objects.items())
    shown = {pod.metadata.uid for pod in listed if pod.spec.node_name}
    return uids | {p.metadata.uid for p in after.objects(Pod.kind) if p.spec.node_name} - shown


@ghost("kube", start=lambda plane: frozenset[str](), sees=(Bound, Answered))
def bound_unawares(
    uids: frozenset[str], before: ControlPlane, seen: Bound | Answered, after: ControlPlane
) -> frozenset[str]:
    """The uids of the pods whose binding took effect while its answer was lost.

    Over a replicated etcd it may do so before or after a time-out, or the end of its scheduler.
    """
    if isinstance(seen, Answered):
        if after.etcd is None or not isinstance(seen.request, Bind) or not seen.request.uid:
            return uids
        return uids | {seen.request.uid} if seen.response.code in (503, 504) else uids
    is_lost = before.faults.left.get("lose answer") != after.faults.left.get("lose answer")
    return uids | {seen.uid} if is_lost or seen.by.endswith(GIVEN_UP) else uids


@ghost("kube", start=lambda plane: frozenset[str](), sees=(ApiEvent,))
def unlabelled_on_the_way(
    uids: frozenset[str], before: ControlPlane, seen: ApiEvent, after: ControlPlane
) -> frozenset[str]:
    """The uids of the pods that have lost their labels before the scheduler saw them bound."""
    if seen.kind != Pod.kind or seen.verb != "updated" or seen.obj.metadata.labels:
        return uids
    if not seen.before.metadata.labels or _SCHEDULER not in after.processes:
        return uids
    shown = after.informers[Pod.kind][_SCHEDULER].objects.get(seen.key)
    is_there = shown is not None and shown.obj.metadata.uid == seen.uid and shown.obj.spec.node_name
    return uids if is_there else uids | {seen.uid}


@ghost("kube", start=lambda plane: frozenset[str](), sees=(ReconcileBegan,))
def ends_that_were_forgotten(
    uids: frozenset[str], before: ControlPlane, seen: ReconcileBegan, after: ControlPlane
) -> frozenset[str]:
    """The uids of pods whose end a kubelet does not see, after a node has lost power.

    Or after a crash of its own, where nothing of them is on its machine: it had rejected them.
    """
    if seen.process[:8] != "kubelet-":
        return uids
    if not seen.memory.has_begun:
        there = before.machines[seen.process[8:]].pods
        ended = {pod.metadata.uid for pod in after.objects(Pod.kind) if has_ended(pod)}
        listed = {pod.metadata.uid for pod in seen.view.list(Pod) if not has_ended(pod)}
        uids |= (ended & listed).difference(there)
    if not has_struck(after, "crash node"):
        return uids
    key = str(seen.key)
    pod, shown = after.object(Pod.kind, key), seen.view.get(Pod, key)
    is_news = pod is not None and shown is not None and has_ended(pod) and not has_ended(shown)
    return uids | {pod.metadata.uid} if is_news else uids


@transition(
    "kube",
    source="Kubernetes documentation: Kubernetes Scheduler, PodFitsResources; Assigning Pods to "
    "Nodes, nodeName [NODE-1]",
    sees=(Bound,),
    ghosts=(placed_by_hand, missed_at_a_restart, bound_unawares, ends_that_were_forgotten),
)
def node_is_not_overcommitted(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[Bound, ...],
    by_hand: frozenset[str],
    missed: frozenset[str],
    unawares: frozenset[str],
    forgotten: frozenset[str],
) -> Iterator[str]:
    """With one scheduler, the pods that it has bound to a node never request more than it has.

    Pods that were created with a node (static pods, a nodeName set by hand) never met it: they are
    not counted. Where they leave no room the kubelet turns pods away. Schedulers of which one
    leads after the other do not know at first what the one before has bound; nor does one that
    starts again at an API server that lags (kubernetes/kubernetes issue 59848), or one that takes
    a binding without an answer for failed, and gives its room to the next. The room of a pod that
    has ended is given away too, though a node that boots may run it again.
    """
    if after.config.controller_replicas > 1 or len(after.config.schedulers) > 1:
        return
    for name in sorted({bound.node for bound in observed}):
        node = after.object("Node", name)
        if node is None:
            continue
        there = [pod for pod in after.objects("Pod") if pod.spec.node_name == name]
        total = in_all(
            pod
            for pod in there
            if not has_ended(pod)
            and pod.metadata.uid not in by_hand | missed | unawares | forgotten
        )
        for resource, amount in sorted(total.items()):
            has = node.status.allocatable.get(resource, 0)
            if amount > has:
                yield f"the pods bound to {name} request {resource} {amount}, it has {has}"


@transition("kube", source="API conventions: deletion, finalizers [API-6]", sees=(ApiEvent,))
def deletion_is_not_taken_back(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """Once an object's deletion was asked for it is never cleared or put off."""
    for kind in ("Pod", "Deployment", "ReplicaSet", "Service"):
        for was, now in written(observed, kind):
            if was is None or now is None or was.metadata.uid != now.metadata.uid:
                continue
            old, new = was.metadata.deletion_timestamp, now.metadata.deletion_timestamp
            if old is not None and (new is None or new > old):
                yield f"{kind} {key_of(now)}: deletion_timestamp went from {old} to {new}"


@transition(
    "kube",
    source="Pod lifecycle: Succeeded and Failed are final [POD-1]",
    ghosts=(ends_that_were_forgotten,),
    sees=(ApiEvent,),
    of=("Pod",),
)
def a_pod_that_has_ended_stays_so(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[ApiEvent, ...],
    forgotten: frozenset[str],
) -> Iterator[str]:
    """A pod's phase never leaves Succeeded or Failed.

    But a node that boots knows only what it lists, which may be old (kubernetes issue 59848). And a
    kubelet's write has no precondition but the uid: it may land after the pod was given up.
    """
    for was, now in written(observed, "Pod"):
        same = was is not None and now is not None and was.metadata.uid == now.metadata.uid
        same = same and was.metadata.uid not in forgotten
        if same and has_ended(was) and was.status.phase != now.status.phase:
            if any(each.reason == "DeletionByPodGC" for each in was.status.conditions):
                continue
            yield f"pod {key_of(now)} went from {was.status.phase} to {now.status.phase}"


@eventually("kube", source="ReplicaSet documentation [RS-LIVE, ADM-LIVE]", within=rounds_to_rest)
def replicas_converge(plane: ControlPlane) -> Iterator[str]:
    """Every ReplicaSet has as many active pods as its spec says."""
    pods = plane.objects("Pod")
    for rs in plane.objects("ReplicaSet"):
        if is_deleting(rs):
            continue
        owned = [pod for pod in pods if counts(pod) and _is_owned(pod, rs.metadata.uid)]
        may_grow = is_let_in(plane, rs.spec.template.spec, rs.metadata.namespace)
        if len(owned) > rs.spec.replicas or (len(owned) < rs.spec.replicas and may_grow):
            yield f"ReplicaSet {key_of(rs)} has {len(owned)} of {rs.spec.replicas} pods"


def _is_owned(obj: Any, uid: str) -> bool:
    owner = controller_of(obj)
    return bool(owner is not None and owner.uid == uid)


@eventually(
    "kube",
    source="Deployment documentation: rollouts [DEP-LIVE]",
    within=rounds_to_rest,
    ghosts=(unwoken,),
)
def rollout_completes(plane: ControlPlane, asleep: Unwoken = frozenset()) -> Iterator[str]:
    """A Deployment whose pods can run and become ready comes to its new version alone.

    A rolling update gets its ReplicaSet also where they cannot.
    """
    for deployment in plane.objects("Deployment"):
        if is_deleting(deployment) or deployment.spec.paused or not is_waited_for(deployment):
            continue
        if (DEPLOYMENTS, key_of(deployment)) in asleep:
            continue
        owned = owned_by(deployment, plane.objects("ReplicaSet"))
        new = [rs for rs in owned if is_of_its_template(rs, deployment)]
        is_begun = new or deployment.spec.strategy.type == "Recreate"
        if is_begun and not can_be_ready(plane, deployment):
            continue
        count = sum(rs.spec.replicas for rs in new)
        if not new:
            yield f"Deployment {key_of(deployment)} has no ReplicaSet for its template"
        elif count != deployment.spec.replicas:
            yield f"its new ReplicaSet has {count} of {deployment.spec.replicas} replicas"
        for rs in owned:
            if rs not in new and rs.spec.replicas:
                replicas = counted(rs.spec.replicas, "replica")
                yield f"old ReplicaSet {key_of(rs)} still has {replicas}"


@eventually(
    "kube", source="client-go reflector: the store catches up [INF-3]", within=rounds_to_rest
)
def informers_catch_up(plane: ControlPlane) -> Iterator[str]:
    """Every informer of a running process shows what the API has: nothing missing, no ghosts."""
    for kind, processes in plane.informers.items():
        if "@" in kind or kind == EVERYTHING:
            continue
        for name, informer in processes.items():
            if not plane.processes[name].up or _has_more_to_come(plane, name, kind):
                continue
            for key, cached in informer.objects.items():
                now = plane.object(kind, key)
                if now is None:
                    yield f"{name} still shows {kind} {key}, which is gone"
                elif now != cached.obj:
                    yield f"{name} shows an old {kind} {key}"
            missing = len(plane.objects(kind)) - len(informer.objects)
            if missing > 0:
                yield f"{name} does not show {missing} objects of kind {kind}"


def _has_more_to_come(plane: ControlPlane, process: ProcessName, stream: str) -> bool:
    """Whether etcd has changes for the API server, or that for the informer."""
    return (
        plane.is_behind(plane.connections[process])
        or plane.next_change(process, stream) is not None
    )


@sometimes("kube", source="Deployment documentation: rolling update", reads=stored)
def a_rollout_is_under_way(store: Store) -> bool:
    """Two ReplicaSets have replicas at once."""
    sets = (kv.value for kv in store.range(store_prefix("ReplicaSet")))
    return bool(sum(rs.spec.replicas > 0 for rs in sets) > 1)


@sometimes(
    "kube",
    source="client-go: caches lag",
    when=attrgetter("informers", "servers", "connections"),
)
def an_informer_lags(plane: ControlPlane) -> bool:
    """An informer has events waiting."""
    return any(
        plane.next_change(name, stream) is not None
        for stream, watching in plane.informers.items()
        for name in watching
    )


@sometimes(
    "kube",
    source="API server: the watch cache lags behind etcd",
    when=attrgetter("servers", "store"),
)
def an_api_server_lags(plane: ControlPlane) -> bool:
    """An API server is up and has not received all that etcd has."""
    return any(plane.is_behind(name) for name in plane.servers)


def _shows_another(plane: ControlPlane, key: str, uid: str) -> bool:
    """Whether a cache shows a pod of that key with another uid."""
    for informer in plane.informers.get("Pod", {}).values():
        cached = informer.objects.get(key)
        if cached is not None and cached.obj.metadata.uid != uid:
            return True
    return False


@ghost("kube", start=lambda plane: False, sees=(ApiEvent,))
def a_name_was_taken_over(
    has_been: bool, before: ControlPlane, seen: ApiEvent, after: ControlPlane
) -> bool:
    """Whether a pod was ever created while a cache showed an earlier one of its name."""
    is_fresh = seen.verb == "created" and seen.kind == "Pod"
    return has_been or (is_fresh and _shows_another(after, seen.key, seen.uid))


@sometimes(
    "kube",
    source="kubernetes/kubernetes pull request 133565: one name, two uids",
    ghosts=(a_name_was_taken_over,),
    when=lambda plane: None,
)
def a_cache_shows_a_predecessor(plane: ControlPlane, taken_over: bool) -> bool:
    """A cache shows a pod whose name another one bears by now."""
    return taken_over


@sometimes("kube", source="Kubernetes scheduler: assume, then bind", each=stored_keys)
def a_pod_is_bound(key: str, kv: KeyValue) -> bool:
    """A pod has a node."""
    return kv.value.kind == "Pod" and bool(kv.value.spec.node_name)


@sometimes("kube", source="node lifecycle controller: taints", each=stored_keys)
def a_node_is_unreachable(key: str, kv: KeyValue) -> bool:
    """A node was tainted because it has gone silent."""
    return bool(kv.value.kind == "Node" and kv.value.status.ready == "Unknown")
