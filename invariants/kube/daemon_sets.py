"""What Kubernetes promises of DaemonSets: one pod on each node that lets it in.

Sources: the documentation of DaemonSets, and ``kubernetes_invariants`` names in brackets. Rules of
this file: which nodes those are is said here anew, by labels and taints; DaemonSets with node
affinity are not judged.
"""

from __future__ import annotations

from collections.abc import Generator, Iterable, Iterator

from wavetank.invariants.counted import counted
from wavetank.invariants.invariant import always, eventually, history
from wavetank.invariants.kube.letting_in import is_let_in
from wavetank.invariants.kube.patience import rounds_to_rest
from wavetank.invariants.kube.pods import counts_for, has_been_ready_for, is_ready
from wavetank.invariants.kube.rollouts import part_of
from wavetank.invariants.kube.scheduling import nodes_for
from wavetank.invariants.kube.views import stored
from wavetank.invariants.kube.wellness import stay_well
from wavetank.model.api.controller_revision import ControllerRevision
from wavetank.model.api.daemon_set import DaemonSet
from wavetank.model.api.kinds import store_prefix
from wavetank.model.api.meta import controller_of, is_deleting, key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod, PodTemplate
from wavetank.model.apiserver.requests import Create, Delete
from wavetank.model.client.index import ORPHANS
from wavetank.model.client.observed import Asked, ReconcileBegan
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.etcd.mvcc import Store
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.sorts import ProcessName

CONTROLLER = "daemonset-controller"
VERSION = "controller-revision-hash"

_ENDED = ("Succeeded", "Failed")


STOOD_BY_ALL = {
    f"node.kubernetes.io/{name}": effect
    for name, effect in {
        "not-ready": "NoExecute",
        "unreachable": "NoExecute",
        "disk-pressure": "NoSchedule",
        "memory-pressure": "NoSchedule",
        "pid-pressure": "NoSchedule",
        "unschedulable": "NoSchedule",
    }.items()
}
"""Taints that keep no DaemonSet's pods off."""


def wants(owner: DaemonSet, node: Node) -> tuple[int, int]:
    """(fewest, most) pods that the node should have: it has the labels, and no taint against them.

    One that was there before a taint that only keeps new ones off may stay.
    """
    spec, labels = owner.spec.template.spec, node.metadata.labels
    if any(labels.get(key) != value for key, value in spec.node_selector.items()):
        return 0, 0
    against = {
        taint.effect
        for taint in node.spec.taints
        if STOOD_BY_ALL.get(taint.key) != taint.effect
        and not any(
            each.effect in ("", taint.effect)
            and (each.key == taint.key or (not each.key and each.operator == "Exists"))
            and (each.operator == "Exists" or each.value == taint.value)
            for each in spec.tolerations
        )
    }
    if "NoExecute" in against:
        return 0, 0
    return (0, 1) if "NoSchedule" in against else (1, 1)


def node_of(pod: Pod) -> str:
    """The node that the pod is on, or was made for."""
    affinity = pod.spec.affinity
    if pod.spec.node_name or affinity is None or affinity.node_affinity is None:
        return pod.spec.node_name
    required = affinity.node_affinity.required
    terms = () if required is None else required.node_selector_terms
    named = [field.values[0] for term in terms for field in term.match_fields if field.values]
    return named[0] if named else ""


def _is_owned(pod: Pod, owner: DaemonSet) -> bool:
    manager = controller_of(pod)
    return manager is not None and manager.uid == owner.metadata.uid


def may_have_missed_a_node(plane: ControlPlane, owner: DaemonSet) -> bool:
    """A node that goes or closes wakes no DaemonSet, unless a pod on it has to go: its counts stay
    as they were, and so does a pod that still waits for that node (``syncNodeUpdate``)."""
    open = {node.metadata.name for node in plane.objects(Node.kind) if wants(owner, node)[0]}
    pods = [pod for pod in plane.objects(Pod.kind) if _is_owned(pod, owner)]
    status = owner.status
    if status.desired_number_scheduled != len(open) or status.number_misscheduled:
        return True
    return any(node_of(pod) not in open for pod in pods)


