"""Measures seeds, finds new ones, and adds variations and branches to them.

Of the invariants, only those on liveness are checked, because they decide how long a run recovers.
"""

from __future__ import annotations

from array import array
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from itertools import chain, repeat
from random import Random

from attrs import evolve
from seed_features import SORT_MASK, Recorder, Sort, features_of
from seed_ranking import Entry, worth

from wavetank.conditions.recording import Probes
from wavetank.extensions import invariants_for
from wavetank.generation.choices import Recipe, Scalar
from wavetank.generation.clusters import Cluster, build_cluster
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Kind
from wavetank.model.worlds.kube import KUBE
from wavetank.runs.step_failures import small_steps_checked
from wavetank.scenarios.combinations import VARIATION, is_feature, subject_of
from wavetank.scenarios.search import Outcome, ScenarioSearch
from wavetank.scenarios.seed_corpus import Branch, Scenario

START_COST, BRANCH_COST = 25, 5
ACTION_COSTS = {"apply": 3, "patch_object": 3, "issue_request": 10}
"""The cost, in small steps, of building a cluster, ending a branch, and the slowest actions."""

VARIATIONS_PER_ATTEMPT = (3, 2, 2, 1)
NEW_EDITS = ("edit3", "edit4", "edit5", "edit6", "edit6")
FIRST_NEW_EDIT, BRANCHING_COST = 11, 550
"""What is tried on each seed. New edits have numbers that no script uses."""

MAX_LOSS, MAX_GROWTH = 0.25, 1.15
"""The value that variations may take from a seed, and the factor by which its cost may rise."""


class _RecordedSearch(ScenarioSearch):
    def _suits_session(self, *_: object) -> bool:
        return True  # the recorder is not a user's invariant


