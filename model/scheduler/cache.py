"""From what a scheduler's informers show, and what it has assumed, to the snapshot of a cycle.

Models ``internal/cache`` (``UpdateSnapshot``). Rules of this file: only the nodes on which
something has changed since the last snapshot are made anew; the result is that of making all anew.
"""

from __future__ import annotations

from functools import cache

from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod, is_terminal
from wavetank.model.client.index import Cache
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.same import once
from wavetank.model.scheduler.memory import Assumed, Memory
from wavetank.model.scheduler.snapshot import (
    NodeInfo,
    Snapshot,
    snapshot_of_objects,
    with_assumed,
    with_nodes,
    with_pods,
)
from wavetank.model.scheduler.storage import storage_of


def assumed_pod_expired(bound_at: int, now: int) -> bool:
    """Whether an assumed pod is forgotten although its binding was not seen: never.

    Up to 1.22 it was after 30 seconds (kubernetes/kubernetes#106361, #110925).
    """
    return False


def is_settled(assumed: Assumed, pod: Pod | None) -> bool:
    """Whether the cache shows what has become of an assumed pod.

    ``pod``: what bears its name there; with another uid it is another pod, and that one is gone.
    """
    return pod is None or pod.metadata.uid != assumed.uid or bool(pod.spec.node_name)


def current(view: View, memory: Memory, now: int) -> Memory:
    """The memory without what the cache shows by now, and without what has expired."""
    assumed, pods = memory.assumed, view.cache(Pod).objects
    for key, each in memory.assumed.items():
        cached = pods.get(key)
        pod: Pod | None = None if cached is None else cached.obj
        if is_settled(each, pod) or assumed_pod_expired(each.bound_at, now):
            assumed = assumed.discard(key)
    return memory if assumed is memory.assumed else evolve(memory, assumed=assumed)


def snapshot_of(view: View, memory: Memory) -> Snapshot:
    """What the scheduler believes of the nodes: what its cache shows, and what it has assumed."""
    pods = view.cache(Pod)
    shown = _shown(view.cache(Node), pods)
    further = [view.cache(kind) for kind in view.kinds if kind not in (Pod.kind, Node.kind)]
    if further:
        around = _around(*further)
        shown = evolve(around, nodes=shown.nodes, has_affinity=shown.has_affinity)
        shown = shown if "StorageClass" in view.kinds else evolve(shown, storage=None)
    assumed = current(view, memory, view.now).assumed
    there = [(pods[key].obj, each.node_name) for key, each in assumed.items()]
    return with_assumed(shown, there) if there else shown


@once
def _around(*caches: Cache) -> Snapshot:
    """All but nodes and pods."""
    objects = [cached.obj for each in caches for cached in each.values()]
    return evolve(snapshot_of_objects(objects), storage=storage_of(objects, is_whole=True))


@cache
def _last() -> list[tuple[Cache, Cache, Snapshot]]:
    """The one place for the nodes and pods that were last asked about, with their snapshot."""
    return [(Cache(), Cache(), Snapshot((), has_affinity=False))]


def _shown(nodes: Cache, pods: Cache) -> Snapshot:
    had_nodes, had_pods, snapshot = _last()[0]
    names: set[str] = set()
    if nodes is not had_nodes:
        names.update(name for name, _, _ in nodes.objects.changes_from(had_nodes.objects))
    if pods is not had_pods:
        for _, was, now in pods.objects.changes_from(had_pods.objects):
            names.update(each.obj.spec.node_name for each in (was, now) if each is not None)
    changed = {name: _info(name, nodes, pods) for name in sorted(names) if name}
    snapshot = with_nodes(snapshot, changed) if changed else snapshot
    _last()[0] = nodes, pods, snapshot
    return snapshot


def _info(name: str, nodes: Cache, pods: Cache) -> NodeInfo | None:
    if name not in nodes:
        return None
    there = [pod for pod in pods.on_node(name) if not is_terminal(pod)]
    return with_pods(NodeInfo(nodes[name].obj), there)