def _seems_served(plane: ControlPlane, owner: DaemonSet, node: str) -> bool:
    """A node that comes back wakes none in whose name a pod is: a failed one, a namesake's."""
    managers = (controller_of(pod) for pod in plane.objects(Pod.kind) if pod.spec.node_name == node)
    return (owner.kind, owner.metadata.name) in ((by.kind, by.name) for by in managers if by)


def _judged(owners: Iterable[DaemonSet]) -> Iterator[DaemonSet]:
    for owner in owners:
        if not is_deleting(owner) and owner.spec.template.spec.affinity is None:
            yield owner


@eventually("kube", source="DaemonSet documentation [DS-1, DS-LIVE]", within=rounds_to_rest)
def daemons_are_on_every_node(plane: ControlPlane) -> Iterator[str]:
    """A DaemonSet has one pod on each node that lets it in, of its template, and none elsewhere."""
    for owner in _judged(plane.objects(DaemonSet.kind)):
        pods = [pod for pod in plane.objects(Pod.kind) if _is_owned(pod, owner)]
        images = [container.image for container in owner.spec.template.spec.containers]
        strategy = owner.spec.update_strategy
        is_bad = not stay_well(plane, owner.spec.template.spec, owner.metadata.namespace)
        # A new pod for which its node has no room is never ready either.
        is_bad = is_bad or any(not pod.spec.node_name and not nodes_for(plane, pod) for pod in pods)
        rolls = strategy.type == "RollingUpdate" and not is_bad
        rolls = rolls and not may_have_missed_a_node(plane, owner)
        surges = strategy.rolling_update is not None and strategy.rolling_update.max_surge
        for node in plane.objects(Node.kind):
            name = node.metadata.name
            here = [pod for pod in pods if node_of(pod) == name and pod.status.phase not in _ENDED]
            fewest, most = wants(owner, node)
            if not most:  # nothing wakes it for a pod that has not come there
                here = [pod for pod in here if pod.spec.node_name]
            if any(node_of(pod) == name and pod.status.phase == "Failed" for pod in pods):
                fewest = 0 if plane.processes[ProcessName(CONTROLLER)].later else fewest
            if not here and _seems_served(plane, owner, name):
                fewest = 0 if may_have_missed_a_node(plane, owner) else fewest
            if not is_let_in(plane, owner.spec.template.spec, owner.metadata.namespace):
                fewest = 0
            if is_bad and surges and most:
                most += 1  # the old pod stays until the new one is ready, which it never is
            if not fewest <= len(here) <= most:
                count = counted(len(here), "pod")
                yield f"DaemonSet {key_of(owner)} has {count} for node {name}, not {most}"
            for pod in here:
                if rolls and [c.image for c in pod.spec.containers] != images:
                    yield f"pod {key_of(pod)} is still of an old version"


@always(
    "kube",
    source="kubernetes/kubernetes issue 54096 [DS-1]",
    reads=stored,
    anomaly="D1",
)
def one_daemon_a_node(store: Store) -> Iterator[str]:
    """There are never two pods of a DaemonSet for one node, but for a surge."""
    found: dict[tuple[str, str], str] = {}
    for kv in store.range(store_prefix(Pod.kind)):
        pod = kv.value
        owner = controller_of(pod)
        if owner is None or owner.kind != DaemonSet.kind or is_deleting(pod):
            continue
        place = owner.uid, node_of(pod)
        if place in found:
            yield f"pods {found[place]} and {key_of(pod)} are both for node {place[1]}"
        found[place] = key_of(pod)


