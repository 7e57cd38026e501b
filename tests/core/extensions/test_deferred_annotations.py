"""A file for ``--with`` may have annotations that are not defined when its code runs."""

import re
from pathlib import Path

import pytest

EXAMPLES = Path(__file__).parents[3] / "examples"

COMMANDS = {
    "own_controller": ("hunt", str(EXAMPLES / "operator"), "--steps", "50", "--no-save"),
    "own_fault": ("hunt", "--model", "raft", "--steps", "50", "--no-save"),
    "own_ghost": ("hunt", "--model", "raft", "--steps", "50", "--no-save"),
    "own_model": ("explore", "--model", "polite", "--symmetry"),
}

TREE = """
@frozen
class Tree:
    parent: Tree | None = None
    leaf: Leaf | None = None

@frozen
class Leaf:
    size: int = 0
"""


@pytest.mark.costly
@pytest.mark.parametrize("example", COMMANDS)
def test_functions_may_be_annotated_with_names_that_are_not_imported(wavetank, tmp_path, example):
    source = (EXAMPLES / f"{example}.py").read_text()
    source, count = re.subn(r"\) -> .*:\n", ") -> Unknown:\n", source)
    assert count
    (tmp_path / "mine.py").write_text(source)
    done = wavetank(*COMMANDS[example], "--with", str(tmp_path / "mine.py"))
    assert done.returncode in (0, 1) and "NameError" not in done.stdout + done.stderr, done


def test_a_frozen_class_may_name_itself_and_later_classes():
    variables = {}
    exec("from wavetank import frozen" + TREE, variables)
    tree = variables["Tree"]
    assert tree(tree(), variables["Leaf"](1)).leaf.size == 1
