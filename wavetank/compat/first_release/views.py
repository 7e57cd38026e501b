"""The views of release 07ac9cd9, which were tuples of strings, over the present scenes."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import Any

from wavetank.model.interface import Action
from wavetank.report.model_views import scene_for_model

REPLACEMENTS = {"": "wavetank.report.model_views.scene_for_model"}

Lines = tuple[tuple[str, str], ...]
"""The label and text of each fact about a component."""

Lanes = tuple[tuple[str, Lines], ...]
"""The title and facts of each component."""


def lanes(layer: str, world: Any) -> Lanes:
    """Return the facts about each component in a state."""
    cards = scene_for_model(layer).cards(world)
    return tuple((c.lane.title, tuple((f.label, f.words) for f in c.facts)) for c in cards)


def arrow(layer: str, world: Any, action: Action) -> tuple[str, str, str] | None:
    """Return the source, target and text of the message that an action delivers, if any."""
    scene = scene_for_model(layer)
    found = scene.arrow(world, action)
    if found is None:
        return None
    titles = {card.lane.identity: card.lane.title for card in scene.cards(world)}
    source, target = (titles.get(lane, lane) for lane in (found.source, found.target))
    return source, target, found.message


def told(layer: str, world: Any, action: Action) -> str:
    """Describe an action, with the message that it delivers."""
    return scene_for_model(layer).describe_action(world, action)


def changes(before: Lanes, after: Lanes) -> Iterator[tuple[str, str, str, str]]:
    """Yield the lane, label, old text and new text of each fact that differs."""
    old, new = (
        {(lane, label): text for lane, lines in each for label, text in lines}
        for each in (before, after)
    )
    for key in new | old:
        if old.get(key, "-") != new.get(key, "-"):
            yield (*key, old.get(key, "-"), new.get(key, "-"))


raft_lanes = partial(lanes, "raft")
etcd_lanes = partial(lanes, "etcd")
kube_lanes = partial(lanes, "kube")
full_lanes = partial(lanes, "full")
