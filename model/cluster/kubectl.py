"""kubectl: what users ask for, as programs: scale, roll out, apply, delete, cordon, drain.

Models ``kubectl``. Rules of this file: a wish is a program that runs beside kubectl's queue; it
reads what it changes and writes it back, and tries again when somebody was faster. Each decision
(what would this wish change?) is a function of its own, which gives None when there is nothing to
ask for. A drain is a key in kubectl's queue: cordon the node, list its pods, evict them, look again
until they are gone or the node is uncordoned. What comes to the node later is not evicted, and pods
of DaemonSets are left alone, as with ``--ignore-daemonsets``.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, TypeAlias

from attrs import frozen

from wavetank.model.api.batch import Job
from wavetank.model.api.daemon_set import DaemonSet
from wavetank.model.api.kinds import kind_named
from wavetank.model.api.meta import controller_of, is_deleting, key_of
from wavetank.model.api.node import Node
from wavetank.model.api.objects import as_stored
from wavetank.model.api.pod import Pod, is_terminal
from wavetank.model.api.stateful_set import StatefulSet
from wavetank.model.api.workloads import Deployment
from wavetank.model.apiserver.requests import Create, Delete, Evict, Get, Response, Update
from wavetank.model.client.asks import (
    Ask,
    Recall,
    Reconciled,
    Reconciling,
    Remember,
    try_again,
)
from wavetank.model.client.controller import Controller, WatchEvent
from wavetank.model.client.view import View
from wavetank.model.cluster.cluster import KUBECTL
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.kubelet.static_pods import MIRROR
from wavetank.model.program import Program, program
from wavetank.model.sorts import NodeName, Uid

DRAIN_RETRY_SECONDS = 5

TRIES = 5
"""How often a change is computed anew because somebody else was faster."""


Listed: TypeAlias = FrozenMap[NodeName, tuple[Uid, ...]]
"""What kubectl remembers: by node, the pods that a drain has found there."""


@frozen
class Drained:
    """A node that is being drained, as a key of kubectl's queue. ``node``: its name."""

    node: NodeName

    def __str__(self) -> str:
        return f"drain of {self.node}"


def kubectl() -> Controller:
    """The process that sends what users ask for. Nothing wakes it but a drain that tries again."""
    return Controller(KUBECTL, ("Node", "Pod"), reconcile=drain, keys=_keys)


def _keys(view: View, event: WatchEvent) -> tuple[str, ...]:
    return ()


@program
def drain(view: View, key: Drained) -> Reconciling:
    """One attempt at emptying a node of the pods that the first one has found there."""
    found: Response = yield Get(Node.kind, key.node)
    if not found.ok and found.code != 404:
        return try_again(found.message)
    listed: Listed = (yield Recall()) or Listed()
    if not found.ok or not found.obj.spec.unschedulable:
        yield Remember(listed.discard(key.node))
        return Reconciled(note="it was uncordoned" if found.ok else "it is gone")
    there = [pod for pod in view.on_node(Pod, key.node) if not is_terminal(pod)]
    if key.node not in listed:
        listed = listed.set(key.node, tuple(pod.metadata.uid for pod in there if _may_go(pod)))
        yield Remember(listed)
    left = [pod for pod in there if pod.metadata.uid in listed[key.node]]
    for pod in left:
        if not is_deleting(pod):
            yield Evict(key_of(pod))
    if left:
        return Reconciled(DRAIN_RETRY_SECONDS, f"pods left: {len(left)}")
    yield Remember(listed.discard(key.node))
    return Reconciled(note="its pods are gone")


def _may_go(pod: Pod) -> bool:
    """Whether a drain evicts it: static pods and those of a DaemonSet would come back at once."""
    if MIRROR in pod.metadata.annotations:
        return False
    owner = controller_of(pod)
    return owner is None or owner.kind != "DaemonSet"


@program
def start_drain(key: Drained) -> Reconciling:
    """``kubectl drain``: cordon the node, then begin to empty it."""
    yield from _cordon(key.node, True)
    return Reconciled(requeue_after=0)


@program
def cordon(node: str, unschedulable: bool) -> Reconciling:
    """``kubectl cordon`` and ``uncordon``."""
    return (yield from _cordon(node, unschedulable))


def _cordon(node: str, unschedulable: bool) -> Program[Ask, Any, Reconciled]:
    return (yield from _change(Node.kind, node, lambda now: cordoned(now, unschedulable)))


