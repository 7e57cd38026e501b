"""The pod garbage collector: pods that nobody else will ever remove.

Models ``pkg/controller/podgc/gc_controller.go``. Rules of this file: it looks every twenty seconds,
and deletes by force, after it has told that the pod has failed. Whether a node is really gone is
asked of the API server, once the cache has missed it for forty seconds.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod, PodStatus, is_terminal
from wavetank.model.apiserver.requests import Delete, Get, Response
from wavetank.model.client.asks import Ask, Recall, Reconciled, Reconciling, Remember
from wavetank.model.client.controller import Controller, WatchEvent
from wavetank.model.client.view import View
from wavetank.model.controllers.noticed import Noticed
from wavetank.model.controllers.taint_eviction import as_target
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import Program, program
from wavetank.model.sorts import NodeName, ProcessName

SWEEP = "sweep"
SWEEP_SECONDS = 20

QUARANTINE_SECONDS = 40
"""For how long a node has to be missing before its pods are looked at."""

OUT_OF_SERVICE = "node.kubernetes.io/out-of-service"
"""The taint by which somebody says that a node is switched off, and will stay so."""

Missing = FrozenMap[NodeName, Noticed]
"""The nodes that pods are bound to and that are not there, and since when."""


@program
def reconcile(view: View, key: str) -> Reconciling:
    """Look at all pods once, and remove those that are left over."""
    pods, now = view.list(Pod), view.now
    named = {pod.spec.node_name for pod in pods if pod.spec.node_name}
    known: Missing = yield Recall()
    missing = FrozenMap(
        {
            name: known.get(name, Noticed(now))
            for name in sorted(named)
            if view.get(Node, name) is None
        }
    )
    yield Remember(missing)
    gone = set()
    for name, since in missing.items():
        if now - since.at >= QUARANTINE_SECONDS:
            live: Response = yield Get(Node.kind, name)
            if live.code == 404:
                gone.add(name)
    left_over = [*surplus(pods, view.flag("terminated-pod-gc-threshold")), *_stuck(view, pods)]
    left_over.extend(pod for pod in pods if pod.spec.node_name in gone)
    for pod in dict.fromkeys(left_over):
        is_lost = pod.spec.node_name in gone
        yield from remove(
            view, pod, as_target(pod.status, "DeletionByPodGC", now) if is_lost else pod.status
        )
    return Reconciled(SWEEP_SECONDS)


def surplus(pods: tuple[Pod, ...], most: int) -> list[Pod]:
    """The pods that have ended beyond as ``most`` that may stay: those evicted first, then the
    oldest."""
    ended = [pod for pod in pods if is_terminal(pod)]
    ended.sort(
        key=lambda pod: (
            pod.status.reason != "Evicted",
            pod.metadata.creation_timestamp,
            pod.metadata.name,
        )
    )
    return ended[: max(0, len(ended) - most)]


def _stuck(view: View, pods: tuple[Pod, ...]) -> Iterator[Pod]:
    """The pods on their way out whose end nobody tells: without a node, or on one that is off."""
    for pod in pods:
        if not is_deleting(pod):
            continue
        node = view.get(Node, pod.spec.node_name)
        taints = () if node is None or node.status.ready == "True" else node.spec.taints
        if not pod.spec.node_name or any(taint.key == OUT_OF_SERVICE for taint in taints):
            yield pod


def remove(view: View, pod: Pod, status: PodStatus) -> Program[Ask, Response, None]:
    """Tell that the pod has failed, with this status, unless it has ended; then delete it.

    A real one patches, which undoes nothing that it has not seen; here such a write fails.
    """
    if not is_terminal(pod):
        if generation := pod.metadata.generation:
            status = evolve(status, rest=status.rest.set("observedGeneration", generation))
        told = yield view.update_status(evolve(pod, status=evolve(status, phase="Failed")))
        if not told.ok:
            return
    yield Delete(Pod.kind, key_of(pod), grace_period_seconds=0)


def _keys(view: View, event: WatchEvent) -> tuple[str, ...]:
    return ()


POD_GARBAGE_COLLECTOR = Controller(
    name=ProcessName("pod-garbage-collector"),
    watches=(Pod.kind, Node.kind),
    reconcile=reconcile,
    keys=_keys,
    start=FrozenMap(),
    first_keys=(SWEEP,),
)
