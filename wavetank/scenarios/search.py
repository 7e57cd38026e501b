"""Coverage-guided scenario search.

It plays the given seeds, and then makes new scenarios: on newly generated clusters, or by changing
the cluster or the script of an earlier one. A scenario that reaches a condition of the model for
the first time is kept. The budget goes to the subjects and the kept scenarios that still find new
conditions.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from random import Random
from typing import Any

from attrs import define, evolve, frozen

from wavetank.generation.clusters import (
    Cluster,
    build_cluster,
    mutate_cluster,
    prepared_recipes,
    random_cluster,
)
from wavetank.generation.subjects import all_subjects
from wavetank.invariants.checker import Checker
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.runs.run import Run
from wavetank.scenarios.phrases import PhraseWriter
from wavetank.scenarios.player import Player
from wavetank.scenarios.seed_corpus import Scenario

FEEDBACK_PACKAGES = tuple(
    f"wavetank.model.{name}"
    for name in ("controllers", "scheduler", "kubelet", "machines", "client", "apiserver")
)
"""The packages whose conditions guide the search."""

FRESH_SHARE = 0.35
"""Fraction of turns that go to a newly generated cluster."""

PREPARED_SHARE = 0.15
"""Fraction of those clusters that are a variant or a template instead."""

RUNS_PER_TURN = 4
"""Number of scenarios that share the work of building a cluster and playing a prefix."""

MAX_SCRIPT_LENGTH = 28
MAX_KEPT = 4000

OPENINGS = (("settle",),) * 4 + (("settle", "wait 1"), (), ("work 12",), ("work 30",))
"""How a script begins. Some disturb the cluster while it is still starting."""

YIELD_MEMORY = 0.9
"""Decay per turn of a subject's record of finding new conditions."""


@frozen
class Outcome:
    """A played ``scenario``, its ``run``, the ``features`` that it reached and the ``new`` ones."""

    scenario: Scenario
    run: Run[ControlPlane]
    features: frozenset[Hashable]
    new: frozenset[Hashable]


@define
class _Kept:
    scenario: Scenario
    energy: float


@frozen
class _Position:
    """A player between two commands, and the conditions reached on the way there."""

    player: Player
    features: frozenset[Hashable]


