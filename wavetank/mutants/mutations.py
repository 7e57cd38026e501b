"""The small mistakes that can be made in a source file, each an edit of its text.

Rules of this file: an edit is found in the syntax tree and made in the text, so that the rest of
the file stays as it was written and a survivor can be shown as a diff. Left alone are annotations,
texts for people, and what only says why (``note``, ``message``).
"""

from __future__ import annotations

import ast
from collections import Counter
from collections.abc import Iterator
from hashlib import blake2b

from attrs import frozen

COMPARISONS = {
    "<": "<=",
    "<=": "<",
    ">": ">=",
    ">=": ">",
    "==": "!=",
    "!=": "==",
    "is not": "is",
    "is": "is not",
    "not in": "in",
    "in": "not in",
}
"""Each comparison, and what is written in its place; the longer ones are looked for first."""

SWAPPED = {"min": "max", "max": "min", "any": "all", "all": "any"}
"""Functions that are taken for one another."""

TEXTS = ("note", "message", "reason", "why")
"""Arguments that only tell something."""

LEAVES = (ast.Return, ast.Continue, ast.Break, ast.Raise)
"""What a guard ends with."""


@frozen
class Mutation:
    """One mistake: in ``file`` (``model/...``) the text from ``start`` to ``end`` is ``instead``.

    ``kind``: what kind of mistake, in words; ``line``: where it begins, from 1; ``source``: that
    line as it is; ``id``: the same as long as this line and those like it stay as they are.
    """

    file: str
    kind: str
    line: int
    source: str
    start: int
    end: int
    instead: str
    id: str

    def applied_to(self, text: str) -> str:
        """The file with the mistake."""
        return text[: self.start] + self.instead + text[self.end :]


class Text:
    """A source text, and where the nodes of its tree stand in it."""

    def __init__(self, text: str) -> None:
        self.text = text
        self.lines = text.splitlines(keepends=True)
        self.begins = [0]
        for line in self.lines:
            self.begins.append(self.begins[-1] + len(line))

    def at(self, line: int, column: int) -> int:
        """The offset of a place; the tree counts columns in bytes."""
        before = self.lines[line - 1].encode()[:column].decode()
        return self.begins[line - 1] + len(before)

    def start(self, node: ast.expr | ast.stmt | ast.keyword) -> int:
        return self.at(node.lineno, node.col_offset)

    def end(self, node: ast.expr | ast.stmt | ast.keyword) -> int:
        assert node.end_lineno is not None and node.end_col_offset is not None
        return self.at(node.end_lineno, node.end_col_offset)

    def of(self, node: ast.expr | ast.stmt | ast.keyword) -> str:
        return self.text[self.start(node) : self.end(node)]


_Edit = tuple[str, int, int, str]
"""Kind, start, end, and what stands there instead."""


def mutations_of(file: str, text: str) -> tuple[Mutation, ...]:
    """All of them, from the top of the file to its end."""
    source = Text(text)
    edits = sorted(set(_within(ast.parse(text), source)), key=lambda edit: (edit[1], edit))
    seen: Counter[str] = Counter()
    found = []
    for kind, start, end, instead in edits:
        line = text.count("\n", 0, start) + 1
        shown = source.lines[line - 1].strip()
        what = "\0".join((file, kind, shown, text[start:end], instead))
        seen[what] += 1
        name = blake2b(f"{what}\0{seen[what]}".encode(), digest_size=4).hexdigest()
        found.append(Mutation(file, kind, line, shown, start, end, instead, name))
    return tuple(found)


def _within(node: ast.AST, source: Text) -> Iterator[_Edit]:
    """The edits of a node and of all below it that does something."""
    yield from _of(node, source)
    for name, value in ast.iter_fields(node):
        if name in ("annotation", "returns", "decorator_list", "type_params", "keywords"):
            continue
        for child in value if isinstance(value, list) else [value]:
            if isinstance(child, ast.AST) and not _is_idle(child):
                yield from _within(child, source)
    for keyword in getattr(node, "keywords", ()) if isinstance(node, ast.Call) else ():
        if keyword.arg not in TEXTS:
            yield from _within(keyword.value, source)


def _is_idle(node: ast.AST) -> bool:
    """Texts for people, and what is only there for a type checker.

    Before Python 3.12 the places of what is in an f-string are wrong, too.
    """
    if isinstance(node, ast.If) and isinstance(node.test, ast.Name):
        return node.test.id == "TYPE_CHECKING"
    if isinstance(node, ast.FunctionDef):
        return node.name == "words" or node.name.endswith("sentence")
    idle = (ast.JoinedStr, ast.Import, ast.ImportFrom, ast.Assert, ast.Raise)
    return isinstance(node, idle)


