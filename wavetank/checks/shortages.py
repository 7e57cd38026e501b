"""Restates the solver's conflicting constraints as what the pods need and what the nodes have.

``wavetank feasible`` lists the constraints themselves (``invariants/feasibility/messages.py``).
"""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence

from attrs import evolve

from wavetank.checks.findings import ManifestFinding
from wavetank.checks.scheduling import RELAX_CONSTRAINTS
from wavetank.invariants.feasibility.problem import HOSTNAME_LABEL

_DEMAND = re.compile(r"([\d,]+ pods? of .+?)(?:, requesting (.+?)(?: each)?,)? must be placed")
_REQUEST = re.compile(r"(?:^|, )([^\s,]+(?: \([^)]*\)| attachments of \S+)?) ([^\s,]+(?:,\d+)*)")
_CAPACITY = re.compile(r"free (.+): (\S+) in total on ([\d,]+) nodes?, at most (\S+) on one node")
_APART = re.compile(
    r"anti-affinity of (.+): no (two matching pods|matching pod) in the same (\S+) "
    r"\(([\d,]+) domains?\)(.*)"
)
_TOGETHER = re.compile(r"affinity of (.+): (requires .+)")
_SPREAD = re.compile(r"topology spread of (.+): maxSkew (\d+) over (\S+), with ([\d,]+) \w+(.*)")


def explain_shortage(finding: ManifestFinding) -> ManifestFinding:
    """Return the finding with its constraints as a sentence, or unchanged if it lists none."""
    story, suggestion = _restate(finding.story), finding.suggestion
    if suggestion == RELAX_CONSTRAINTS and all(
        _DEMAND.fullmatch(line) or _CAPACITY.fullmatch(line) for line in finding.story
    ):
        suggestion = "run fewer pods, lower their requests, or add a node that has what they need"
    return evolve(finding, story=story, suggestion=suggestion, happened=_restate(finding.happened))


def _restate(lines: Sequence[str]) -> tuple[str, ...]:
    """Reword each constraint. One demand and the limit after it become one line."""
    scarce = {found[1] for found in map(_CAPACITY.fullmatch, lines) if found}
    demands = [_DEMAND.fullmatch(line) for line in lines]
    restated: list[str] = []
    for at, (line, demand) in enumerate(zip(lines, demands, strict=True)):
        if demand:
            restated.append(_restate_demand(demand, scarce))
        elif not at or not demands[at - 1]:
            restated.append(_restate_limit(line, len(scarce) > 1))
        elif sum(map(bool, demands)) == 1:
            restated[-1] += f", but {_restate_limit(line, len(scarce) > 1)}"
        else:
            restated.append(f"but {_restate_limit(line, len(scarce) > 1)}")
    return tuple(restated)


def _restate_demand(demand: re.Match[str], scarce: Collection[str]) -> str:
    """Name only the requests that the nodes cannot meet."""
    is_one = demand[1].startswith("1 ")
    needs = " and ".join(
        f"{amount} {name.replace('devices', 'device') if amount == '1' else name}"
        for name, amount in _REQUEST.findall(demand[2] or "")
        if name in scarce
    )
    if is_one:
        return f"{demand[1]} needs {needs or 'a node'}"
    return f"{demand[1]} need {needs} each" if needs else f"{demand[1]} need to run at once"


def _restate_limit(line: str, names_resource: bool) -> str:
    if found := _CAPACITY.fullmatch(line):
        name, total, nodes, most = found.groups()
        have = "the only node has" if nodes == "1" else f"the {nodes} nodes have"
        if name == "pods":
            return f"{have} room for {total} pods"
        is_named = names_resource or not name.startswith("devices")
        each = "" if nodes == "1" or total == "0" else f", at most {most} on one node"
        return f"{have} {total}{f' {name}' * is_named} free{each}"
    if found := _APART.fullmatch(line):
        owner, who, key, count, rest = found.groups()
        limit = "one matching pod per" if who.startswith("two") else "no matching pod in its"
        unit = _domain(key)
        return f"the anti-affinity of {owner} allows {limit} {unit}, {_there_are(count, key)}{rest}"
    if found := _TOGETHER.fullmatch(line):
        return f"the affinity of {found[1]} {found[2]}"
    if found := _SPREAD.fullmatch(line):
        owner, skew, key, count, rest = found.groups()
        return (
            f"the topology spread of {owner} lets the pods per {_domain(key)} differ by at most "
            f"{skew} (maxSkew), {_there_are(count, key)}{rest}"
        )
    return line


def _domain(key: str) -> str:
    return {HOSTNAME_LABEL: "node", "topology.kubernetes.io/zone": "zone"}.get(key, f"{key} value")


def _there_are(count: str, key: str) -> str:
    unit = _domain(key).split()[-1]
    return f"and there is 1 {unit}" if count == "1" else f"and there are {count} {unit}s"