@history(
    "kube",
    source="DaemonSet documentation: rolling update, maxUnavailable [DS-2]",
    start=(),
    sees=(ReconcileBegan, Asked),
    by=(CONTROLLER,),
)
def daemons_are_replaced_within_bounds(
    gone: tuple[str, ...], seen: ReconcileBegan | Asked
) -> Generator[str, None, tuple[str, ...]]:
    """An old pod that is up goes only while fewer nodes than may be wait for their new one.

    Old pods that are not up go at any time, and count for nothing.
    """
    if seen.process != CONTROLLER:
        return gone
    if isinstance(seen, ReconcileBegan):
        return ()
    request, view = seen.request, seen.view
    if not isinstance(request, Delete) or request.kind != Pod.kind:
        return gone
    owner, pod = view.get(DaemonSet, str(seen.key)), view.get(Pod, request.key)
    if owner is None or pod is None or owner.spec.template.spec.affinity is not None:
        return gone
    if any(counts_for(owner, each) for each in view.managed_by(Pod, ORPHANS)):
        return gone  # it may just have taken them in
    here = [each for each in view.managed_by(Pod, owner.metadata.uid) if not is_deleting(each)]
    if not _is_up(pod, owner, view.now) or _count(here, node_of(pod)) > 1:
        return gone
    nodes = {str(node.metadata.name) for node in view.list(Node) if wants(owner, node)[0]}
    images = [container.image for container in owner.spec.template.spec.containers]
    settled = {
        node_of(each)
        for each in here
        if _is_up(each, owner, view.now) or [c.image for c in each.spec.containers] != images
    }
    waiting = (nodes - settled) | set(gone)
    most = _most_down(owner, len(nodes))
    if node_of(pod) in nodes and len(waiting) >= most:
        names = ", ".join(sorted(waiting))
        yield f"{seen.sentence()}: {most} may wait for their new one, and {names} do already"
    return (*gone, node_of(pod)) if node_of(pod) in nodes else gone


Removals = FrozenMap[str, tuple[int, int]]
"""By process, DaemonSet and node: when the last failed pod was deleted, and how many were."""

FORGOTTEN_AFTER = 1800
"""Seconds after which a node that refuses pods is tried again as if it were new."""


@history(
    "kube",
    source="kubernetes/kubernetes issue 30628; daemon_controller.go: failedPodsBackoff [HOT-1]",
    start=FrozenMap(),
    sees=(ReconcileBegan, Asked),
    by=(CONTROLLER,),
)
def failed_daemons_are_replaced_ever_more_slowly(
    gone: Removals, seen: ReconcileBegan | Asked
) -> Generator[str, None, Removals]:
    """A node that refuses a DaemonSet's pods is left alone for twice as long each time."""
    if isinstance(seen, ReconcileBegan):
        if gone and not seen.memory:  # it has just started, and knows of none
            return FrozenMap({key: at for key, at in gone.items() if seen.process not in key})
        return gone
    request = seen.request
    if not isinstance(request, Delete) or request.kind != Pod.kind:
        return gone
    pod = seen.view.get(Pod, request.key)
    owner = None if pod is None else controller_of(pod)
    if pod is None or owner is None or pod.status.phase != "Failed":
        return gone
    wanted = seen.view.get(DaemonSet, str(seen.key))
    if wanted is None or _runs(wanted.spec.template) != _runs(pod):
        return gone  # an update replaces it at once
    node = seen.view.get(Node, node_of(pod))
    if node is not None and not wants(wanted, node)[1]:
        return gone  # no other comes in its place
    place, now = f"{seen.process} {owner.uid} {node_of(pod)}", seen.view.now
    last, times = gone.get(place, (0, 0))
    if now - last > FORGOTTEN_AFTER:
        times = 0
    least = min(2 ** (times - 1), 900) if times else 0
    if now - last < least:
        yield f"{seen.sentence()} {now - last} s after the last one that failed, not {least}"
    return gone.set(place, (now, times + 1))


def _runs(of: Pod | PodTemplate) -> tuple[list[str], FrozenMap[str, str]]:
    """What, and where: as much of a version as admission leaves alone."""
    return [each.image for each in of.spec.containers], of.spec.node_selector


def _count(pods: Iterable[Pod], node: str) -> int:
    return sum(node_of(pod) == node for pod in pods)


