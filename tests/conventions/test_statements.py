"""`make check` rejects packed assignments, hidden conditions, and products with a Boolean."""

import re
import shutil
import subprocess
import sys
from contextlib import suppress

import pytest

from tests.support.paths import ROOT
from tools.check_statements import SOURCE_FOLDERS, find_violations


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
        "for each in names if is_named else others: pass",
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


@pytest.mark.parametrize("iterable", ["names if a else ()", "() if a else names", "b if a else []"])
def test_a_condition_in_an_iterable_is_found(iterable):
    (violation,) = find_violations("a.py", f"for each in {iterable}: pass")
    assert str(violation).startswith("a.py:1: condition in a loop's iterable; write an `if`")


def test_the_command_prints_the_violations_of_each_folder_and_fails(tmp_path):
    for folder in (*SOURCE_FOLDERS, "tools"):
        (tmp_path / folder).mkdir()
    command = [sys.executable, shutil.copy(ROOT / "tools/check_statements.py", tmp_path / "tools")]
    assert subprocess.run(command).returncode == 0
    for folder in SOURCE_FOLDERS:
        (tmp_path / folder / "box.py").write_text("area = 0\nleft, top = 0, 0\n")
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.returncode == 1
    places = [line.partition(": ")[0] for line in done.stdout.splitlines()]
    assert places == ["model/box.py:2", "invariants/box.py:2", "wavetank/box.py:2"]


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


@pytest.mark.costly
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
