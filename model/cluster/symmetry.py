"""Symmetry reduction: a search may permute the equivalent nodes and pods of the initial state.

Their names, UIDs and addresses are renamed wherever they occur as words in keys, streams and text.
Creation order is irrelevant, so all initial objects count as written at the same revision. Some
decisions do depend on names, such as the scheduler's choice among equal nodes; the search detects
those.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.model.apiserver.kubelet_fields import node_address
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
    """Yield each node's identifiers: its name, its address, and the UIDs of its Node and Lease."""
    nodes_and_leases = (*start.objects("Node"), *start.objects("Lease"))
    for index, name in enumerate(start.nodes):
        uids = (each.metadata.uid for each in nodes_and_leases if each.metadata.name == name)
        yield name, node_address(index), *uids


def _pod_identifiers(start: ControlPlane) -> Iterator[tuple[str, ...]]:
    for pod in start.objects("Pod"):
        yield pod.metadata.name, pod.metadata.uid, pod_ip(pod.metadata.uid)


def _state_normalizer(start: ControlPlane) -> Renaming:
    """Return, by type, the functions that erase creation order from a state."""
    initial_revision = start.store.revision

    def drop_initial_history(store: Store) -> Store:
        new_events = (event for event in store.history if event.revision > initial_revision)
        return evolve(store, history=type(store.history)(new_events))

    def sort_plane_lists(plane: ControlPlane) -> ControlPlane:
        """Sort the lists whose order matters only to random drivers."""
        lists = ("streams", "names", "nodes", "pods", "cut")
        ordered = {name: tuple(sorted(getattr(plane, name))) for name in lists}
        return evolve(plane, **ordered)

    def sort_work_queue(process: Process) -> Process:
        """Sort a process's work queue, since any key may be next. The scheduler's order matters."""
        if process.name.startswith(SCHEDULER.name):
            return process
        later = tuple(sorted(process.later, key=lambda timer: (timer[0], repr(timer))))
        return evolve(process, queue=tuple(sorted(process.queue, key=repr)), later=later)

    return {
        Revision: lambda revision: max(revision, initial_revision) if revision > 0 else revision,
        KubeConfig: lambda config: start.config,
        Store: drop_initial_history,
        ControlPlane: sort_plane_lists,
        Process: sort_work_queue,
    }


SYMMETRIES = (
    Symmetry("pods", str, _pod_identifiers, _state_normalizer),
    Symmetry("nodes", str, _node_identifiers, _state_normalizer),
)
