"""Ways to rare situations and to counterexamples, kept from one hunt to the next.

A corpus is plain data: it goes to workers and into files as it is. It only ever says where to
look: a way is run again, with all invariants, and what the model of today cannot do is passed over.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, TypeAlias

from wavetank.model.digest import digest
from wavetank.model.world import Action, Layer
from wavetank.support.errors import BadInput
from wavetank.traces.codec import build, plain
from wavetank.traces.trace_file import replace_file

Way: TypeAlias = list[dict[str, Any]]
"""Actions, as a trace file has them."""

Corpus: TypeAlias = dict[str, dict[str, list[Way]]]
"""By world and configuration, then by situation or broken invariant: the ways there."""

FORMAT = "wavetank corpus"

WAYS = 2
"""Kept for each situation: the shortest that is known, and the latest."""


def shelf_of(layer: Layer[Any], config: Any) -> str:
    """Under which name the ways of a configuration are kept, also that of their file."""
    return f"{layer.name}-{digest(config)}"


def way_of(layer: Layer[Any], actions: Sequence[Action]) -> Way:
    """The actions as data."""
    return [{"do": layer.name_of(action), **plain(action)} for action in actions]


def ways_in(corpus: Corpus, layer: Layer[Any], config: Any) -> Iterator[list[Action]]:
    """The ways that are known in this configuration; what was come to last is first."""
    shelf = corpus.get(shelf_of(layer, config), {}) if corpus else {}
    for way in [way for ways in reversed(shelf.values()) for way in ways]:
        yield actions_of(layer, way)


def actions_of(layer: Layer[Any], way: Way) -> list[Action]:
    """Those that the layer knows; others are of another release, or of a user's own file."""
    kinds = {row.name: row.action for row in layer.rules}
    actions = []
    for item in way:
        with suppress(BadInput, KeyError):
            fields = {name: value for name, value in item.items() if name != "do"}
            actions.append(build(kinds[str(item["do"])], fields, "corpus", "$"))
    return actions


def merged(older: Corpus, newer: Corpus) -> Corpus:
    """Both in one; neither is changed."""
    whole = dict(older)
    for name, shelf in newer.items():
        both = whole[name] = dict(older.get(name, {}))
        for goal, ways in shelf.items():
            known = [*both.get(goal, ()), *ways]
            shortest = min(known, key=len)
            both[goal] = [shortest, *[way for way in known if way != shortest][1 - WAYS :]]
    return whole


def read_corpus(folder: Path, layer: str) -> Corpus:
    """What the folder has of a world; it need not be there. Raises ``BadInput``."""
    return {path.stem: _read(path) for path in sorted(folder.glob(f"{layer}-*.corpus"))}


def _read(path: Path) -> dict[str, list[Way]]:
    try:
        data = json.loads(path.read_bytes())
        shelf: dict[str, list[Way]] = data["ways"]
        items = (item for ways in shelf.values() for way in ways for item in way)
        if data["format"] == FORMAT and all(isinstance(item, dict) for item in items):
            return shelf
    except OSError as error:
        raise BadInput(f"{path}: cannot be read: {error.strerror}") from None
    except (ValueError, LookupError, TypeError, AttributeError):
        pass
    raise BadInput(f"{path}: not a file of a corpus; without it a hunt makes a new one")


def write_corpus(folder: Path, corpus: Corpus) -> None:
    """Add to what the folder has; each file appears whole. Raises ``BadInput``."""
    for name, shelf in corpus.items():
        path = folder / f"{name}.corpus"
        both = merged({name: _read(path)} if path.exists() else {}, {name: shelf})
        replace_file(path, json.dumps({"format": FORMAT, "ways": both[name]}) + "\n")
