"""The rules of the house that a linter does not know."""

import ast

import pytest

from tests.conventions.sources import TEXTS, ast_nodes, parsed_module


@pytest.mark.costly
def test_every_file_has_a_module_docstring() -> None:
    silent = [name for name in TEXTS if not ast.get_docstring(parsed_module(name))]
    assert not silent, f"no docstring: {silent}"


def test_no_module_is_named_util_helper_or_common() -> None:
    assert not [name for name in TEXTS if any(w in name for w in ("util", "helper", "common"))]


@pytest.mark.costly
def test_the_model_never_iterates_over_an_unordered_set() -> None:
    """A set literal or call as the iterable of a loop differs between hash seeds."""
    found = []
    for name in TEXTS:
        if not name.startswith("model/"):
            continue
        for node in ast_nodes(name):
            if isinstance(node, ast.For | ast.comprehension):
                over = node.iter
                is_set = isinstance(over, ast.Set | ast.SetComp) or (
                    isinstance(over, ast.Call)
                    and isinstance(over.func, ast.Name)
                    and over.func.id in ("set", "frozenset")
                )
                if is_set:
                    found.append(f"{name}:{over.lineno}")
    assert not found, f"sort it first: {found}"


@pytest.mark.costly
def test_private_names_stay_in_their_file() -> None:
    """What begins with an underscore is nobody else's to import."""
    found = [
        f"{name}:{node.lineno}: {alias.name} of {node.module}"
        for name in TEXTS
        for node in ast_nodes(name)
        if isinstance(node, ast.ImportFrom) and node.module != "__future__"
        for alias in node.names
        if alias.name.startswith("_") and not alias.name.startswith("__")
    ]
    assert not found, f"give it a public name, or move it: {found}"


def test_only_packages_define_dunder_all() -> None:
    """Elsewhere what begins with an underscore is private, and all else is not."""
    public = ("__init__.py", "wavetank/states.py", "wavetank/strategies.py", "wavetank/etcd.py")
    found = [
        name for name, text in TEXTS.items() if not name.endswith(public) and "\n__all__ = " in text
    ]
    assert not found, f"no list of names: {found}"


@pytest.mark.costly
def test_only_the_command_line_prints() -> None:
    """What is found is a value; only the command line writes it to a terminal.

    The pytest plugin shares its status line, which shows progress and no result.
    """
    found = []
    status_line = ("wavetank/core/output/status_line.py", "wavetank/plugin/progress.py")
    for name in TEXTS:
        if name.startswith("wavetank/cli/") or name in status_line:
            continue
        for node in ast_nodes(name):
            named = isinstance(node, ast.Call) and isinstance(node.func, ast.Name)
            if named and node.func.id == "print":
                found.append(f"{name}:{node.lineno}: print")
            if isinstance(node, ast.ImportFrom) and (node.module or "").startswith("rich"):
                found.append(f"{name}:{node.lineno}: rich")
    assert not found


def test_no_module_imports_hypothesis_internals() -> None:
    users = {
        name
        for name in TEXTS
        if "hypothesis.internal" in TEXTS[name]
        for node in ast_nodes(name)
        if isinstance(node, ast.Import | ast.ImportFrom)
        and "hypothesis.internal" in ast.unparse(node)
    }
    assert not users


@pytest.mark.slow
def test_only_the_deadlines_module_uses_sigalrm() -> None:
    users = {name for name, text in TEXTS.items() if "SIGALRM" in text or "setitimer" in text}
    simulating = {f"wavetank/stateful/calls/processes/{e}.py" for e in ("processes", "signals")}
    assert users - simulating == {"wavetank/core/interrupts/deadlines.py"}
    real_calls = ("signal.alarm(", "signal.setitimer(", "signal.signal(")
    assert not [name for name in simulating if any(call in TEXTS[name] for call in real_calls)]
