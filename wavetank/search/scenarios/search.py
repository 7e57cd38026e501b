"""Coverage-guided scenario search.

It plays the given seeds, and then makes new scenarios: on newly generated clusters, or by changing
the cluster or the script of an earlier one. A scenario that reaches a condition of the model for
the first time is kept. The budget goes to the subjects and the kept scenarios that still find new
conditions. New clusters and events aim at uncovered combinations (``combinations.py``).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from functools import partial
from itertools import takewhile
from random import Random
from typing import Any

from attrs import define, evolve, frozen

from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.process_actions import Restart
from wavetank.search.generation.clusters import (
    GeneratedCluster,
    build_cluster,
    mutate_cluster,
    predefined_recipes,
)
from wavetank.search.generation.control_plane import (
    DISABLED_CONTROLLERS_CHOICE,
    with_all_controllers_enabled,
)
from wavetank.search.generation.subjects import all_subjects
from wavetank.search.scenarios.combinations import CombinationTracker, Disturbance, combinations_of
from wavetank.search.scenarios.command_sequences import CommandSequenceGenerator
from wavetank.search.scenarios.ending import check_liveness_at_end
from wavetank.search.scenarios.phases import current_phases
from wavetank.search.scenarios.player import STOP_COMMAND, ScenarioPlayer
from wavetank.search.scenarios.seed_corpus import Scenario
from wavetank.search.scenarios.two_step_branches import TwoStepBranch, two_step_branches

COVERAGE_FEEDBACK_PACKAGES = tuple(
    f"wavetank.model.{name}"
    for name in ("controllers", "scheduler", "kubelet", "machines", "client", "apiserver")
)
"""The packages whose conditions guide the search."""

NEW_CLUSTER_SHARE = 0.35
"""Fraction of turns that go to a newly generated cluster."""

PREDEFINED_CLUSTER_SHARE = 0.15
"""Fraction of those clusters that are a variant or a template instead."""

RUNS_PER_TURN = 4
"""Number of scenarios that share the work of building a cluster and playing a prefix."""

BRANCHES_PER_TURN = 4
"""Number of short branches that are added to them."""

MAX_SCRIPT_LENGTH = 28
MAX_CORPUS_SIZE = 4000

SCRIPT_PREFIXES = (("settle",),) * 4 + (("settle", "wait 1"), (), ("work 12",), ("work 30",))
"""How a script begins. Some disturb the cluster while it is still starting."""

COVERAGE_YIELD_DECAY = 0.9
"""Decay per turn of a subject's record of finding new conditions."""


@frozen
class ScenarioOutcome:
    """A played ``scenario``, its ``run``, the ``features`` that it reached and the ``new`` ones.

    ``met`` has its disturbances.
    """

    scenario: Scenario
    run: Run[ControlPlane]
    features: frozenset[Hashable]
    new: frozenset[Hashable]
    met: frozenset[Disturbance] = frozenset()


@define
class _CorpusEntry:
    """A kept ``scenario``, and its ``energy``: the weight with which it is picked to mutate."""

    scenario: Scenario
    energy: float


@frozen
class _PlayerCheckpoint:
    """A player between two commands, and the conditions reached on the way there."""

    player: ScenarioPlayer
    features: frozenset[Hashable]