def _of(node: ast.AST, source: Text) -> Iterator[_Edit]:
    match node:
        case ast.Compare():
            yield from _comparisons(node, source)
        case ast.BoolOp():
            yield from _connected(node, source)
        case ast.If() | ast.IfExp() | ast.While():
            yield from _condition(node.test, source)
            if isinstance(node, ast.If) and not node.orelse and isinstance(node.body[-1], LEAVES):
                yield "a guard is gone", source.start(node.test), source.end(node.test), "False"
        case ast.comprehension():
            for test in node.ifs:
                yield from _condition(test, source)
                yield "all are taken", source.start(test), source.end(test), "True"
        case ast.UnaryOp(op=ast.Not()):
            yield "not is forgotten", *_span(node, source), _bracketed(node.operand, source)
        case ast.BinOp(op=ast.Add() | ast.Sub()) if not _is_sequence(node):
            others = {"+": "-"} if isinstance(node.op, ast.Add) else {"-": "+"}
            yield from _between(node.left, node.right, others, source)
        case ast.Constant(value=bool(said)):
            yield "true and false", *_span(node, source), str(not said)
        case ast.Constant(value=int(said)):
            yield "one too many", *_span(node, source), str(said + 1)
        case ast.Call(func=ast.Name(id=name)) if name in SWAPPED:
            yield f"{name} or {SWAPPED[name]}", *_span(node.func, source), SWAPPED[name]
        case ast.Call(func=ast.Name(id="evolve")) if len(node.keywords) > 1:
            for keyword in node.keywords:
                if keyword.arg and keyword.arg not in TEXTS:
                    yield "a field is not set", *_with_comma(keyword, source), ""
        case ast.Expr(value=ast.Call() | ast.Yield() | ast.YieldFrom()) | ast.AugAssign():
            yield "a statement is gone", *_span(node, source), "pass"
        case ast.Assign(targets=[ast.Name(id=name)]) if _mentions(node.value, name):
            yield "a change is gone", *_span(node, source), "pass"


def _span(node: ast.expr | ast.stmt, source: Text) -> tuple[int, int]:
    return source.start(node), source.end(node)


def _comparisons(node: ast.Compare, source: Text) -> Iterator[_Edit]:
    for left, right in zip([node.left, *node.comparators], node.comparators, strict=False):
        yield from _between(left, right, COMPARISONS, source)


def _between(
    left: ast.expr, right: ast.expr, others: dict[str, str], source: Text
) -> Iterator[_Edit]:
    """Another operator between two operands; there may be brackets around them."""
    begin, end = source.end(left), source.start(right)
    between = source.text[begin:end]
    for operator in sorted(others, key=len, reverse=True):
        place = between.find(operator)
        if place >= 0:
            start = begin + place
            yield "another operator", start, start + len(operator), others[operator]
            return


def _connected(node: ast.BoolOp, source: Text) -> Iterator[_Edit]:
    """``and`` for ``or``, and each operand forgotten."""
    word, other = ("and", "or") if isinstance(node.op, ast.And) else ("or", "and")
    operands = [_bracketed(value, source) for value in node.values]
    yield f"{word} is {other}", *_span(node, source), f" {other} ".join(operands)
    for place in range(len(operands)):
        rest = operands[:place] + operands[place + 1 :]
        yield "a condition is forgotten", *_span(node, source), f" {word} ".join(rest)


def _bracketed(node: ast.expr, source: Text) -> str:
    """An operand as it can stand beside any other operator."""
    loose = (ast.BoolOp, ast.IfExp, ast.Lambda, ast.NamedExpr, ast.Yield, ast.YieldFrom)
    return f"({source.of(node)})" if isinstance(node, loose) else source.of(node)


def _condition(test: ast.expr, source: Text) -> Iterator[_Edit]:
    """The opposite; comparisons and ``not`` have theirs already."""
    if not isinstance(test, ast.Compare | ast.UnaryOp | ast.Constant):
        yield "the opposite", *_span(test, source), f"(not ({source.of(test)}))"


def _with_comma(keyword: ast.keyword, source: Text) -> tuple[int, int]:
    """An argument with the comma after it, if there is one."""
    end = source.end(keyword)
    rest = source.text[end:]
    comma = len(rest) - len(rest.lstrip())
    return source.start(keyword), end + (comma + 1 if rest.lstrip().startswith(",") else 0)


def _is_sequence(node: ast.BinOp) -> bool:
    """Whether texts or tuples are put together, as far as can be seen."""
    kinds = (ast.Tuple, ast.List, ast.JoinedStr, ast.ListComp)
    return any(
        isinstance(each, kinds) or (isinstance(each, ast.Constant) and isinstance(each.value, str))
        for each in (node.left, node.right)
    )


def _mentions(node: ast.expr, name: str) -> bool:
    return any(isinstance(each, ast.Name) and each.id == name for each in ast.walk(node))
