"""What must hold of nodes that are not heard of, and of the pods on tainted nodes.

Sources: Kubernetes documentation (Nodes; Taints and Tolerations), and ``kubernetes_invariants``
names in brackets. Rules of this file: each look of the node lifecycle controller is held against
what its caches showed when it began, and against what they had shown before. From that a book is
kept here (:class:`Book`); of the controller's own only what it knew before the run began is taken.
"""

from __future__ import annotations

from collections.abc import Generator, Iterable, Iterator
from typing import Any

from attrs import frozen

from wavetank.invariants.invariant import history, transition
from wavetank.invariants.kube.pods import is_ready
from wavetank.invariants.selection import stands
from wavetank.model.api.coordination import Lease
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.api.selectors import Taint
from wavetank.model.apiserver.requests import Delete, Update, UpdateStatus
from wavetank.model.client.observed import Asked, ReconcileBegan, ReconcileRan
from wavetank.model.client.view import View
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.world import Action

CONTROLLER = "node-lifecycle-controller"
OURS = {"False": "node.kubernetes.io/not-ready", "Unknown": "node.kubernetes.io/unreachable"}
"""The taints of a node that is not ready, by its condition."""

DEFAULT_SECONDS = 300
"""How long a pod stands them that says nothing of them."""

SECONDS_BETWEEN = 10
LARGE = 50


@frozen
class Leaving:
    """A pod that does not stand the taints of its node for ever: ``uid``, ``since`` when, and for
    how long it does (``seconds``)."""

    uid: str
    since: int
    seconds: int


@frozen
class Book:
    """What one process of the controller has been shown, in seconds on its clock.

    ``news``: by node, the renew time of its lease and when that was first seen. ``emptied``: by
    zone, when a node of it was last tainted against the pods that run there. ``leaving``: by pod.
    ``silent``: the nodes that were not heard of for longer than the grace when the look began.
    ``is_cut_off``: no node was heard of, or ready. ``due``: what is still to write in this look.
    """

    news: FrozenMap[str, tuple[int, int]] = FrozenMap()
    emptied: FrozenMap[str, int] = FrozenMap()
    leaving: FrozenMap[str, Leaving] = FrozenMap()
    silent: frozenset[str] = frozenset()
    is_cut_off: bool = False
    due: FrozenMap[str, str] = FrozenMap()


Books = FrozenMap[str, Book]
"""By process."""


def _condition(node: Node) -> str:
    found = (each.status for each in node.status.conditions if each.type == "Ready")
    return next(found, "")


def _zone(node: Node) -> str:
    labels = node.metadata.labels
    names = ("topology.kubernetes.io/region", "topology.kubernetes.io/zone")
    return "/".join(labels.get(name, "") for name in names)


def _against_pods(node: Node) -> list[Taint]:
    return [each for each in node.spec.taints if each.effect == "NoExecute"]


def _is_emptied(node: Node) -> bool:
    return any(each.key in OURS.values() for each in _against_pods(node))


def _stays(pod: Pod, taints: Iterable[Taint]) -> int | None:
    """For how long the pod stands all of these taints, None for ever."""
    found = []
    for taint in taints:
        first = next((each for each in pod.spec.tolerations if stands(each, taint)), None)
        if first is None:
            found.append(DEFAULT_SECONDS if taint.key in OURS.values() else 0)
        elif first.toleration_seconds is not None:
            found.append(max(0, first.toleration_seconds))
    return min(found, default=None)


def _taken_over(memory: Any) -> Book:
    """The book of a controller that has worked while the world warmed up."""
    return Book(
        FrozenMap({name: (each.renew_time, each.at) for name, each in memory.heard.items()}),
        memory.emptied,
        FrozenMap({key: Leaving(e.uid, e.since, e.after) for key, e in memory.evictions.items()}),
        is_cut_off=memory.cut_off,
    )


