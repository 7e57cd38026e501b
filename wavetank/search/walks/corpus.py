"""The corpus: action sequences that reach rare coverage targets or violations, kept across hunts.

A corpus is JSON data, so it goes to workers and files unchanged. It only guides the search: each
sequence is run again with all invariants, and actions that are no longer possible are skipped.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import combinations, product
from pathlib import Path
from typing import Any, TypeAlias

from wavetank.core.support.errors import BadInput
from wavetank.core.support.format_versions import IMPLICIT_FORMAT_VERSION, check_format_version
from wavetank.core.traces.codec import from_json_data, to_json_data
from wavetank.core.traces.trace_file import replace_file
from wavetank.core.variants.restrictions import cluster_config, with_cluster_config
from wavetank.invariants.renamed import present_name, released_name
from wavetank.model.digest import digest
from wavetank.model.interface import Action, Model

EncodedActions: TypeAlias = list[dict[str, Any]]
"""A sequence of actions, in the format of a trace file."""

Corpus: TypeAlias = dict[str, dict[str, list[EncodedActions]]]
"""Action sequences by model and configuration, then by coverage target or violated invariant."""

CORPUS_FORMAT_NAME = "wavetank corpus"
CORPUS_VERSION = 1

SEQUENCES_PER_TARGET = 2
"""The number of sequences kept for each target: the shortest and the latest."""


def corpus_key(model: Model[Any], config: Any) -> str:
    """Return the corpus key of a configuration, which is also the stem of its file name."""
    return f"{model.name}-{digest(config)}"


def encode_actions(model: Model[Any], actions: Sequence[Action]) -> EncodedActions:
    """Return the actions as JSON data."""
    return [{"do": model.name_of(action), **to_json_data(action)} for action in actions]


def corpus_sequences(corpus: Corpus, model: Model[Any], config: Any) -> Iterator[list[Action]]:
    """Yield the sequences of a configuration, the most recently reached target first."""
    for key in _stored_keys(model, config) if corpus else ():
        for sequences in reversed(corpus.get(key, {}).values()):
            yield from (decode_actions(model, sequence) for sequence in sequences)


def _stored_keys(model: Model[Any], config: Any) -> Iterable[str]:
    """Return a configuration's key, and those that it had in the hunts of releases up to 0.8.0."""
    configs = [config]
    if (cluster := cluster_config(config)) is not None:
        # Hunts of Raft and etcd do not load the cluster.
        from wavetank.model.client.flags import FULL_STATUS_FLAG, PDB_CONDITIONS_FLAG
        from wavetank.model.cluster.present_rules import with_switches
        from wavetank.model.cluster.sizes import WATCH_CACHE_CAPACITY

        if cluster.watch_window == WATCH_CACHE_CAPACITY:
            config = with_cluster_config(config, watch_window=type(cluster)().watch_window)
            configs.append(config)
        varied = (FULL_STATUS_FLAG, PDB_CONDITIONS_FLAG)
        for count in range(len(varied) + 1):
            configs += (with_switches(config, set(each)) for each in combinations(varied, count))
        configs += (with_switches(each, set()) for each in _without_assumptions(config))
    return dict.fromkeys(corpus_key(model, each) for each in configs)


def _without_assumptions(config: Any) -> Iterator[Any]:
    """Yield the configurations that the same manifests may have had in a hunt of 0.7.0."""
    cluster = getattr(config, "kube", config)
    # Assumed volumes may need one more round to converge.
    warm_ups = [cluster.warm_up]
    if cluster.assumed_objects and cluster.warm_up:
        warm_ups.append(cluster.warm_up - 1)
    for schedulers, warm_up in product((cluster.schedulers, ()), warm_ups):
        yield with_cluster_config(
            config, assumed_objects=(), schedulers=schedulers, warm_up=warm_up
        )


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
        data = json.loads(path.read_bytes())
        check_format_version(
            data.get("version", IMPLICIT_FORMAT_VERSION), CORPUS_VERSION, str(path)
        )
        by_target: dict[str, list[EncodedActions]] = data["ways"]
        items = (
            item for sequences in by_target.values() for sequence in sequences for item in sequence
        )
        if data["format"] == CORPUS_FORMAT_NAME and all(isinstance(item, dict) for item in items):
            return {present_name(target): sequences for target, sequences in by_target.items()}
    except OSError as error:
        raise BadInput(f"{path}: cannot be read: {error.strerror}") from None
    except (ValueError, LookupError, TypeError, AttributeError):
        pass
    raise BadInput(f"{path}: not a file of a corpus; without it a hunt makes a new one")


def write_corpus(folder: Path, corpus: Corpus) -> None:
    """Merge a corpus into the files of ``folder``, each atomically. Raises ``BadInput``."""
    for name, by_target in corpus.items():
        path = folder / f"{name}.corpus"
        merged = merge_corpora(
            {name: _read_corpus_file(path)} if path.exists() else {}, {name: by_target}
        )
        ways = {released_name(target): each for target, each in merged[name].items()}
        data = {"format": CORPUS_FORMAT_NAME, "version": CORPUS_VERSION, "ways": ways}
        replace_file(path, json.dumps(data) + "\n")
