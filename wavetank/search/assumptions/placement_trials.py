"""Runs a cluster under a candidate placement until it settles, and compares it with the default."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from itertools import islice
from typing import Any, NamedTuple

from wavetank.core.variants.convergence import MAX_IDLE_ROUNDS, MAX_ROUNDS, pending_work
from wavetank.core.variants.restrictions import with_cluster_config
from wavetank.core.variants.warm_ups import WarmUps
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.invariants.feasibility.grouping import is_tied_to_node
from wavetank.model.api.meta import controller_of
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.interface import Model
from wavetank.model.scheduler.config import PlannedPods
from wavetank.search.assumptions.layouts import Domain, Layout, layout_of
from wavetank.search.assumptions.packing_problem import PackingProblem
from wavetank.search.assumptions.packing_scheduler import with_packing

MAX_CLASSES = 4
"""The number of classes of nodes, and of zones, that are tried. The largest come first."""


class Candidate(NamedTuple):
    """A ``config`` under which the cluster starts, and the ``layout`` in which its pods settle."""

    config: Any
    layout: Layout


class Settled(NamedTuple):
    """A cluster without faults after ``rounds`` fair rounds, when it converged or stalled."""

    plane: ControlPlane
    rounds: int
    is_converged: bool


class PlacementTrials:
    """Tries other placements of the ``cluster`` in ``config``.

    ``start`` is its first state, and ``after_rounds`` yields the state after each fair round.

    - ``default``: the cluster as the scheduler itself places it.
    - ``problem``: answers what the hard constraints allow.
    - ``has_rejected``: whether a candidate has kept pods from starting.
    """

    def __init__(
        self,
        model: Model[Any],
        config: Any,
        cluster: KubeConfig,
        start: Any,
        after_rounds: Iterator[Any],
    ) -> None:
        self.model = model
        self.config = config
        self.cluster = cluster
        plane = control_plane_of(start)
        # A converged imported cluster schedules nothing, so its candidates need not run.
        self._is_at_rest = cluster.is_imported and not pending_work(start)
        self.default = Settled(plane, 0, True) if self._is_at_rest else _settle(after_rounds)
        self.problem = PackingProblem(plane, self.default.plane)
        self._distinct_domains = self.problem.distinct_domains()
        self.has_rejected = False

    def classes(self, level: str) -> list[Domain]:
        """Return one node or zone of each class of equivalent ones, the largest first."""
        return [each for each in self._distinct_domains if each.level == level]

    def largest_classes(self, level: str) -> list[Domain]:
        """Return the :meth:`classes` that are tried, which are the largest."""
        return self.classes(level)[:MAX_CLASSES]

    def why_pods_cannot_move(self) -> str:
        """Return why a run cannot start with pods moved to other nodes, or "" if it can."""
        cluster = self.cluster
        if cluster.is_imported or any(map(controller_of, cluster.running or ())):
            return "the pods of a dump stay on their nodes"
        if not self.default.is_converged or cluster.warm_up < self.default.rounds:
            return "runs do not start converged"
        return ""

    def pack(self, first: Domain, planned: tuple[PlannedPods, ...] = ()) -> Candidate | None:
        """Run a scheduler that fills the domain ``first``, and follows the plan, if any."""
        nodes = self.problem.nodes
        node = next(each for each in nodes if each.metadata.name == first.nodes[0])
        return self.run(with_packing(self.config, node, nodes, planned))

    def run(self, config: Any) -> Candidate | None:
        """Return where the pods settle, or None if fewer of them start than by default."""
        default = self.default
        if self._is_at_rest:
            return Candidate(config, layout_of(default.plane))
        states = WarmUps(self.model).states(with_cluster_config(config, warm_up=0))
        settled = _settle(islice(states, 1, None))
        is_stuck = default.is_converged and not settled.is_converged
        if is_stuck or _unscheduled(settled.plane) - _unscheduled(default.plane):
            self.has_rejected = True
            return None
        if default.is_converged and default.rounds <= self.cluster.warm_up < settled.rounds:
            config = with_cluster_config(config, warm_up=settled.rounds)
        return Candidate(config, layout_of(settled.plane))


def _settle(after_rounds: Iterator[Any]) -> Settled:
    """Take fair rounds as ``rounds_to_converge`` does, but return the state, converged or not."""
    previous = None
    rounds = idle_rounds = 0
    for state in islice(after_rounds, MAX_ROUNDS):
        rounds += 1
        pending = pending_work(state)
        idle_rounds = idle_rounds + 1 if pending == previous else 0
        previous = pending
        if idle_rounds >= (MAX_IDLE_ROUNDS if pending else 1):
            break
    return Settled(control_plane_of(state), rounds, not pending)


def _unscheduled(plane: ControlPlane) -> Counter[str]:
    """Return the number of pending pods by workload. The key "" has those of DaemonSets."""
    pending = Counter({name: by_node[""] for name, by_node in layout_of(plane).items()})
    pending[""] = sum(is_tied_to_node(p) and not p.spec.node_name for p in plane.objects(Pod))
    return pending
