"""Placements that concentrate each workload on one node or in one zone.

The scheduler packs in all of them, so its filters decide what is legal, and later pods are packed
too. Greedy packing fills one node, then the rest of its zone, and then the other nodes in order.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from wavetank.core.variants.restrictions import allowed_scales
from wavetank.search.assumptions.found_placements import FoundPlacements
from wavetank.search.assumptions.layouts import NODE, ZONE, Domain, Layout
from wavetank.search.assumptions.packing_problem import Goals
from wavetank.search.assumptions.packing_scheduler import with_packing
from wavetank.search.assumptions.placement_trials import MAX_CLASSES, Candidate, PlacementTrials


def add_packed(trials: PlacementTrials, found: FoundPlacements) -> None:
    """Pack greedily from one node of each class, and add plans where that falls short.

    A greedy placement counts if losing that node or its zone loses pods that no earlier placement
    has together. Its label is ``packed on node n1``, or ``packed in zone zone-a``.
    """
    accepted_domains = []
    unused = []
    for node in trials.largest_classes(NODE):
        if (candidate := trials.pack(node)) is None:
            continue
        domains = [each for each in trials.problem.domains if node.name in each.nodes]
        if targets := _with_new_contents(found, domains, candidate.layout):
            found.add(candidate, f"packed {_describe(targets)}", targets)
            accepted_domains.append(domains)
        else:
            unused.append((candidate, domains))
    for level in (NODE, ZONE):
        _add_planned(trials, found, level)
    found.drop_redundant()
    if not unused:
        return

    # A candidate that adds nothing at the start may do so after a rollout or a scale-up. What the
    # accepted ones pack then is counted first, so that no other repeats it.
    for domains in accepted_domains:
        _raise_later_peaks(trials, found, domains)
    for candidate, domains in unused:
        if targets := _raise_later_peaks(trials, found, domains):
            _add_preferred(found, Candidate(candidate.config, {}), _describe(targets), targets)


def add_last_of_zones(trials: PlacementTrials, found: FoundPlacements) -> None:
    """Pack from the last node of each zone. A lost zone's nodes are tainted one after another."""
    nodes = {each.metadata.name: each for each in trials.problem.nodes}
    last_first = [nodes[name] for name in sorted(nodes, reverse=True)]
    for zone in trials.largest_classes(ZONE):
        last = max(zone.nodes)
        target = Domain(NODE, last, (last,))
        if any(target.contents(each.layout) for each in found.accepted):
            continue
        if candidate := trials.run(with_packing(trials.config, nodes[last], last_first)):
            _add_preferred(found, candidate, f"{target}, the last of zone {zone.name}", [target])


def _add_preferred(
    found: FoundPlacements, candidate: Candidate, where: str, targets: list[Domain]
) -> None:
    """Accept a candidate for where it puts later pods."""
    description = f"scheduled by preference {where}"
    found.add(candidate, description, targets, former_label=f"packed {where}")


def _describe(targets: list[Domain]) -> str:
    return " and ".join(map(str, targets))


def _with_new_contents(
    found: FoundPlacements, domains: list[Domain], layout: Layout
) -> list[Domain]:
    """Return the domains, of a node and its zone, with pods that no placement has together."""
    on_node = domains[0].contents(layout)
    return [
        each
        for each in domains
        if (pods := each.contents(layout))
        if each.level == NODE or pods != on_node
        if not found.has_together(pods, each.level)
    ]


# Pods that a rollout or a scale-up creates later.


def _raise_later_peaks(
    trials: PlacementTrials, found: FoundPlacements, domains: list[Domain]
) -> list[Domain]:
    """Count the later pods in each domain. Return the domains in which they exceed a peak."""
    replicas = dict(_later_replicas(trials))
    exceeding = []
    for domain in domains:
        wanted = {name: n for name, n in replicas.items() if n > found.peak[domain.level, name]}
        if not wanted:
            continue
        counts = dict(trials.problem.later_counts(domain, wanted))
        if any(n > max(1, found.peak[domain.level, name]) for name, n in counts.items()):
            exceeding.append(domain)
        for level in (domain.level, ZONE):
            found.peak |= Counter({(level, name): n for name, n in counts.items()})
    return exceeding


