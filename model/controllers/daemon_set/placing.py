"""Where a DaemonSet's pods are missing, and which are too many.

Models ``podsShouldBeOnNode`` and ``rollingUpdate`` (pkg/controller/daemon). Rules of this file:
functions of what the controller sees; it says what to do and does nothing. Of several pods on a
node the oldest stays. An update replaces pods that are not available whatever the bounds say, for
that makes nothing worse.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence

from attrs import frozen

from wavetank.model.api.daemon_set import DaemonSet, NodeByNode
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod, is_available, is_terminal
from wavetank.model.controllers.daemon_set.nodes import node_for, should_run
from wavetank.model.controllers.revisions import HASH
from wavetank.model.controllers.scaling import resolve_int_or_percent

ByNode = Mapping[str, Sequence[Pod]]
"""The pods of one DaemonSet by the node that they are for, the oldest first."""


@frozen
class Plan:
    """What is to be done: a pod for each of the ``nodes``, and ``gone`` pods to delete.

    ``failed``: those of ``gone`` that have failed, which are given time between one and the next.
    """

    nodes: tuple[str, ...] = ()
    gone: tuple[Pod, ...] = ()
    failed: tuple[Pod, ...] = ()


def by_node(pods: Iterable[Pod]) -> ByNode:
    """The pods by node, but those for none, and those that have ended and are on their way out."""
    found: dict[str, list[Pod]] = {}
    for pod in sorted(pods, key=_age):
        if node_for(pod) and not (is_terminal(pod) and is_deleting(pod)):
            found.setdefault(node_for(pod), []).append(pod)
    return found


def _age(pod: Pod) -> tuple[bool, int, str]:
    """Pods that are on a node before those that are not, then by age."""
    return not pod.spec.node_name, pod.metadata.creation_timestamp, pod.metadata.name


def to_place(owner: DaemonSet, nodes: Iterable[Node], pods: ByNode, hashed: str, now: int) -> Plan:
    """Pods for nodes that have none, away with those that are too many or at their end."""
    missing: list[str] = []
    gone: list[Pod] = []
    failed: list[Pod] = []
    known, surges = set(), surge(owner, 1)
    for node in nodes:
        name = str(node.metadata.name)
        known.add(name)
        wanted, may_stay = should_run(owner, node)
        here = [pod for pod in pods.get(name, ()) if not is_deleting(pod)]
        running = [pod for pod in here if not is_terminal(pod)]
        if wanted and not (running if surges else name in pods):
            missing.append(name)
        if not may_stay:
            gone.extend(here)
        else:
            over = [pod for pod in here if is_terminal(pod)]
            failed.extend(pod for pod in over if pod.status.phase == "Failed")
            gone.extend(over)
            gone.extend(surplus(owner, running, hashed, now) if surges else running[1:])
    lost = (pod for name, here in pods.items() if name not in known for pod in here)
    gone.extend(pod for pod in lost if not pod.spec.node_name and not is_deleting(pod))
    return Plan(tuple(missing), tuple(gone), tuple(failed))


def surplus(owner: DaemonSet, running: Sequence[Pod], hashed: str, now: int) -> Sequence[Pod]:
    """The pods that are too many on a node with a surge: an old one stays until the new one is."""
    new, old = split(running, hashed)
    gone = [*new[1:], *old[1:]]
    if new and old:
        seconds = owner.spec.min_ready_seconds
        if not old[0].status.ready or is_available(new[0], seconds, now):
            gone.append(old[0])
    return gone


def split(pods: Iterable[Pod], hashed: str) -> tuple[list[Pod], list[Pod]]:
    """(those of the current template, the others), of those that stay."""
    new: list[Pod] = []
    old: list[Pod] = []
    for pod in pods:
        if not is_deleting(pod):
            (new if pod.metadata.labels.get(HASH) == hashed else old).append(pod)
    return new, old


def surge(owner: DaemonSet, count: int) -> int:
    """On how many of so many nodes there may be two pods."""
    if owner.spec.update_strategy.type != "RollingUpdate":
        return 0
    return resolve_int_or_percent(_bounds(owner).max_surge, count, round_up=True)


def _bounds(owner: DaemonSet) -> NodeByNode:
    return owner.spec.update_strategy.rolling_update or NodeByNode()


def to_update(owner: DaemonSet, nodes: Sequence[Node], pods: ByNode, hashed: str, now: int) -> Plan:
    """The next pods of a rolling update."""
    wanted = [str(node.metadata.name) for node in nodes if should_run(owner, node)[0]]
    at_once = surge(owner, len(wanted))
    down = resolve_int_or_percent(_bounds(owner).max_unavailable, len(wanted), round_up=True)
    here = {name: split(pods.get(name, ()), hashed) for name in sorted({*pods, *wanted})}
    seconds = owner.spec.min_ready_seconds

    def is_up(pod: Pod) -> bool:
        return is_available(pod, seconds, now)

    if at_once:
        unwanted = {str(node.metadata.name) for node in nodes}.difference(wanted)
        return _surging(here, wanted, unwanted, is_up, at_once)
    return _one_by_one(here, is_up, down)


_Here = Mapping[str, tuple[list[Pod], list[Pod]]]


def _one_by_one(here: _Here, is_up: Callable[[Pod], bool], most: int) -> Plan:
    """Old pods go, so many that no more than ``most`` nodes are without one that is available."""
    unavailable = 0
    broken: list[Pod] = []
    candidates: list[Pod] = []
    for new, old in here.values():
        if len(new) + len(old) != 1:
            unavailable += 1  # one is missing, or too many
        elif new:
            unavailable += not is_up(new[0])
        else:
            (candidates if is_up(old[0]) else broken).append(old[0])
    return Plan(gone=(*broken, *candidates[: max(0, most - unavailable - len(broken))]))


def _surging(
    here: _Here, wanted: Sequence[str], unwanted: set[str], is_up: Callable[[Pod], bool], most: int
) -> Plan:
    """New pods come beside old ones on ``most`` nodes; ``surplus`` takes the old ones away.

    Old pods on ``unwanted`` nodes go if they are not up, or more are up than nodes are ``wanted``.
    """
    busy, spare = 0, -len(wanted)
    broken: list[str] = []
    candidates: list[str] = []
    stranded: list[Pod] = []
    for name, (new, old) in here.items():
        spare += any(map(is_up, old or new))
        if len(new) + len(old) > 1:
            busy += 1
        elif name in unwanted:
            stranded.extend(old)
        elif old and name in wanted:
            (candidates if is_up(old[0]) else broken).append(name)
    needed = [pod for pod in stranded if is_up(pod)][max(0, spare) :]
    gone = tuple(pod for pod in stranded if pod not in needed)
    return Plan((*broken, *candidates[: max(0, most - busy)]), gone)
