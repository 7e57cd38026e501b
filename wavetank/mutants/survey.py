"""One pass of the model as it is through all trials: which of them would each mistake infect?

Rules of this file: the model is imported only after the probes are in.
"""

from __future__ import annotations

import gc
import pickle
import re
import sys
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import cache, partial
from importlib import import_module
from itertools import accumulate
from pathlib import Path
from random import Random
from typing import Any

from attrs import frozen

from wavetank.mutants.looks import Case
from wavetank.mutants.mutations import Mutation, mutations_of
from wavetank.mutants.put_in import rewrite_imports
from wavetank.mutants.schemata import Probes

AT_IMPORT = "import"
"""The source of the first that is seen, which is no trial: the mistakes that need an import."""

WITNESSES = 6
"""So many mistakes stand in for one in a constant."""


@frozen
class Seen:
    """A pickled ``trial``, the file or configuration that is its ``source``, the ids of the
    mistakes that would have ``infected`` it; ``alarm``: what it says without any; ``seconds``: of
    computing time."""

    source: str
    trial: bytes
    infected: frozenset[str]
    alarm: str = ""
    seconds: float = 0.0


def load(case: Case, mutations: Iterable[Mutation], rewrite: Callable[..., Any]) -> list[Any]:
    """Import all that the judge needs; gives the modules of the mistakes, which are rewritten."""
    by_file: dict[str, list[Mutation]] = {}
    for each in mutations:
        by_file.setdefault(each.file, []).append(each)
    rewrite_imports({case.root / file: partial(rewrite, here) for file, here in by_file.items()})
    from wavetank.mutants.trials import checker_of
    from wavetank.worlds import variants_of

    if case.judge == "recordings":
        import_module("wavetank.mutants.recorded")
    for world in case.worlds:
        checker_of(world)
        variants_of(world)
    modules = [import_module(module_of(file)) for file in by_file]
    gc.freeze()
    return modules


def module_of(file: str) -> str:
    """As what a file of the model is imported."""
    return "wavetank." + file.removesuffix(".py").removesuffix("/__init__").replace("/", ".")


def witnesses(mutation: Mutation, root: Path) -> list[Mutation]:
    """Mistakes of the same file whose trials are likely to tell of one that no probe can see.

    They are the nearest to where the name is used that its statement defines.
    """
    text = (root / mutation.file).read_text(encoding="utf-8")
    names = re.findall(r"^(?:def |class )?(\w+)", text[: mutation.start], re.MULTILINE)
    lines = [n for n, line in enumerate(text.splitlines(), 1) if names and names[-1] in line]
    used = [n for n in lines if n > mutation.line] or lines or [mutation.line]
    others = (each for each in _mutations_of(mutation.file, text) if each.kind in _SURE)
    return sorted(others, key=lambda each: min(abs(each.line - n) for n in used))[:WITNESSES]


_mutations_of = cache(mutations_of)
_SURE = ("the opposite", "not is forgotten", "another operator", "a statement is gone")
"""Kinds of mistakes that infect nearly wherever they run."""


def survey(case: Case, only: Callable[[str], bool] = bool) -> Iterator[Seen]:
    """Run each trial of the judge once, of ``only`` these sources. Call it in a fork."""
    probes = Probes()
    beside = [each for one in case.mutations for each in witnesses(one, case.root)]
    modules = load(case, dict.fromkeys((*case.mutations, *beside)), probes.put_into)
    unplaced = {each.id for each in case.mutations} - probes.placed
    yield Seen(AT_IMPORT, b"", probes.take() | unplaced)
    for source, tried in _sources(case):
        began = time.process_time()
        for trial, alarm in tried if only(source) else ():
            seconds = time.process_time() - began
            yield Seen(source, pickle.dumps(trial), probes.take(), alarm, seconds)
            forget(modules)
            began = time.process_time()


def forget(modules: Iterable[Any]) -> None:
    """What functions of these modules have cached is computed anew."""
    for module in modules:
        for each in _cached_in(module.__name__):
            each.cache_clear()


@cache
def _cached_in(name: str) -> list[Any]:
    found = (each for each in vars(sys.modules[name]).values() if hasattr(each, "cache_clear"))
    return [each for each in found if each.__module__ == name]


def _sources(case: Case) -> Iterator[tuple[str, Iterator[tuple[Any, str]]]]:
    from wavetank.mutants.recorded import asked
    from wavetank.mutants.trials import PLAIN, saved_ways, walks
    from wavetank.worlds import variants_of

    for path in case.recordings if case.judge == "recordings" else ():
        yield str(path), asked(path)
    for world in case.worlds:
        for variant in (PLAIN, *variants_of(world)):
            yield f"{world} {variant}", walks(world, variant, case.seed, case.seconds)
        yield f"{world} traces", saved_ways(world)


def infected_by(ids: Iterable[str], surveyed: Sequence[Seen], seed: int) -> list[Seen]:
    """The trials that pass and that one of these would infect; each source gets as much time."""
    ids = set(ids)
    by_source: dict[str, list[Seen]] = {}
    for each in surveyed:
        if each.trial and not each.alarm and not ids.isdisjoint(each.infected):
            by_source.setdefault(each.source, []).append(each)
    turns = []
    for row in by_source.values():
        Random(seed).shuffle(row)
        turns += list(zip(accumulate(each.seconds for each in row), row, strict=True))
    return [each for _, each in sorted(turns, key=lambda turn: turn[0])]