class ScenarioSearch:
    """Plays scenarios under one checker.

    - ``take_conditions``: returns the conditions of the model reached since its last call.
    - ``adapt``: applies the user's settings to a configuration, or returns None to skip it.
    - ``subjects``: the subjects to generate; empty for all, and for variants and templates too.
    """

    def __init__(
        self,
        checker: Checker[ControlPlane],
        random: Random,
        take_conditions: Callable[[], Iterable[Hashable]] = tuple,
        adapt: Callable[[Any], Any] = lambda config: config,
        subjects: Sequence[str] = (),
    ) -> None:
        self.seen: set[Hashable] = set()
        self.rejected: Counter[str] = Counter()
        self._checker, self._random, self._adapt = checker, random, adapt
        self._take_conditions = take_conditions
        self._yields = dict.fromkeys(subjects or all_subjects(), 1.0)
        self._has_prepared = not subjects
        self._kept: list[_Kept] = []
        self._tried: Counter[str] = Counter()

    def play(self, scenario: Scenario) -> Outcome | None:
        """Play a scenario to the end of its recovery. Return None if its cluster is rejected."""
        start = self._start(build_cluster(scenario.recipe))
        return None if start is None else self._finish(start, scenario.script)

    def offer(self, scenarios: Iterable[Scenario]) -> None:
        """Keep scenarios for mutation without playing them."""
        self._kept += (_Kept(each, 1.0) for each in scenarios)

    def explore(self) -> Iterator[Outcome]:
        """Yield new scenarios forever, unless ``adapt`` skips cluster after cluster."""
        misses = 0
        while misses < len(self._yields) * 10:
            is_fresh = not self._kept or self._random.random() < FRESH_SHARE
            misses += 1
            for outcome in self._fresh_turn() if is_fresh else self._mutation_turn():
                misses = 0
                yield outcome

    def _start(self, cluster: Cluster) -> _Position | None:
        self._take_conditions()
        config = self._adapt(cluster.config)
        if config is None:
            return None
        try:
            run = Run(self._checker.layer, config, self._checker)
        except ValueError as error:  # the API server rejects one of the objects
            self.rejected[str(error)] += 1
            return None
        return _Position(Player(run, evolve(cluster, config=run.config)), self._features())

    def _features(self) -> frozenset[Hashable]:
        return frozenset(self._take_conditions())

    def _positions(self, start: _Position, script: Sequence[str]) -> list[_Position]:
        """Play a script, and return the position before each command and after the last."""
        positions = [start]
        for command in script:
            player = positions[-1].player.fork()
            player.play(command)
            positions.append(_Position(player, positions[-1].features | self._features()))
        return positions

    def _finish(
        self,
        position: _Position,
        rest: Sequence[str] = (),
        grow: Callable[[PhraseWriter], None] | None = None,
        inherited: int = 0,
    ) -> Outcome:
        """From a position, play new phrases and then ``rest``, and run the recovery phase."""
        player = position.player.fork()
        if grow is not None:
            grow(PhraseWriter(player, self._random, self._tried))
        for command in rest:
            player.play(command)
        run, script = player.run, player.script
        player.play("release")
        player.play("settle")
        if not run.findings:
            run.settle()
        run.inherit(inherited)
        features = position.features | self._features() | player.injected
        scenario = Scenario(player.cluster.recipe, script, len(run.actions))
        new = features - self.seen
        if new:
            self.seen |= new
            self._keep(_Kept(scenario, min(len(new), 9) ** 0.5))
        return Outcome(scenario, run, features, new)

    def _keep(self, entry: _Kept) -> None:
        self._kept.append(entry)
        if len(self._kept) > MAX_KEPT:
            self._kept.remove(min(self._kept, key=lambda each: each.energy))

    def _phrases(self, *counts: int) -> Callable[[PhraseWriter], None]:
        def grow(writer: PhraseWriter) -> None:
            for _ in range(self._random.choice(counts)):
                writer.play_phrase()

        return grow

    def _fresh_turn(self) -> Iterator[Outcome]:
        random, subject = self._random, ""
        if self._has_prepared and random.random() < PREPARED_SHARE:
            cluster = build_cluster(random.choice(prepared_recipes(random)))
        else:
            weights = [0.15 + each for each in self._yields.values()]
            (subject,) = random.choices(list(self._yields), weights)
            cluster = random_cluster(random, subject)
        start = self._start(cluster)
        if start is None:
            return
        order = (f"order {random.randint(1, 9)}",) if random.random() < 0.3 else ()
        opened = self._positions(start, (*order, *random.choice(OPENINGS)))[-1]
        inherited = found = 0
        for _ in range(RUNS_PER_TURN // 2):
            outcome = self._finish(opened, (), self._phrases(1, 2, 3, 4), inherited)
            inherited, found = len(opened.player.run.actions), found or bool(outcome.new)
            yield outcome
        if subject:
            self._yields[subject] += (1 - YIELD_MEMORY) * (found - self._yields[subject])

    def _mutation_turn(self) -> Iterator[Outcome]:
        random = self._random
        (parent,) = random.choices(self._kept, [each.energy for each in self._kept])
        parent.energy /= 2
        script, cluster = parent.scenario.script, build_cluster(parent.scenario.recipe)
        changes_cluster = random.random() < 0.5
        start = self._start(mutate_cluster(cluster, random) if changes_cluster else cluster)
        if start is None:
            return
        positions = self._positions(start, script)
        inherited = 0
        if changes_cluster or positions[-1].player.run.findings:
            yield self._finish(positions[-1])
            inherited = len(positions[-1].player.run.actions)
        for _ in range(RUNS_PER_TURN - 2 * changes_cluster):
            outcome = self._mutate_script(positions, script, inherited)
            inherited = len(positions[-1].player.run.actions)
            parent.energy += 0.25 * bool(outcome.new)
            yield outcome

    def _mutate_script(
        self, positions: list[_Position], script: tuple[str, ...], counted: int
    ) -> Outcome:
        """Play one change of a script. ``counted`` actions of the original are already reported."""
        random, draw = self._random, self._random.random()
        busy = [at for at in range(len(script)) if positions[at + 1].player.sites]
        at = random.randint(0, len(script))
        rest, grow = script[at:], self._phrases(1, 1, 2)
        if len(script) > MAX_SCRIPT_LENGTH:
            rest = script[at + len(script) // 3 :]
        elif draw < 0.35 and busy:
            at = max(random.choices(busy, k=2))
            sites = positions[at + 1].player.sites
            rest, grow = script[at:], lambda writer: writer.disturb_request(sites)
        elif draw < 0.65:
            at, rest = len(script), ()
        elif draw < 0.75:
            rest = script[at + random.randint(1, 3) :]
        inherited = min(counted, len(positions[at].player.run.actions))
        return self._finish(positions[at], rest, grow, inherited)
