"""The recording format of control plane scenarios, and the description of a difference.

Each line is a scenario (a story). It has a ``name``, the ``release`` that it was recorded on, the
time at which it ``begins``, the ``kinds`` in its snapshots, and ``rounds``. A round has its
``moves`` and the objects ``seen`` after them.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from difflib import unified_diff
from pathlib import Path
from typing import Any

from wavetank.core.support.errors import BadInput
from wavetank.model.api.kind_table import KINDS
from wavetank.model.apiserver.release import RELEASES
from wavetank.selftest.conformance.cluster.replay import OPTIONAL_CONTROLLERS
from wavetank.selftest.conformance.json_lines import read_json_lines


def read_scenarios(path: Path) -> Iterator[Any]:
    """Yield the scenarios of a file. Raises :class:`BadInput` with the file and line."""
    for number, scenario in read_json_lines(path, "one recorded scenario"):
        match scenario:
            case {"name": str(), "release": str(), "begins": int(), "kinds": [*_], "rounds": [*_]}:
                problem = _validate_scenario(scenario)
            case _:
                problem = "expected an object with name, release, begins, kinds and rounds"
        if problem:
            raise BadInput(f"{path}:{number}: {problem}")
        yield scenario


def _validate_scenario(scenario: Any) -> str:
    if scenario["release"] not in RELEASES:
        return f"release: expected one of {', '.join(RELEASES)}"
    if not all(str(kind) in KINDS for kind in scenario["kinds"]):
        return "kinds: expected built-in kinds such as Pod"
    extra_controllers = scenario.get("besides", [])
    if not isinstance(extra_controllers, list) or not all(
        str(each) in OPTIONAL_CONTROLLERS for each in extra_controllers
    ):
        return (
            "besides: expected a list of controllers; choose from: "
            f"{', '.join(OPTIONAL_CONTROLLERS)}"
        )
    # Moves and unchanged objects refer to the previous round's snapshot by index.
    indexes = range(0)
    for number, each in enumerate(scenario["rounds"]):
        match each:
            case {"moves": [*moves], "seen": [*seen]} if all(
                isinstance(obj, dict) or obj in indexes for obj in seen
            ) and all(_is_valid_move(move, indexes) for move in moves):
                indexes = range(len(seen))
            case _:
                return (
                    f"rounds[{number}]: expected the fields moves and seen, referring only to "
                    "recorded objects"
                )
    return ""


def _is_valid_move(move: Any, indexes: range) -> bool:
    match move:
        case [str(), str(resource), str() | int() as name_or_index, {}]:
            return resource.partition("/")[0] in KINDS and (
                isinstance(name_or_index, str) or name_or_index in indexes
            )
        case _:
            return False


def format_difference(name: str, difference: dict[str, Any]) -> str:
    """Format the differing round's moves and a diff from the recorded objects to the model's."""
    recorded, modelled = (
        [
            f"{obj.get('kind')} {obj.get('metadata.name')}: {path} = {value}\n"
            for obj in difference[side]
            for path, value in obj.items()
        ]
        for side in ("recorded", "model")
    )
    head = f"{name}, round {difference['round']}: {json.dumps(difference['moves'])}\n"
    return head + "".join(unified_diff(recorded, modelled, "recorded", "model", n=0))
