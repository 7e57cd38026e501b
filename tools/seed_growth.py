"""Measures seeds, finds new ones, and adds variations and branches to them.

Of the invariants, only those on liveness are checked, because they decide how long a run recovers.
"""

from __future__ import annotations

from array import array
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import chain, repeat
from random import Random
from typing import Any

from attrs import evolve
from seed_features import SORT_MASK, Recorder, Sort, feature, features_of
from seed_ranking import Entry, worth

from wavetank.core.conditions.recording import CoverageRecording
from wavetank.core.extensions import invariants_for
from wavetank.core.runs.step_failures import small_steps_checked
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Kind
from wavetank.model.assembled.kube import KUBE
from wavetank.programs.kubernetes.trials import components_under_test
from wavetank.search.generation.choices import Recipe, Scalar
from wavetank.search.generation.clusters import GeneratedCluster, build_cluster
from wavetank.search.generation.control_plane import DISABLED_CONTROLLERS_CHOICE
from wavetank.search.scenarios.combinations import VARIATION_PREFIX, is_cluster_feature, subject_of
from wavetank.search.scenarios.search import ScenarioOutcome, ScenarioSearch
from wavetank.search.scenarios.seed_corpus import Scenario, ScriptBranch

START_COST, BRANCH_COST, CHOICE_COST = 25, 10, 3
ACTION_COSTS = {"apply": 3, "patch_object": 3, "issue_request": 10}
"""The cost, in small steps, of a cluster, a branch, a variation or edit, and slow actions."""

VARIATIONS_PER_ATTEMPT = (2, 2, 1, 1)
NEW_EDITS = ("edit3", "edit4", "edit5", "edit6", "edit6")
FIRST_NEW_EDIT, BRANCHING_COST = 11, 280
"""What is tried on each seed. New edits have numbers that no script uses."""

TWO_STEPS, RARE = 5, 12
"""The two-step branches tried on a seed, and how many seeds at most reach a rare condition."""

MAX_LOSS, MAX_GROWTH = 0.25, 1.3
"""The value that variations may take from a seed, and the factor by which its cost may rise."""


_ESSENTIAL = (Sort.CONDITION, Sort.REACTION, Sort.FAULT)
_BEHAVIOUR = (*(each for each in Sort if each <= Sort.FAULT), Sort.HELPER)
_SORTS_OF_PATTERN = {
    "stagger": (Sort.REACTION, Sort.WAKES),
    "obstacle": (Sort.REACTION, Sort.WAKES, Sort.IN_PHASE),
}
"""The features that count anew in a two-step branch. For other patterns, only reactions do."""


class _RecordedSearch(ScenarioSearch):
    def _is_stock(self, *_: object) -> bool:
        return True  # the recorder is not a user's invariant


