"""Only ``wavetank/core/runs/`` changes the fields of a ``Run``."""

import ast

import pytest

from tests.conventions.sources import TEXTS, ast_nodes
from wavetank.core.runs.run import Run

LIST_MUTATORS = {"append", "clear", "extend", "insert", "pop", "remove", "reverse", "sort"}

OTHER_CLASSES = {
    ("wavetank/programs/kubernetes/hunt.py", "self.tally.findings"),
    ("wavetank/checks/runner.py", "self.cache.findings"),
    ("wavetank/checks/whatif/driver.py", "other.actions"),
    ("wavetank/core/interception/randomness.py", "self._present.state"),
    ("wavetank/search/timelines/visits.py", "result.actions"),
    ("wavetank/stateful/calls/concurrency/scheduler.py", "task.origin"),
    ("wavetank/stateful/machines.py", "cls.model"),
}
"""Fields that have the name of a field of ``Run``, but belong to another class."""


def changed_fields(nodes):
    """Yield each expression named like a field of ``Run`` that the source assigns or mutates."""
    in_subclass = {
        node
        for each in nodes
        if isinstance(each, ast.ClassDef)
        and any(ast.unparse(base).partition("[")[0] == "Run" for base in each.bases)
        for node in ast.walk(each)
    }
    for node in nodes:
        if not isinstance(node, (ast.Attribute, ast.Subscript)):
            continue
        is_write = not isinstance(node.ctx, ast.Load)
        if isinstance(node, ast.Attribute) and node.attr in LIST_MUTATORS:
            field = node.value
        elif is_write:
            field = node.value if isinstance(node, ast.Subscript) else node
        else:
            continue
        is_field = isinstance(field, ast.Attribute) and field.attr in Run.__slots__
        if is_field and (ast.unparse(field.value) != "self" or node in in_subclass):
            yield ast.unparse(field)


@pytest.mark.parametrize(
    "source, found",
    [
        ("x, run.state = 1, 2", ["run.state"]),
        ("self.current_run.findings += more", ["self.current_run.findings"]),
        ("del run.actions[3:]", ["run.actions"]),
        ("run.actions.pop()", ["run.actions"]),
        ("class Mine(Run[int]):\n def f(self): self.recovery = None", ["self.recovery"]),
        ("self.state = run.state; run.append(run.actions[0])", []),
    ],
)
def test_each_way_to_change_a_field_is_recognized(source, found):
    nodes = list(ast.walk(ast.parse(source)))
    assert list(changed_fields(nodes)) == found


@pytest.mark.costly
def test_only_the_runs_package_changes_a_run():
    found = {
        (name, field)
        for name in TEXTS
        if name.startswith("wavetank/") and not name.startswith("wavetank/core/runs/")
        for field in changed_fields(ast_nodes(name))
    }
    assert found == OTHER_CLASSES, "call a method of Run instead, or add one"
