"""The corpus: action sequences that reach rare coverage targets or violations, kept across hunts.

A corpus is JSON data, so it goes to workers and files unchanged. It only guides the search: each
sequence is run again with all invariants, and actions that are no longer possible are skipped.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import chain
from pathlib import Path
from typing import Any

from wavetank.core.errors import BadInput
from wavetank.core.files.format_versions import IMPLICIT_FORMAT_VERSION, check_format_version
from wavetank.core.runs.run import Run, describe_unknown_value
from wavetank.core.runs.step_failures import hang_watchdog
from wavetank.core.traces.codec import from_json_data, to_json_data
from wavetank.core.traces.former_names import present_name
from wavetank.core.traces.trace_file import replace_file
from wavetank.invariants.checker import Checker
from wavetank.model.api.json_text import load_json
from wavetank.model.digest import digest
from wavetank.model.interface import Action, Model

EncodedActions = list[dict[str, Any]]
"""A sequence of actions, in the format of a trace file."""

Corpus = dict[str, dict[str, list[EncodedActions]]]
"""Action sequences by model and configuration, then by coverage target or violated invariant."""

CORPUS_FORMAT_NAME = "wavetank corpus"
CORPUS_VERSION = 2
"""The file format. Version 1 has the former names of coverage targets and invariants."""

SEQUENCES_PER_TARGET = 2
"""The number of sequences kept for each target: the shortest and the latest."""

MAX_LAG = 2
"""The steps by which a configuration may fall behind another, and still compete for a sequence.

A corrected model may lack a step even in the configuration that the sequence came from.
"""


def corpus_key(model: Model[Any], config: Any) -> str:
    """Return the corpus key of a configuration, which is also the stem of its file name."""
    return f"{model.name}-{digest(config)}"


def encode_actions(model: Model[Any], actions: Sequence[Action]) -> EncodedActions:
    """Return the actions as JSON data."""
    return [{"do": model.name_of(action), **to_json_data(action)} for action in actions]


def corpus_sequences(corpus: Corpus, model: Model[Any], config: Any) -> Iterator[list[Action]]:
    """Yield the sequences of a configuration, the most recently reached target first.

    If the corpus does not know the configuration, any of its sequences may be for it.
    """
    own = corpus_key(model, config) if corpus else ""
    for key in [own] if own in corpus else corpus:
        for sequences in reversed(corpus[key].values()):
            yield from (decode_actions(model, sequence) for sequence in sequences)


def assign_corpus(corpus: Corpus, model: Model[Any], configs: Sequence[Any]) -> Corpus:
    """Return the corpus with exactly the keys of ``configs``, and all of its sequences.

    A key is a digest, so it changes with the manifests and with any default of a release. The
    sequences of an unknown key go to the configurations that can follow them.
    """
    by_key = {corpus_key(model, each): each for each in configs}
    assigned = {key: dict(corpus.get(key, {})) for key in by_key}
    unknown = [corpus[key] for key in sorted(corpus.keys() - by_key.keys())]
    if not unknown:
        return assigned
    checker = Checker.of(model, ())
    with hang_watchdog():
        starts = {key: Run(model, config, checker) for key, config in by_key.items()}
        for by_target in unknown:
            longest = max(chain(*by_target.values()), key=len, default=[])
            for key in _best_followers(starts, decode_actions(model, longest)):
                own = assigned[key]
                for target, sequences in by_target.items():
                    own[target] = [*own.get(target, ()), *sequences]
    return assigned


def _best_followers(starts: dict[str, Run[Any]], actions: Iterable[Action]) -> list[str]:
    """Return the keys of the runs that can take the most of these actions."""
    runs = {key: Run.resume(each) for key, each in starts.items()}
    most = 0
    for action in actions:
        if len(runs) == 1:
            break
        for run in runs.values():
            if not describe_unknown_value(run.model, run.state, action):
                run.attempt(action)
        most = max(len(run.actions) for run in runs.values())
        runs = {key: run for key, run in runs.items() if most - len(run.actions) <= MAX_LAG}
    return [key for key, run in runs.items() if len(run.actions) == most]


def decode_actions(model: Model[Any], way: EncodedActions) -> list[Action]:
    """Decode a sequence, skipping unknown actions, such as those of an extension that is not
    loaded.
    """
    kinds = {row.name: row.action for row in model.rules}
    actions = []
    for item in way:
        with suppress(BadInput, KeyError):
            fields = {name: value for name, value in item.items() if name != "do"}
            actions.append(from_json_data(kinds[str(item["do"])], fields, "corpus", "$"))
    return actions


def merge_corpora(older: Corpus, newer: Corpus) -> Corpus:
    """Return the union of two corpora, without changing either."""
    merged = dict(older)
    for name, by_target in newer.items():
        merged_targets = merged[name] = dict(older.get(name, {}))
        for target, sequences in by_target.items():
            known = [*merged_targets.get(target, ()), *sequences]
            shortest = min(known, key=len)
            merged_targets[target] = [
                shortest,
                *[sequence for sequence in known if sequence != shortest][
                    1 - SEQUENCES_PER_TARGET :
                ],
            ]
    return merged


def read_corpus(folder: Path, model_name: str) -> Corpus:
    """Read a model's corpus from ``folder``, which need not exist. Raises ``BadInput``."""
    return {
        path.stem: _read_corpus_file(path) for path in sorted(folder.glob(f"{model_name}-*.corpus"))
    }


def _read_corpus_file(path: Path) -> dict[str, list[EncodedActions]]:
    try:
        data = load_json(path.read_bytes())
        version = data.get("version", IMPLICIT_FORMAT_VERSION)
        check_format_version(version, CORPUS_VERSION, str(path))
        by_target: dict[str, list[EncodedActions]] = data["ways"]
        if version == 1:
            by_target = {present_name(target): each for target, each in by_target.items()}
        items = (
            item for sequences in by_target.values() for sequence in sequences for item in sequence
        )
        if data["format"] == CORPUS_FORMAT_NAME and all(isinstance(item, dict) for item in items):
            return by_target
    except OSError as error:
        raise BadInput(f"{path}: cannot be read: {error.strerror}") from None
    except ValueError, LookupError, TypeError, AttributeError, RecursionError:
        pass
    raise BadInput(f"{path}: not a file of a corpus; without it a hunt makes a new one")


def write_corpus(folder: Path, corpus: Corpus) -> None:
    """Merge a corpus into the files of ``folder``, each atomically. Raises ``BadInput``."""
    for name, by_target in corpus.items():
        path = folder / f"{name}.corpus"
        merged = merge_corpora(
            {name: _read_corpus_file(path)} if path.exists() else {}, {name: by_target}
        )
        data = {"format": CORPUS_FORMAT_NAME, "version": CORPUS_VERSION, "ways": merged[name]}
        replace_file(path, json.dumps(data) + "\n")
