"""Nodes that are alike, and pods that are: a search may exchange those that a cluster begins with.

Their names, uids and addresses are words within keys, streams and texts. That one was written
before the other makes no difference, so all that is there at the start counts as written at once.
Some decisions do go by name, as the scheduler's among equal nodes: the search notices where.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.model.client.process import Process
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.etcd.mvcc import Store
from wavetank.model.evolve import evolve
from wavetank.model.kubelet.status import pod_ip
from wavetank.model.renaming import Renaming, Symmetry
from wavetank.model.scheduler.scheduler import SCHEDULER
from wavetank.model.sorts import Revision


def _nodes(start: ControlPlane) -> Iterator[tuple[str, ...]]:
    things = (*start.objects("Node"), *start.objects("Lease"))
    for name in start.nodes:
        yield name, *(each.metadata.uid for each in things if each.metadata.name == name)


def _pods(start: ControlPlane) -> Iterator[tuple[str, ...]]:
    for pod in start.objects("Pod"):
        yield pod.metadata.name, pod.metadata.uid, pod_ip(pod.metadata.uid)


def _tidy(start: ControlPlane) -> Renaming:
    begun = start.store.revision

    def of_store(store: Store) -> Store:
        since = (event for event in store.history if event.revision > begun)
        return evolve(store, history=type(store.history)(since))

    def of_plane(plane: ControlPlane) -> ControlPlane:
        """Of these lists only random drivers ask the order."""
        lists = ("streams", "names", "nodes", "pods", "cut")
        ordered = {name: tuple(sorted(getattr(plane, name))) for name in lists}
        return evolve(plane, **ordered)

    def of_process(process: Process) -> Process:
        """Any key of a work queue may be the next, but of the scheduler's."""
        if process.name.startswith(SCHEDULER.name):
            return process
        later = tuple(sorted(process.later, key=lambda due: (due[0], repr(due))))
        return evolve(process, queue=tuple(sorted(process.queue, key=repr)), later=later)

    return {
        Revision: lambda revision: max(revision, begun) if revision > 0 else revision,
        KubeConfig: lambda config: start.config,
        Store: of_store,
        ControlPlane: of_plane,
        Process: of_process,
    }


SYMMETRIES = (Symmetry("pods", str, _pods, _tidy), Symmetry("nodes", str, _nodes, _tidy))
