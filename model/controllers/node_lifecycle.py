"""The node lifecycle controller: who has stopped reporting, and what becomes of its pods.

Models ``pkg/controller/nodelifecycle`` and the taint eviction controller. Rules of this file: a
node is silent when its lease has not changed for ``--node-monitor-grace-period`` of this
controller's *own* clock since it saw it last change. Its Ready condition becomes Unknown and its
pods are no longer ready; then it is tainted against new pods, and, one node of a zone after the
other (``zones.py``), for eviction (``taint_eviction.py``). When every zone is silent it is the
master that is cut off: then nobody is evicted (kubernetes/kubernetes#28832). It looks every five
seconds, and at once when a node changes; what could not be written is seen in the next look.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from attrs import frozen

from wavetank.model.api.coordination import NODE_LEASES, Lease
from wavetank.model.api.meta import condition, with_condition
from wavetank.model.api.node import READY, Node
from wavetank.model.api.pod import Pod, with_ready
from wavetank.model.api.selectors import Taint
from wavetank.model.apiserver.requests import Delete, Request
from wavetank.model.client.asks import Recall, Reconciled, Reconciling, Remember
from wavetank.model.client.controller import Controller, WatchEvent
from wavetank.model.client.view import View
from wavetank.model.controllers.taint_eviction import (
    NOT_READY,
    UNREACHABLE,
    Evictions,
    as_target,
    evictions_of,
    overdue,
)
from wavetank.model.controllers.zones import (
    ZoneState,
    is_full_disruption,
    seconds_between,
    zone_of,
    zone_state,
)
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import program
from wavetank.model.sorts import Moment, NodeName, ObjectKey, ProcessName

MONITOR = "monitor"
MONITOR_SECONDS = 5

TAINT_OF = {"Unknown": UNREACHABLE, "False": NOT_READY}
"""The key of the taints of a node by its Ready condition; one that is ready has none of them."""


PRESSURE_TAINTS = {
    "MemoryPressure": "node.kubernetes.io/memory-pressure",
    "DiskPressure": "node.kubernetes.io/disk-pressure",
    "PIDPressure": "node.kubernetes.io/pid-pressure",
    "NetworkUnavailable": "node.kubernetes.io/network-unavailable",
}
"""The key of the taint against new pods for each condition of a node that runs short."""

_OURS = frozenset({*TAINT_OF.values(), *PRESSURE_TAINTS.values()})


@frozen
class Heard:
    """When a node was last heard of: the renew time of its lease, and our clock then.

    ``renew_time``: seconds on the node's clock, as its lease says. ``at``: seconds on the
    controller's clock.
    """

    renew_time: Moment
    at: Moment


@frozen
class Memory:
    """What the controller remembers from one look to the next; times on its own clock.

    ``heard``: by node, when it was last heard of. ``cut_off``: whether every zone was silent.
    ``emptied``: by zone, when a node of it was last tainted for eviction, or none could be.
    ``evictions``: the pods that have to leave, by key.
    """

    heard: FrozenMap[NodeName, Heard] = FrozenMap()
    cut_off: bool = False
    emptied: FrozenMap[str, Moment] = FrozenMap()
    evictions: Evictions = FrozenMap()


def delete_of(key: ObjectKey) -> Delete:
    """The deletion of a pod whose node is lost: by name, as the controller really sends it."""
    return Delete("Pod", key)


@program
def reconcile(view: View, key: str) -> Reconciling:
    """Look at all nodes: who is silent, which taints that makes, who has to leave."""
    now, nodes = view.now, view.list(Node)
    memory: Memory = yield Recall()
    heard = listen(view, memory, nodes)
    grace = view.flag("node-monitor-grace-period")
    silent = {name for name, each in heard.items() if now - each.at > grace}
    zones = _zones(nodes)
    cut_off = is_full_disruption(_state(each, silent) for each in zones.values())
    if memory.cut_off and not cut_off:  # whoever is still silent is given its grace anew
        heard = FrozenMap({name: evolve(each, at=now) for name, each in heard.items()})
    writes: list[Request] = list(_health(view, nodes, silent))
    chosen, emptied = _next_to_empty(view, zones, silent, memory.emptied, cut_off)
    for node in nodes:
        taints = taints_of(node, now, is_emptied=node.metadata.name in chosen, cut_off=cut_off)
        if taints != node.spec.taints:
            writes.append(view.update(evolve(node, spec=evolve(node.spec, taints=taints))))
    evictions = evictions_of(view, memory.evictions, nodes)
    yield Remember(Memory(heard, cut_off, emptied, evictions))
    for each in overdue(evictions, now):
        pod = view.get(Pod.kind, each)
        status = as_target(pod.status, "DeletionByTaintManager", now)
        if status != pod.status:
            writes.append(view.update_status(evolve(pod, status=status)))
        writes.append(delete_of(each))
    for write in writes:  # noqa: UP028, a list takes no answers
        yield write
    return Reconciled(MONITOR_SECONDS)


def listen(view: View, memory: Memory, nodes: Sequence[Node]) -> FrozenMap[NodeName, Heard]:
    """By node when it was last heard of: now, if its lease was renewed since the last look."""
    heard = {}
    for node in nodes:
        name = node.metadata.name
        lease = view.get(Lease, f"{NODE_LEASES}/{name}")
        renewed = -1 if lease is None else lease.spec.renew_time
        news = Heard(renewed, view.now)
        before = memory.heard.get(name, news)
        heard[name] = news if renewed > before.renew_time else before
    return FrozenMap(heard)


def ready_of(node: Node) -> str:
    """Its Ready condition, "" while nobody has told any."""
    found = condition(node.status.conditions, READY)
    return "" if found is None else found.status


def _health(view: View, nodes: Sequence[Node], silent: set[str]) -> Iterator[Request]:
    """Of a silent node all is Unknown that its kubelet has told, and its pods are not ready."""
    for node in nodes:
        name, status, said = node.metadata.name, node.status, ready_of(node)
        if name in silent and said != "Unknown":
            told = with_condition(status.conditions, READY, "Unknown", view.now)
            for each in told:
                if each.type.endswith("Pressure"):
                    told = with_condition(told, each.type, "Unknown", view.now)
            yield view.update_status(evolve(node, status=evolve(status, conditions=told)))
        elif said != "Unknown":
            continue
        for pod in view.on_node(Pod, name):
            if pod.status.ready:
                yield view.update_status(
                    evolve(pod, status=with_ready(pod.status, False, view.now))
                )


def _zones(nodes: Sequence[Node]) -> dict[str, list[Node]]:
    zones: dict[str, list[Node]] = {}
    for node in nodes:
        zones.setdefault(zone_of(node), []).append(node)
    return zones


def _state(nodes: Sequence[Node], silent: set[str]) -> ZoneState:
    lost = sum(each.metadata.name in silent or ready_of(each) != "True" for each in nodes)
    return zone_state(len(nodes) - lost, lost)


def _next_to_empty(
    view: View,
    zones: dict[str, list[Node]],
    silent: set[str],
    emptied: FrozenMap[str, Moment],
    cut_off: bool,
) -> tuple[set[str], FrozenMap[str, Moment]]:
    """The nodes that are tainted for eviction now, one of a zone at most, and when each was."""
    chosen = set()
    for zone, nodes in zones.items():
        waiting = [node for node in nodes if ready_of(node) in TAINT_OF and not _is_emptied(node)]
        large = view.flag("large-cluster-size-threshold")
        wait = seconds_between(_state(nodes, silent), len(nodes), large)
        last = emptied.get(zone)
        if cut_off or wait is None:  # a limiter that is swapped in begins without a token
            emptied = emptied.set(zone, view.now)
        elif waiting and (last is None or view.now - last >= wait):
            chosen.add(min(waiting, key=_since).metadata.name)
            emptied = emptied.set(zone, view.now)
    return chosen, emptied


def _since(node: Node) -> tuple[int, str]:
    """Since when it is not ready, then its name."""
    found = condition(node.status.conditions, READY)
    since = None if found is None else found.last_transition_time
    return since or 0, node.metadata.name


def _is_emptied(node: Node) -> bool:
    return any(
        taint.effect == "NoExecute" and taint.key in TAINT_OF.values() for taint in node.spec.taints
    )


def taints_of(node: Node, now: int, *, is_emptied: bool, cut_off: bool) -> tuple[Taint, ...]:
    """The taints that the node should have: those of others, and ours as its condition says.

    ``is_emptied``: it gets the one that evicts its pods now; one that has it keeps it, unless the
    master is ``cut_off``.
    """
    wanted = [
        (PRESSURE_TAINTS[each.type], "NoSchedule")
        for each in node.status.conditions
        if each.type in PRESSURE_TAINTS and each.status == "True"
    ]
    if key := TAINT_OF.get(ready_of(node)):
        wanted.append((key, "NoSchedule"))
        if not cut_off and (is_emptied or _is_emptied(node)):
            wanted.append((key, "NoExecute"))
    kept = {
        (taint.key, taint.effect): taint
        for taint in node.spec.taints
        if taint.key not in _OURS or (taint.key, taint.effect) in wanted
    }
    for key, effect in wanted:
        kept.setdefault((key, effect), Taint(key, "", effect, now))
    return tuple(kept.values())


def _keys(view: View, event: WatchEvent) -> tuple[str, ...]:
    return (MONITOR,) if event.kind == "Node" else ()


NODE_LIFECYCLE = Controller(
    name=ProcessName("node-lifecycle-controller"),
    watches=("Node", "Lease", "Pod"),
    reconcile=reconcile,
    keys=_keys,
    start=Memory(),
    first_keys=(MONITOR,),
)
