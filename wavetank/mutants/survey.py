"""One pass of the model as it is through all trials: which of them would each mistake infect?

Rules of this file: the model is imported only after the probes are in.
"""

from __future__ import annotations

import gc
import pickle
import re
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import cache, partial
from heapq import heapify, heappop, heappush, merge
from importlib import import_module
from math import fsum, sqrt
from operator import itemgetter
from pathlib import Path
from random import Random
from typing import Any
from zlib import crc32

from attrs import frozen

from wavetank.mutants.looks import Case
from wavetank.mutants.mutations import Mutation, mutations_of
from wavetank.mutants.put_in import rewrite_imports
from wavetank.mutants.schemata import Probes

AT_IMPORT = "import"
"""The source of the first that is seen, which is no trial: the mistakes that need an import."""

NEAR = 8
"""Lines from a mistake at which another one counts half as much as one in the same line."""

START = 0.02
"""Seconds that a trial takes beside its own: its world is made, and the way to its beginning."""

CHOSEN = 60
"""So many trials of a mistake are chosen with care; the others follow as they come."""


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
    from wavetank.worlds import swarm_of, variants_of

    if case.judge == "recordings":
        import_module("wavetank.mutants.recorded")
    for world in case.worlds:
        checker_of(world)
        variants_of(world)
        if draw := swarm_of(world):
            draw(Random(0))
    modules = [import_module(module_of(file)) for file in by_file]
    gc.freeze()
    return modules


def module_of(file: str) -> str:
    """As what a file of the model is imported."""
    return "wavetank." + file.removesuffix(".py").removesuffix("/__init__").replace("/", ".")


@cache
def all_of(file: str, root: Path) -> tuple[Mutation, ...]:
    """The mistakes that can be made in a file."""
    return mutations_of(file, (root / file).read_text(encoding="utf-8"))


def survey(case: Case, only: Callable[[str], bool] = bool) -> Iterator[Seen]:
    """Run each trial of the judge once, of ``only`` these sources. Call it in a fork."""
    probes = Probes()
    files = dict.fromkeys(each.file for each in case.mutations)
    around = (each for file in files for each in all_of(file, case.root))
    modules = load(case, dict.fromkeys((*case.mutations, *around)), probes.put_into)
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
    from wavetank.mutants.trials import PLAIN, drawn_walks, saved_ways, walks
    from wavetank.worlds import variants_of

    for path in case.recordings if case.judge == "recordings" else ():
        yield str(path), asked(path)
    for world in case.worlds:
        for variant in (PLAIN, *variants_of(world)):
            yield f"{world} {variant}", walks(world, variant, case.seed, case.seconds)
        yield f"{world} drawn", drawn_walks(world, case.seed, case.seconds)
        yield f"{world} traces", saved_ways(world)


def trials_for(mutation: Mutation, surveyed: Sequence[Seen], root: Path) -> list[Seen]:
    """The trials that pass and that it would infect; for one in a table, all that use its file.

    Many a mistake infects all and shows in few. So first come those in which the code around it
    goes rare ways, and other ones than in the trials before; the mistakes nearby tell the ways.
    Another configuration or file counts as another way: it has other numbers. These share half of
    the time equally, so that none waits behind the rare ways, or the slow trials, of the rest.
    """
    is_in_a_table = mutation.id in surveyed[0].infected
    lines = _uses(mutation, root) if is_in_a_table else [mutation.line]
    weights = {
        each.id: 1 / (NEAR + min(abs(each.line - line) for line in lines))
        for each in all_of(mutation.file, root)
    }
    if is_in_a_table:
        weights |= dict.fromkeys(_where_it_is_read(mutation, root), 1.0)
    passing = [each for each in surveyed[1:] if not each.alarm]
    trials = [each for each in passing if is_in_a_table or mutation.id in each.infected]
    by_ways: dict[frozenset[str], list[Seen]] = {}
    for each in sorted(trials, key=lambda each: crc32(each.trial[-200:])):
        ways = each.infected.intersection(weights)
        by_ways.setdefault(ways and ways | {each.source}, []).append(each)
    weights |= {each.source: 1 / NEAR for each in trials}
    for id, count in Counter(id for ways in by_ways for id in ways).items():
        weights[id] /= count**0.5
    if len(by_ways) > 1:
        by_ways.pop(frozenset(), None)

    def worth(ways: frozenset[str]) -> float:
        return fsum(map(weights.__getitem__, ways)) / sqrt(by_ways[ways][-1].seconds + START)

    chosen: list[Seen] = []
    best = [(-worth(ways), place, ways) for place, ways in enumerate(by_ways)]
    heapify(best)
    while best and len(chosen) < CHOSEN:
        was, place, ways = heappop(best)
        if -was == worth(ways):
            chosen.append(by_ways[ways].pop())
            weights.update({id: weights[id] / 3 for id in ways})
        if by_ways[ways]:
            heappush(best, (-worth(ways), place, ways))
    by_source: dict[str, list[Seen]] = {}
    for ways in sorted((ways for ways in by_ways if by_ways[ways]), key=worth, reverse=True):
        for each in by_ways[ways]:
            by_source.setdefault(each.source, []).append(each)
    rows = [_timed(chosen, 1), *(_timed(row, len(by_source)) for row in by_source.values())]
    return [each for _, each in merge(*rows, key=itemgetter(0))]


def _timed(trials: Iterable[Seen], sharers: int) -> Iterator[tuple[float, Seen]]:
    """Each with the time at which it ends, when so many rows share the time."""
    ends = 0.0
    for each in trials:
        yield (ends := ends + sharers * (each.seconds + START)), each


def _uses(mutation: Mutation, root: Path) -> list[int]:
    """The lines with the name that the statement of the mistake defines."""
    text = (root / mutation.file).read_text(encoding="utf-8")
    names = re.findall(r"^(?:def |class )?(\w+)", text[: mutation.start], re.MULTILINE)
    lines = enumerate(text.splitlines(), 1)
    return [mutation.line, *(number for number, line in lines if names and names[-1] in line)]


def _where_it_is_read(mutation: Mutation, root: Path) -> Iterator[str]:
    """For a mistake in a field's value: the mistakes on the lines of its folder that read that."""
    path = root / mutation.file
    before = path.read_text(encoding="utf-8")[: mutation.start].rpartition("\n")[2]
    field = re.search(r"(\w+)(: [\w |]+ )?= ?$", before)
    for other in sorted(path.parent.glob("*.py")) if field else ():
        if field and f".{field[1]}" in other.read_text(encoding="utf-8"):
            there = all_of(str(other.relative_to(root)), root)
            yield from (each.id for each in there if f".{field[1]}" in each.source)