def _change(kind: str, key: str, change: Callable[[Any], Any]) -> Program[Ask, Any, Reconciled]:
    """Make of the object what ``change`` makes of it, None for nothing; tried anew after a race."""
    for _ in range(TRIES):
        found: Response = yield Get(kind, key)
        wanted = change(found.obj)
        if wanted is None:
            break
        answer: Response = yield (
            Create(wanted) if found.obj is None else Update(wanted, found.resource_version)
        )
        if answer.code != 409:
            break
    return Reconciled()


def cordoned(node: Node | None, unschedulable: bool) -> Node | None:
    """The node cordoned or uncordoned, None when it is, or is not there."""
    if node is None or node.spec.unschedulable is unschedulable:
        return None
    return evolve(node, spec=evolve(node.spec, unschedulable=unschedulable))


WORKLOADS = (Deployment, StatefulSet, DaemonSet)
"""Kinds that users roll out."""


def kind_and_key(name: str) -> tuple[str, str]:
    """What a user calls ``default/web``, a Deployment, or ``StatefulSet default/db``."""
    kind, _, key = name.rpartition(" ")
    return kind or Deployment.kind, key


@program
def scale(name: str, replicas: int) -> Reconciling:
    """``kubectl scale``. ``name``: see :func:`kind_and_key`."""
    return (yield from _change(*kind_and_key(name), lambda now: scaled(now, replicas)))


def scaled(workload: Any, replicas: int) -> Any:
    """The workload with so many replicas, None when it has them, or is not there."""
    if workload is None or workload.spec.replicas == replicas:
        return None
    return evolve(workload, spec=evolve(workload.spec, replicas=replicas))


@program
def roll_out(name: str, image: str) -> Reconciling:
    """``kubectl set image``. ``name``: see :func:`kind_and_key`."""
    return (yield from _change(*kind_and_key(name), lambda now: rolled_out(now, image)))


def rolled_out(workload: Any, image: str) -> Any:
    """The workload with another image, None when it has that, or is not there."""
    if workload is None:
        return None
    template = workload.spec.template
    first, *others = template.spec.containers
    if first.image == image:
        return None
    containers = (evolve(first, image=image), *others)
    template = evolve(template, spec=evolve(template.spec, containers=containers))
    return evolve(workload, spec=evolve(workload.spec, template=template))


@program
def apply(wanted: Any) -> Reconciling:
    """``kubectl apply``: create the object, or make it what the manifest says."""
    return (yield from _change(wanted.kind, key_of(wanted), lambda now: applied(now, wanted)))


SET_BY_CONTROLLERS = ("claimRef", "volumeName")
"""Fields of specs that no manifest names and that an apply leaves as they are."""


def applied(there: Any, wanted: Any) -> Any:
    """What applying a manifest makes of what is there; None when that changes nothing."""
    if there is None:
        return wanted
    wanted = _with_what_others_set(there, as_stored(wanted))
    metadata = evolve(
        there.metadata, labels=wanted.metadata.labels, annotations=wanted.metadata.annotations
    )
    changed = evolve(wanted, metadata=metadata)
    if kind_named(there.kind).has_status:
        changed = evolve(changed, status=there.status)
    return None if changed == there else changed


def _with_what_others_set(there: Any, wanted: Any) -> Any:
    """The manifest with the volume of a claim, or the claim of a volume, that is there; with
    the selector that the API server has made for a Job."""
    if isinstance(wanted, Job) and wanted.spec.selector is None:
        template = wanted.spec.template
        labels = there.spec.template.labels.update(template.labels)
        template = evolve(template, metadata=evolve(template.metadata, labels=labels))
        spec = evolve(wanted.spec, selector=there.spec.selector, template=template)
        return evolve(wanted, spec=spec)
    said = getattr(getattr(there, "spec", None), "rest", None) or FrozenMap()
    kept = {name: said[name] for name in SET_BY_CONTROLLERS if name in said}
    if not kept:
        return wanted
    rest = FrozenMap(kept).update(wanted.spec.rest)
    return evolve(wanted, spec=evolve(wanted.spec, rest=rest))


@program
def delete(
    kind: str, key: str, grace_period_seconds: int | None, propagation: str = "Background"
) -> Reconciling:
    """``kubectl delete``, of whatever bears the name."""
    grace = grace_period_seconds
    yield Delete(kind, key, grace_period_seconds=grace, propagation=propagation)
    return Reconciled()
