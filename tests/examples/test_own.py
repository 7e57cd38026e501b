"""What the README shows of bringing your own: each file is found, and finds something."""

from collections.abc import Callable
from typing import Any

import pytest

from tests.support.paths import ROOT


@pytest.mark.costly
@pytest.mark.parametrize(
    ("name", "model_name", "broken"),
    [
        ("own_invariant", "raft", "terms_stay_small"),
        ("own_ghost", "raft", "leadership_comes_back_to_nobody"),
        ("own_fault", "raft", ""),
        ("own_controller", "examples/operator", "controller_keeps_children_up_to_date"),
    ],
)
def test_an_example_is_found_and_finds_something(
    wavetank: Callable[..., Any], name: str, model_name: str, broken: str
) -> None:
    command = ["hunt", "--model", model_name, "--with", f"examples/{name}.py", "--no-save"]
    done = wavetank(*command, "--steps", "60000", folder=ROOT)
    assert done.returncode == 1, done.stdout + done.stderr
    assert broken in done.stdout


@pytest.mark.costly
@pytest.mark.parametrize(
    ("invariant", "operations", "code"),
    [
        ("web_has_a_ready_endpoint", "none", 0),
        ("web_has_a_ready_endpoint", "scale", 1),
        ("ready_web_pods_are_on_different_nodes", "scale", 1),
    ],
)
def test_the_kubernetes_invariants(
    wavetank: Callable[..., Any], invariant: str, operations: str, code: int
) -> None:
    done = wavetank(
        *("hunt", "--model", "kube", "--plain", "--with", "examples/kube_invariant.py"),
        *("--start-converged", "--faults", "none", "--user-operations", operations),
        *("--invariant", invariant, "--steps", "2000" if code else "200", "--no-save"),
        folder=ROOT,
    )
    assert done.returncode == code, done.stdout + done.stderr


@pytest.mark.parametrize("name", ["own_invariant", "own_ghost", "own_fault", "own_controller"])
def test_an_example_takes_under_20_lines_without_its_docstring_and_imports(name: str) -> None:
    import ast

    tree = ast.parse((ROOT / "examples" / f"{name}.py").read_text())
    parts = [n for n in tree.body if not isinstance(n, ast.Import | ast.ImportFrom | ast.Expr)]
    assert all((n.end_lineno or 0) - n.lineno < 20 for n in parts)
