"""Who has to leave a tainted node, and when.

Models ``pkg/controller/tainteviction``. Rules of this file: one moment a pod. It begins when the
pod is first found not to stand the taints of its node for ever, and what comes to the taints later
does not move it; it is forgotten when the pod may stay after all. A pod that does not stand one of
them at all leaves at once.
"""

from __future__ import annotations

from collections.abc import Iterable

from attrs import frozen

from wavetank.model.api.meta import Condition, is_deleting, key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod, PodStatus
from wavetank.model.api.selectors import Taint, tolerates
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.sorts import Moment, ObjectKey, Uid

UNREACHABLE = "node.kubernetes.io/unreachable"
NOT_READY = "node.kubernetes.io/not-ready"
TARGET = "DisruptionTarget"

TOLERATED_SECONDS = 300
"""How long pods that say nothing of it stay on a node that is lost."""


@frozen
class Eviction:
    """A pod that has to leave its node.

    ``uid``: the pod's. ``since``: when that was found, in seconds on the controller's clock;
    ``after``: so many seconds later it is deleted.
    """

    uid: Uid
    since: Moment
    after: int


Evictions = FrozenMap[ObjectKey, Eviction]
"""The pods that have to leave, by key."""


def tolerated_for(pod: Pod, taint: Taint) -> int | None:
    """Seconds that a pod stays on a node with this taint, 0: none; None for ever.

    A pod that says nothing of a node that is lost gets the default that admission adds
    (DefaultTolerationSeconds); any other taint evicts it at once. Of several tolerations the first
    counts.
    """
    for toleration in pod.spec.tolerations:
        if tolerates(toleration, taint):
            seconds = toleration.toleration_seconds
            return None if seconds is None else max(0, seconds)
    return TOLERATED_SECONDS if taint.key in (UNREACHABLE, NOT_READY) else 0


def stays_for(pod: Pod, taints: Iterable[Taint]) -> int | None:
    """Seconds that the pod stands all of these taints, None for ever."""
    limits = [tolerated_for(pod, taint) for taint in taints]
    return min((limit for limit in limits if limit is not None), default=None)


def evictions_of(view: View, known: Evictions, nodes: Iterable[Node]) -> Evictions:
    """Who has to leave now, and since when: those ``known`` keep their moment."""
    found: dict[ObjectKey, Eviction] = {}
    for node in nodes:
        taints = [taint for taint in node.spec.taints if taint.effect == "NoExecute"]
        if not taints:
            continue
        for pod in view.on_node(Pod, node.metadata.name):
            stays = None if is_deleting(pod) else stays_for(pod, taints)
            if stays is None:
                continue
            key, uid = key_of(pod), pod.metadata.uid
            before = known.get(key)
            if before is not None and before.uid == uid and stays:
                found[key] = before
            else:
                found[key] = Eviction(uid, view.now, stays)
    return known if found == known else FrozenMap(found)


def overdue(evictions: Evictions, now: int) -> tuple[ObjectKey, ...]:
    """The keys of the pods whose time on their node is over."""
    return tuple(key for key, each in evictions.items() if now - each.since >= each.after)


def as_target(status: PodStatus, reason: str, now: int) -> PodStatus:
    """The status of a pod that is deleted through no fault of its own, which a Job may ask for."""
    conditions = {each.type: each for each in status.conditions}
    before = conditions.get(TARGET)
    since = before.last_transition_time if before and before.status == "True" else now
    conditions[TARGET] = Condition(TARGET, "True", since, reason)
    return evolve(status, conditions=tuple(conditions.values()))