class Grower:
    """Plays scenarios while features are recorded. ``on_violation`` gets those that fail.

    ``times`` counts how often the corpus reaches each feature. ``price`` is the value that an
    addition must have for each small step.
    """

    def __init__(
        self, probes: CoverageRecording, seed: int, on_violation: Callable[[ScenarioOutcome], None]
    ) -> None:
        self.recorder, self.times, self.price = Recorder(probes), Counter[int](), 0.0
        liveness = [each for each in invariants_for(KUBE, "") if each.kind is Kind.EVENTUALLY]
        checker = Checker.of(KUBE, (*liveness, self.recorder.invariant()))
        self._probes, self._random, self._on_violation = probes, Random(seed), on_violation
        self._search = _RecordedSearch(checker, self._random, self.recorder.take)
        self._tried: Counter[tuple[Scalar, ...]] = Counter()

    def measure(self, seed: Scenario) -> Entry | None:
        """Play a seed without its branches. Return None if it is rejected or fails."""
        self._probes.clear_caches()
        self.recorder.story = Counter()
        before = small_steps_checked()
        return self._entry(seed, self._search.play(next(seed.expanded())), before)

    def features_with_branches(self, seed: Scenario) -> Sequence[int]:
        """Return the features of a seed and all its branches."""
        self._probes.clear_caches()
        outcomes = filter(None, map(self._search.play, seed.expanded()))
        return array("q", set[int]().union(*map(features_of, outcomes)))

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
        unused = [name for name in names if not is_cluster_feature(name) and name not in used]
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
        if (last := self.measure(plain.seed)) is None:
            return [plain], []
        self.times.subtract(plain.features)
        best, story, others = last, self.recorder.story, []
        cluster, original = build_cluster(plain.seed.recipe), last
        attempts = VARIATIONS_PER_ATTEMPT if varies else ()
        for count in (0, *attempts) if cluster.options else ():
            vary = best.seed.vary
            more = (
                self._more_variations(cluster, vary, count)
                if count
                else _idle(plain.seed, cluster, story)
            )
            vary = {**vary, **more}
            if vary != best.seed.vary and (last := self.measure(evolve(plain.seed, vary=vary))):
                if self.keeps_purpose(original, story, last):
                    best = last
                elif count and self._is_new(last):
                    others.append(evolve(last, seed=last.seed.varied()))
        if edits := self._new_edits(cluster):
            last = self.measure(evolve(best.seed, vary={**best.seed.vary, **edits}))
            if last and self.keeps_purpose(original, story, last := evolve(last, cost=best.cost)):
                best = last
        trunk = best if best is last else self.measure(best.seed)
        self.times.update(best.features)
        if trunk is None:
            return [plain], others
        return [trunk, *self._two_steps(trunk), *self._branches(trunk)], others

    def keeps_purpose(self, plain: Entry, story: Counter[Any], varied: Entry) -> bool:
        """Return whether the seed measured last has the story and rare conditions of a plain one.

        That other seeds reach such a condition is no excuse: it may have no consequence in them.
        """
        lost = {e for e in {*plain.features} - {*varied.features} if e & SORT_MASK in _BEHAVIOUR}
        if any(e & SORT_MASK in _ESSENTIAL and self.times[e] <= RARE for e in lost):
            return False
        is_cheap = varied.cost <= plain.cost * MAX_GROWTH
        return story <= self.recorder.story and is_cheap and worth(lost, self.times) <= MAX_LOSS

    def _is_new(self, entry: Entry) -> bool:
        new = [each for each in entry.features if each not in self.times]
        if is_new := worth(new, self.times) >= self.price * entry.cost / 2:
            self.times.update(e for e in new if e & SORT_MASK <= Sort.SUPPORT)
        return is_new

    def _least_tried(self, cluster: GeneratedCluster, name: str, kind: str) -> Scalar:
        """Return the option of a choice that was tried least in this subject, and then in any."""
        subject, tried = cluster.taken["subject"], self._tried
        option = min(
            filter(None, dict.fromkeys(cluster.options[name])),
            key=lambda e: (tried[subject, kind, e], tried[kind, e], self._random.random()),
        )
        tried.update([(subject, kind, option), (kind, option)])
        return option

    def _more_variations(self, cluster: GeneratedCluster, vary: Recipe, count: int) -> Recipe:
        sizes = {
            name: (len(set(options)) - 1) ** 0.5 * (1 if name.islower() else 2)  # that of one kind
            for name, options in cluster.options.items()
            if name.startswith(VARIATION_PREFIX) and not options[0] and any(options)
        }
        more = {name: value for name, value in vary.items() if is_cluster_feature(name)}
        config = build_cluster({**cluster.recipe, **more}).config
        for name in self._random.choices([*sizes], [*sizes.values()], k=3 * count) if sizes else ():
            options = more.get(name, cluster.taken[name]), self._least_tried(cluster, name, name)
            wider = more | {name: "+".join(str(each) for each in options if each)}
            if (varied := build_cluster({**cluster.recipe, **wider}).config) != config:
                more, config, count = wider, varied, count - 1
            if not count:
                break
        return more

    def _new_edits(self, cluster: GeneratedCluster) -> Recipe:
        names = [name for name in NEW_EDITS if any(cluster.options.get(name, ()))]
        free = (f"edit{n}" for n in range(FIRST_NEW_EDIT, 99) if f"edit{n}" not in cluster.recipe)
        return {next(free): self._least_tried(cluster, e, "edit") for e in names}

    def _branches(self, trunk: Entry) -> Iterator[Entry]:
        """Try branches of the trunk, which was played last, and yield those worth their cost."""
        edits = [(f"edit {e[4:]}", "settle") for e in trunk.seed.vary if e.startswith("edit")]
        until = small_steps_checked() + BRANCHING_COST
        for commands in chain(edits, repeat(())):
            before, until = small_steps_checked(), until - BRANCH_COST
            if before >= until:
                return
            at, outcome = self._search.new_branch(*commands)
            branch = at, outcome.scenario.script[at:]
            if entry := self._entry(trunk.seed, outcome, before, branch):
                yield from self._if_worthwhile(trunk, entry)

    def _two_steps(self, trunk: Entry) -> Iterator[Entry]:
        """Do the same with its two-step branches, of the patterns tried least in the subject."""
        candidates, subject = self._search.two_steps(), subject_of(trunk.seed.recipe)
        self._random.shuffle(candidates)
        for _ in range(min(TWO_STEPS, len(candidates))):
            candidates.sort(key=lambda each: self._tried[subject, each.pattern])
            pattern, at, commands = candidates.pop(0)
            self._tried[subject, pattern] += 1
            before = small_steps_checked()
            outcome = self._search.play_branch(at, commands)
            if entry := self._entry(trunk.seed, outcome, before, (at, commands)):
                sorts = _SORTS_OF_PATTERN.get(pattern, (Sort.REACTION,))
                reactions = (each for each in self.recorder.last if each & SORT_MASK in sorts)
                more = [feature(Sort.TWO_STEP, pattern, each) for each in reactions]
                yield from self._if_worthwhile(
                    trunk, evolve(entry, features=[*entry.features, *more])
                )

    def _if_worthwhile(self, trunk: Entry, branch: Entry) -> Iterator[Entry]:
        added = array("q", set(branch.features).difference(trunk.features))
        if worth(added, self.times) > self.price * branch.cost:
            self.times.update(added)
            yield evolve(branch, features=added)

    def _entry(
        self,
        seed: Scenario,
        outcome: ScenarioOutcome | None,
        before: int,
        branch: ScriptBranch | None = None,
    ) -> Entry | None:
        if outcome is None:
            return None
        if outcome.run.findings:
            self._on_violation(outcome)
            return None
        actions = outcome.run.actions[outcome.run.inherited :]
        cost = small_steps_checked() - before + sum(ACTION_COSTS.get(e.kind(), 0) for e in actions)
        choices = (
            v
            for k, v in outcome.scenario.recipe.items()
            if k.startswith((VARIATION_PREFIX, "edit"))
        )
        building = START_COST + CHOICE_COST * sum(str(each).count("+") + 1 for each in choices)
        cost += BRANCH_COST if branch else building
        return Entry(seed, array("q", features_of(outcome)), cost, len(actions), branch)


