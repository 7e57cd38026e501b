"""The source has no import cycle between files, and each package says what it may import."""

import ast
from graphlib import CycleError, TopologicalSorter

import pytest

from tests.conventions.sources import TEXTS, parsed_module


def module_name(file):
    name = file.removesuffix(".py").removesuffix("/__init__").replace("/", ".")
    return name if name.startswith("wavetank") else f"wavetank.{name}"


def run_time_imports(node):
    """Yield the dotted names that are imported anywhere, except under ``if TYPE_CHECKING``."""
    if isinstance(node, ast.Import):
        yield from (each.name for each in node.names)
    elif isinstance(node, ast.ImportFrom):
        yield from (f"{node.module}.{each.name}" for each in node.names)
    is_for_annotations = isinstance(node, ast.If) and ast.unparse(node.test) == "TYPE_CHECKING"
    for child in node.orelse if is_for_annotations else ast.iter_child_nodes(node):
        if not isinstance(child, ast.expr):
            yield from run_time_imports(child)


def find_cycle(trees):
    """Return the modules of one import cycle, or None."""
    graph = {}
    for name, tree in trees.items():
        imported = (e if e in trees else e.rpartition(".")[0] for e in run_time_imports(tree))
        graph[name] = {each for each in imported if each in trees and each != name}
    try:
        TopologicalSorter(graph).prepare()
    except CycleError as error:
        return error.args[1]
    return None


def test_a_cycle_is_found_inside_a_function_but_not_in_annotations():
    def cycle_with(source):
        return find_cycle({"a": ast.parse("from b import x"), "b": ast.parse(source)})

    assert set(cycle_with("def f():\n import a")) == {"a", "b"}
    assert cycle_with("if TYPE_CHECKING:\n import a") is None


@pytest.mark.costly
def test_no_import_cycle_between_files():
    trees = {module_name(file): parsed_module(file) for file in TEXTS}
    assert find_cycle(trees) is None


@pytest.mark.parametrize(
    "file",
    [
        each
        for each in TEXTS
        if each.count("/") == 2 and each.startswith("wavetank/") and each.endswith("/__init__.py")
    ],
)
def test_a_package_says_what_it_may_import(file):
    assert "May import: " in ast.get_docstring(ast.parse(TEXTS[file]))
