"""Evaluates the loss of named nodes, of any K nodes, or of any one zone."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from itertools import combinations, islice, takewhile
from math import comb

from wavetank.invariants.plurals import format_count
from wavetank.inventory.pod_index import Owner
from wavetank.model.scheduler.volumes import TOPOLOGY
from wavetank.support.errors import BadInput
from wavetank.whatif import events
from wavetank.whatif.ahead import any_loss, beyond_feasibility, look_ahead
from wavetank.whatif.answer import Step, some
from wavetank.whatif.cluster import Cluster
from wavetank.whatif.inquiry import Inquiry, played
from wavetank.whatif.problems import goes_well, stranded

MOVES_MOST = 10_000
"""Up to this many pod moves over all cases, every case is planned without the solver."""

FULLEST = 20
"""The number of cases that are planned before the solver is asked about all of them."""

Case = tuple[str, Sequence[str]]
"""A loss: its description and the names of its nodes."""


def lose_these(inquiry: Inquiry, names: Sequence[str]) -> None:
    """Evaluate the simultaneous loss of these nodes."""
    _each(inquiry, [(some(names), names)], 1)


def lose_any(inquiry: Inquiry, number: int) -> None:
    """Evaluate every loss of ``number`` nodes, the fullest first.

    Raises ``BadInput`` if the cluster has fewer nodes.
    """
    nodes = sorted(inquiry.base.snapshot.nodes, key=lambda info: -info.requested.get("cpu", 0))
    unsure = beyond_feasibility(inquiry.base)
    nodes.sort(key=lambda info: info.name not in unsure)
    if not 1 <= number <= len(nodes):
        raise BadInput(
            f"lose {number}: expected from 1 to the {format_count(len(nodes), 'node')} there"
        )
    every = comb(len(nodes), number)
    moves = every * number * (1 + len(inquiry.base.facts.pods) // len(nodes))

    def cases() -> Iterator[Sequence[str]]:
        rest = combinations([info.name for info in nodes], number)
        yield from islice(rest, FULLEST)
        worst = any_loss(inquiry, number) if moves > MOVES_MOST and every > FULLEST else None
        if worst:
            yield worst
        yield from takewhile(lambda names: worst != () or names[0] in unsure, rest)

    _each(inquiry, ((some(names), names) for names in cases()), every)


def lose_a_domain(inquiry: Inquiry, label: str) -> None:
    """Evaluate the loss of each set of nodes that share a value of the label.

    ``zone`` and ``region`` stand for the topology labels. Raises ``BadInput`` if no node has the
    label.
    """
    keys = dict(zip(("zone", "region"), TOPOLOGY, strict=True)).get(label, (label,))
    domains: dict[str, list[str]] = defaultdict(list)
    for info in inquiry.base.snapshot.nodes:
        domains[next(filter(None, map(info.node.metadata.labels.get, keys)), "")].append(info.name)
    if outside := domains.pop("", None):
        inquiry.base.facts.assume(f"a node without the label {keys[0]} is never lost", *outside)
    if not domains:
        raise BadInput(f"lose {label}: no node has the label {keys[0]}")
    largest_first = sorted(domains.items(), key=lambda each: -len(each[1]))
    is_one_label = all(keys[0] in info.node.metadata.labels for info in inquiry.base.snapshot.nodes)
    if is_one_label and len(inquiry.base.facts.pods) > MOVES_MOST:
        worst = any_loss(inquiry, keys[0])
        largest_first.sort(key=lambda each: each[1][0] not in (worst or ()))
        if worst == ():
            unsure = beyond_feasibility(inquiry.base)
            largest_first[1:] = [each for each in largest_first[1:] if unsure & set(each[1])]
    _each(inquiry, ((f"{label} {value}", names) for value, names in largest_first), len(domains))


def _each(inquiry: Inquiry, cases: Iterable[Case], total: int) -> None:
    """Plan the losses one at a time, stopping at the first that fails."""
    base, answer = inquiry.base, inquiry.answer
    steps: dict[tuple[str, str], Step] = {}
    outages: dict[Owner, None] = {}
    skewed: list[Owner] = []
    for number, (description, names) in enumerate(cases, 1):
        event = partial(events.lose, names)
        after = played(base, event)
        if not goes_well(base, after) or (number <= FULLEST and not answer.warnings):
            after = inquiry.play(event, f" without {description}", after)
        if not goes_well(base, after):
            answer.figures = (
                f"without {description}, {format_count(len(after.pending), 'pod')} pending"
            )
            inquiry.judge(base, after, event)
            inquiry.conclude(after.steps, after.outages)
            look_ahead(inquiry, after)
            others = [info.name for info in after.snapshot.nodes if not info.node.spec.taints]
            inquiry.with_more_nodes(after, event, names if description == some(names) else others)
            if total > 1:
                answer.remedies = [
                    f"{each}, for the loss of {description}" for each in answer.remedies
                ]
            return
        if number <= FULLEST:
            skewed += _while_the_nodes_stay(base, after, names)
        steps.update({(each.verb, each.pod or each.node): each for each in after.steps})
        outages.update(dict.fromkeys(after.outages))
        of = f"{total:,}" if total < 10**12 else "very many"
        answer.figures = f"{number:,} of {of} cases played"
        inquiry.tell(answer.figures)
    del answer.warnings[3:]
    if skewed:
        answer.warnings.append(
            "pending until the lost Node objects are deleted, for spread constraints count them "
            f"(nodeTaintsPolicy Honor does not): {some(map(str, skewed))}"
        )
    inquiry.conclude(list(steps.values()), outages)
    if total > 1:
        answer.schedule = []


def _while_the_nodes_stay(base: Cluster, after: Cluster, names: Sequence[str]) -> list[Owner]:
    """Return the owners whose pods stay pending until the lost Node objects are deleted."""
    moved = {each.pod for each in after.steps if each.verb == "move"}
    spread = {key for key in moved if base.facts.pods[key].spec.topology_spread_constraints}
    event = partial(events.black_out, names)
    return list(stranded(base, played(base, event, after.order, spread))) if spread else []
