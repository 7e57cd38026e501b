"""Files of recorded stories, a story a line; and how far the model goes along with one.

A story has a ``name``, the ``release`` that has lived through it, when it ``begins``, the ``kinds``
that were looked at, and ``rounds``, each with its ``moves`` and what was ``seen`` after them.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from difflib import unified_diff
from pathlib import Path
from typing import Any

from wavetank.conform.cluster.modelled import BESIDES
from wavetank.conform.json_lines import json_lines
from wavetank.model.api.rows import KINDS
from wavetank.model.apiserver.release import RELEASES
from wavetank.support.errors import BadInput


def read_stories(path: Path) -> Iterator[Any]:
    """The stories of a file. Raises :class:`BadInput` with the line that is none."""
    for number, story in json_lines(path, "one recorded story"):
        match story:
            case {"name": str(), "release": str(), "begins": int(), "kinds": [*_], "rounds": [*_]}:
                why = _why_no_story(story)
            case _:
                why = "expected an object with name, release, begins, kinds and rounds"
        if why:
            raise BadInput(f"{path}:{number}: {why}")
        yield story


def _why_no_story(story: Any) -> str:
    if story["release"] not in RELEASES:
        return f"release: expected one of {', '.join(RELEASES)}"
    if not all(str(kind) in KINDS for kind in story["kinds"]):
        return "kinds: expected built-in ones, like Pod"
    besides = story.get("besides", [])
    if not isinstance(besides, list) or not all(str(each) in BESIDES for each in besides):
        return f"besides: expected some of {', '.join(BESIDES)}"
    there = range(0)
    for number, each in enumerate(story["rounds"]):
        match each:
            case {"moves": [*moves], "seen": [*seen]} if all(
                isinstance(obj, dict) or obj in there for obj in seen
            ) and all(_is_move(move, there) for move in moves):
                there = range(len(seen))
            case _:
                return f"rounds[{number}]: expected moves and seen, about objects that were seen"
    return ""


def _is_move(move: Any, there: range) -> bool:
    match move:
        case [str(), str(what), str() | int() as which, {}]:
            return what.partition("/")[0] in KINDS and (isinstance(which, str) or which in there)
        case _:
            return False


def in_words(name: str, difference: dict[str, Any]) -> str:
    """The moves of the round that differs, and a diff from the recorded objects to the model's."""
    recorded, ours = (
        [
            f"{obj.get('kind')} {obj.get('metadata.name')}: {path} = {value}\n"
            for obj in difference[side]
            for path, value in obj.items()
        ]
        for side in ("recorded", "model")
    )
    head = f"{name}, round {difference['round']}: {json.dumps(difference['moves'])}\n"
    return head + "".join(unified_diff(recorded, ours, "recorded", "model", n=0))
