"""Our own source files, read and parsed once for all who look at them."""

import ast
from functools import cache

from tests.support.paths import ROOT

ROOMS = ("model", "invariants", "wavetank")
TEXTS: dict[str, str] = {
    path.relative_to(ROOT).as_posix(): path.read_text(encoding="utf-8")
    for room in ROOMS
    for path in sorted((ROOT / room).rglob("*.py"))
}
"""The text of each file, by its name from the root."""


@cache
def parsed_module(name: str) -> ast.Module:
    """A file, parsed."""
    return ast.parse(TEXTS[name])


@cache
def ast_nodes(name: str) -> tuple[ast.AST, ...]:
    """Everything that is in it."""
    return tuple(ast.walk(parsed_module(name)))
