"""What a program has done, in lines that can be compared: changed fields, and scheduling cycles.

Rules of this file: all counts but what is named here. Cycles have an order, writes have none.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any

from wavetank.model.api.quantity import parse_quantity

LEFT_OUT = re.compile(
    r".*(resourceVersion|observedGeneration|lastPhaseTransitionTime)"
    r"|status\.(message|conditions\.(?!PodScheduled)\w+\.message)"
    r"|status\.conditions\.DisruptionTarget\.lastTransitionTime"
    r"|.*/(bound-by-controller|bind-completed|storage-provisioner)"
)
"""Texts for people, and what the model does not write."""

CYCLE, IN_VAIN, READ = "cycle of ", "written as it was", "is read"
REFUSES = "it refuses its configuration"

ALWAYS_ASKED = ("Filter NodeName", "Score ImageLocality")
"""The real ones skip no pod; those of the model skip what they have nothing to say of."""


def changes(old: Any, new: Any) -> Iterator[str]:
    """What a write has changed; a time is only told to be new."""
    if new is None:
        yield "removed"
        return
    parts = [part for part in ("metadata", "spec", "status") if old.get(part) != new.get(part)]
    was, now = (dict(f for p in parts for f in _fields(obj.get(p), p)) for obj in (old, new))
    if was == now:
        yield IN_VAIN
    for path in sorted({*was, *now}):
        before, after = _meant(path, was.get(path)), _meant(path, now.get(path))
        if before != after and not LEFT_OUT.fullmatch(path):
            yield f"{path} = {'now' if after and 'Time' in path else after}"


def _fields(value: Any, path: str) -> Iterator[tuple[str, Any]]:
    if isinstance(value, list):
        by = {"conditions": "type", "volumesAttached": "name"}.get(path.rpartition(".")[2])
        value = {each[by] if by else place: each for place, each in enumerate(value)}
    if isinstance(value, dict):
        for key, each in value.items():
            yield from _fields(each, f"{path}.{key}")
    elif value:
        yield path, value


def _meant(path: str, value: Any) -> Any:
    if value and path.endswith(("averageValue", ".value")):
        return f"{parse_quantity(value, 1000)}m"
    return why_not(value) if value and path.endswith("message") else value


def why_not(message: str) -> str:
    """The sentence about the nodes, without what PostFilter adds; other errors are all alike."""
    is_of_nodes = message.startswith(("0/", "no nodes"))
    return message.partition(". ")[0].rstrip(".") if is_of_nodes else "an error"


def in_order(done: list[str]) -> list[str]:
    """The cycles as they came, then the writes by the alphabet."""
    return sorted(done, key=lambda each: "" if each.startswith(CYCLE) else each)


def with_scores(
    done: list[str], scores: Mapping[str, Mapping[str, Mapping[str, int]]]
) -> list[str]:
    """With the points (by pod, node and plugin); where several nodes are best, all are named."""
    for pod, nodes in scores.items():
        totals = {node: sum(points.values()) for node, points in nodes.items()}
        most, bound = max(totals.values()), f"Pod {pod}: spec.nodeName = "
        best = sorted(node for node, total in totals.items() if total == most)
        done = [bound + " or ".join(best) if e.removeprefix(bound) in best else e for e in done]
        for node, points in nodes.items():
            said = ", ".join(f"{name} {each}" for name, each in sorted(points.items()) if each)
            done.append(f"Pod {pod} on {node}: {said}")
    return done
