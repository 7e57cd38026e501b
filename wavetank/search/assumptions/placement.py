"""The worst placements of pods that the hard constraints allow, as start configurations.

A search costs a pass for each, so one is returned only if it adds something. In the first four
kinds the scheduler packs, so the filters decide what is legal, and later pods are packed too.

1. Greedy packing, from one node of each class. It counts if losing that node or its zone loses pods
   that are together nowhere in the default placement, nor in an earlier one.
2. A solver's plan, for the workloads that greedy packing leaves less concentrated than they can be.
3. Greedy packing that adds nothing at the start, but would after a rollout or a scale-up.
4. Packing from the last node of a zone that can be lost, because its nodes are evicted in turn.
5. What earlier rollouts and drains leave (``placement_history.py``).
6. Small pods in the last room that a large one could move to.
7. If the faults allow it, plans that put pods on spot nodes, or beside one that can exhaust a node.

Each candidate is run until it settles. One that does worse than the default there is dropped.

Greedy packing fills one node, then the rest of its zone, and then the other nodes in order. It is
labelled ``packed on node n1``, or ``packed in zone zone-a`` if it only concentrates pods in the
zone. Kinds 3 and 4 are ``scheduled by preference on node n1``. In the label of a solver's plan,
``and 2 more`` counts the other workloads that it packs.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from difflib import get_close_matches
from functools import cache, reduce
from itertools import islice, product
from operator import or_
from typing import Any

from attrs import field, frozen

from wavetank.core.variants.convergence import MAX_IDLE_ROUNDS, MAX_ROUNDS, pending_work
from wavetank.core.variants.restrictions import allowed_scales, cluster_config, with_cluster_config
from wavetank.core.variants.warm_ups import WarmUps
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.invariants.feasibility.grouping import is_tied_to_node
from wavetank.model.api.meta import controller_of
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.memory_exhaustion import EXHAUST_MEMORY
from wavetank.model.cluster.node_operation import RECLAIM_SPOT_NODES
from wavetank.model.cluster.spot_nodes import spot_node_names
from wavetank.model.fault_impact import may_stop
from wavetank.model.interface import Model
from wavetank.model.kubelet.oom_killer import highest_memory_use
from wavetank.model.scheduler.config import PlannedPods
from wavetank.model.scheduler.snapshot import pod_requests
from wavetank.search.assumptions.drawn_placement import is_drawn, label_of, places_of
from wavetank.search.assumptions.layouts import NODE, SPOT, ZONE, Domain, Layout, layout_of
from wavetank.search.assumptions.packing_problem import Goals, PackingProblem
from wavetank.search.assumptions.packing_scheduler import with_packing
from wavetank.search.assumptions.placement_history import HistorySearch
from wavetank.search.assumptions.placement_text import HISTORY, explain_packing
from wavetank.search.assumptions.pod_moves import PodMoves

MAX_CLASSES = 4
"""The number of classes of nodes, and of zones, that are tried. The largest come first."""

MAX_NEIGHBOUR_PLANS = 12
"""The most placements that only put a workload beside a pod that may exhaust its node."""

_PACKS_LATER, _BESIDE = "scheduled by preference", " beside "


@frozen
class Placement:
    """A start configuration with another placement than the scheduler's own.

    - ``config``: the configuration, of the same type as the given one.
    - ``label``: a short description that no other has, such as ``packed on node n1``.
    """

    config: Any = field(repr=False)
    label: str
    _targets: tuple[Domain, ...] = field(repr=False)
    _given_pods: frozenset[str] = field(repr=False)
    _history: str = field(default="", repr=False)

    @property
    def is_left_by_history(self) -> bool:
        """Whether earlier rollouts or drains leave it, in spite of a hard spread."""
        return bool(self._history and self._targets)

    def explain(self, state: Any) -> str:
        """Return which pods are together in this state, and how a real cluster gets there.

        Each sentence is on its own line. Pass the state before the fault, if it moves the pods.
        """
        if not self._targets:
            return self._history
        plane = control_plane_of(state)
        return explain_packing(plane, self._targets, self._given_pods, self._history)


def on_larger_nodes(config: Any) -> Placement:
    """Return the scheduler's own placement in a configuration whose nodes were enlarged."""
    reason = "The size of generated nodes is a guess, and these have room for all replicas."
    return Placement(config, "on larger nodes", (), frozenset(), reason)


