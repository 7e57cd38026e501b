"""Symmetry reduction: a search may permute the equivalent nodes and pods of the initial state.

Their names, UIDs and addresses are renamed wherever they occur as words in keys, streams and text.
Creation order is irrelevant, so all initial objects count as written at the same revision. Some
decisions do depend on names, such as the scheduler's choice among equal nodes; the search detects
those.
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
from wavetank.model.semantic_types import Revision


def _node_identifiers(start: ControlPlane) -> Iterator[tuple[str, ...]]:
    things = (*start.objects("Node"), *start.objects("Lease"))
    for name in start.nodes:
        yield name, *(each.metadata.uid for each in things if each.metadata.name == name)


def _pod_identifiers(start: ControlPlane) -> Iterator[tuple[str, ...]]:
    for pod in start.objects("Pod"):
        yield pod.metadata.name, pod.metadata.uid, pod_ip(pod.metadata.uid)


def _state_normalizer(start: ControlPlane) -> Renaming:
    begun = start.store.revision

    def of_store(store: Store) -> Store:
        since = (event for event in store.history if event.revision > begun)
        return evolve(store, history=type(store.history)(since))

    def of_plane(plane: ControlPlane) -> ControlPlane:
        """Sort the lists whose order matters only to random drivers."""
        lists = ("streams", "names", "nodes", "pods", "cut")
        ordered = {name: tuple(sorted(getattr(plane, name))) for name in lists}
        return evolve(plane, **ordered)

    def of_process(process: Process) -> Process:
        """Sort a process's work queue, since any key may be next. The scheduler's order matters."""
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


SYMMETRIES = (
    Symmetry("pods", str, _pod_identifiers, _state_normalizer),
    Symmetry("nodes", str, _node_identifiers, _state_normalizer),
)