def _begun(book: Book, view: View) -> Book:
    """The book when a look begins, with what is due in it."""
    nodes, now = view.list(Node), view.now
    leases = {each.metadata.name: each.spec.renew_time for each in view.list(Lease)}
    news = {}
    for node in nodes:
        name = node.metadata.name
        renewed, before = leases.get(name, -1), book.news.get(name)
        news[name] = (renewed, now) if before is None or renewed > before[0] else before
    leaving = {}
    for node in nodes:
        for pod in view.on_node(Pod, node.metadata.name) if _against_pods(node) else ():
            stays = None if is_deleting(pod) else _stays(pod, _against_pods(node))
            known = book.leaving.get(key_of(pod))
            if stays is not None:
                goes_on = known is not None and known.uid == pod.metadata.uid and stays
                fresh = Leaving(pod.metadata.uid, now, stays)
                leaving[key_of(pod)] = known if known is not None and goes_on else fresh
    grace = view.flags.get("node-monitor-grace-period", 50)
    silent = frozenset(name for name, (_, at) in news.items() if now - at > grace)
    lost = {n.metadata.name for n in nodes if n.metadata.name in silent or _condition(n) != "True"}
    cut_off = bool(nodes) and len(lost) == len(nodes)
    if book.is_cut_off and not cut_off:  # who is still silent is given its grace anew
        news = {name: (renewed, now) for name, (renewed, _) in news.items()}
    emptied = book.emptied
    for zone in dict.fromkeys(map(_zone, nodes)) if lost else ():
        if cut_off or _pause(view, [each for each in nodes if _zone(each) == zone], lost) is None:
            emptied = emptied.set(zone, now)  # the pause begins when evictions may go on
    book = Book(FrozenMap(news), emptied, FrozenMap(leaving), silent, cut_off)
    return evolve(book, due=FrozenMap(_due(book, view, nodes, lost)))


def _due(
    book: Book, view: View, nodes: Iterable[Node], lost: set[str]
) -> Iterator[tuple[str, str]]:
    """What has to be written in this look, and why."""
    zones: dict[str, list[Node]] = {}
    for node in nodes:
        name, said = node.metadata.name, _condition(node)
        zones.setdefault(_zone(node), []).append(node)
        if name in book.silent and said != "Unknown":
            yield f"status of Node {name}", "it was not heard of for longer than the grace"
        keys = {taint.key for taint in node.spec.taints}
        if keys & set(OURS.values()) != ({OURS[said]} if said in OURS else set()):
            yield f"Node {name}", f"its taints are not those of a node whose Ready is {said}"
        for pod in view.on_node(Pod, name) if said == "Unknown" else ():
            if is_ready(pod):
                yield f"status of Pod {key_of(pod)}", f"it is ready, on {name}, which is not"
    for key, each in book.leaving.items():
        if view.now - each.since >= each.seconds:
            yield f"deletion of Pod {key}", f"it stands its node's taints for {each.seconds} s only"
    for zone, there in zones.items():
        waiting = [each for each in there if _condition(each) in OURS and not _is_emptied(each)]
        last = book.emptied.get(zone)
        pause = _pause(view, there, lost) if waiting and not book.is_cut_off else None
        if pause is not None and (last is None or view.now - last >= pause):
            yield f"eviction from zone {zone}", "a node of it is lost, and its pods may stay"


def _pause(view: View, nodes: list[Node], lost: set[str]) -> int | None:
    """Seconds between two nodes of this zone that are emptied; None where none may be."""
    if not _is_partly_lost(nodes, lost):
        return SECONDS_BETWEEN
    is_large = len(nodes) > view.flags.get("large-cluster-size-threshold", LARGE)
    return 10 * SECONDS_BETWEEN if is_large else None


def _is_partly_lost(nodes: list[Node], lost: set[str]) -> bool:
    """Whether so many nodes of a zone are lost, and not all, that something else may be wrong."""
    count = sum(each.metadata.name in lost for each in nodes)
    return 2 < count < len(nodes) and count >= 0.55 * len(nodes)