@frozen
class WorstPlacements:
    """The ``placements`` that were found, and the ``gaps``: the limits that their search reached.

    ``moves`` leads to any other placement of ``config``. It is None if there is only one, or for
    the reason in ``fixed_because``. ``beside`` plans a placement with a label ``A beside B``.
    """

    placements: tuple[Placement, ...] = ()
    gaps: tuple[str, ...] = ()
    moves: PodMoves | None = field(default=None, eq=False, repr=False)
    config: Any = field(default=None, repr=False)
    fixed_because: str = ""
    beside: Callable[[str], Placement | None] | None = field(default=None, eq=False, repr=False)

    def named(self, label: str) -> Placement | None:
        """Return the placement with a stored label, or None for the scheduler's own.

        The manifests may have changed. A drawn placement must still be legal, and the most similar
        label replaces any other.
        """
        if is_drawn(label):
            if self.moves is None or (places := places_of(self.moves, label)) is None:
                return None
            config = self.moves.config_with(self.config, places)
            return Placement(config, label, (), frozenset(), f"Pods were {label}.\n{HISTORY}")
        if _BESIDE in label and self.beside and (placement := self.beside(label)):
            return placement
        known = {each.label: each for each in self.placements}
        # Stored labels also say "packed" for a scheduler that packs only later.
        known = {name.replace(_PACKS_LATER, "packed"): each for name, each in known.items()} | known
        return next((known[each] for each in get_close_matches(label, known, 1, 0)), None)


def worst_placements(
    model: Model[Any], config: Any, warm_ups: WarmUps | None = None
) -> WorstPlacements:
    """Return the placements to try besides the default one; none if the model has no cluster.

    If ``config`` starts converged, so does each placement, with a longer warm-up where needed.
    """
    cluster = cluster_config(config)
    if cluster is None:
        return WorstPlacements()
    states = (warm_ups or WarmUps(model)).states(with_cluster_config(config, warm_up=0))
    start = next(states)
    if len(control_plane_of(start).objects("Node")) < 2:
        return WorstPlacements()
    search = _Search(model, config, cluster, start, states)
    placements, gaps = search.placements(), tuple(search.gaps())
    beside = cache(search.placement_beside) if cluster.faults.get(EXHAUST_MEMORY) else None
    return WorstPlacements(placements, gaps, search.moves, config, search.fixed_because, beside)


@frozen
class _Settled:
    """A cluster without faults after ``rounds`` fair rounds, when it converged or stalled."""

    plane: ControlPlane
    rounds: int
    is_converged: bool


def _settle(after_rounds: Iterator[Any]) -> _Settled:
    """Take fair rounds as ``rounds_to_converge`` does, but return the state, converged or not."""
    previous, idle, rounds = None, 0, 0
    while rounds < MAX_ROUNDS:
        state, rounds = next(after_rounds), rounds + 1
        pending = pending_work(state)
        previous, idle = pending, idle + 1 if pending == previous else 0
        if idle >= (MAX_IDLE_ROUNDS if pending else 1):
            break
    return _Settled(control_plane_of(state), rounds, not previous)


def _unscheduled(plane: ControlPlane) -> Counter[str]:
    """Return the number of pending pods by workload. The key "" has those of DaemonSets."""
    pending = Counter({name: by_node[""] for name, by_node in layout_of(plane).items()})
    pending[""] = sum(is_tied_to_node(p) and not p.spec.node_name for p in plane.objects(Pod))
    return pending


