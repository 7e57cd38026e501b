"""Rejects new packed assignments, and products with a Boolean, in the source.

A packed assignment is ``a, b = x, y``. It is allowed if a value reads an earlier target, as in a
swap, or if ``packed_assignments.txt`` lists it. That baseline only shrinks: a row whose statement
is gone is an error too, so that the statement cannot come back. ``--prune`` deletes such rows.

This finds the products that the syntax reveals, such as ``"s" * (count > 1)``. The mypy plugin in
``boolean_products.py`` finds those that only the types reveal, such as ``[name] * is_urgent``.
"""

from __future__ import annotations

import argparse
import ast
import sys
import zlib
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[1]
SOURCE_FOLDERS = ("model", "invariants", "wavetank")
BASELINE = "tools/packed_assignments.txt"
BASELINE_HEADER = """\
# Packed assignments that are older than tools/check_statements.py: under each file, a checksum of
# the statement, and its targets. Never add a row. If you edit such a statement or move it to
# another file, split it, and run `python tools/check_statements.py --prune`. If you rename a file,
# rename it here.
"""
BOOLEAN_FUNCTIONS = ("all", "any", "bool", "callable", "hasattr", "isinstance", "issubclass")


class Row(NamedTuple):
    """Identifies a packed assignment, wherever it stands in its file."""

    file: str
    targets: str
    checksum: str


class Violation(NamedTuple):
    """A statement to rewrite. Only a packed assignment has a ``row``."""

    file: str
    line: int
    message: str
    row: Row | None = None

    def __str__(self) -> str:
        return f"{self.file}:{self.line}: {self.message}"


def find_violations(file: str, source: str) -> list[Violation]:
    """Return the packed assignments and the products with a Boolean, sorted by line."""
    found = []
    lines = source.encode().splitlines()  # the columns of a syntax tree count bytes
    for node in ast.walk(ast.parse(source, file)):
        if isinstance(node, ast.Assign) and _is_packed(node):
            targets = ast.unparse(node.targets[-1]).removeprefix("(").removesuffix(")")
            message = f"packed assignment to {targets}; write one assignment in each statement"
            row = Row(file, targets, _checksum(node, lines))
            found.append(Violation(file, node.lineno, message, row))
        elif isinstance(node, ast.BinOp | ast.AugAssign) and _is_boolean_product(node):
            message = "product with a Boolean; write an `if` statement or a conditional expression"
            found.append(Violation(file, node.lineno, message))
    return sorted(found, key=lambda each: each.line)


def _is_packed(statement: ast.Assign) -> bool:
    target = statement.targets[-1]
    value = statement.value
    if not isinstance(target, ast.Tuple | ast.List) or not isinstance(value, ast.Tuple | ast.List):
        return False
    if len(target.elts) < 2 or len(value.elts) < 2:
        return False
    # In `first, *_ = *items, None`, no target has a value of its own.
    ends = [(target.elts[index], value.elts[index]) for index in (0, -1)]
    if all(any(isinstance(side, ast.Starred) for side in pair) for pair in ends):
        return False
    return not _is_simultaneous(target.elts, value.elts)


def _is_simultaneous(targets: list[ast.expr], values: list[ast.expr]) -> bool:
    """Return whether a value reads an earlier target, so that splitting would change the result."""
    assigned: set[str] = set()
    for target, value in zip(targets, values, strict=False):
        if assigned and not assigned.isdisjoint(_places_read(value)):
            return True
        parts = target.elts if isinstance(target, ast.Tuple | ast.List) else [target]
        assigned.update(map(ast.unparse, parts))
    return False


def _places_read(value: ast.expr) -> Iterator[str]:
    for node in ast.walk(value):
        if isinstance(node, ast.Name | ast.Attribute | ast.Subscript):
            yield ast.unparse(node)


def _checksum(statement: ast.stmt, lines: list[bytes]) -> str:
    """Return a checksum of the text, because ``ast.unparse`` differs between Python versions."""
    own_lines = lines[statement.lineno - 1 : statement.end_lineno]
    own_lines[-1] = own_lines[-1][: statement.end_col_offset]
    own_lines[0] = own_lines[0][statement.col_offset :]
    checksum = zlib.crc32(b"\n".join(own_lines))
    return f"{checksum:08x}"[:6]


def _is_boolean_product(node: ast.BinOp | ast.AugAssign) -> bool:
    if not isinstance(node.op, ast.Mult):
        return False
    if isinstance(node, ast.AugAssign):
        return _is_boolean(node.value)
    return _is_boolean(node.left) or _is_boolean(node.right)


def _is_boolean(operand: ast.expr) -> bool:
    match operand:
        case ast.Compare() | ast.UnaryOp(op=ast.Not()) | ast.Constant(value=bool()):
            return True
        case ast.BoolOp(values=[*_, last]):
            return _is_boolean(last)
        case ast.Call(func=ast.Name(id=name)):
            return name in BOOLEAN_FUNCTIONS
    return False


def parse_baseline(text: str) -> Counter[Row]:
    """Return how often the baseline allows each row."""
    rows: Counter[Row] = Counter()
    file = ""
    for line in text.splitlines():
        if line.startswith(" "):
            checksum, _, targets = line.strip().partition(" ")
            rows[Row(file, targets, checksum)] += 1
        elif line and not line.startswith("#"):
            file = line
    return rows


def format_baseline(rows: Counter[Row]) -> str:
    """Return the text of a baseline, sorted by file and by targets."""
    lines = []
    file = ""
    for row in sorted(rows.elements()):
        if row.file != file:
            file = row.file
            lines.append(f"{file}\n")
        lines.append(f"  {row.checksum} {row.targets}\n")
    return BASELINE_HEADER + "".join(lines)


def violations_in_source(root: Path) -> Iterator[Violation]:
    """Yield the violations of every source file, including those that the baseline allows."""
    for folder in SOURCE_FOLDERS:
        for path in sorted((root / folder).rglob("*.py")):
            file = path.relative_to(root).as_posix()
            yield from find_violations(file, path.read_text(encoding="utf-8"))


def check(root: Path, *, prune: bool = False) -> list[str]:
    """Return a line for each error. With ``prune``, delete stale rows and do not report them."""
    allowed = parse_baseline((root / BASELINE).read_text(encoding="utf-8"))
    used: Counter[Row] = Counter()
    errors = []
    for violation in violations_in_source(root):
        if violation.row and used[violation.row] < allowed[violation.row]:
            used[violation.row] += 1
        else:
            errors.append(str(violation))
    if prune:
        (root / BASELINE).write_text(format_baseline(used), encoding="utf-8")
        return errors
    for row in allowed - used:
        errors.append(
            f"{BASELINE}: {row.file} no longer has the assignment to {row.targets}; "
            "run `python tools/check_statements.py --prune`"
        )
    return errors


def main() -> int:
    """Print the errors, and return 1 if there are any."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--prune", action="store_true", help="delete the baseline's stale rows")
    errors = check(ROOT, prune=parser.parse_args().prune)
    for error in errors:
        print(error)
    return 1 if errors else 0


if __name__ == "__main__":
    sys.exit(main())