def _later_replicas(trials: PlacementTrials) -> Iterator[tuple[str, int]]:
    """Yield each workload's replicas, counting a single one as two if it may be scaled up."""
    may_users_scale = max(allowed_scales(trials.cluster), default=0) > 1
    autoscaled = {
        (each.metadata.namespace, each.spec.scale_target_ref.name)
        for each in trials.default.plane.objects("HorizontalPodAutoscaler")
        if each.spec.max_replicas > 1
    }
    for name, workload in trials.problem.workloads.items():
        if workload.owner is not None and workload.owner.kind not in ("Job", "CronJob"):
            meta = workload.owner.metadata
            may_grow = may_users_scale or (meta.namespace, meta.name) in autoscaled
            yield name, max(len(workload.pods), 2 if may_grow else 1)


# A solver's plans.


def _add_planned(trials: PlacementTrials, found: FoundPlacements, level: str) -> None:
    """Add plans for the workloads below their maximum, as many in each as fit together."""

    def is_short(name: str) -> bool:
        _, count = best_goals[name]
        return found.peak[level, name] < count

    best_goals = _best_goals(trials, found, level)
    while best_goals:
        goals = _compatible_goals(trials, best_goals, level)
        _try_plan(trials, found, goals)
        if len(goals) > 1:  # pods may be scheduled in an order that defeats a joint plan
            for name in filter(is_short, goals):
                _try_plan(trials, found, {name: best_goals[name]})
        best_goals = {
            name: goal for name, goal in best_goals.items() if name not in goals and is_short(name)
        }


def _best_goals(trials: PlacementTrials, found: FoundPlacements, level: str) -> Goals:
    """Return the best domain and count for each workload that one domain can hold more of."""
    problem = trials.problem
    goals = {}
    for name in problem.movable:
        most = max(1, found.peak[level, name])
        if most >= len(problem.workloads[name].pods):
            continue
        for domain in trials.largest_classes(level):
            # A count that fails rules out all higher ones, and most fail at once.
            bound = problem.upper_bound(name, domain)
            while most < bound and (layout := problem.solve({name: (domain, most + 1)})):
                most = domain.count(layout[name])
                goals[name] = domain, most
    return goals


def _compatible_goals(trials: PlacementTrials, wanted: Goals, level: str) -> Goals:
    """Return the first goal and those that fit with it, each in any domain of the level."""
    problem = trials.problem
    first, *others = wanted
    goals = {first: wanted[first]}
    for name in others:
        best, count = wanted[name]
        alternatives = (each for each in problem.domains if each.level == level and each != best)
        goals_in = Counter(domain for domain, _ in goals.values())
        for domain in sorted((best, *alternatives), key=goals_in.__getitem__)[:MAX_CLASSES]:
            if problem.solve(goals | {name: (domain, count)}):
                goals[name] = domain, count
                break
    return goals


def _try_plan(trials: PlacementTrials, found: FoundPlacements, goals: Goals) -> None:
    """Accept a plan if it raises a peak. In its label, ``and 2 more`` counts other workloads."""
    if (plan := trials.problem.solve(goals)) is None:
        return
    first, _ = next(iter(goals.values()))
    if (candidate := trials.pack(first, trials.problem.planned_pods(plan))) is None:
        return
    raised = {
        name: domain
        for name, (domain, _) in goals.items()
        if domain.count(candidate.layout.get(name, {})) > found.peak[domain.level, name]
    }
    if raised:
        (name, domain), *others = raised.items()
        description = f"{name} packed {domain}"
        if others:
            description += f", and {len(others)} more"
        found.add(candidate, description, raised.values())