class _Search:
    """The search for placements, which remembers what the accepted ones already cover.

    - ``together``: by level, the contents of each domain in those placements.
    - ``peak``: by level and workload, the most pods in one domain.
    """

    def __init__(
        self,
        model: Model[Any],
        config: Any,
        cluster: KubeConfig,
        start: Any,
        after_rounds: Iterator[Any],
    ) -> None:
        self.model, self.config, self.cluster = model, config, cluster
        plane = control_plane_of(start)
        self.given = frozenset(p.metadata.uid for p in plane.objects(Pod) if p.spec.node_name)
        # An imported cluster at rest schedules nothing, so its candidates need not run.
        self.is_at_rest = cluster.is_imported and not pending_work(start)
        self.default = _Settled(plane, 0, True) if self.is_at_rest else _settle(after_rounds)
        self.problem = PackingProblem(plane, self.default.plane)
        self.distinct, self.has_dropped = self.problem.distinct_domains(), False
        self.classes = {
            level: [each for each in self.distinct if each.level == level][:MAX_CLASSES]
            for level in (NODE, ZONE)
        }
        self.together: dict[str, list[Counter[str]]] = {NODE: [], ZONE: []}
        self.peak: Counter[tuple[str, str]] = Counter()
        self.found: list[tuple[Placement, Layout]] = []
        self._cover(layout_of(self.default.plane))
        self.fixed_because, self.history_gaps = "", list[str]()
        if cluster.is_imported or any(map(controller_of, cluster.running or ())):
            self.fixed_because = "the pods of a dump stay on their nodes"
        elif not self.default.is_converged or cluster.warm_up < self.default.rounds:
            self.fixed_because = "runs do not start converged"
        self.moves = None if self.fixed_because else PodMoves(self.default.plane)

    def placements(self) -> tuple[Placement, ...]:
        accepted, unused = [], []
        for node in self.classes[NODE]:
            targets = [each for each in self.problem.domains if node.name in each.nodes]
            if (candidate := self._run(node)) is None:
                continue
            config, layout = candidate
            if gains := self._gains(targets, layout):
                self._accept(config, _describe(gains), gains, layout)
                accepted.append(targets)
            else:
                unused.append((config, targets))
        for level in (NODE, ZONE):
            self._add_planned(level)
        self._drop_redundant()
        # What the accepted ones pack later is counted first, so that no other repeats it.
        for targets in accepted if unused else ():
            self._cover_later(targets)
        for config, targets in unused:
            if gains := self._cover_later(targets):
                self._accept(config, _describe(gains, _PACKS_LATER), gains, {})
        if may_stop(self.model.rules, self.cluster.faults, "zone"):
            self._add_last_of_zones()
        if self.moves is not None and self.moves.spread:
            self._add_histories(self.moves)
        if self.moves is not None:
            self._add_crowded(self.moves)
        if self.cluster.faults.get(RECLAIM_SPOT_NODES):
            self._add_on_spot_nodes()
        if self.cluster.faults.get(EXHAUST_MEMORY):
            self._add_beside_growing_pods()
        return tuple(placement for placement, _ in self.found)

    def gaps(self) -> Iterator[str]:
        """Yield the limits that the search has reached."""
        yield from self.history_gaps
        if self.problem.was_undecided:
            yield "the solver reached its work limit"
        for level, tried in self.classes.items():
            if (count := sum(each.level == level for each in self.distinct)) > len(tried):
                yield f"only the {len(tried)} largest of {count} kinds of {level} were tried"
        if self.has_dropped and not self.found:
            yield "packing kept other pods from starting"

    def _run(
        self, first: Domain, planned: tuple[PlannedPods, ...] = ()
    ) -> tuple[Any, Layout] | None:
        """Return a packing configuration and its layout; None if its pods fail to start."""
        nodes = self.problem.nodes
        node = next(each for each in nodes if each.metadata.name == first.nodes[0])
        return self._started(with_packing(self.config, node, nodes, planned))

    def _started(self, config: Any) -> tuple[Any, Layout] | None:
        default = self.default
        if self.is_at_rest:
            return config, layout_of(default.plane)
        states = WarmUps(self.model).states(with_cluster_config(config, warm_up=0))
        packed = _settle(islice(states, 1, None))
        is_stuck = default.is_converged and not packed.is_converged
        if is_stuck or _unscheduled(packed.plane) - _unscheduled(default.plane):
            self.has_dropped = True
            return None
        if default.is_converged and default.rounds <= self.cluster.warm_up < packed.rounds:
            config = with_cluster_config(config, warm_up=packed.rounds)
        return config, layout_of(packed.plane)

    def _add_last_of_zones(self) -> None:
        """The nodes of a lost zone are tainted one by one, so the last is latest."""
        nodes = {each.metadata.name: each for each in self.problem.nodes}
        for zone in (each for each in self.classes[ZONE] if len(each.nodes) > 1):
            last = max(zone.nodes)
            if any(by_node[last] for _, layout in self.found for by_node in layout.values()):
                continue
            ranked = [nodes[name] for name in sorted(nodes, reverse=True)]
            if candidate := self._started(with_packing(self.config, nodes[last], ranked)):
                target = Domain(NODE, last, (last,))
                label = f"{_PACKS_LATER} {target}, the last of zone {zone.name}"
                self._accept(candidate[0], label, [target], candidate[1])

    def _add_histories(self, moves: PodMoves) -> None:
        search = HistorySearch(moves, self._layouts())
        for history in search.worst():
            config = moves.config_with(self.config, history.places)
            config, layout = self._started(config) or (config, {})
            if all(layout.get(name) == Counter(history.places[name]) for name in moves.spread):
                self._accept(config, history.label, self.problem.domains, layout, history.explain())
            else:
                self.history_gaps.append(f"the cluster does not start with pods {history.label}")
        self.history_gaps += search.gaps

    def _add_crowded(self, moves: PodMoves) -> None:
        for name in moves.largest_first()[:MAX_CLASSES]:
            places = moves.without_room_for(name)
            if places and (candidate := self._started(moves.config_with(self.config, places))):
                label = f"in the room that {name} needs if a node is lost"
                if all(candidate[1] != layout for _, layout in self.found):
                    history = f"Other pods are {label}: they were {label_of(moves, places)}."
                    self._accept(candidate[0], label, (), candidate[1], f"{history}\n{HISTORY}")
                return

    def _layouts(self) -> list[Layout]:
        return [layout_of(self.default.plane), *(layout for _, layout in self.found)]

    def _add_on_spot_nodes(self) -> None:
        spot = Domain(SPOT, "", spot_node_names(self.problem.nodes))
        most = {}
        for name in self.problem.movable if spot.nodes else ():
            counts = range(self.problem.upper_bound(name, spot), self._most_in(spot, name), -1)
            if count := next((n for n in counts if self.problem.solve({name: (spot, n)})), 0):
                most[name] = spot, count
        # One plan serves all workloads if they fit together.
        for goals in (most, *({name: goal} for name, goal in most.items())):
            if any(self._most_in(spot, name) < count for name, (_, count) in goals.items()):
                self._add_plan(goals, f"packed {spot}")

    def _most_in(self, domain: Domain, workload: str) -> int:
        return max(domain.count(each.get(workload, {})) for each in self._layouts())

    def _growing_workloads(self) -> list[str]:
        """Return the workloads that may exhaust a node, those with the highest limit first."""
        problem, plane = self.problem, self.default.plane
        smallest = min(each.status.allocatable.get("memory", 0) for each in problem.nodes)
        requested = sum(pod_requests(each).get("memory", 0) for each in plane.objects(Pod))
        # A limit up to this fits even if all pods share the smallest node.
        harmless = 0 if self.cluster.behaviours else smallest - requested
        limits = {name: highest_memory_use(e.pods[0].spec) for name, e in problem.workloads.items()}
        growing = (name for name, limit in limits.items() if limit > max(harmless, 0))
        return sorted(growing, key=limits.__getitem__, reverse=True)

    def _add_beside_growing_pods(self) -> None:
        most = len(self.found) + MAX_NEIGHBOUR_PLANS
        for other, name in product(self._growing_workloads(), self.problem.workloads):
            if len(self.found) == most:
                self.history_gaps.append("not every pod was put beside each that may exhaust it")
                return
            if name != other:
                self._add_beside(name, other, self.together[NODE])

    def _add_beside(self, name: str, other: str, covered: list[Counter[str]]) -> None:
        """Put as many pods of a workload as possible beside a pod of the ``other``."""
        problem = self.problem
        fixed = [each for each in (name, other) if each not in problem.movable]
        nodes = [e for e in problem.domains if e.level == NODE] if fixed else self.classes[NODE]
        for count in range(max(self.peak[NODE, name], 1), 0, -1):
            wanted = Counter({other: 1, name: count})
            if any(wanted <= each for each in covered):
                return
            for node in nodes:
                goals = {each: (node, n) for each, n in wanted.items() if each not in fixed}
                is_there = all(self._most_in(node, each) >= wanted[each] for each in fixed)
                if goals and is_there and self._add_plan(goals, f"{name}{_BESIDE}{other}"):
                    return

    def placement_beside(self, label: str) -> Placement | None:
        """Return the placement ``A beside B``, which a slice may have had, or None."""
        name, _, other = label.partition(_BESIDE)
        is_new = all(each.label != label for each, _ in self.found)
        if is_new and {name, other} <= self.problem.workloads.keys():
            self._add_beside(name, other, [])
        return next((each for each, _ in self.found if each.label == label), None)

    def _add_plan(self, goals: Goals, label: str) -> bool:
        """Add a placement that reaches the goals. Return whether the solver found a plan."""
        if (plan := self.problem.solve(goals)) is None:
            return False
        first, _ = next(iter(goals.values()))
        config, layout = self._run(first, self.problem.planned_pods(plan)) or (None, {})
        if all(domain.count(layout.get(name, {})) >= n for name, (domain, n) in goals.items()):
            self._accept(config, label, [first], layout)
        elif len(goals) == 1 or first.level == NODE:
            self.history_gaps.append(f"the cluster does not start with pods {label}")
        return True

    def _accept(
        self, config: Any, label: str, targets: Iterable[Domain], layout: Layout, history: str = ""
    ) -> None:
        if repeats := sum(each.label.partition(" (")[0] == label for each, _ in self.found):
            label += f" ({repeats + 1})"
        placement = Placement(config, label, tuple(dict.fromkeys(targets)), self.given, history)
        self.found.append((placement, layout))
        self._cover(layout)

    def _cover(self, layout: Layout) -> None:
        for level in (NODE, ZONE):
            for contents in self._contents([layout], level):
                self.together[level].append(contents)
                for name, count in contents.items():
                    self.peak[level, name] = max(self.peak[level, name], count)

    def _drop_redundant(self) -> None:
        """Drop each placement that the later ones have made unnecessary."""
        for entry in list(self.found):
            placement, layout = entry
            others = [layout_of(self.default.plane), *(e[1] for e in self.found if e is not entry)]
            has_own_contents = any(
                not any(each.contents(layout) <= c for c in self._contents(others, each.level))
                for each in placement._targets
            )
            has_own_peak = any(
                reduce(or_, self._contents([layout], level))
                - reduce(or_, self._contents(others, level))
                for level in (NODE, ZONE)
            )
            if not has_own_contents and not has_own_peak:
                self.found.remove(entry)

    def _contents(self, layouts: Iterable[Layout], level: str) -> list[Counter[str]]:
        """Return the contents of each domain. What one node holds is also lost with its zone."""
        domains = [each for each in self.problem.domains if each.level in (NODE, level)]
        return [each.contents(layout) for layout in layouts for each in domains]

    def _gains(self, targets: list[Domain], layout: Layout) -> list[Domain]:
        """Return those of a node and its zone whose contents no covered domain includes."""
        on_node = targets[0].contents(layout)
        return [
            each
            for each in targets
            if (contents := each.contents(layout))
            if each.level == NODE or contents != on_node
            if not any(contents <= known for known in self.together[each.level])
        ]

    def _cover_later(self, targets: list[Domain]) -> list[Domain]:
        """Return the targets where new pods could exceed a workload's peak, and raise the peaks."""
        gains, replicas = [], self._later_replicas()
        for domain in targets:
            wanted = {name: n for name, n in replicas.items() if n > self.peak[domain.level, name]}
            counts = dict(self.problem.later_counts(domain, wanted)) if wanted else {}
            if any(n > max(1, self.peak[domain.level, name]) for name, n in counts.items()):
                gains.append(domain)
            for level in (domain.level, ZONE):
                self.peak |= Counter({(level, name): n for name, n in counts.items()})
        return gains

    def _later_replicas(self) -> dict[str, int]:
        """Return each workload's replicas, counting a single one as two if it may be scaled up."""
        users_scale = max(allowed_scales(self.cluster), default=0) > 1
        autoscaled = {
            (each.metadata.namespace, each.spec.scale_target_ref.name)
            for each in self.default.plane.objects("HorizontalPodAutoscaler")
            if each.spec.max_replicas > 1
        }
        return {
            name: max(
                len(each.pods), 1 + (users_scale or (meta.namespace, meta.name) in autoscaled)
            )
            for name, each in self.problem.workloads.items()
            if each.owner is not None and each.owner.kind not in ("Job", "CronJob")
            for meta in (each.owner.metadata,)
        }

    def _add_planned(self, level: str) -> None:
        """Add plans for the workloads below their maximum, as many in each as fit together."""
        short = dict(self._shortfalls(level))
        while short:
            goals = self._combined(short, level)
            self._try_plan(goals)
            # Pods may be scheduled in an order that defeats a joint plan.
            for name, goal in goals.items() if len(goals) > 1 else ():
                if self.peak[level, name] < goal[1]:
                    self._try_plan({name: short[name]})
            short = {
                name: goal
                for name, goal in short.items()
                if name not in goals and self.peak[level, name] < goal[1]
            }

    def _shortfalls(self, level: str) -> Iterator[tuple[str, tuple[Domain, int]]]:
        """Yield each workload that one domain can hold more of, with the best domain and count."""
        for name in self.problem.movable:
            best, most = None, max(1, self.peak[level, name])
            for domain in (
                self.classes[level] if most < len(self.problem.workloads[name].pods) else ()
            ):
                # A count that fails rules out all higher ones, and most fail at once.
                bound = self.problem.upper_bound(name, domain)
                while most < bound and (layout := self.problem.solve({name: (domain, most + 1)})):
                    best, most = domain, domain.count(layout[name])
            if best is not None:
                yield name, (best, most)

    def _combined(self, short: Goals, level: str) -> Goals:
        """Return the first goal and those that fit with it, each in any domain of the level."""
        first, *others = short
        goals = {first: short[first]}
        for name in others:
            best, count = short[name]
            used = Counter(domain for domain, _ in goals.values())
            domains = [best, *(e for e in self.problem.domains if e.level == level and e != best)]
            for domain in sorted(domains, key=used.__getitem__)[:MAX_CLASSES]:
                if self.problem.solve(goals | {name: (domain, count)}):
                    goals[name] = domain, count
                    break
        return goals

    def _try_plan(self, goals: Goals) -> None:
        plan = self.problem.solve(goals)
        first, _ = next(iter(goals.values()))
        if plan is None or not (candidate := self._run(first, self.problem.planned_pods(plan))):
            return
        config, layout = candidate
        reached = {
            name: domain
            for name, (domain, _) in goals.items()
            if domain.count(layout.get(name, {})) > self.peak[domain.level, name]
        }
        if reached:
            (name, domain), *others = reached.items()
            label = f"{name} packed {domain}"
            if others:
                label += f", and {len(others)} more"
            self._accept(config, label, reached.values(), layout)


def _describe(targets: Iterable[Domain], verb: str = "packed") -> str:
    return f"{verb} {' and '.join(map(str, targets))}"
