"""Counts the runs of a test, their steps and disturbances, and the targets that they reach."""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable
from typing import Any

from attrs import define, field

from wavetank.core.proofs.refinement import RefinementCoverage, count_run_coverage
from wavetank.core.runs.run import Run
from wavetank.core.variants.restrictions import OPERATION_NAMES, cluster_config
from wavetank.invariants.invariant import is_user_declared
from wavetank.model.cluster.node_pool import ReplaceNode, UpgradeNodes
from wavetank.model.fault_impact import impact_of
from wavetank.model.faults import fault_rule_label


@define
class RunCounts:
    """What the model has done in the runs of one test.

    - ``runs``: the distinct random runs.
    - ``drawn_runs``: those for which Hypothesis has drawn durations or a placement.
    - ``scenarios``: the scenarios that were screened between the runs.
    - ``has_walked``: whether the test has taken a random walk.
    - ``steps``: the actions of all those and of the timelines, without a run's recovery phase.
    - ``faults``, ``operations``: how often each fault and each user operation has happened.
    - ``untolerated``: those of the faults after which Kubernetes guarantees nothing.
    - ``boot_seconds``: the times after which replacement nodes have joined.
    - ``targets``, ``reached``: the coverage targets that are possible, and those reached.
    - ``refinement``: the runs that refinement checks covered, and those they did not.
    """

    runs: int = 0
    drawn_runs: int = 0
    scenarios: int = 0
    has_walked: bool = False
    steps: int = 0
    faults: Counter[str] = field(factory=Counter)
    operations: Counter[str] = field(factory=Counter)
    untolerated: set[str] = field(factory=set)
    boot_seconds: set[int] = field(factory=set)
    targets: set[str] = field(factory=set)
    reached: set[str] = field(factory=set)
    refinement: RefinementCoverage = field(factory=Counter)
    _scripts: set[int] = field(factory=set)

    def add_run(
        self, start: Run[Any], run: Run[Any], steps: int | None, is_drawn: bool, script: Hashable
    ) -> None:
        """Add a random run, of which the first ``steps`` actions count (None: all)."""
        if hash(script) in self._scripts:
            return
        self._scripts.add(hash(script))
        self.runs += 1
        self.drawn_runs += is_drawn
        self.steps += (len(run.actions) if steps is None else steps) - len(start.actions)
        self._add_coverage(start, run)

    def add_scenario(self, run: Run[Any]) -> None:
        """Add the run of a screened scenario."""
        self.scenarios += 1
        self.steps += len(run.actions) - run.inherited
        self._add_coverage(Run(run.model, run.config, run.checker), run)

    def add_walk(self, run: Run[Any], *, has_own_config: bool) -> None:
        """Add a run of a random walk. Only the test's own configurations count for coverage."""
        self.has_walked = True
        self.steps += len(run.actions) - run.inherited
        if has_own_config:
            self._add_coverage(Run(run.model, run.config, run.checker), run)

    def add_timeline(self, start: Run[Any], run: Run[Any], skipped: int) -> None:
        """Add a timeline, which has ``skipped`` its steps after a state that was explored."""
        self.steps += len(run.actions) - len(start.actions) + skipped
        self._add_coverage(start, run, only_own=run.checker is not start.checker)

    def add_disturbances(self, run: Run[Any]) -> None:
        """Add the faults and the user operations of a run."""
        kinds = Counter(map(type, run.actions))
        has_users = cluster_config(run.config) is not None
        if ReplaceNode in kinds or UpgradeNodes in kinds:
            boots = (each for each in run.actions if isinstance(each, ReplaceNode | UpgradeNodes))
            self.boot_seconds.update(each.boot_seconds for each in boots)
        for row in run.model.rules:
            if row.action in kinds and row.fault:
                label = fault_rule_label(row.name, row.fault)
                self.faults[label] += kinds[row.action]
                if not impact_of(row.action).is_tolerated:
                    self.untolerated.add(label)
            elif row.action in kinds and has_users and row.name in OPERATION_NAMES:
                self.operations[OPERATION_NAMES[row.name]] += kinds[row.action]

    def add_worker(self, other: RunCounts) -> None:
        """Add the runs that were counted elsewhere, as by a worker."""
        self.runs += other.runs
        self.drawn_runs += other.drawn_runs
        self.steps += other.steps
        self.faults.update(other.faults)
        self.untolerated |= other.untolerated
        self.operations.update(other.operations)
        self.boot_seconds |= other.boot_seconds
        self.targets |= other.targets
        self.reached |= other.reached
        self.refinement.update(other.refinement)

    def _add_coverage(self, start: Run[Any], run: Run[Any], *, only_own: bool = False) -> None:
        count_run_coverage(run.readings.ghosts, self.refinement)
        possible = start.readings.unreached
        self.targets |= {each.name for each in possible}
        if only_own:
            possible = tuple(filter(is_user_declared, possible))
        self.reached |= {each.name for each in possible if each not in run.readings.unreached}
        self.add_disturbances(run)
