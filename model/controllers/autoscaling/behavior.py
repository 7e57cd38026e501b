"""How fast an autoscaler may go up and down.

Models ``normalizeDesiredReplicasWithBehaviors`` and what it calls (pkg/controller/podautoscaler
/horizontal.go). Rules of this file: it remembers what was recommended and what was changed, with
the seconds on its clock. First it waits until recommendations agree for long enough (the
stabilization window), then the policies bound how much may change in their periods.
"""

from __future__ import annotations

from math import ceil
from typing import Any

from attrs import frozen

from wavetank.model.api.carried import full_behavior
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.sorts import Moment

DOWN_WINDOW = 300
"""Seconds for which the highest recommendation holds when nothing else is said."""

Event = tuple[int, Moment]
"""A number of pods, and when."""


@frozen
class History:
    """What an autoscaler remembers: each a number of pods, and when.

    ``recommended``: what the metrics have asked for; ``changes``: by how many pods it has grown,
    below 0 for shrunk.
    """

    recommended: tuple[Event, ...] = ()
    changes: tuple[Event, ...] = ()


def _rules(behavior: Any) -> tuple[Any, Any]:
    """The JSON of ``scaleUp`` and ``scaleDown``, with what the API server adds."""
    full = full_behavior(behavior or FrozenMap())
    return full["scaleUp"], full["scaleDown"]


def _window(rules: Any) -> int:
    return int(rules.get("stabilizationWindowSeconds", DOWN_WINDOW))


def _since(events: tuple[Event, ...], then: int) -> tuple[Event, ...]:
    return tuple((count, at) for count, at in events if at > then)


def stabilized(current: int, wanted: int, history: History, behavior: Any, now: int) -> int:
    """What recent recommendations agree on: no more than the lowest asks for, no fewer than the
    highest. Without a behavior it is the highest."""
    up, down = (
        (wanted, *(count for count, _ in _since(history.recommended, now - _window(rules))))
        for rules in _rules(behavior)
    )
    return max(down) if behavior is None else min(max(current, min(up)), max(down))


def _step(current: int, history: History, rules: Any, now: int, sign: int) -> int:
    """By how many pods the policies let it go up (``sign`` 1) or down (-1)."""
    if rules["selectPolicy"] == "Disabled":
        return 0
    steps = []
    for policy in rules["policies"]:
        start = current - sum(
            count for count, _ in _since(history.changes, now - policy["periodSeconds"])
        )
        by = sign * policy["value"]
        limit = start + by if policy["type"] == "Pods" else start * (1 + by / 100)
        steps.append(max(0, ceil(sign * limit) - sign * current))
    return int(min(steps) if rules["selectPolicy"] == "Min" else max(steps))


def limited(
    current: int, wanted: int, least: int, most: int, history: History, behavior: Any, now: int
) -> tuple[int, str]:
    """The number of pods that the autoscaler goes to, and the reason of ``ScalingLimited``.

    ``least``, ``most``: its own bounds.
    """
    lowest, highest = least, max(2 * current, 4)
    if behavior is not None:
        up, down = _rules(behavior)
        lowest = current - _step(current, history, down, now, -1)
        highest = current + _step(current, history, up, now, 1)
    if wanted > min(highest, most):
        return (highest, "ScaleUpLimit") if highest < most else (most, "TooManyReplicas")
    if wanted < max(lowest, least):
        return (lowest, "ScaleDownLimit") if lowest > least else (least, "TooFewReplicas")
    return wanted, "DesiredWithinRange"


def remembered(history: History, behavior: Any, now: int, wanted: int) -> History:
    """The history with one more recommendation, without what no rule looks at any more."""
    both = _rules(behavior)
    period = max(each["periodSeconds"] for rules in both for each in rules["policies"])
    recent = _since(history.recommended, now - max(map(_window, both)))
    return History((*recent, (wanted, now)), _since(history.changes, now - period))
