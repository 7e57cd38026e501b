"""Rebuilds the shipped seed corpus, in these stages.

measure  Play each seed on the unmodified model, and record its features and its cost.
convert  Add the conformance scenarios that reach further conditions.
search   Search for further conditions, and minimize the scenarios that reach them.
pin      For each catalogued upstream bug, find a seed that detects it.
mutate   Do the same for mutants that omit a rarely reached condition.
grow     Add variations and branches to the best seeds.
check    Play the chosen seeds with all invariants, and the varied ones with their bugs.
write    Rank the seeds, and write both tiers.

Results go to a journal at once, so the same command resumes an interrupted build. Delete it
after changing the model. Processes with different --part share a journal and divide the work. A
violation on the unmodified model is printed, left out, and makes the exit code 1. Nothing is
written if a written or pinned seed would be lost, or a catalogued bug has no seed in the first
tier. The files in seeds/written/ are measured, but never changed.
"""

from __future__ import annotations

import argparse
import pickle
import sqlite3
import sys
import time
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from functools import cached_property
from pathlib import Path
from typing import Any, TypeVar
from zlib import crc32

from attrs import evolve
from conformance_seeds import conformance_scenarios
from play_seeds import checked_search
from seed_features import SORT_MASK, Recorder, Sort, feature
from seed_growth import Grower, without_unused_edits
from seed_mutants import omissions
from seed_ranking import Entry, best_within, rank, times_reached

from wavetank.core.conditions.goals import CoverageGoal
from wavetank.core.conditions.recording import KUBERNETES_PACKAGES, record_condition_coverage
from wavetank.core.defects.bank import all_defects, put_back
from wavetank.core.defects.defect import Defect
from wavetank.core.processes.garbage_collection import reduced_gc_frequency
from wavetank.core.runs.step_failures import hang_watchdog
from wavetank.core.traces.trace_file import replace_file
from wavetank.search.scenarios.search import ScenarioOutcome, ScenarioSearch
from wavetank.search.scenarios.seed_corpus import (
    EXTENDED_SEEDS_FILE,
    SEEDS_FOLDER,
    Scenario,
    seed_tiers,
)

T = TypeVar("T")

STAGES = ("measure", "convert", "search", "pin", "mutate", "grow", "check", "write")

FIRST_TIER_COST = 47_000
"""The small steps that a default hunt has time for, besides those of ``seeds/written/``."""

GROWN_FACTOR = 1.5
"""The multiple of that cost up to which seeds get variations and branches."""

PRICE_FACTOR = 1.1
"""Branches displace seeds, so they need this multiple of the last seed's value per step."""

MAX_PIN_ATTEMPTS, MAX_MUTANT_ATTEMPTS = 100, 16
"""The most seeds that are played with one catalogued bug, and with one mutant."""

MAX_GIVEN_ATTEMPTS = 3
"""The seeds of ``seeds/written/`` that are tried first, since a hunt plays them anyway."""

MAX_EARLY_SEEDS = 12
"""A mutant that so many of the best fifth of the seeds reach is taken to be detected."""

MARKS = (Sort.WRITTEN, Sort.PINNED, Sort.KILLS)

_OF_CLUSTER = ("informers", "leadership", "processes", "request_handling", "servers", "suspension")
PACKAGES = (
    *(each for each in KUBERNETES_PACKAGES if each != "wavetank.model.cluster"),
    *(f"wavetank.model.cluster.{name}" for name in _OF_CLUSTER),
)
"""The code that models Kubernetes, without the simulator around it."""


class Journal:
    """The results of each stage, by key."""

    def __init__(self, path: Path) -> None:
        path.parent.mkdir(parents=True, exist_ok=True)
        self._db = sqlite3.connect(path, timeout=120, isolation_level=None)
        self._db.execute("pragma synchronous = off")
        self._db.execute(
            "create table if not exists results (stage, key, value, unique (stage, key))"
        )

    def put(self, stage: str, key: str, value: object) -> None:
        self._db.execute("replace into results values (?, ?, ?)", (stage, key, pickle.dumps(value)))

    def __getitem__(self, stage: str) -> dict[str, Any]:
        rows = self._db.execute("select key, value from results where stage = ?", (stage,))
        return {key: pickle.loads(value) for key, value in sorted(rows)}


