"""Starts of a Kubernetes machine that has no manifests: a generated cluster and an opening.

The opening is a list of actions that the machine takes before its first built-in rule. It comes
from a seed of the shipped corpus, or from a few random phrases. Everything follows from
Hypothesis's draws, so a failure repeats from its example database.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from functools import lru_cache
from random import Random
from typing import Any

from attrs import evolve, frozen
from hypothesis import reject
from hypothesis import strategies as st

from wavetank.generation.choices import Recipe
from wavetank.generation.clusters import Cluster, build_cluster
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.world import Action
from wavetank.runs.run import Run
from wavetank.scenarios.phrases import PhraseWriter
from wavetank.scenarios.player import Player
from wavetank.scenarios.search import ScenarioSearch
from wavetank.scenarios.seed_corpus import Scenario, shipped_seeds
from wavetank.scenarios.shrink import shrink_scenario, simpler_recipes
from wavetank.stateful.setup import Setup, starting_with
from wavetank.strategies.definitions import generated_clusters
from wavetank.support.errors import BadInput
from wavetank.variants.restrictions import Restrictions

SEEDS_PER_RUN = 8
"""Number of seeds that one run checks with the built-in invariants before it continues from one.

Playing a seed costs much less than the rest of a run does.
"""

STARTS_KEPT = 16
"""Number of recent starts that are cached. Hypothesis repeats the first draws of recent runs."""

Draw = Callable[[st.SearchStrategy[Any]], Any]


@frozen(eq=False)
class Start:
    """Where one run begins.

    - ``recipe``: the recipe of its cluster, if it has one.
    - ``opening``: the actions to take first.
    - ``is_failing``: the opening is known to fail, so the built-in rules add nothing to it.
    """

    setup: Setup
    recipe: Recipe | None = None
    opening: tuple[Action, ...] = ()
    is_failing: bool = False


class GeneratedStarts:
    """Draws the starts of one test. ``clusters`` is the user's own strategy, or None."""

    def __init__(
        self, base: Setup, restrictions: Restrictions, clusters: st.SearchStrategy[Any] | None
    ) -> None:
        self._base, self._restrictions, self._clusters = base, restrictions, clusters
        self._layer = base.start.layer
        self._has_scripts = self._layer.config is KubeConfig
        self._passed: set[Scenario] = set()
        self._from_seeds = lru_cache(STARTS_KEPT)(self._start_from_seeds)

    def draw(self, draw: Draw) -> Start:
        """Draw a start. A cluster that cannot meet the machine's options is rejected."""
        seeds = shipped_seeds() if self._has_scripts and self._clusters is None else ()
        if seeds and draw(st.integers(0, 3)):
            group = st.integers(0, (len(seeds) - 1) // SEEDS_PER_RUN)
            first = SEEDS_PER_RUN * min(draw(group), draw(group))  # the best seeds come first
            chosen = seeds[first : first + SEEDS_PER_RUN]
            start = self._from_seeds(chosen, draw(st.sampled_from(chosen)), draw(st.booleans()))
        else:
            start = self._start_from_phrases(self._draw_cluster(draw), draw(st.integers(0, 0xFFFF)))
        if start is None:
            reject()
        return start

    def resume(self, config: Any) -> Start:
        """Return the start of a saved trace, which has its own cluster."""
        return Start(starting_with(self._base, config))

    def simpler(self, start: Start, *, removes_objects: bool) -> Iterator[tuple[str, Start]]:
        """Yield starts whose cluster has one choice or object less, each with a name for that."""
        for name, recipe in simpler_recipes(start.recipe or {}):
            if setup := self._setup_of(build_cluster(recipe).config):
                yield name, Start(setup, recipe)
        config = start.setup.start.config
        cluster = getattr(config, "kube", config)
        for part in ("edits", "objects", "nodes") if removes_objects else ():
            items = getattr(cluster, part)
            for at in reversed(range(len(items))):
                smaller = evolve(cluster, **{part: items[:at] + items[at + 1 :]})
                if smaller.nodes and (setup := self._setup_of(smaller)):
                    yield f"{part} {at} {items[at].metadata.name}", Start(setup)

    def _draw_cluster(self, draw: Draw) -> Cluster:
        if self._clusters is None:
            cluster: Cluster = draw(generated_clusters())
            return cluster
        config = draw(self._clusters)
        if not isinstance(config, KubeConfig):
            raise BadInput(
                f"clusters: expected a strategy for KubeConfig, which drew {config!r:.60}"
            )
        return Cluster(config, {})

    def _adapt(self, cluster: KubeConfig) -> Any:
        """Return the model's configuration for a cluster under the machine's options, or None."""
        config = cluster if self._has_scripts else evolve(self._layer.config(), kube=cluster)
        try:
            return self._restrictions.apply(self._layer, config)
        except (BadInput, ValueError):  # it does not converge, or an object is invalid
            return None

    def _setup_of(self, cluster: KubeConfig) -> Setup | None:
        config = self._adapt(cluster)
        try:
            return None if config is None else starting_with(self._base, config)
        except ValueError:  # the API server rejects one of the objects
            return None

    def _opened(self, cluster: Cluster, play: Callable[[Player], None]) -> Start | None:
        setup = self._setup_of(cluster.config)
        if setup is None or not self._has_scripts:
            return None if setup is None else Start(setup, cluster.recipe)
        player = Player(Run(self._layer, setup.start.config, setup.unchecked), cluster)
        play(player)
        return Start(setup, cluster.recipe, tuple(player.run.actions))

    def _start_from_phrases(self, cluster: Cluster, seed: int) -> Start | None:
        def play(player: Player) -> None:
            random = Random(seed)
            player.play("settle" if seed % 4 else "work 0")
            for _ in range(seed % 4):
                PhraseWriter(player, random, Counter()).play_phrase()

        return self._opened(cluster, play)

    def _start_from_seeds(
        self, seeds: tuple[Scenario, ...], chosen: Scenario, stops_halfway: bool
    ) -> Start | None:
        """Return the start of the first seed that fails, or else that of ``chosen``."""
        search = ScenarioSearch(self._base.start.checker, Random(0), adapt=self._adapt)
        for seed in (each for each in seeds if each not in self._passed):
            outcome = search.play(seed)
            if outcome is not None and outcome.run.findings:
                run = shrink_scenario(outcome, self._adapt)
                return Start(starting_with(self._base, run.config), None, tuple(run.actions), True)
            self._passed.add(seed)

        def play(player: Player) -> None:
            for command in chosen.script[
                : (len(chosen.script) + 1) // 2 if stops_halfway else None
            ]:
                player.play(command)

        return self._opened(build_cluster(chosen.recipe), play)
