"""Translation of each scheduler filter into constraints on pod groups, each with a reason.

Running pods are folded in as reduced capacity, excluded nodes or initial counts. Groups with the
same term share one rule, so that their combined demand can be counted.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence

import numpy as np

from wavetank.invariants.feasibility.deadline import TimeLeft, check_deadline
from wavetank.invariants.feasibility.deciders.constraints import (
    COUNTS,
    OWNS,
    UNLIMITED_PODS,
    AffinityRule,
    AntiAffinityRule,
    Array,
    CapacityLimit,
    NodeRestriction,
    PlacementRule,
    SpreadRule,
    TopologyPartition,
)
from wavetank.invariants.feasibility.deciders.node_masks import NodeMasks
from wavetank.invariants.feasibility.messages import (
    TopologyRuleDetails,
    format_capacity,
    format_names,
)
from wavetank.invariants.feasibility.problem import (
    HostPort,
    Label,
    PlacementProblem,
    PodGroup,
    affinity_term_matches,
    anti_affinity_of,
    counts_for_spread,
    selector_index_labels,
)
from wavetank.invariants.feasibility.volumes import (
    ClaimRequirements,
    UnboundVolume,
    node_name_terms,
)
from wavetank.invariants.plurals import format_count
from wavetank.invariants.statements import (
    FailureReason,
    attach_facts,
)
from wavetank.model.api.affinity import PodAffinityTerm
from wavetank.model.api.pod import TopologySpreadConstraint
from wavetank.model.api.selectors import LabelSelector

Constraints = Iterator[NodeRestriction | PlacementRule]


class FilterConstraints:
    """The node restrictions (``bars``) and ``rules`` of each group, and all ``reasons`` in report
    order.

    The constructor raises ``OutOfTime`` at the deadline.
    """

    def __init__(self, problem: PlacementProblem, left: TimeLeft) -> None:
        self.problem, self.nodes, self.left = problem, NodeMasks(problem), left
        self.groups = {g: group for g, group in enumerate(problem.groups) if group.count}
        self.running: dict[PodGroup, list[int]] = defaultdict(list)
        for n, room in enumerate(problem.nodes):
            for pod in room.running:
                self.running[pod.group].append(n)
        self._with: dict[Label | None, list[tuple[int | None, PodGroup]]] = defaultdict(list)
        for g, group in (*self.groups.items(), *((None, each) for each in self.running)):
            for label in (None, *group.labels.items()):
                self._with[label].append((g, group))
        self.bars: list[list[NodeRestriction]] = [[] for _ in problem.groups]
        self.rules: list[list[PlacementRule]] = [[] for _ in problem.groups]
        self.reasons: dict[str, int] = {}
        for plugin in (
            *(self._access, self._resources, self._ports, self._claims, self._attach_limits),
            *(self._anti_affinity, self._repelled, self._affinity, self._spread),
        ):
            for constraint in plugin():
                check_deadline(left)
                self.reasons.setdefault(constraint.reason, len(self.reasons))
                if not isinstance(constraint, NodeRestriction):
                    for member in constraint.roles:
                        self.rules[member].append(constraint)
                elif not constraint.allowed.all():
                    self.bars[constraint.group].append(constraint)

    def _names(self, groups: Iterable[int]) -> str:
        return format_names(list(dict.fromkeys(self.groups[g].name for g in groups)))

    def _selected(
        self, selector: LabelSelector | None, counts: Callable[[PodGroup], bool]
    ) -> tuple[list[int], Array]:
        """Return the matching pending groups, and the number of matching running pods per node."""
        check_deadline(self.left)
        found = [
            each
            for key in selector_index_labels(selector)
            for each in self._with[key]
            if counts(each[1])
        ]
        on = [n for g, group in found if g is None for n in self.running[group]]
        running = np.bincount(np.array(on, np.int64), minlength=len(self.nodes.all))
        return [g for g, _ in found if g is not None], running

    def _about(self, terms: Sequence[PodAffinityTerm], space: str) -> tuple[list[int], Array]:
        return self._selected(
            terms[0].label_selector,
            lambda it: all(
                affinity_term_matches(term, space, it.namespace, it.labels) for term in terms
            ),
        )

    def _access(self) -> Constraints:
        """Translate NodeUnschedulable, TaintToleration, NodeAffinity and NodeName."""
        nodes = self.nodes
        for g, group in self.groups.items():
            for taint, allowed in nodes.untolerated(group.spec):
                taint_text = f"{taint.key}{'=' if taint.value else ''}{taint.value}:{taint.effect}"
                reason = (
                    f"{group.name} does not tolerate the taint {taint_text} of {nodes.but(allowed)}"
                )
                yield NodeRestriction(reason, g, allowed)
            allowed = nodes.wanted(group.spec)
            if allowed is not nodes.all:
                subject = f"the node selector or affinity of {group.name}"
                yield NodeRestriction(f"{subject} does not match {nodes.but(allowed)}", g, allowed)
            if name := group.spec.node_name:
                yield NodeRestriction(
                    f"{group.name} sets nodeName to {name}",
                    g,
                    nodes.reached((node_name_terms(name),)),
                )

    def _resources(self) -> Constraints:
        """Translate NodeResourcesFit, using Python integers where 64 bits might overflow."""
        requests: dict[str, dict[int, int]] = defaultdict(dict)
        for g, group in self.groups.items():
            for resource, amount in group.requests.items():
                requests[resource][g] = amount
        for resource, roles in sorted(requests.items()):
            free = [max(room.free.get(resource, 0), 0) for room in self.problem.nodes]
            is_huge = max(sum(free), *roles.values()) >= 2**62
            room = np.array(free, object if is_huge else np.int64)
            yield CapacityLimit(format_capacity(resource, free), roles, room, resource=resource)

    def _ports(self) -> Constraints:
        """Translate NodePorts: one pod per port and address. A wildcard address uses them all."""
        users: dict[HostPort, list[int]] = defaultdict(list)
        for g, group in self.groups.items():
            for port in self.problem.ports(group):
                users[port].append(g)
        taken = [(p, on) for it, on in self.running.items() if users for p in it.ports]
        for port, own in users.items():
            every = [*own, *users.get(HostPort(port.port, port.protocol), ())]
            reason = f"host port {port.sentence()} of {self._names(every)} allows one pod per node"
            free = ~self.nodes.mask(n for other, on in taken if port.clashes(other) for n in on)
            if not free.all():
                reason += f", and is already in use on {self.nodes.but(free)}"
            yield CapacityLimit(reason, dict.fromkeys(every, 1), free.astype(np.int64))

    # -- volumes ----------------------------------------------------------------------------------

    def _users(self) -> dict[ClaimRequirements, list[int]]:
        users: dict[ClaimRequirements, list[int]] = defaultdict(list)
        for g, group in self.groups.items():
            for claim in group.claims:
                users[claim].append(g)
        return users

    def _is_shared(self, claim: ClaimRequirements, users: Iterable[int]) -> bool:
        return not claim.each and sum(self.groups[g].count for g in users) > 1

    def _claims(self) -> Constraints:
        """Translate VolumeBinding, VolumeZone and VolumeRestrictions."""
        nodes, users = self.nodes, self._users()
        held = {claim for group in self.running for claim in group.claims if not claim.each}
        for claim, own in users.items():
            subject = f"claim {claim.key.removeprefix('default/')} of {self._names(own)}"
            allowed = ~nodes.all if claim.refusal else nodes.reached(claim.reach)
            why = claim.refusal or f"has no volume accessible from {nodes.but(allowed)}"
            yield from (NodeRestriction(f"{subject} {why}", g, allowed) for g in own)
            if claim.one_pod and (claim in held or self._is_shared(claim, own)):
                reason = f"{subject} allows only one pod (ReadWriteOncePod)"
                reason += ", and a running pod already uses it" if claim in held else ""
                cluster = TopologyPartition(np.zeros(len(nodes.all), np.int64), 1)
                room = np.array([claim not in held, 0], np.int64)
                yield CapacityLimit(reason, dict.fromkeys(own, 1), room, cluster)
        unbound = {c: own for c, own in users.items() if c.choices is not None and c not in held}
        for choices in dict.fromkeys(claim.choices or () for claim in unbound):
            among = set(choices)
            inside = {c: own for c, own in unbound.items() if among.issuperset(c.choices or ())}
            yield from self._free_volumes(choices, inside)

    def _free_volumes(
        self, volumes: Sequence[UnboundVolume], users: Mapping[ClaimRequirements, list[int]]
    ) -> Constraints:
        """Limit the claims that only these volumes satisfy to the number of volumes in each domain.

        Nodes that can reach a common volume form one domain. This is exact if volumes are per node
        or per zone and differ only in size. Otherwise it is too permissive, and the placement
        checker rejects invalid results.
        """
        of = np.full(len(self.nodes.all), len(volumes))
        reached = [mask for v in volumes if (mask := self.nodes.reached(v.reach)).any()]
        for number, mask in enumerate(reached):
            joined = of[mask]
            of[mask | np.isin(of, joined[joined < len(volumes)])] = number
        known = np.unique(of[of < len(volumes)])
        topology = TopologyPartition(np.searchsorted(known, of), len(known))
        homes = np.array([topology.of[mask.argmax()] for mask in reached], np.int64)
        room = np.bincount(homes, minlength=topology.size + 1)
        whose = self._names(g for own in users.values() for g in own)
        reason = f"the claims of {whose} match {format_count(len(volumes), 'available volume')}"
        reason += f": {format_names([volume.name for volume in volumes])}" if volumes else ""
        yield self._of_volumes(reason, users, room, topology, {})
        for claim, own in users.items():
            yield from (NodeRestriction(reason, g, topology.of < topology.size) for g in own)
            if self._is_shared(claim, own):
                yield AffinityRule(reason, _build_role_masks(own, own), (topology,), (room * 0,))

    def _attach_limits(self) -> Constraints:
        """Translate NodeVolumeLimits: a volume counts once per node, however many pods use it."""
        users = self._users()
        for driver in sorted({claim.driver for claim in users}):
            most = [room.attachable.get(driver, UNLIMITED_PODS) for room in self.problem.nodes]
            if min(most, default=UNLIMITED_PODS) == UNLIMITED_PODS:
                continue
            attached: dict[ClaimRequirements, list[int]] = defaultdict(list)
            for group, on in self.running.items():
                for claim in group.claims:
                    attached[claim] += on if claim.driver == driver else ()
            for claim, on in attached.items():
                for n in on if claim.each else set(on):
                    most[n] = max(most[n] - 1, 0)
            limited = [each for each in most if each < UNLIMITED_PODS // 2]
            reason = format_capacity(f"volume attachments of {driver}", limited)
            own = {claim: groups for claim, groups in users.items() if claim.driver == driver}
            yield self._of_volumes(reason, own, np.array(most), None, attached)

    def _of_volumes(
        self,
        reason: str,
        users: Mapping[ClaimRequirements, list[int]],
        room: Array,
        topology: TopologyPartition | None,
        paid: Mapping[ClaimRequirements, list[int]],
    ) -> CapacityLimit:
        roles: Counter[int] = Counter()
        shared = []
        for claim, own in users.items():
            is_shared = self._is_shared(claim, own) or (not claim.each and claim in paid)
            roles.update(dict.fromkeys(own, int(not is_shared)))
            if is_shared:
                shared.append((frozenset(own), np.isin(np.arange(len(room)), paid.get(claim, []))))
        return CapacityLimit(reason, roles, room, topology, shared=tuple(shared))

    # -- inter-pod affinity and topology spread ---------------------------------------------------

    def _anti_affinity(self) -> Constraints:
        owners: dict[tuple[PodAffinityTerm, str], list[int]] = defaultdict(list)
        for g, group in self.groups.items():
            for term in anti_affinity_of(group.spec):
                owners[term, group.namespace].append(g)
        for (term, space), own in owners.items():
            topology = self.nodes.topology(term.topology_key)
            selected, running = self._about((term,), space)
            roles, allowed = (
                _build_role_masks(own, selected),
                _nodes_outside_domains(running, topology),
            )
            both = {g: 1 for g, role in roles.items() if role == OWNS | COUNTS}
            who = "no two matching pods" if both else "no matching pod"
            taken, key = np.count_nonzero(topology.sums(running)[:-1]), term.topology_key
            remark, names = f", with {taken:,} already occupied" if taken else "", self._names(own)
            reason = attach_facts(
                f"anti-affinity of {names}: {who} in the same {key} "
                f"({format_count(topology.size, 'domain')}){remark}",
                details=TopologyRuleDetails(
                    "anti-affinity", names, key, topology.size, bool(both), remark
                ),
            )
            yield from (NodeRestriction(reason, g, allowed) for g in own)
            room = np.append(np.ones(topology.size, np.int64), UNLIMITED_PODS)
            if topology.is_fine:
                yield CapacityLimit(reason, both, room[topology.of])
            else:
                yield CapacityLimit(reason, both, room, topology)
            if selected and len(both) < len(roles):
                yield AntiAffinityRule(reason, roles, (topology,))

    def _repelled(self) -> Constraints:
        """Translate the anti-affinity of running pods."""
        owners: dict[tuple[PodAffinityTerm, str], list[PodGroup]] = defaultdict(list)
        for group in self.running:
            for term in anti_affinity_of(group.spec):
                owners[term, group.namespace].append(group)
        for (term, space), own in owners.items():
            if selected := self._about((term,), space)[0]:
                on = self.nodes.mask(n for group in own for n in self.running[group])
                allowed = _nodes_outside_domains(
                    on.astype(np.int64), self.nodes.topology(term.topology_key)
                )
                reason = (
                    "the anti-affinity of running pods of "
                    f"{format_names(sorted({g.name for g in own}))} prevents scheduling "
                    f"{self._names(selected)} on {self.nodes.but(allowed)}"
                )
                yield from (NodeRestriction(reason, g, allowed) for g in selected)

    def _affinity(self) -> Constraints:
        owners: dict[tuple[tuple[PodAffinityTerm, ...], str], list[int]] = defaultdict(list)
        for g, group in self.groups.items():
            if terms := self.problem.terms(group):
                owners[terms, group.namespace].append(g)
        for (terms, space), own in owners.items():
            keys = list(dict.fromkeys(term.topology_key for term in terms))
            rule = TopologyRuleDetails("affinity", self._names(own), " and ".join(keys))
            text = f"affinity of {rule.owners}: requires a matching pod in the same {rule.key}"
            reason = attach_facts(text, details=rule)
            selected, on = self._about(terms, space)
            topologies = tuple(map(self.nodes.topology, keys))
            running = tuple(each.sums(on) for each in topologies)
            allowed = self.nodes.labelled(keys)
            has_begun = any(each[:-1].any() for each in running)
            if not selected or (has_begun and set(selected) <= set(own)):
                for topology in topologies:  # no pod can be the first in a new domain
                    allowed = allowed & ~_nodes_outside_domains(on, topology)
            else:
                yield AffinityRule(reason, _build_role_masks(own, selected), topologies, running)
            yield from (NodeRestriction(reason, g, allowed) for g in own)

    def _spread(self) -> Constraints:
        owners: dict[tuple[TopologySpreadConstraint, TopologyPartition, Hashable], list[int]] = {}
        for g, group in self.groups.items():
            spreads = self.problem.spreads(group)
            for spread in spreads:
                check_deadline(self.left)
                over = self.nodes.labelled(each.topology_key for each in spreads)
                if spread.node_affinity_policy == "Honor":
                    over = over & self.nodes.wanted(group.spec)
                if spread.node_taints_policy == "Honor":
                    over = over & self.nodes.tolerated(group.spec)
                same = (group.namespace, *map(group.labels.get, spread.match_label_keys))
                topology = self.nodes.topology(spread.topology_key, over)
                owners.setdefault((spread, topology, same), []).append(g)
        for (spread, topology, _), own in owners.items():
            yield from self._spread_of(spread, topology, own)

    def _spread_of(
        self, spread: TopologySpreadConstraint, over: TopologyPartition, own: list[int]
    ) -> Constraints:
        first, few = self.groups[own[0]], over.size < (spread.min_domains or 1)
        selected, on = self._selected(
            spread.label_selector,
            lambda it: (
                not it.stopping and counts_for_spread(spread, it.namespace, it.labels, first)
            ),
        )
        remark = f", fewer than minDomains {spread.min_domains}" if few and over.size else ""
        names, key, skew = self._names(own), spread.topology_key, spread.max_skew
        reason = attach_facts(
            f"topology spread of {names}: maxSkew {skew} over {key}, with "
            f"{format_count(over.size, 'domain')}{remark}",
            FailureReason.SPREAD,
            details=TopologyRuleDetails("topology spread", names, key, over.size, skew, remark),
        )
        yield SpreadRule(
            reason,
            _build_role_masks(own, selected),
            (over,),
            (over.sums(on),),
            spread.max_skew,
            few,
        )
        labelled = self.nodes.labelled((spread.topology_key,))
        yield from (NodeRestriction(reason, g, labelled) for g in own)


def _build_role_masks(owners: Iterable[int], selected: Iterable[int]) -> dict[int, int]:
    roles = dict.fromkeys(owners, OWNS)
    return roles | {g: roles.get(g, 0) | COUNTS for g in selected}


def _nodes_outside_domains(pods: Array, topology: TopologyPartition) -> Array:
    """Return the mask of nodes that share no domain with any of ``pods``, given as counts per
    node.
    """
    return np.asarray((topology.sums(pods)[topology.of] == 0) | (topology.of == topology.size))
