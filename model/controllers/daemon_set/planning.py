"""DaemonSet planning: decides where to create pods and which pods to delete.

Models ``podsShouldBeOnNode`` and ``rollingUpdate`` (pkg/controller/daemon) as pure functions of the
cached state. Of several pods on a node, the oldest is kept. A rolling update replaces unavailable
pods regardless of its limits, because that cannot reduce availability.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence

from wavetank.model.api.daemon_set import DaemonSet, NodeByNode
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod, is_available, is_terminal
from wavetank.model.controllers.daemon_set.nodes import node_for, should_run
from wavetank.model.controllers.deployment_scaling import resolve_int_or_percent
from wavetank.model.controllers.revisions import HASH
from wavetank.model.values import frozen

ByNode = Mapping[str, Sequence[Pod]]
"""One DaemonSet's pods by target node, oldest first."""


@frozen
class Plan:
    """Pod creations and deletions for one sync.

    - ``nodes``: the nodes to create a pod on.
    - ``gone``: the pods to delete.
    - ``failed``: the failed pods among ``gone``, whose deletion is subject to backoff.
    """

    nodes: tuple[str, ...] = ()
    gone: tuple[Pod, ...] = ()
    failed: tuple[Pod, ...] = ()


def by_node(pods: Iterable[Pod]) -> ByNode:
    """Group pods by node. Omit pods without a target node, and terminal pods being deleted."""
    grouped: dict[str, list[Pod]] = {}
    for pod in sorted(pods, key=_age):
        if node_for(pod) and not (is_terminal(pod) and is_deleting(pod)):
            grouped.setdefault(node_for(pod), []).append(pod)
    return grouped


def _age(pod: Pod) -> tuple[bool, int, str]:
    """Return a sort key that puts scheduled pods first, then older pods."""
    return not pod.spec.node_name, pod.metadata.creation_timestamp, pod.metadata.name


def to_place(owner: DaemonSet, nodes: Iterable[Node], pods: ByNode, hashed: str, now: int) -> Plan:
    """Plan to create pods on nodes without one, and to delete surplus and terminal pods."""
    missing: list[str] = []
    gone: list[Pod] = []
    failed: list[Pod] = []
    known, surges = set(), surge(owner, 1)
    for node in nodes:
        name = str(node.metadata.name)
        known.add(name)
        wanted, may_stay = should_run(owner, node)
        node_pods = [pod for pod in pods.get(name, ()) if not is_deleting(pod)]
        running = [pod for pod in node_pods if not is_terminal(pod)]
        if wanted and not (running if surges else name in pods):
            missing.append(name)
        if not may_stay:
            gone.extend(node_pods)
        else:
            terminal = [pod for pod in node_pods if is_terminal(pod)]
            failed.extend(pod for pod in terminal if pod.status.phase == "Failed")
            gone.extend(terminal)
            gone.extend(surplus(owner, running, hashed, now) if surges else running[1:])
    on_missing_nodes = (
        pod for name, node_pods in pods.items() if name not in known for pod in node_pods
    )
    gone.extend(pod for pod in on_missing_nodes if not pod.spec.node_name and not is_deleting(pod))
    return Plan(tuple(missing), tuple(gone), tuple(failed))


def surplus(owner: DaemonSet, running: Sequence[Pod], hashed: str, now: int) -> Sequence[Pod]:
    """Return a node's surplus pods under maxSurge. A ready old pod waits until the new is
    available.
    """
    new, old = split(running, hashed)
    gone = [*new[1:], *old[1:]]
    if new and old:
        seconds = owner.spec.min_ready_seconds
        if not old[0].status.ready or is_available(new[0], seconds, now):
            gone.append(old[0])
    return gone


def split(pods: Iterable[Pod], hashed: str) -> tuple[list[Pod], list[Pod]]:
    """Split the non-terminating pods into (current revision, older revisions)."""
    new: list[Pod] = []
    old: list[Pod] = []
    for pod in pods:
        if not is_deleting(pod):
            (new if pod.metadata.labels.get(HASH) == hashed else old).append(pod)
    return new, old


def surge(owner: DaemonSet, count: int) -> int:
    """Resolve maxSurge for ``count`` nodes: how many of them may run two pods."""
    if owner.spec.update_strategy.type != "RollingUpdate":
        return 0
    return resolve_int_or_percent(_bounds(owner).max_surge, count, round_up=True)


def _bounds(owner: DaemonSet) -> NodeByNode:
    return owner.spec.update_strategy.rolling_update or NodeByNode()


def to_update(
    owner: DaemonSet,
    nodes: Sequence[Node],
    pods: ByNode,
    hashed: str,
    now: int,
    last: Sequence[str] = (),
) -> Plan:
    """Plan the next step of a rolling update. Nodes go by name, with those of ``last`` last."""
    wanted = [str(node.metadata.name) for node in nodes if should_run(owner, node)[0]]
    max_surge = surge(owner, len(wanted))
    max_unavailable = resolve_int_or_percent(
        _bounds(owner).max_unavailable, len(wanted), round_up=True
    )
    names = sorted({*pods, *wanted}, key=lambda name: (name in last, name))
    new_and_old = {name: split(pods.get(name, ()), hashed) for name in names}
    seconds = owner.spec.min_ready_seconds

    def is_up(pod: Pod) -> bool:
        return is_available(pod, seconds, now)

    if max_surge:
        unwanted = {str(node.metadata.name) for node in nodes}.difference(wanted)
        return _surging(new_and_old, wanted, unwanted, is_up, max_surge)
    return _one_by_one(new_and_old, is_up, max_unavailable)


_Here = Mapping[str, tuple[list[Pod], list[Pod]]]


def _one_by_one(new_and_old: _Here, is_up: Callable[[Pod], bool], max_unavailable: int) -> Plan:
    """Plan to delete old pods, leaving at most ``max_unavailable`` nodes without an available
    pod.
    """
    unavailable = 0
    old_unavailable: list[Pod] = []
    candidates: list[Pod] = []
    for new, old in new_and_old.values():
        if len(new) + len(old) != 1:
            unavailable += 1  # the node has no pod, or more than one
        elif new:
            unavailable += not is_up(new[0])
        else:
            (candidates if is_up(old[0]) else old_unavailable).append(old[0])
    return Plan(
        gone=(
            *old_unavailable,
            *candidates[: max(0, max_unavailable - unavailable - len(old_unavailable))],
        )
    )


def _surging(
    new_and_old: _Here,
    wanted: Sequence[str],
    unwanted: set[str],
    is_up: Callable[[Pod], bool],
    max_surge: int,
) -> Plan:
    """Plan new pods beside old ones on up to ``max_surge`` nodes; :func:`surplus` removes the old.

    Old pods on ``unwanted`` nodes are deleted if they are unavailable, or if there are more
    available pods than ``wanted`` nodes.
    """
    surging, spare = 0, -len(wanted)
    old_unavailable: list[str] = []
    candidates: list[str] = []
    stranded: list[Pod] = []
    for name, (new, old) in new_and_old.items():
        spare += any(map(is_up, old or new))
        if len(new) + len(old) > 1:
            surging += 1
        elif name in unwanted:
            stranded.extend(old)
        elif old and name in wanted:
            (candidates if is_up(old[0]) else old_unavailable).append(name)
    needed = [pod for pod in stranded if is_up(pod)][max(0, spare) :]
    gone = tuple(pod for pod in stranded if pod not in needed)
    return Plan((*old_unavailable, *candidates[: max(0, max_surge - surging)]), gone)
