"""The moves of a story, drawn from what ``themes.yaml`` says of its theme."""

from __future__ import annotations

import json
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from random import Random
from typing import Any

from wavetank.choices import chosen, with_choices
from wavetank.conform.cluster.pictures import ROUND
from wavetank.conform.cluster.stage import Stage
from wavetank.model.api.times import format_time

DRAWS = 50
"""Of moves that concern nothing, before a round is left without any."""


@cache
def themes() -> dict[str, Any]:
    """By name: the ``kinds`` that are looked at, the ``first`` moves, and further ``moves``."""
    data = with_choices(Path(__file__).with_name("themes.yaml"))
    return {name: theme for name, theme in data.items() if name != "parts"}


def moves(theme: str, random: Random, stage: Stage, number: int) -> list[Any]:
    """Those of the round of this number, as ``Stage.move`` takes them."""
    said, now = themes()[theme], stage.begins + ROUND * number
    words = {"STORY": stage.name, "NOW": format_time(now), "SOON": format_time(now + 3)}

    def made(line: Any, is_sure: bool = False) -> Iterator[Any]:
        line = chosen(line, random)
        if isinstance(line[0], list):
            yield from (move for each in line for move in made(each, is_sure=True))
            return
        text = json.dumps(line)
        for word, meant in (words | {"ROUND": str(number)}).items():
            text = text.replace(word, meant)
        head, body = json.loads(text)
        method, what, which, *states = head.split()
        kind = what.partition("/")[0]
        there = {at: obj for at, obj in enumerate(stage.objects) if obj["kind"] == kind}
        if which in ("one", "all"):
            places = [at for at, obj in there.items() if _states(obj).issuperset(states)]
            for at in random.sample(places, 1) if places and which == "one" else places:
                yield [method, what, at, json.loads(json.dumps(body).replace("PLACE", str(at + 1)))]
        elif is_sure or (method == "POST") != any(which in _states(o) for o in there.values()):
            yield [method, what, which, body]

    if not number:
        return list(made([["POST Namespace STORY", {}], *said["first"]]))
    drawn = (list(made(random.choice(said["moves"]))) for _ in range(DRAWS))
    return next(filter(None, drawn), [])


def _states(obj: Any) -> set[str]:
    """The words by which a move can ask for an object."""
    status, about = obj.get("status", {}), obj["metadata"]
    true = {each["type"] for each in status.get("conditions") or () if each["status"] == "True"}
    return {
        about["name"],
        "deleting" if "deletionTimestamp" in about else "staying",
        "ended" if status.get("phase") in ("Succeeded", "Failed") else "live",
        "ready" if "Ready" in true else "unready",
        "bound" if obj.get("spec", {}).get("nodeName") else "unbound",
        *true,
    }