class Build:
    """The stages, for the options of the command line."""

    def __init__(self, options: argparse.Namespace) -> None:
        self.options, self.journal, self.violations = options, Journal(options.journal), 0
        shipped = [seed for tier in seed_tiers() for seed in tier]
        self.given = {each.id: each for each in shipped if each.name}
        self.seeds = {
            e.id: evolve(e, vary={}, branches=()) for e in shipped if e.id not in self.given
        }
        self.defects = {each.id: each for each in all_defects() if each.is_benchmark}

    def measure(self) -> None:
        known = self.journal["measure"]
        with self._grower() as grower:
            for seed in self._own([e for e in self.seeds.values() if e.id not in known]):
                self.journal.put("measure", seed.id, entry := grower.measure(seed))
                if entry is None:
                    print(f"left out: {seed.to_json()}", flush=True)
            given = self.journal["given"]
            for seed in self._own([e for key, e in self.given.items() if key not in given]):
                self.journal.put("given", seed.id, grower.features_with_branches(seed))

    def convert(self) -> None:
        known = self.journal["convert"]
        with self._grower() as grower:
            grower.times = times_reached(self._plain())
            for seed in self._own([e for e in conformance_scenarios() if e.id not in known]):
                entry = grower.measure(seed)
                self._add(entry and grower.minimized(entry))
                self.journal.put("convert", seed.id, True)

    def search(self) -> None:
        key = f"{self.options.seed} {self.options.part}"
        spent, began = self.journal["search"].get(key, 0), time.process_time()
        with self._grower(int(spent)) as grower:
            grower.times = times_reached(self._grown())
            for entry in _with_progress(grower.discover(self.seeds.values())):
                self._add(entry)
                self.journal.put("search", key, seconds := spent + time.process_time() - began)
                if seconds >= self.options.seconds:
                    return

    def pin(self) -> None:
        entries, known = self._plain(), self.journal["pin"]
        times, ids = times_reached(entries), {*self.given, *(each.seed.id for each in entries)}
        for name in self._own([each for each in self.defects if known.get(each) not in ids]):
            defect = self.defects[name]
            near = {e: w / times[e] for e, w in _nearness(defect, self._goals) if times[e]}
            scores = {e: sum(near[f] for f in near.keys() & e.features) / e.cost for e in entries}
            likely = sorted(entries, key=lambda each: -scores[each])[:MAX_PIN_ATTEMPTS]
            given = self._given_features
            nearest = sorted(given, key=lambda e: -sum(near[f] for f in near.keys() & given[e]))
            seeds = *nearest[:MAX_GIVEN_ATTEMPTS], *(each.seed for each in likely)
            seed = self._detecting(defect, seeds)
            self.journal.put("pin", name, seed and seed.id)
            print(f"{name}: {seed.id if seed else 'no seed found'}", flush=True)

    def mutate(self) -> None:
        ranked, known = (
            [each for each, _ in rank(self._plain(), self._reached_anyway)],
            self.journal["mutate"],
        )
        places: dict[int, list[int]] = {each: [] for each in self._goals}
        for place, entry in enumerate(ranked):
            for each in places.keys() & entry.features:
                places[each].append(place)
        work = {}
        for mutant, omitted in omissions(self._goals):
            reaching = min(map(places.__getitem__, omitted), key=len)
            early = sum(place < len(ranked) // 5 for place in reaching)
            if reaching and early < MAX_EARLY_SEEDS and mutant.id not in known:
                work[mutant.id] = early, mutant, omitted, reaching[:MAX_MUTANT_ATTEMPTS]
        print(f"  {len(work):,} mutants", flush=True)
        for name in self._own(sorted(work, key=lambda each: work[each][0])):
            _, mutant, omitted, reaching = work[name]
            seeds = *self._given_reaching(omitted), *(ranked[place].seed for place in reaching)
            try:
                seed = self._detecting(mutant, seeds)
            except Exception as error:  # the mutant does not compile, or no cluster starts
                seed = None
                print(f"mutant {name} is skipped: {type(error).__name__}", flush=True)
            self.journal.put("mutate", name, seed and seed.id)

    def grow(self) -> None:
        hosts, price = best_within(
            self._plain(), GROWN_FACTOR * self.options.cost, self._reached_anyway
        )
        grown, by_seed = self.journal["grow"], {each.seed: each for each in hosts}
        with self._grower(len(grown)) as grower:
            grower.times = times_reached(e for h in hosts for e in grown.get(h.seed.id, [h]))
            grower.times.update(self._reached_anyway)
            grower.price = price * PRICE_FACTOR
            for seed in self._own([each for each in by_seed if each.id not in grown]):
                family, others = grower.grow(by_seed[seed], varies=not seed.is_pinned)
                self.journal.put("grow", seed.id, family)
                for each in others:
                    self._add(each)

    def check(self) -> None:
        self._check(self._own([each for tier in self._tiers() for each in tier]))

    def write(self) -> None:
        if self.seeds.keys() - self.journal["measure"].keys():
            sys.exit("some seeds are not measured and would be lost; run the stage `measure` first")
        first, second = self._tiers()
        while not self._check(_with_progress((*first, *second))):
            first, second = self._tiers()
        kept, early, pins = (
            {e.id for e in (*first, *second)},
            {e.id for e in first},
            self.journal["pin"],
        )
        if lost := [
            k for k, e in self.seeds.items() if (e.is_written or e.is_pinned) and k not in kept
        ]:
            sys.exit(f"these seeds fail or are rejected; fix or remove them: {' '.join(lost)}")
        if missed := [name for name in self.defects if pins.get(name) not in early | {*self.given}]:
            sys.exit(f"no seed of the first tier detects {' '.join(missed)}; run `pin`, or add one")
        replace_file(EXTENDED_SEEDS_FILE, format_scenarios(second))
        replace_file(SEEDS_FOLDER / "kube.jsonl", format_scenarios(first))
        for path in {*SEEDS_FOLDER.glob("*.jsonl")} - {
            EXTENDED_SEEDS_FILE,
            SEEDS_FOLDER / "kube.jsonl",
        }:
            path.unlink()  # its seeds are now in the tiers
        branches = sum(len(each.branches) for each in first)
        print(f"{len(first)} seeds with {branches} branches, and {len(second)} extended seeds")

    @cached_property
    def _goals(self) -> dict[int, CoverageGoal]:
        with record_condition_coverage(thorough=True, packages=PACKAGES) as probes:
            return dict(zip(Recorder(probes).conditions, probes.goals, strict=True))

    @cached_property
    def _bugs(self) -> dict[str, Defect]:
        return self.defects | {mutant.id: mutant for mutant, _ in omissions(self._goals)}

    @cached_property
    def _given_features(self) -> dict[Scenario, set[int]]:
        return {self.given[k]: set(v) for k, v in self.journal["given"].items() if k in self.given}

    @property
    def _reached_anyway(self) -> set[int]:
        return set[int]().union(*self._given_features.values())

    def _given_reaching(self, features: Sequence[int]) -> list[Scenario]:
        """Return the shortest seeds of ``seeds/written/`` that reach the rarest of the features."""
        reaching = ([k for k, v in self._given_features.items() if e in v] for e in features)
        return sorted(min(reaching, key=len), key=lambda each: each.steps)[:MAX_GIVEN_ATTEMPTS]

    @contextmanager
    def _grower(self, resumed_at: int = 0) -> Iterator[Grower]:
        seed = crc32(f"{self.options.seed} {self.options.part} {resumed_at}".encode())
        with record_condition_coverage(thorough=True, packages=PACKAGES) as probes:
            yield Grower(probes, seed, self._report)

    def _own(self, items: Sequence[T]) -> Iterator[T]:
        """Yield this process's share. The seeds of one subject stay together."""
        part, parts = self.options.part
        keys = (e.recipe.get("subject", e.id) if isinstance(e, Scenario) else e for e in items)
        shares = (crc32(str(key).encode()) % parts for key in keys)
        return _with_progress(e for e, share in zip(items, shares, strict=True) if share == part)

    def _report(self, outcome: ScenarioOutcome) -> None:
        self.violations += 1
        name = outcome.run.findings[0].invariant.name
        print(f"{name} is violated by {outcome.scenario.to_json()}", flush=True)

    def _add(self, entry: Entry | None) -> None:
        if entry:
            self.journal.put("measure", entry.seed.id, entry)

    def _plain(self) -> list[Entry]:
        """Return the measured seeds that hold, with the features that only stand for themselves."""
        pinned, holds, entries = {*self.journal["pin"].values()}, self.journal["check"], []
        kills = Counter(self.journal["mutate"].values())
        for key, entry in self.journal["measure"].items():
            if entry and holds.get(key, True) and key not in self.given:
                seed = self.seeds.get(key, entry.seed)
                marks = {
                    Sort.WRITTEN: seed.is_written,
                    Sort.PINNED: seed.is_pinned or key in pinned,
                }
                entry.features.extend(feature(sort, key) for sort, has in marks.items() if has)
                entry.features.extend(feature(Sort.KILLS, key, n) for n in range(kills[key]))
                entries.append(evolve(entry, seed=seed))
        return entries

    def _grown(self) -> list[Entry]:
        """Return the same, with the variations and branches that hold."""
        grown, holds, entries = self.journal["grow"], self.journal["check"], []
        for plain in self._plain():
            trunk, *branches = grown.get(plain.seed.id, [plain])
            seed = evolve(plain.seed, vary=without_unused_edits(trunk.seed.vary, branches))
            whole = evolve(seed, branches=tuple(each.branch for each in branches))
            verdict, *verdicts = (holds.get(each.id, True) for each in whole.expanded())
            if trunk is plain or not verdict:
                entries.append(plain)
                continue
            trunk.features.extend(e for e in plain.features if e & SORT_MASK in MARKS)
            kept = (each for each, is_kept in zip(branches, verdicts, strict=True) if is_kept)
            entries += (evolve(each, seed=seed) for each in (trunk, *kept))
        return entries

    def _tiers(self) -> tuple[list[Scenario], list[Scenario]]:
        """Rank the seeds. The second tier has those that are written, or add a condition."""
        first: dict[Scenario, list[Entry]] = {}
        second: dict[Scenario, list[Entry]] = {}
        given = self._reached_anyway
        reached, cost = set[int](), 0
        for entry, _ in rank(self._grown(), given):
            new = {e for e in set(entry.features) - reached if e & SORT_MASK <= Sort.SUPPORT}
            if (cost := cost + entry.cost) <= self.options.cost:
                first.setdefault(entry.seed, []).append(entry)
            elif not entry.branch and (entry.seed.is_written or entry.seed.is_pinned or new):
                second[entry.seed] = [entry]
            elif entry.seed in second and cost <= GROWN_FACTOR * self.options.cost:
                second[entry.seed].append(entry)
            else:
                continue
            reached.update(entry.features)
        ranked = [each.seed for each, _ in rank([*map(_joined, first.values())], given)]
        return ranked, [_joined(family).seed for family in second.values()]

    @cached_property
    def _checked(self) -> ScenarioSearch:
        return checked_search()

    def _detecting(self, defect: Defect, seeds: Iterable[Scenario]) -> Scenario | None:
        """Return the first seed that fails with the defect, and holds without it."""
        remaining = iter(seeds)
        while True:
            with put_back(defect):
                seed = next(filter(self._fails, remaining), None)
            if seed is None or not self._fails(seed):
                return seed

    def _fails(self, seed: Scenario) -> bool:
        return any(each and each.run.findings for each in map(self._checked.play, seed.expanded()))

    def _check(self, seeds: Iterable[Scenario]) -> bool:
        """Record which scenarios hold and still detect their bugs. Return whether all do."""
        known, pins, is_clean = (
            self.journal["check"],
            self.journal["pin"] | self.journal["mutate"],
            True,
        )
        for seed in seeds:
            scenarios = list(seed.expanded())
            if all(each.id in known for each in scenarios):
                continue
            bugs = [bug for name, bug in self._bugs.items() if pins.get(name) == seed.id]
            holds = not seed.vary or all(self._detecting(bug, scenarios[:1]) for bug in bugs)
            if not holds:
                print(f"{seed.id}: its variations hide a bug, and are left out", flush=True)
            for scenario in scenarios:
                outcome = self._checked.play(scenario)
                if outcome and outcome.run.findings:
                    self._report(outcome)
                verdict = holds and outcome is not None and not outcome.run.findings
                self.journal.put("check", scenario.id, verdict)
                is_clean &= verdict
                if not verdict and scenario.trunk is None:
                    break
        return is_clean


def _joined(family: list[Entry]) -> Entry:
    """Return one entry for a trunk and its branches."""
    steps, branches = sum(e.steps for e in family), tuple(e.branch for e in family if e.branch)
    seed = evolve(family[0].seed, steps=steps, branches=branches)
    return Entry(seed, times_reached(family).keys(), sum(e.cost for e in family), steps)


def _nearness(defect: Defect, goals: dict[int, CoverageGoal]) -> Iterator[tuple[int, float]]:
    """Yield the features of the files that a bug changes, weighting its functions the most."""
    places = {
        (each.module.removeprefix("wavetank.").replace(".", "/") + ".py", each.function)
        for each in (*defect.edits, *defect.replaces)
    }
    for number, goal in goals.items():
        if functions := tuple(function for file, function in places if file == goal.file):
            for each in number, number | Sort.WAKES:
                yield each, 1 if goal.function.startswith(functions) else 0.05


def _with_progress[T](items: Iterable[T]) -> Iterator[T]:
    for number, item in enumerate(items, 1):
        yield item
        if number % 100 == 0:
            print(f"  {number:,} done, at {time.process_time():.0f} CPU-seconds", flush=True)


def parse_options(words: Sequence[str] | None = None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    add = parser.add_argument
    add("seconds", nargs="?", type=int, default=0, help="CPU-seconds of the search")
    add("seed", nargs="?", type=int, default=0, help="the random seed")
    add("--stages", nargs="+", choices=STAGES, default=STAGES)
    add("--part", nargs=2, type=int, default=[0, 1], metavar=("I", "N"), help="do share I of N")
    add("--cost", type=int, default=FIRST_TIER_COST, help="small steps of the first tier")
    add("--journal", type=Path, default=Path("build/seed_corpus.sqlite"))
    options = parser.parse_args(words)
    if not 0 <= options.part[0] < options.part[1]:
        parser.error("--part I N: expected I from 0 to N - 1")
    return options


def format_scenarios(scenarios: list[Scenario]) -> str:
    """Return the text of a seed file."""
    return "".join(f"{each.to_json()}\n" for each in scenarios)


def main(build: Build) -> int:
    with reduced_gc_frequency(), hang_watchdog():
        for stage in build.options.stages:
            print(stage, flush=True)
            getattr(build, stage)()
    return 1 if build.violations else 0


if __name__ == "__main__":
    try:
        sys.exit(main(Build(parse_options())))
    except KeyboardInterrupt:
        sys.exit("interrupted; the same command resumes")