def _asked(book: Book, seen: Asked) -> Generator[str, None, Book]:
    """What is written, held against the book; and what is no longer due."""
    request, view, now = seen.request, seen.view, seen.view.now
    if isinstance(request, Delete):
        each = book.leaving.get(request.key)
        if each is None:
            yield f"{seen.sentence()}: it may stay on its node"
        elif now - each.since < each.seconds:
            yield f"{seen.sentence()} after {now - each.since} s, it may stay for {each.seconds} s"
        return _done(book, f"deletion of Pod {request.key}")
    if isinstance(request, UpdateStatus):
        obj = request.obj
        if isinstance(obj, Node) and obj.metadata.name not in book.silent:
            yield f"{seen.sentence()}: node {obj.metadata.name} was heard of within its grace"
        return _done(book, f"status of {obj.kind} {key_of(obj)}")
    if not isinstance(request, Update) or not isinstance(request.obj, Node):
        return book
    name = request.obj.metadata.name
    book, was = _done(book, f"Node {name}"), view.get(Node, name)
    if was is None or _is_emptied(was) or not _is_emptied(request.obj):
        return book
    zone = _zone(was)
    last = book.emptied.get(zone)
    if book.is_cut_off:
        yield f"{seen.sentence()}: its pods have to leave, though no node at all is heard of"
    there = [each for each in view.list(Node) if _zone(each) == zone]
    lost = {n.metadata.name for n in there if _condition(n) != "True"} | book.silent
    pause = _pause(view, there, lost)
    if pause is None:
        yield f"{seen.sentence()}: its pods have to leave, though most of its zone is lost at once"
    elif last is not None and now - last < pause:
        yield f"{seen.sentence()}: its pods have to leave {now - last} s after those of another"
    return _done(evolve(book, emptied=book.emptied.set(zone, now)), f"eviction from zone {zone}")


def _done(book: Book, what: str) -> Book:
    return evolve(book, due=book.due.discard(what)) if what in book.due else book


@history(
    "kube",
    source="Kubernetes documentation: Nodes; Taints [NL-1 to NL-4, TAINT-1, TAINT-2]",
    start=FrozenMap(),
    sees=(ReconcileBegan, Asked, ReconcileRan),
    by=(CONTROLLER,),
)
def silent_nodes_are_emptied_in_time(
    books: Books, seen: ReconcileBegan | Asked | ReconcileRan
) -> Generator[str, None, Books]:
    """Nodes are given up after their grace, and their pods after their toleration: not before.

    Not many at once, none while no node at all is heard of; and a node that is heard of again, and
    tells that it is ready, is open again.
    """
    name = seen.process
    if not name.startswith(CONTROLLER):
        return books
    if isinstance(seen, ReconcileBegan):
        known = books.get(name) or _taken_over(seen.memory) if seen.memory.heard else Book()
        return books.set(name, _begun(known, seen.view))
    book = books.get(name)
    if book is None:
        return books
    if isinstance(seen, Asked):
        return books.set(name, (yield from _asked(book, seen)))
    for what, why in book.due.items():
        yield f"{name} is done with its look, without the {what}: {why}"
    return books.set(name, evolve(book, due=FrozenMap())) if book.due else books


@transition(
    "kube",
    source="kubernetes/kubernetes issues 119862 and 139992 [TAINT-1]",
    sees=(ApiEvent,),
    anomaly="H8",
)
def pods_leave_for_taints_that_are_there(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """A pod is evicted only from a node that has a taint against it, when that happens."""
    for seen in observed:
        pod = seen.before
        if not seen.by.startswith(CONTROLLER) or seen.kind != Pod.kind or is_deleting(pod):
            continue
        if seen.verb != "deleted" and not is_deleting(seen.obj):
            continue
        node = before.object(Node.kind, pod.spec.node_name)
        if node is not None and not _against_pods(node):
            yield f"{seen.sentence()}, which was to leave node {node.metadata.name}, free of taints"
