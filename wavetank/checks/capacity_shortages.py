"""Restates the solver's conflicting constraints as what the pods need and what the nodes have.

``wavetank feasible`` lists the constraints themselves (``invariants/feasibility/messages.py``).
"""

from __future__ import annotations

from collections.abc import Collection, Sequence

from wavetank.invariants.feasibility.messages import CapacityDetails, TopologyRuleDetails
from wavetank.invariants.feasibility.problem import HOSTNAME_LABEL, PodGroup
from wavetank.invariants.plurals import format_count
from wavetank.invariants.statements import facts_of
from wavetank.model.api.quantity import format_resource_quantity


def is_capacity_shortage(reasons: Sequence[str]) -> bool:
    """Return whether the solver names only requests and free capacity."""
    return all(isinstance(facts_of(each).details, PodGroup | CapacityDetails) for each in reasons)


def format_infeasibility_reasons(reasons: Sequence[str]) -> tuple[str, ...]:
    """Reword each constraint. One demand and the limit after it become one line."""
    details = [facts_of(each).details for each in reasons]
    scarce = {each.resource for each in details if isinstance(each, CapacityDetails)}
    is_demand = [isinstance(each, PodGroup) for each in details]
    restated: list[str] = []
    for index, reason in enumerate(reasons):
        if is_demand[index]:
            restated.append(_format_unmet_requests(details[index], scarce))
        elif not index or not is_demand[index - 1]:
            restated.append(_format_capacity_limit(reason, len(scarce) > 1))
        elif sum(is_demand) == 1:
            restated[-1] += f", but {_format_capacity_limit(reason, len(scarce) > 1)}"
        else:
            restated.append(f"but {_format_capacity_limit(reason, len(scarce) > 1)}")
    return tuple(restated)


def _format_unmet_requests(group: PodGroup, scarce: Collection[str]) -> str:
    """Name only the requests that the nodes cannot meet."""
    pods = f"{format_count(group.count, 'pod')} of {group.name}"
    needs = " and ".join(
        f"{quantity} {name.replace('devices', 'device') if quantity == '1' else name}"
        for name, amount in group.requests.items()
        if name in scarce
        and name != "pods"
        and (quantity := format_resource_quantity(name, amount))
    )
    if group.count == 1:
        return f"{pods} needs {needs or 'a node'}"
    return f"{pods} need {needs} each" if needs else f"{pods} need to run at once"


def _format_capacity_limit(reason: str, names_resource: bool) -> str:
    """Reword a capacity or topology constraint. Any other is returned unchanged.

    Without ``names_resource``, the name of a device resource is left out.
    """
    limit = facts_of(reason).details
    if isinstance(limit, CapacityDetails):
        # ``free`` has one amount for each node.
        name, free = limit
        total, largest = (
            format_resource_quantity(name, each) for each in (sum(free), max(free, default=0))
        )
        nodes_have = "the only node has" if len(free) == 1 else f"the {len(free):,} nodes have"
        if name == "pods":
            return f"{nodes_have} room for {total} pods"
        is_named = names_resource or not name.startswith("devices")
        each = "" if len(free) == 1 or not sum(free) else f", at most {largest} on one node"
        amount = f"{total} {name}" if is_named else total
        return f"{nodes_have} {amount} free{each}"
    if not isinstance(limit, TopologyRuleDetails):
        return reason
    rule = f"the {limit.rule} of {limit.owners}"
    if limit.rule == "affinity":
        return f"{rule} requires a matching pod in the same {limit.key}"
    unit_by_label = {HOSTNAME_LABEL: "node", "topology.kubernetes.io/zone": "zone"}
    unit = unit_by_label.get(limit.key, f"{limit.key} value")
    domains = format_count(limit.domains, unit_by_label.get(limit.key, "value"))
    ending = f"and there {'is' if limit.domains == 1 else 'are'} {domains}{limit.remark}"
    if limit.rule == "anti-affinity":
        allowed = "one matching pod per" if limit.limit else "no matching pod in its"
        return f"{rule} allows {allowed} {unit}, {ending}"
    return f"{rule} lets the pods per {unit} differ by at most {limit.limit} (maxSkew), {ending}"
