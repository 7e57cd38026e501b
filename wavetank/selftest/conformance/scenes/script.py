"""The script language of scenes, and the format of their recordings.

A scene consists of lines, and a line of moves separated by ``;``. ``Pod a cpu=1 on=n1`` creates or
changes an object, using the macros in ``words.yaml``. ``n{1..3}`` repeats a move for each number,
which its arguments can use as ``#``. The other moves are those of ``SceneStore.move``, and ``wait``
and ``next``.

The objects of the first line exist before the program starts. Further moves:

- ``delete Pod a`` removes an object. ``replace Pod a`` merges its deletion and the next creation of
  that name into one event.
- ``refuse VERB NAME CODE``: the next such request fails. VERB is ``get``, ``list``, ``update``,
  ``status``, ``bind`` or ``delete``.
- ``hold VERB NAME``, ``release``: such requests wait, then all continue.
- ``lag KIND``, ``deliver KIND``: events of that kind are withheld, then delivered.
- ``wait N``: N seconds pass. ``next N``: at most N seconds pass, until the program acts.

The model may omit a read, or a write that changes nothing. An autoscaler's scene starts at its
first sync, which the real controller runs 15 s later than the model.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from functools import cache, reduce
from pathlib import Path
from typing import Any

import yaml

from wavetank.core.support.errors import BadInput
from wavetank.model.api.kind_table import KINDS
from wavetank.selftest.conformance.json_lines import read_json_lines
from wavetank.selftest.conformance.scenes.store import merge_patch
from wavetank.selftest.conformance.scenes.tested_components import TESTED_COMPONENTS


@cache
def _load_yaml(name: str) -> Any:
    return yaml.safe_load(Path(__file__).with_name(f"{name}.yaml").read_text(encoding="utf-8"))


def bundled_scenes() -> Iterator[dict[str, Any]]:
    """Yield the scenes that come with wavetank, each with ``name``, ``role``, ``config`` and
    ``lines``.
    """
    for file in ("placing", "queueing", "volumes", "autoscaling"):
        for role, scenes in _load_yaml(file).items():
            for name, text in scenes.items():
                lines, config = text.replace(";\n", "; ").splitlines(), {}
                if lines[0].startswith("config "):
                    config = _expand_macros("config", "", lines.pop(0).split()[1:])
                existing: set[tuple[str, str]] = set()
                parsed = [
                    {"said": line, "moves": list(_parse_steps(line, existing))} for line in lines
                ]
                yield {"name": f"{role}: {name}", "role": role, "config": config, "lines": parsed}


def _parse_steps(line: str, existing: set[tuple[str, str]]) -> Iterator[list[Any]]:
    known = _load_yaml("words")
    for move in line.split(";"):
        first, *words = move.split()
        if numbers := re.search(r"\{(\d+)\.\.(\d+)\}", move):
            for number in range(int(numbers[1]), int(numbers[2]) + 1):
                yield from _parse_steps(
                    move.replace(numbers[0], "#").replace("#", str(number)), existing
                )
        elif first in known["moves"]:
            yield from _parse_steps(known["moves"][first].replace("$", " ".join(words)), existing)
        elif first in known:
            kind, name = known["kinds"].get(first, first), words.pop(0)
            start = [] if (kind, name) in existing else ["new"]
            existing.add((kind, name))
            yield ["put", kind, name, _expand_macros(first, name.rpartition("/")[2], start + words)]
        else:
            words = [known["kinds"].get(each, each) for each in words]
            if first in ("delete", "replace"):
                existing.discard((words[0], words[1]))
            yield [first, *(int(each) if each.isdecimal() else each for each in words)]


def _expand_macros(kind: str, name: str, words: list[str]) -> Any:
    known, found = _load_yaml("words")["any"] | _load_yaml("words")[kind], dict[str, Any]()
    for word, _, values in (each.partition("=") for each in words):
        text = known[word].replace("$0", name)
        for number, value in enumerate([*values.split(":"), "", "", ""], 1):
            text = text.replace(f"${number}", value)
        for path, value in json.loads(_shorthand_to_json(text)).items():
            nested = reduce(lambda inner, key: {key: inner}, reversed(path.split(".")), value)
            found = merge_patch(found, nested, is_patch=True)
    return found


@cache
def _shorthand_to_json(text: str) -> str:
    for short, long in _load_yaml("words")["short"].items():
        text = text.replace(short, long)
    return json.dumps(yaml.safe_load(f"{{{text}}}"))


def read_scenes(path: Path) -> Iterator[Any]:
    """Yield the recorded scenes of a file. Raises :class:`BadInput` with the file and line."""
    for number, scene in read_json_lines(path, "one recorded scene"):
        match scene:
            case {"name": str(), "role": str(role), "config": {}, "lines": [_, *_]} if (
                role in TESTED_COMPONENTS and all(map(_is_valid_recorded_line, scene["lines"]))
            ):
                yield scene
            case _:
                raise BadInput(
                    f"{path}:{number}: expected a scene with "
                    f"name, role ({', '.join(TESTED_COMPONENTS)}), "
                    "config, and lines with said, moves and done"
                )


def _is_valid_recorded_line(line: Any) -> bool:
    match line:
        case {"said": str(), "moves": [*moves], "done": [*done]}:
            return all(isinstance(each, str) for each in done) and all(map(_is_valid_step, moves))
        case _:
            return False


def _is_valid_step(move: Any) -> bool:
    match move:
        case ["put", str(kind), str(), {}] | ["delete" | "replace", str(kind), str()]:
            return kind in KINDS
        case (
            ["hold", str(), str()]
            | ["refuse", str(), str(), int()]
            | ["lag" | "deliver", str()]
            | ["wait" | "next", int()]
            | ["release"]
        ):
            return True
        case _:
            return False
