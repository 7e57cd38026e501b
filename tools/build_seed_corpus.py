"""Rebuilds the shipped seed corpus: ``python tools/build_seed_corpus.py [CPU_SECONDS] [SEED]``.

It plays the present seeds and the converted conformance scenarios on the unmodified model, and
searches for that many seconds for scenarios that reach further conditions. New scenarios are
minimized. All are then ranked by the conditions that they add per step, and those that add none are
dropped, unless they are marked ``written``.

A violation on the unmodified model is printed, left out, and makes the exit code 1. Ctrl-C ends the
search early and keeps its results.
"""

from __future__ import annotations

import heapq
import sys
import time
from collections import Counter
from collections.abc import Hashable, Iterable, Iterator
from contextlib import suppress
from random import Random

from attrs import evolve, frozen
from conformance_seeds import conformance_scenarios

from wavetank.conditions.recording import Probes, record_conditions
from wavetank.extensions import invariants_for
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Kind
from wavetank.model.worlds.kube import KUBE
from wavetank.runs.step_failures import small_steps_checked
from wavetank.scenarios.search import Outcome, ScenarioSearch
from wavetank.scenarios.seed_corpus import SEEDS_FOLDER, Scenario, format_scenarios, shipped_seeds
from wavetank.traces.trace_file import replace_file

WORTH_BY_TIMES_COVERED = (1.0, 0.3, 0.1)
"""The value of reaching a condition that the seeds before have reached so many times. A bug shows
in only some of the runs that reach it.
"""

START_COST = 60
"""The cost of building a cluster, in small steps."""


@frozen(eq=False)
class Entry:
    """A scenario, the conditions and injected faults that it reaches, and its small steps."""

    scenario: Scenario
    features: frozenset[Hashable]
    cost: int


class Builder:
    """Measures scenarios, and counts the violations among them."""

    def __init__(self, probes: Probes, seed: int) -> None:
        invariants = [i for i in invariants_for(KUBE, "") if i.kind is not Kind.SOMETIMES]
        self.probes, self.violations = probes, 0
        self.search = ScenarioSearch(Checker.of(KUBE, invariants), Random(seed), probes.take)
        self.unchecked = ScenarioSearch(Checker.of(KUBE, ()), Random(seed), probes.take)

    def holds(self, outcome: Outcome) -> bool:
        for finding in outcome.run.findings[:1]:
            self.violations += 1
            print(f"{finding.invariant.name} is violated by {outcome.scenario.to_json()}")
        return not outcome.run.findings

    def measure(self, scenarios: Iterable[Scenario]) -> Iterator[Entry]:
        for scenario in scenarios:
            self.probes.clear_caches()
            before = small_steps_checked()
            outcome = self.search.play(scenario)
            if outcome is not None and self.holds(outcome):
                measured = evolve(scenario, steps=outcome.scenario.steps)
                yield Entry(measured, outcome.features, small_steps_checked() - before + START_COST)

    def with_new_conditions(self, scenarios: Iterable[Scenario]) -> Iterator[Scenario]:
        """Yield the scenarios that reach further conditions, minimized."""
        self.unchecked.seen |= self.search.seen
        for scenario in scenarios:
            known = frozenset(self.unchecked.seen)
            outcome = self.unchecked.play(scenario)
            if outcome is not None and outcome.new:
                yield self.minimize(outcome)
                self.unchecked.seen = set(known | outcome.features)

    def explore(self, seconds: float) -> list[Outcome]:
        found, until = [], time.process_time() + seconds
        with suppress(KeyboardInterrupt):
            for number, outcome in enumerate(self.search.explore(), 1):
                if self.holds(outcome) and outcome.new:
                    found.append(evolve(outcome, run=None))
                if number % 500 == 0:
                    print(f"{number:,} scenarios, {len(found)} with new conditions", flush=True)
                if time.process_time() >= until:
                    break
        return found

    def minimize(self, outcome: Outcome) -> Scenario:
        """Remove the pairs of commands that the scenario's new conditions do not need."""
        best = outcome.scenario
        for at in range(len(best.script) - 2, -1, -2):
            shorter = evolve(best, script=best.script[:at] + best.script[at + 2 :])
            played = self.unchecked.play(shorter)
            if played is not None and outcome.new <= played.features:
                best = shorter
        return best


def rank(entries: list[Entry]) -> list[Entry]:
    """Order the entries greedily by value per step, dropping generated ones that add nothing."""
    covered: Counter[Hashable] = Counter()
    worth = dict(enumerate(WORTH_BY_TIMES_COVERED))

    def priority(entry: Entry) -> float:
        return -sum(worth.get(covered[each], 0) for each in entry.features) / entry.cost

    heap = [(priority(entry), number) for number, entry in enumerate(entries)]
    heapq.heapify(heap)
    ranked = []
    while heap:
        _, number = heapq.heappop(heap)
        entry = entries[number]
        current = priority(entry), number  # priorities only rise, so most need no update
        if heap and current > heap[0]:
            heapq.heappush(heap, current)
        elif entry.scenario.is_written or not all(map(covered.get, entry.features)):
            covered.update(entry.features)
            ranked.append(entry)
    return ranked


def main(seconds: float = 0, seed: float = 0) -> int:
    with record_conditions(thorough=True) as probes:
        builder = Builder(probes, int(seed))
        entries = list(builder.measure(shipped_seeds()))
        print(f"{len(entries)} seeds reach {len(probes.reached()):,} conditions", flush=True)
        entries += builder.measure(builder.with_new_conditions(conformance_scenarios()))
        entries += builder.measure(map(builder.minimize, builder.explore(seconds)))
        ranked = rank(entries)
        steps = sum(each.cost - START_COST for each in ranked)
        print(f"{len(ranked)} seeds, {steps:,} small steps, {len(probes.reached()):,} conditions")
    replace_file(SEEDS_FOLDER / "kube.jsonl", format_scenarios(each.scenario for each in ranked))
    return 1 if builder.violations else 0


if __name__ == "__main__":
    if len(sys.argv) > 3 or not all(map(str.isdecimal, sys.argv[1:])):
        sys.exit(__doc__)
    sys.exit(main(*map(float, sys.argv[1:])))
