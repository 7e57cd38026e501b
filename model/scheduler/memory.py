"""What the scheduler remembers between two scheduling cycles; gone with its process.

Models the assumed pods of ``internal/cache``, the nominator of ``internal/queue`` and the set of
pods for which victims are being deleted (``framework/preemption/executor.go``). Rules of this file:
pods are remembered by key with their uid, so that a namesake inherits nothing.
"""

from __future__ import annotations

from attrs import frozen

from wavetank.model.api.pod import Pod, is_terminal
from wavetank.model.client.controller import WatchEvent
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.scheduler.config import SchedulerConfig
from wavetank.model.scheduler.plugin import Plugin
from wavetank.model.sorts import Mark, Moment, NodeName, ObjectKey, Revision, Uid

DEFAULT = SchedulerConfig()


@frozen
class Assumed:
    """A pod that counts on its node already: which (uid), where, and since when it was bound.

    ``uid``: the pod's. ``node_name``: where it was bound. ``bound_at``: seconds on the scheduler's
    clock. ``waits_for``: the plugin that holds its binding up, "" for none. ``is_slow``: other
    things may happen between the decision and the request for its binding. ``written``: kind, key
    and new version of the claims and volumes that PreBind has changed for it.
    """

    uid: Uid
    node_name: NodeName
    bound_at: Mark
    waits_for: str = ""
    is_slow: bool = False
    written: tuple[tuple[str, ObjectKey, Revision], ...] = ()


@frozen
class Failed:
    """A pod whose last attempt has failed.

    ``uid``: the pod's. ``plugins``: that refused it, ascending. ``backoff``: for how many seconds
    it backs off, ``until`` when. ``is_error``: it had a node, and comes back without any event.
    """

    uid: Uid
    plugins: tuple[str, ...]
    backoff: int
    until: Moment
    is_error: bool = False


@frozen
class Nominated:
    """A pod for which room is being made on a node.

    ``uid``: the pod's. ``node_name``: where.
    """

    uid: Uid
    node_name: NodeName


@frozen
class Memory:
    """What one process of the scheduler remembers.

    ``assumed``: by pod key; gone once the cache shows them bound. ``failed``: by key, the
    pods that were tried in vain and are not bound yet. ``nominated``: by key, the pods that room
    is being made for; ``preempting``: by key the uids of those with victims before the last.
    ``next_node``: the place of the node at which the next search begins. ``config``: as it was read
    at the start, None for the default. ``plugins``: those of a user's own that it is built with.
    ``tells``: it writes into pods why they have no node.
    """

    assumed: FrozenMap[ObjectKey, Assumed] = FrozenMap()
    failed: FrozenMap[ObjectKey, Failed] = FrozenMap()
    nominated: FrozenMap[ObjectKey, Nominated] = FrozenMap()
    preempting: FrozenMap[ObjectKey, Uid] = FrozenMap()
    next_node: int = 0
    config: SchedulerConfig | None = None
    plugins: tuple[Plugin, ...] = ()
    tells: bool = False


def nominate(memory: Memory, key: str, pod: Pod, node_name: str) -> Memory:
    """Room is made for the pod on this node from now on, "" for none."""
    if not node_name:
        nominated = memory.nominated.discard(key)
    else:
        nominated = memory.nominated.set(key, Nominated(pod.metadata.uid, node_name))
    return memory if nominated is memory.nominated else evolve(memory, nominated=nominated)


def reserve(memory: Memory, key: str, pod: Pod, node_name: str) -> Memory:
    """Room is kept from the moment of the decision, before the pod's status can tell it.

    Up to 1.13 it was not (kubernetes/kubernetes#72124).
    """
    return nominate(memory, key, pod, node_name)


def is_responsible(memory: Memory, pod: Pod) -> bool:
    """Whether the pod names one of its profiles; of other pods it only sees where they run."""
    profiles = (memory.config or DEFAULT).profiles
    return any(each.scheduler_name == pod.spec.scheduler_name for each in profiles)


def follow(memory: Memory, event: WatchEvent) -> Memory:
    """The nominations as the pod's status tells them; failures end with the wait for a node.

    One that was decided here and is not in the status yet stays (``UpdateNominatedPod``).
    """
    if event.kind != Pod.kind:
        return memory
    pod: Pod = event.obj
    is_over = event.type == "DELETED" or pod.spec.node_name or is_terminal(pod)
    was = event.old
    if is_over or was is None or was.metadata.uid != pod.metadata.uid:
        if event.key in memory.failed:
            memory = evolve(memory, failed=memory.failed.discard(event.key))
    elif was.status.nominated_node_name == pod.status.nominated_node_name == "":
        return memory
    told = "" if is_over else pod.status.nominated_node_name
    return nominate(memory, event.key, pod, told if is_responsible(memory, pod) else "")