class Grower:
    """Plays scenarios while features are recorded. ``on_violation`` gets those that fail.

    ``times`` counts how often the corpus reaches each feature. ``price`` is the value that an
    addition must have for each small step.
    """

    def __init__(self, probes: Probes, seed: int, on_violation: Callable[[Outcome], None]) -> None:
        self.recorder, self.times, self.price = Recorder(probes), Counter[int](), 0.0
        liveness = [each for each in invariants_for(KUBE, "") if each.kind is Kind.EVENTUALLY]
        checker = Checker.of(KUBE, (*liveness, self.recorder.invariant()))
        self._probes, self._random, self._on_violation = probes, Random(seed), on_violation
        self._search = _RecordedSearch(checker, self._random, self.recorder.take)
        self._tried: Counter[tuple[Scalar, ...]] = Counter()

    def measure(self, seed: Scenario) -> Entry | None:
        """Play a seed without its branches. Return None if it is rejected or fails."""
        self._probes.clear_caches()
        before = small_steps_checked()
        return self._entry(seed, self._search.play(next(seed.expanded())), before)

    def discover(self, parents: Iterable[Scenario]) -> Iterator[Entry | None]:
        """Search forever. For each scenario, yield it minimized if it reaches new conditions."""
        self._search.seen |= self.times.keys()
        self._search.offer(parents)
        for outcome in self._search.explore():
            entry = self._entry(outcome.scenario, outcome, small_steps_checked())
            yield entry and self.minimized(entry)

    def minimized(self, entry: Entry) -> Entry | None:
        """Return the entry without what its new conditions do not need; None if it has none."""
        new = {e for e in entry.features if e not in self.times and e & SORT_MASK <= Sort.SUPPORT}
        if worth(new, self.times) < 1:
            return None
        best, seed = None, entry.seed
        names = [name for name in seed.recipe if subject_of(seed.recipe) and name != "subject"]
        used = {f"edit{e.split()[1]}" for e in seed.script if e.startswith(("edit ", "revert "))}
        unused = [name for name in names if not is_feature(name) and name not in used]
        cuts = [(unused + _part(names, n), 0) for n in range(3) if names]
        for dropped, commands in [([], len(seed.script) // 2), *cuts]:
            recipe = {k: v for k, v in seed.recipe.items() if k not in dropped or k in used}
            shorter = self.measure(Scenario(recipe, seed.script[: -commands or None]))
            if shorter and new.issubset(shorter.features):
                best, seed = shorter, shorter.seed
        self.times.update(new)
        return best or self.measure(seed)

    def grow(self, plain: Entry, varies: bool) -> tuple[list[Entry], list[Entry]]:
        """Return the varied trunk and the branches of a seed that ``times`` includes.

        Also return new seeds: variations that changed the run, and reached new features.
        """
        if "session" in plain.seed.recipe:  # a fixed series of API requests
            return [plain], []
        self.times.subtract(plain.features)
        best, last, others = plain, None, []
        cluster = build_cluster(plain.seed.recipe)
        own = {each for each in plain.features if each & SORT_MASK <= Sort.FAULT}
        edits = self._new_edits(cluster)
        if edits and (last := self.measure(evolve(plain.seed, vary=edits))):
            best = last if self._keeps(plain, own, last) else plain
        edits = best.seed.vary
        for count in (VARIATIONS_PER_ATTEMPT if varies else ()) if cluster.options else ():
            vary = {**self._more_variations(cluster, best.seed.vary, count), **edits}
            if last := self.measure(evolve(plain.seed, vary=vary)):
                if self._keeps(plain, own, last):
                    best = last
                elif self._is_new(last):
                    others.append(evolve(last, seed=next(last.seed.expanded())))
        trunk = best if best is last else self.measure(best.seed)
        self.times.update(best.features)
        return [trunk, *self._branches(trunk)] if trunk else [plain], others

    def _keeps(self, plain: Entry, own: set[int], varied: Entry) -> bool:
        lost = own.difference(varied.features)
        reacts_alike = not any(each & SORT_MASK in (Sort.REACTION, Sort.FAULT) for each in lost)
        is_cheap = varied.cost <= plain.cost * MAX_GROWTH
        return reacts_alike and is_cheap and worth(lost, self.times) <= MAX_LOSS

    def _is_new(self, entry: Entry) -> bool:
        new = [each for each in entry.features if each not in self.times]
        if is_new := worth(new, self.times) >= self.price * entry.cost / 2:
            self.times.update(e for e in new if e & SORT_MASK <= Sort.SUPPORT)
        return is_new

    def _least_tried(self, cluster: Cluster, name: str, kind: str) -> Scalar:
        """Return the option of a choice that was tried least in this subject, and then in any."""
        subject, tried = cluster.taken["subject"], self._tried
        option = min(
            filter(None, dict.fromkeys(cluster.options[name])),
            key=lambda e: (tried[subject, kind, e], tried[kind, e], self._random.random()),
        )
        tried.update([(subject, kind, option), (kind, option)])
        return option

    def _more_variations(self, cluster: Cluster, vary: Recipe, count: int) -> Recipe:
        sizes = {
            name: (len(set(options)) - 1) ** 0.5 * (1 if name.islower() else 2)  # that of one kind
            for name, options in cluster.options.items()
            if name.startswith(VARIATION) and not options[0] and any(options)
        }
        more = {name: value for name, value in vary.items() if is_feature(name)}
        config = build_cluster({**cluster.recipe, **more}).config
        for name in self._random.choices([*sizes], [*sizes.values()], k=3 * count) if sizes else ():
            options = more.get(name, cluster.taken[name]), self._least_tried(cluster, name, name)
            wider = more | {name: "+".join(str(each) for each in options if each)}
            if (varied := build_cluster({**cluster.recipe, **wider}).config) != config:
                more, config, count = wider, varied, count - 1
            if not count:
                break
        return more

    def _new_edits(self, cluster: Cluster) -> Recipe:
        names = [name for name in NEW_EDITS if any(cluster.options.get(name, ()))]
        free = (f"edit{n}" for n in range(FIRST_NEW_EDIT, 99) if f"edit{n}" not in cluster.recipe)
        return {next(free): self._least_tried(cluster, e, "edit") for e in names}

    def _branches(self, trunk: Entry) -> Iterator[Entry]:
        """Try branches of the trunk, which was played last, and yield those worth their cost."""
        edits = [(f"edit {e[4:]}", "settle") for e in trunk.seed.vary if not is_feature(e)]
        until = small_steps_checked() + BRANCHING_COST
        for commands in chain(edits, repeat(())):
            before, until = small_steps_checked(), until - 2 * BRANCH_COST
            if before >= until:
                return
            at, outcome = self._search.new_branch(*commands)
            branch = at, outcome.scenario.script[at:]
            if entry := self._entry(trunk.seed, outcome, before, branch):
                added = array("q", set(entry.features).difference(trunk.features))
                if worth(added, self.times) > self.price * entry.cost:
                    self.times.update(added)
                    yield evolve(entry, features=added)

    def _entry(
        self, seed: Scenario, outcome: Outcome | None, before: int, branch: Branch | None = None
    ) -> Entry | None:
        if outcome is None:
            return None
        if outcome.run.findings:
            self._on_violation(outcome)
            return None
        actions = outcome.run.actions[outcome.run.inherited :]
        cost = small_steps_checked() - before + sum(ACTION_COSTS.get(e.kind(), 0) for e in actions)
        cost += BRANCH_COST if branch else START_COST
        return Entry(seed, array("q", features_of(outcome)), cost, len(actions), branch)


def without_unused_edits(vary: Recipe, branches: Iterable[Entry]) -> Recipe:
    """Remove the edits that no branch needs, because they slow down the building of a cluster."""
    commands = {command for each in branches if each.branch for command in each.branch[1]}

    def is_needed(name: str) -> bool:
        numbered = "patch_object @" if str(vary[name]).startswith("patch.") else "apply @"
        return any(e == f"edit {name[4:]}" or e.startswith((numbered, "walk")) for e in commands)

    return {name: value for name, value in vary.items() if is_feature(name) or is_needed(name)}


def _part(names: list[str], number: int) -> list[str]:
    """Return one third of the names. Neighbouring choices are about the same object."""
    return names[len(names) * number // 3 : len(names) * (number + 1) // 3]
