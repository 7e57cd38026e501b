"""`make check` rejects new packed assignments, and products with a Boolean."""

import re
import shutil
import subprocess
import sys
from collections import Counter
from contextlib import suppress

import pytest

from tests.support.paths import ROOT
from tools.check_statements import (
    BASELINE,
    check,
    find_violations,
    format_baseline,
    parse_baseline,
    violations_in_source,
)

OLD = """\
def area(box):
    width, height = box.width, box.height
    left, top = 0, 0
    return width * height
"""


@pytest.fixture
def project(tmp_path):
    """A project whose baseline allows the two packed assignments of ``model/box.py``."""
    for folder in ("model", "invariants", "wavetank", "tools"):
        (tmp_path / folder).mkdir()
    (tmp_path / "model/box.py").write_text(OLD)
    rows = Counter(each.row for each in violations_in_source(tmp_path))
    (tmp_path / BASELINE).write_text(format_baseline(rows))
    return tmp_path


def edit(project, old, new):
    assert old in OLD
    (project / "model/box.py").write_text(OLD.replace(old, new))


@pytest.mark.parametrize(
    "source",
    [
        "a, b = x, y",
        "[a, b] = [x, y]",
        "a, b = (\n x,\n y,\n)",
        "self.a, self.b = a, b",
        "a, (b, c) = x, pair",
        "a, b, c = x, *pair",
        "a, b = a + 1, b + 1",
        "old, new = new, step(new)",
    ],
)
def test_a_packed_assignment_is_found(source):
    (violation,) = find_violations("a.py", source)
    assert str(violation).startswith("a.py:1: packed assignment to ")


@pytest.mark.parametrize(
    "source",
    [
        "a, b = b, a",
        "a, b = b, a + b",
        "items[i], items[j] = items[j], items[i]",
        "self.pending, taken = [], self.pending",
        "a, b = pair",
        "pair = a, b",
        "first, *_ = *items, None",
        "'-' * width",
        "count * (limit or 1)",
        "count + (a < b)",
    ],
)
def test_other_statements_are_allowed(source):
    assert find_violations("a.py", source) == []


@pytest.mark.parametrize(
    "source",
    [
        "'s' * (count > 1)",
        "(not done) * [name]",
        "text * bool(names)",
        "text * any(names)",
        "text * (names and a in b)",
        "count *= a == b",
        "f'{name}{mark * (a < b)}'",
    ],
)
def test_the_syntax_reveals_a_product(source):
    (violation,) = find_violations("a.py", source)
    assert str(violation).startswith("a.py:1: product with a Boolean; write an `if`")


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("def area", "import math\n\n\ndef area"),
        ("def area(box)", "def surface(box, unit)"),
        ("    left, top = 0, 0", "    if box:\n        left, top = 0, 0  # the origin"),
        (OLD, "left, top = 0, 0\nwidth, height = box.width, box.height\n"),
    ],
)
def test_an_old_assignment_may_move_within_its_file(project, old, new):
    edit(project, old, new)
    assert check(project) == []


@pytest.mark.parametrize(
    ("new", "line"),
    [
        ("left, top = 0, 0\n    a, b = 1, 2", 4),
        ("left, top = 0, 0\n    left, top = 0, 0", 4),
        ("a, b = 1, 2", 3),
        ("left, top = 1, 2", 3),
        ("left, top = (\n        0,\n        0,\n    )", 3),
    ],
    ids=["added", "copied", "in place of an old one", "edited", "spread over lines"],
)
@pytest.mark.parametrize("prune", [False, True])
def test_a_new_assignment_fails_beside_old_ones(project, new, line, prune):
    edit(project, "left, top = 0, 0", new)
    before = parse_baseline((project / BASELINE).read_text())
    assert check(project, prune=prune)[0].startswith(f"model/box.py:{line}: packed assignment")
    assert parse_baseline((project / BASELINE).read_text()) <= before


@pytest.mark.parametrize("folder", ["model", "invariants", "wavetank"])
def test_a_row_allows_nothing_in_another_file(project, folder):
    (project / folder / "copy.py").write_text("left, top = 0, 0\n")
    (error,) = check(project)
    assert error.startswith(f"{folder}/copy.py:1: packed assignment to left, top; write one")


def test_a_stale_row_fails_until_it_is_pruned_and_then_cannot_come_back(project):
    edit(project, "left, top = 0, 0", "left = 0\n    top = 0")
    (error,) = check(project)
    assert "model/box.py no longer has the assignment to left, top" in error
    assert check(project, prune=True) == []
    assert check(project) == []
    (project / "model/box.py").write_text(OLD)
    (error,) = check(project)
    assert error.startswith("model/box.py:3: packed assignment")


def test_the_command_prints_the_errors_and_fails(project):
    command = [sys.executable, shutil.copy(ROOT / "tools/check_statements.py", project / "tools")]
    assert subprocess.run(command).returncode == 0
    edit(project, "width * height", "width * (height > 0)")
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.returncode == 1
    assert done.stdout.startswith("model/box.py:4: product with a Boolean")


def test_the_baseline_is_sorted():
    text = (ROOT / BASELINE).read_text(encoding="utf-8")
    assert text == format_baseline(parse_baseline(text))


def test_the_code_of_the_contributing_guide_obeys_the_rule():
    guide = (ROOT / "CONTRIBUTING.md").read_text(encoding="utf-8")
    blocks = re.findall(r"```python\n(.*?)```", guide, re.DOTALL)
    added_lines = re.findall(r"^\+ *(.+)", guide, re.MULTILINE)
    assert blocks and added_lines
    found = [each for block in blocks for each in find_violations("block", block)]
    for line in added_lines:
        with suppress(SyntaxError):  # a diff may add only part of a statement
            found += find_violations(line, line)
    assert found == []


PARAMETERS = "flag: bool, count: int, share: float, text: str, names: list[str], row: tuple[str]"
FACTORS = ("count", "share", "text", "names", "row", "[text]", "(text,)", "b'x'", "flag")
PRODUCTS = (
    *(f"print({each} * flag)" for each in FACTORS),
    *(f"print(flag * {each})" for each in FACTORS),
    *(f"{each} *= flag" for each in ("count", "share", "text", "names")),
    "print(text * text.isupper())",
    "print(text * (count and flag))",
    "print(sorted(names, key=lambda name: count * name.isupper()))",
    "print(sum(count * name.isupper() for name in names))",
)
OTHER_STATEMENTS = (
    "print(text * count, [text] * count, share * count, count + flag)",
    "count *= 2",
    "first, second = row * 2",
)


@pytest.mark.slow
def test_mypy_rejects_exactly_the_products_with_a_boolean(tmp_path):
    pytest.importorskip("mypy")
    statements = (*PRODUCTS, *OTHER_STATEMENTS)
    functions = [f"def f{n}({PARAMETERS}) -> None: {each}" for n, each in enumerate(statements)]
    (tmp_path / "products.py").write_text("\n".join(functions))
    command = [sys.executable, "-m", "mypy", f"--cache-dir={tmp_path}", tmp_path / "products.py"]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True)
    with_errors = set(re.findall(r":(\d+): error: ", done.stdout))
    with_products = set(re.findall(r":(\d+): error: .*\[boolean-product\]", done.stdout))
    assert with_products == {str(n + 1) for n in range(len(PRODUCTS))}, done.stdout + done.stderr
    assert with_errors == with_products