class ScenarioSearch:
    """Plays scenarios under one checker.

    - ``take_conditions``: returns the conditions of the model reached since its last call.
    - ``adapt``: applies the user's settings to a configuration, or returns None to skip it.
    - ``subjects``: the subjects to generate; empty for all, and for variants and templates too.
    - ``covering``: the combinations that earlier scenarios have covered; it is added to.
    - ``is_reached``: whether a coverage target has been reached, so that no run needs to seek it.
    - ``has_own_checks``: the caller also judges the runs, with checks that a user wrote.
    """

    def __init__(
        self,
        checker: Checker[ControlPlane],
        random: Random,
        take_conditions: Callable[[], Iterable[Hashable]] = tuple,
        adapt: Callable[[Any], Any] = lambda config: config,
        subjects: Sequence[str] = (),
        covering: CombinationTracker | None = None,
        is_reached: Callable[[Any], object] = lambda target: False,
        has_own_checks: bool = False,
    ) -> None:
        self.covering = covering or CombinationTracker()
        self.seen: set[Hashable] = set()
        self.rejected: Counter[str] = Counter()
        self._checker = checker
        self._random = random
        self._adapt = adapt
        self._take_conditions = take_conditions
        self._is_reached = is_reached
        self._subject_yields = dict.fromkeys(subjects or all_subjects(), 1.0)
        self._uses_predefined = not subjects
        self._is_custom = has_own_checks or checker.has_user_invariants
        self._corpus: list[_CorpusEntry] = []
        self._tried: Counter[str] = Counter()
        self._trunk: Scenario | None = None
        self._trunk_checkpoints: list[_PlayerCheckpoint] = []

    def play(self, scenario: Scenario) -> ScenarioOutcome | None:
        """Play a scenario to the end of its recovery. Return None if its cluster is rejected.

        A branch starts from the stored states of its trunk, if that was played last.
        """
        trunk = scenario.trunk
        if trunk is not None and trunk is self._trunk:
            pairs = zip(trunk.script, scenario.script, strict=False)
            at = len(list(takewhile(lambda pair: pair[0] == pair[1], pairs)))
            return self.play_branch(at, scenario.script[at:])
        start = self._start(build_cluster(scenario.recipe))
        if start is None:
            return None
        self._trunk_checkpoints = self._play_with_checkpoints(start, scenario.script)
        self._trunk = scenario
        return self._finish(self._trunk_checkpoints[-1])

    def new_branch(self, *commands: str) -> tuple[int, ScenarioOutcome]:
        """Branch from the last played scenario, with these commands or random ones.

        Return the number of commands before the branch, and its outcome.
        """
        return self._new_branch(self._trunk_checkpoints, commands)

    def two_steps(self) -> list[TwoStepBranch]:
        """Return the two-step branches of the last played scenario."""
        return list(two_step_branches([each.player for each in self._trunk_checkpoints]))

    def play_branch(self, at: int, commands: Sequence[str]) -> ScenarioOutcome:
        """Play commands after the first ``at`` of the last played scenario."""
        return self._branch(self._trunk_checkpoints[at], commands)

    def offer(self, scenarios: Iterable[Scenario]) -> None:
        """Keep scenarios for mutation without playing them."""
        self._corpus += (
            _CorpusEntry(each, 1.0) for each in scenarios if "session" not in each.recipe
        )

    def explore(self) -> Iterator[ScenarioOutcome]:
        """Yield new scenarios forever, unless ``adapt`` skips cluster after cluster."""
        misses = 0
        while misses < len(self._subject_yields) * 10:
            is_fresh = not self._corpus or self._random.random() < NEW_CLUSTER_SHARE
            misses += 1
            for outcome in self._explore_new_cluster() if is_fresh else self._explore_mutations():
                misses = 0
                yield outcome

    def _start(self, cluster: GeneratedCluster) -> _PlayerCheckpoint | None:
        self._take_conditions()
        config = self._adapt(cluster.config)
        is_artificial = cluster.config.requests or cluster.config.running
        if config is None or (is_artificial and not self._is_stock(cluster, config)):
            return None
        if DISABLED_CONTROLLERS_CHOICE in cluster.recipe and not self._is_stock(cluster, config):
            return self._start(build_cluster(with_all_controllers_enabled(cluster.recipe)))
        try:
            run = Run(self._checker.model, config, self._checker)
        except ValueError as error:  # the API server rejects one of the objects
            self.rejected[str(error)] += 1
            return None
        run.skip_targets(self._is_reached)
        if config.running:
            for name in run.state.names:
                if not run.findings and not run.state.processes[name].up:
                    run.step(Restart(name))
        return _PlayerCheckpoint(
            ScenarioPlayer(run, evolve(cluster, config=run.config)), self._take_features()
        )

    def _is_stock(self, cluster: GeneratedCluster, config: Any) -> bool:
        """Return False under a user's settings or checks, which may assume an ordinary cluster."""
        return not self._is_custom and bool(config == cluster.config)

    def _take_features(self) -> frozenset[Hashable]:
        return frozenset(self._take_conditions())

    def _play_with_checkpoints(
        self, start: _PlayerCheckpoint, script: Sequence[str]
    ) -> list[_PlayerCheckpoint]:
        """Play a script, and return the position before each command and after the last."""
        positions = [start]
        for command in script:
            player = positions[-1].player.fork()
            player.play(command)
            positions.append(
                _PlayerCheckpoint(player, positions[-1].features | self._take_features())
            )
        return positions

    def _branch(
        self,
        position: _PlayerCheckpoint,
        rest: Sequence[str] = (),
        grow: Callable[[CommandSequenceGenerator], None] | None = None,
    ) -> ScenarioOutcome:
        return self._finish(position, rest, grow, len(position.player.run.actions), is_branch=True)

    def _new_branch(
        self, positions: list[_PlayerCheckpoint], commands: Sequence[str] = ()
    ) -> tuple[int, ScenarioOutcome]:
        """Disturb a state along a script, preferably an idle one in rarely disturbed phases."""
        random = self._random
        draw = self._random.random()
        with_requests = [index for index, after in enumerate(positions[1:]) if after.player.sites]
        if draw < 0.15 and with_requests and not commands:
            index = max(random.choices(with_requests, k=2))
            sites = positions[index + 1].player.sites
            return index, self._branch(
                positions[index], (), lambda generator: generator.disturb_request(sites)
            )
        subject = positions[0].player.cluster.recipe.get("subject")
        phases = {
            index: [
                f"{subject}:{each}" for each in current_phases(positions[index].player.run.state)
            ]
            for index in [each + 1 for each in with_requests] or [len(positions) - 1]
        }
        weights = [1 / (3 + min(self._tried[e] for e in each)) for each in phases.values()]
        (index,) = random.choices(list(phases), weights)
        self._tried.update(phases[index])
        if commands:
            return index, self._branch(positions[index], commands)
        events = self._phrases(1, 1, 2, play=CommandSequenceGenerator.play_event)
        return index, self._branch(
            positions[index], (), self._phrases(1) if draw < 0.35 else events
        )

    def _finish(
        self,
        position: _PlayerCheckpoint,
        rest: Sequence[str] = (),
        grow: Callable[[CommandSequenceGenerator], None] | None = None,
        inherited: int = 0,
        is_branch: bool = False,
    ) -> ScenarioOutcome:
        """From a position, play new phrases and then ``rest``, and end the run."""
        player = position.player.fork()
        if grow is not None:
            grow(CommandSequenceGenerator(player, self._random, self._tried, self.covering))
        for command in rest:
            player.play(command)
        run = player.run
        script = player.script
        if script[-1:] != (STOP_COMMAND,):
            player.play("release")
            player.play("settle")
            if not run.findings:
                check_liveness_at_end(run, is_branch)
        run.inherit(inherited)
        features = position.features | self._take_features() | player.injected
        scenario = Scenario(player.cluster.recipe, script, len(run.actions))
        self.covering.covered.update(combinations_of(scenario.recipe, player.met))
        new = features - self.seen
        if new:
            self.seen |= new
            # The energy grows with the number of new conditions, from 1 to 3.
            self._add_to_corpus(_CorpusEntry(scenario, min(len(new), 9) ** 0.5))
        return ScenarioOutcome(scenario, run, features, new, player.met)

    def _add_to_corpus(self, entry: _CorpusEntry) -> None:
        self._corpus.append(entry)
        if len(self._corpus) > MAX_CORPUS_SIZE:
            self._corpus.remove(min(self._corpus, key=lambda each: each.energy))

    def _phrases(
        self,
        *counts: int,
        play: Callable[[CommandSequenceGenerator], None] = CommandSequenceGenerator.play_phrase,
    ) -> Callable[[CommandSequenceGenerator], None]:
        """Return a function that calls ``play`` a number of times that it draws from ``counts``."""

        def grow(generator: CommandSequenceGenerator) -> None:
            for _ in range(self._random.choice(counts)):
                play(generator)

        return grow

    def _explore_new_cluster(self) -> Iterator[ScenarioOutcome]:
        random = self._random
        subject = ""
        if self._uses_predefined and random.random() < PREDEFINED_CLUSTER_SHARE:
            cluster = build_cluster(random.choice(predefined_recipes(random)))
        else:
            # The constant keeps a chance for subjects that no longer find anything.
            weights = [0.15 + each for each in self._subject_yields.values()]
            (subject,) = random.choices(list(self._subject_yields), weights)
            cluster = build_cluster({"subject": subject}, self.covering.source(subject, random))
        start = self._start(cluster)
        if start is None:
            return
        order = (f"order {random.randint(1, 9)}",) if random.random() < 0.3 else ()
        after_prefix = self._play_with_checkpoints(
            start, (*order, *random.choice(SCRIPT_PREFIXES))
        )[-1]
        inherited = found = 0
        for _ in range(RUNS_PER_TURN // 2):
            outcome = self._finish(after_prefix, (), self._phrases(1, 2, 3, 4), inherited)
            inherited = len(after_prefix.player.run.actions)
            found = found or bool(outcome.new)
            yield outcome
        if subject:
            self._subject_yields[subject] += (1 - COVERAGE_YIELD_DECAY) * (
                found - self._subject_yields[subject]
            )

    def _explore_mutations(self) -> Iterator[ScenarioOutcome]:
        random = self._random
        (parent,) = random.choices(self._corpus, [each.energy for each in self._corpus])
        parent.energy /= 2
        script = parent.scenario.script
        cluster = build_cluster(parent.scenario.recipe)
        changes_cluster = random.random() < 0.5
        start = self._start(mutate_cluster(cluster, random) if changes_cluster else cluster)
        if start is None:
            return
        positions = self._play_with_checkpoints(start, script)
        inherited = 0
        if changes_cluster or positions[-1].player.run.findings:
            yield self._finish(positions[-1])
            inherited = len(positions[-1].player.run.actions)
        runs = RUNS_PER_TURN - 2 if changes_cluster else RUNS_PER_TURN
        for _ in range(runs):
            outcome = self._mutate_script(positions, script, inherited)
            inherited = len(positions[-1].player.run.actions)
            if outcome.new:
                parent.energy += 0.25
            yield outcome
        for _ in range(BRANCHES_PER_TURN):
            yield self._new_branch(positions)[1]
        if two_steps := list(two_step_branches([each.player for each in positions])):
            _, index, commands = random.choice(two_steps)
            yield self._branch(positions[index], commands)

    def _mutate_script(
        self, positions: list[_PlayerCheckpoint], script: tuple[str, ...], counted: int
    ) -> ScenarioOutcome:
        """Play one change of a script. ``counted`` actions of the original are already reported."""
        random = self._random
        draw = self._random.random()
        with_requests = [index for index in range(len(script)) if positions[index + 1].player.sites]
        index = random.randint(0, len(script))
        rest = script[index:]
        grow = self._phrases(1, 1, 2)
        if len(script) > MAX_SCRIPT_LENGTH:
            rest = script[index + len(script) // 3 :]
        elif draw < 0.35 and with_requests:
            index = max(random.choices(with_requests, k=2))
            sites = positions[index + 1].player.sites
            rest = script[index:]
            grow = partial(CommandSequenceGenerator.disturb_request, sites=sites)
        elif draw < 0.65:
            index = len(script)
            rest = ()
        elif draw < 0.75:
            rest = script[index + random.randint(1, 3) :]
        inherited = min(counted, len(positions[index].player.run.actions))
        return self._finish(positions[index], rest, grow, inherited)
