"""Starts of a Kubernetes machine that has no manifests: a generated cluster and an opening.

The opening is a list of actions that the machine takes before its first built-in rule. It comes
from a seed of the shipped corpus, or from a few random phrases.

Between its runs, a machine without a ``clusters`` strategy also screens scenarios as a hunt does.
One that fails is written into the draws of the next run, and becomes its opening. Every run thus
follows from its own draws, and a failure repeats from the example database.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from functools import lru_cache
from random import Random
from typing import Any

from attrs import evolve, frozen
from hypothesis import reject, settings
from hypothesis import strategies as st

from wavetank.core.runs.run import Run
from wavetank.core.support.errors import BadInput
from wavetank.core.variants.restrictions import Restrictions
from wavetank.invariants.invariant import Kind
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.present_rules import with_present_rules
from wavetank.model.interface import Action
from wavetank.search.generation.choices import Recipe
from wavetank.search.generation.clusters import GeneratedCluster, build_cluster
from wavetank.search.generation.strategies import generated_clusters
from wavetank.search.scenarios.command_sequences import CommandSequenceGenerator
from wavetank.search.scenarios.player import ScenarioPlayer
from wavetank.search.scenarios.search import ScenarioOutcome, ScenarioSearch
from wavetank.search.scenarios.seed_corpus import Scenario, shipped_seeds
from wavetank.search.scenarios.shrink import shrink_scenario, simpler_recipes
from wavetank.stateful.options.machine_setup import MachineSetup
from wavetank.stateful.options.screening import BatchedScenarioSearch
from wavetank.stateful.support.overhead import exclude_from_deadline, skip_wavetank_constant_scan
from wavetank.stateful.support.stored_draws import (
    DrawFunction,
    draw_case_key,
    read_text_draws,
    write_text_draws,
)

SCREENED_STEPS_PER_RULE = 20
"""Steps of scenarios that a test screens for each rule that its settings allow."""

SEED_START_SHARE = 0.75
"""Fraction of the runs that continue a seed. The others draw a cluster."""

FAILING_SCENARIO_ATTEMPTS = 3
"""Number of runs that are given a failing scenario, because Hypothesis may abandon one."""

MAX_CACHED_STARTS = 16
"""Number of recent starts that are cached. Hypothesis repeats the first draws of recent runs."""


@frozen(eq=False)
class RunStart:
    """Where one run begins.

    - ``recipe``: the recipe of its cluster, if it has one.
    - ``opening``: the actions to take first.
    - ``is_failing``: the opening is known to fail, so the built-in rules add nothing to it.
    """

    setup: MachineSetup
    recipe: Recipe | None = None
    opening: tuple[Action, ...] = ()
    is_failing: bool = False


class RunStartGenerator:
    """Draws the starts of one test.

    - ``base``: the test's set-up.
    - ``clusters``: the user's own strategy, or None.
    - ``count``: called with the run of each screened scenario.
    - ``fails_own_checks``: returns whether an opening violates one of the machine's own invariants.
      None if it has none.
    - ``hunt_steps``: the steps of scenarios to screen in the whole test, or None for the default.
    """

    def __init__(
        self,
        base: MachineSetup,
        restrictions: Restrictions,
        clusters: st.SearchStrategy[Any] | None,
        count: Callable[[Run[Any]], None] = lambda run: None,
        fails_own_checks: Callable[[RunStart], bool] | None = None,
        hunt_steps: int | None = None,
    ) -> None:
        self._hunt_steps = hunt_steps
        self.base, self._restrictions, self._clusters = base, restrictions, clusters
        self._count, self._fails_own_checks = count, fails_own_checks
        self._model = base.start.model
        self._has_scripts = self._model.config is KubeConfig
        self._has_built_in_checks = any(
            each.kind is not Kind.SOMETIMES for each in base.start.checker.invariants
        )
        self._screening: BatchedScenarioSearch | None = None
        self._steps_due = 0
        self._failing: list[Scenario] = []
        self._error: Exception | None = None
        self._plans: dict[bytes, Scenario | Exception | None] = {}
        self._from_seed = lru_cache(MAX_CACHED_STARTS)(self._start_from_seed)
        self._from_failure = lru_cache(1)(self._start_from_failure)

    def draw(self, draw: DrawFunction) -> RunStart:
        """Draw a start. A cluster that cannot meet the machine's options is rejected."""
        if self._has_scripts and self._clusters is None:
            start = self._draw_scenario(draw)
        else:
            start = self._draw_phrases(draw)
        if start is None:
            reject()
        return start

    def resume(self, config: Any) -> RunStart:
        """Return the start of a saved trace, which has its own cluster."""
        return RunStart(self.base.with_config(config))

    def simpler(self, start: RunStart, *, removes_objects: bool) -> Iterator[tuple[str, RunStart]]:
        """Yield starts whose cluster has one choice or object less, each with a name for that."""
        for name, recipe in simpler_recipes(start.recipe or {}):
            if setup := self._setup_of(build_cluster(recipe).config):
                yield name, RunStart(setup, recipe)
        config = start.setup.start.config
        cluster = getattr(config, "kube", config)
        for part in ("edits", "objects", "nodes") if removes_objects else ():
            items = getattr(cluster, part)
            for at in reversed(range(len(items))):
                smaller = evolve(cluster, **{part: items[:at] + items[at + 1 :]})
                if smaller.nodes and (setup := self._setup_of(smaller)):
                    yield f"{part} {at} {items[at].metadata.name}", RunStart(setup)

    def _draw_scenario(self, draw: DrawFunction) -> RunStart | None:
        """Draw a key for the run, and return the failure that screening gave it, or any start.

        Hypothesis requires equal draws to have equal effects, so each key keeps its first plan.
        """
        key = draw_case_key(draw)
        if key not in self._plans:
            self._plans[key] = self._screen(key)
        if self._hunt_steps is None:
            self._steps_due += SCREENED_STEPS_PER_RULE * settings().stateful_step_count
        else:
            self._steps_due = self._hunt_steps
        scenario = self._plans[key]
        if isinstance(scenario, Exception):
            raise scenario
        if scenario is None:
            scenario = read_scenario_draws(draw)
        else:
            write_scenario_draws(draw, scenario)
        if scenario is not None:
            return self._from_failure(scenario.to_json())
        random, seeds = Random(key), shipped_seeds()
        if any(key) and seeds and random.random() < SEED_START_SHARE:
            rank = min(random.choices(range(len(seeds)), k=2))
            return self._from_seed(seeds[rank], random.random() < 0.5)
        return self._draw_phrases(draw)

    def _screen(self, key: bytes) -> Scenario | Exception | None:
        """Screen the steps due for the earlier runs. Return a failing scenario, or an error.

        None are due in a test's first run, which is the one that replays a stored failure.
        """
        screens = self._has_built_in_checks or self._fails_own_checks is not None
        if screens and self._steps_due and not self._failing and self._error is None:
            if self._screening is None:
                checker, has_own = self.base.start.checker, self._fails_own_checks is not None
                self._screening = BatchedScenarioSearch(checker, self._adapt, Random(key), has_own)
            try:
                with exclude_from_deadline():
                    found = self._screening.find_failure(self._steps_due, self._fails)
                self._failing = [] if found is None else [found] * FAILING_SCENARIO_ATTEMPTS
            except Exception as error:  # from a user's extension; it must recur in the replay
                self._error = error
            skip_wavetank_constant_scan()
        return self._failing.pop() if self._failing else self._error

    def _fails(self, outcome: ScenarioOutcome) -> bool:
        self._count(outcome.run)
        if outcome.run.findings or self._fails_own_checks is None:
            return bool(outcome.run.findings)
        return self._fails_own_checks(self._start_of(outcome))

    def _draw_phrases(self, draw: DrawFunction) -> RunStart | None:
        return self._start_from_phrases(self._draw_cluster(draw), draw(st.integers(0, 0xFFFF)))

    def _draw_cluster(self, draw: DrawFunction) -> GeneratedCluster:
        if self._clusters is None:
            cluster: GeneratedCluster = draw(generated_clusters())
            return cluster
        config = draw(self._clusters)
        if not isinstance(config, KubeConfig):
            raise BadInput(
                f"clusters: expected a strategy for KubeConfig, which drew {config!r:.60}"
            )
        return GeneratedCluster(with_present_rules(config), {})

    def _adapt(self, cluster: KubeConfig) -> Any:
        """Return the model's configuration for a cluster under the machine's options, or None."""
        if cluster.requests:  # an API session runs no workloads for a machine to act on
            return None
        config = cluster if self._has_scripts else evolve(self._model.config(), kube=cluster)
        try:
            return self._restrictions.apply(self._model, config)
        except (BadInput, ValueError):  # it does not converge, or an object is invalid
            return None

    def _setup_of(self, cluster: KubeConfig) -> MachineSetup | None:
        config = self._adapt(cluster)
        try:
            return None if config is None else self.base.with_config(config)
        except ValueError:  # the API server rejects one of the objects
            return None

    def _opened(
        self, cluster: GeneratedCluster, play: Callable[[ScenarioPlayer], None]
    ) -> RunStart | None:
        setup = self._setup_of(cluster.config)
        if setup is None or not self._has_scripts:
            return None if setup is None else RunStart(setup, cluster.recipe)
        player = ScenarioPlayer(Run(self._model, setup.start.config, setup.unchecked), cluster)
        play(player)
        return RunStart(setup, cluster.recipe, tuple(player.run.actions))

    def _start_from_phrases(self, cluster: GeneratedCluster, seed: int) -> RunStart | None:
        def play(player: ScenarioPlayer) -> None:
            random = Random(seed)
            player.play("settle" if seed % 4 else "work 0")
            for _ in range(seed % 4):
                CommandSequenceGenerator(player, random, Counter()).play_phrase()

        return self._opened(cluster, play)

    def _start_from_seed(self, seed: Scenario, stops_halfway: bool) -> RunStart | None:
        def play(player: ScenarioPlayer) -> None:
            for command in seed.script[: (len(seed.script) + 1) // 2 if stops_halfway else None]:
                player.play(command)

        return self._opened(build_cluster(seed.recipe), play)

    def _start_from_failure(self, text: str) -> RunStart | None:
        """Return the start that plays a whole scenario, shrunk if a built-in invariant fails."""
        search = ScenarioSearch(self.base.start.checker, Random(0), adapt=self._adapt)
        with exclude_from_deadline():
            outcome = search.play(Scenario.from_json(text))
            if outcome is None or not outcome.run.findings:
                return None if outcome is None else self._start_of(outcome)
            run = shrink_scenario(outcome, self._adapt)
        return RunStart(self.base.with_config(run.config), None, tuple(run.actions), True)

    def _start_of(self, outcome: ScenarioOutcome) -> RunStart:
        """Return the start whose opening is a scenario's run, including its recovery phase."""
        run = outcome.run
        opening = (*run.actions, *(run.recovery.actions if run.recovery else ()))
        return RunStart(self.base.with_config(run.config), outcome.scenario.recipe, opening)


def write_scenario_draws(draw: DrawFunction, scenario: Scenario) -> None:
    """Make the draws that :func:`read_scenario_draws` reads as ``scenario``."""
    write_text_draws(draw, scenario.to_json())


def read_scenario_draws(draw: DrawFunction) -> Scenario | None:
    """Return the scenario of a test case that is being replayed, or None if it has none."""
    text = read_text_draws(draw)
    try:
        return None if text is None else Scenario.from_json(text)
    except (ValueError, LookupError, TypeError):  # stored before the machine's options changed
        return None
