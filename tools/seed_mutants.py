"""Mutants that omit a guard, a condition or a filter, as most upstream bugs do.

Of the seeds that reach a rare condition, only some show that it is missing. Playing them with the
mutant tells which.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator, Mapping
from pathlib import Path

from seed_features import SORT_MASK, Sort

from wavetank.core.conditions.goals import BOOLEAN_OUTCOMES, CoverageGoal
from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit
from wavetank.selftest.mutants.mutations import Mutation, generate_mutations

OMISSIONS = ("a guard is gone", "a condition is forgotten", "all are taken")


def omissions(goals: Mapping[int, CoverageGoal]) -> Iterator[tuple[Defect, list[int]]]:
    """Yield each mutant of a top-level function, and the features of the conditions it omits."""
    by_file: dict[str, dict[int, CoverageGoal]] = {}
    for number, goal in goals.items():
        if number & SORT_MASK == Sort.CONDITION and goal.outcome in BOOLEAN_OUTCOMES:
            by_file.setdefault(goal.file, {})[number] = goal
    for file, own in by_file.items():
        text = (Path(__file__).parents[1] / file).read_text(encoding="utf-8")
        functions = [each for each in ast.parse(text).body if isinstance(each, ast.FunctionDef)]
        for mutant in (each for each in generate_mutations(file, text) if each.kind in OMISSIONS):
            removed = text[mutant.start : mutant.end]
            lines = range(mutant.line, mutant.line + removed.count("\n") + 1)
            omitted = [
                number
                for number, goal in own.items()
                if goal.line in lines
                and _compact(goal.text) in _compact(removed)
                and _compact(goal.text) not in _compact(mutant.instead)
            ]
            for function in functions if omitted else ():
                if function.lineno <= mutant.line <= (function.end_lineno or 0):
                    yield _as_defect(mutant, text, function), omitted


def _compact(code: str) -> str:
    return "".join(code.replace("'", '"').split())


def _as_defect(mutant: Mutation, text: str, function: ast.FunctionDef) -> Defect:
    start = len("".join(text.splitlines(keepends=True)[: function.lineno - 1]))
    module = "wavetank." + mutant.file.removesuffix(".py").removesuffix("/__init__")
    old, new = text[start : mutant.end], text[start : mutant.start] + mutant.instead
    edit = SourceEdit(module.replace("/", "."), function.name, old, new)
    name = mutant.id
    return Defect(id=name, name=name, title="", source="", model="kube", breaks=(), edits=(edit,))