def _idle(seed: Scenario, cluster: GeneratedCluster, story: Counter[Any]) -> Recipe:
    """Return the choice that stops the controllers that send nothing and are not the topic."""
    needed = " ".join((*(each[0] for each in story), *components_under_test(seed), *seed.script))
    idle = [each for each in cluster.config.controllers if each not in needed]
    if any(each.startswith(("delete_with", "delete_object")) for each in seed.script):
        idle = [each for each in idle if "garbage" not in each]
    return (
        {DISABLED_CONTROLLERS_CHOICE: "+".join(idle)}
        if 0 < len(idle) < len(cluster.config.controllers)
        else {}
    )


def without_unused_edits(vary: Recipe, branches: Iterable[Entry]) -> Recipe:
    """Remove the edits that no branch needs, because they slow down the building of a cluster."""
    commands = {command for each in branches if each.branch for command in each.branch[1]}

    def is_needed(name: str) -> bool:
        numbered = "patch_object @" if str(vary[name]).startswith("patch.") else "apply @"
        return any(e == f"edit {name[4:]}" or e.startswith((numbered, "walk")) for e in commands)

    return {name: value for name, value in vary.items() if name[:4] != "edit" or is_needed(name)}


def _part(names: list[str], number: int) -> list[str]:
    """Return one third of the names. Neighbouring choices are about the same object."""
    return names[len(names) * number // 3 : len(names) * (number + 1) // 3]