def _is_up(pod: Pod, owner: DaemonSet, now: int) -> bool:
    if is_deleting(pod) or not is_ready(pod):
        return False
    return has_been_ready_for(pod, owner.spec.min_ready_seconds, now)


def _most_down(owner: DaemonSet, nodes: int) -> int:
    """On how many nodes an update may leave no pod that is up."""
    update = owner.spec.update_strategy.rolling_update
    if update is None:
        return 1
    counts = [
        -(-int(said.removesuffix("%")) * nodes // 100) if isinstance(said, str) else said
        for said in (update.max_unavailable, update.max_surge)
    ]
    return counts[0] or (0 if counts[1] else 1)


@history(
    "kube",
    source="DaemonSet documentation: maxSurge [DS-1, DS-2]",
    start=0,
    sees=(
        ReconcileBegan,
        Asked,
    ),
    by=(CONTROLLER,),
)
def daemons_surge_within_bounds(
    made: int, seen: ReconcileBegan | Asked
) -> Generator[str, None, int]:
    """A pod is made for a node that wants one; beside one that is up, on maxSurge nodes at most."""
    if isinstance(seen, ReconcileBegan):
        return 0
    view, pod = seen.view, seen.request.obj if isinstance(seen.request, Create) else None
    owner = view.get(DaemonSet, str(seen.key))
    if not isinstance(pod, Pod) or owner is None or owner.spec.template.spec.affinity is not None:
        return made
    own = [p for p in view.managed_by(Pod, owner.metadata.uid) if counts_for(owner, p)]
    there = [each for each in own if node_of(each) == node_of(pod)]
    nodes = [node.metadata.name for node in view.list(Node) if wants(owner, node)[0]]
    if not there and node_of(pod) not in nodes and not view.managed_by(Pod, ORPHANS):
        yield f"{seen.sentence()} for node {node_of(pod)}, which wants none"
    if not any(_is_up(each, owner, view.now) for each in there):
        return made
    update = owner.spec.update_strategy.rolling_update
    most = 0 if update is None else part_of(update.max_surge, len(nodes), up=True)
    busy = made + sum(_count(own, node) > 1 for node in nodes)
    if busy >= most:
        yield f"{seen.sentence()} beside another: {most} nodes may have two, and {busy} have"
    return made + 1


@history(
    "kube",
    source="daemon_controller.go: podsShouldBeOnNode, shouldContinueRunning [DS-1]",
    sees=(Asked,),
    by=(CONTROLLER,),
)
def a_daemon_that_may_stay_is_left_alone(nothing: None, seen: Asked) -> Iterator[str]:
    """The one pod of a node stays while it is of the newest version, also where no new one may go.

    Asked of the first request of a sync: no orphan and no version is then newer than its caches.
    """
    request, view = seen.request, seen.view
    if not seen.first or not isinstance(request, Delete) or request.kind != Pod.kind:
        return
    owner, pod = view.get(DaemonSet, str(seen.key)), view.get(Pod, request.key)
    if owner is None or pod is None or pod.status.phase in _ENDED:
        return
    uid, spec, node = owner.metadata.uid, owner.spec.template.spec, view.get(Node, node_of(pod))
    if node is None or spec.affinity is not None or spec.node_name or not wants(owner, node)[1]:
        return
    versions = view.list(ControllerRevision, owner.metadata.namespace)
    own = view.managed_by(ControllerRevision, uid)
    last = max((each.revision for each in own if not is_deleting(each)), default=0)
    newest = {
        each.metadata.labels.get(VERSION)
        for each in versions
        if controller_of(each) is None or (each in own and each.revision >= last)
    }
    is_new = newest == {pod.metadata.labels.get(VERSION)} and _runs(pod) == _runs(
        owner.spec.template
    )
    if is_new and _count(view.managed_by(Pod, uid), node_of(pod)) == 1:
        yield f"{seen.sentence()}, which is up to date and may stay on {node_of(pod)}"
