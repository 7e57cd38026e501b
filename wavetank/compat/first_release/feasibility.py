"""The feasibility functions of release 07ac9cd9, over the present solver and inventory."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from wavetank.cli import build_parser
from wavetank.invariants.feasibility.placement_checker import PlacementChecker
from wavetank.invariants.feasibility.problem import PlacementProblem
from wavetank.invariants.feasibility.solve import first_fit
from wavetank.manifests.inventory.demand import PodDemand
from wavetank.manifests.read import Manifests
from wavetank.model.api.node import Node

REPLACEMENTS = {
    "": "wavetank.manifests.inventory",
    "Assignment": "Feasible.assignment",
    "objections": "wavetank.invariants.feasibility.placement_checker.PlacementChecker",
    "place_greedily": "wavetank.invariants.feasibility.solve.first_fit",
}

Assignment = Mapping[tuple[int, str], int]
"""Numbers of pods, by the index of their group and the name of their node."""


def objections(problem: PlacementProblem, assignment: Assignment) -> Iterator[str]:
    """Yield the reasons why an assignment is not a valid placement of all pods."""
    placing = PlacementChecker(problem)
    for (index, node), count in sorted(assignment.items()):
        for _ in range(count):
            if (objection := placing.objection(problem.groups[index], node)) is not None:
                yield objection
                return
            placing.place(problem.groups[index], node)
    for index, group in enumerate(problem.groups):
        placed = sum(count for (of, _), count in assignment.items() if of == index)
        if placed != group.count:
            yield f"{placed} of {group.count} pods of {group.name} are placed"


def place_greedily(problem: PlacementProblem) -> Assignment | None:
    """Return a first-fit placement, or None, which does not prove that there is none."""
    found = first_fit(problem)
    return None if found is None else found.assignment


def manifest_problem(manifests: Manifests, nodes: Sequence[Node]) -> PlacementProblem:
    """Return the problem of placing the workloads of the manifests on ``nodes``."""
    return PodDemand(manifests, nodes).problem


def skipped_words(manifests: Manifests) -> list[str]:
    """Return a line on the kinds that were skipped and one on the fields that were ignored."""
    kinds = ", ".join(f"{kind} ({count})" for kind, count in sorted(manifests.skipped.items()))
    lines = {
        "skipped kinds (not modelled)": kinds,
        "ignored fields (not modelled)": ", ".join(sorted(manifests.ignored)),
    }
    return [f"{what}: {names}" for what, names in lines.items() if names]


def report_feasibility(
    paths: Sequence[str], *, timeout_s: float = 20.0, as_json: bool = False
) -> int:
    """Run ``wavetank feasible`` and return its exit code. Raises ``BadInput``."""
    flags = [f"--timeout={timeout_s}"]
    if as_json:
        flags.append("--json")
    options = build_parser("feasible").parse_args(["feasible", *flags, "--", *map(str, paths)])
    return int(options.run(options))
