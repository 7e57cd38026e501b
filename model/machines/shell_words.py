"""The expansion of a shell's words, and the ``test`` command (POSIX.1, XCU 2.6 and ``test``).

Text that the manifests do not determine, such as a program's output, is :data:`UNKNOWN`.
"""

from __future__ import annotations

import ast
import operator
import re
from collections.abc import Callable, Sequence
from typing import Any, Protocol

from wavetank.model.machines.shell_syntax import DOUBLE_QUOTED, SUBSTITUTION

UNKNOWN = "\0"
"""Stands for unknown text within a word. No real argument or variable can contain it."""

_SEPARATOR = "\1"
"""Marks where the result of an unquoted expansion is split into fields."""

_EXPANSION = rf"{SUBSTITUTION}|\$(?:[A-Za-z_]\w*|[\d@*#?!$])"
_QUOTED_PART_RE = re.compile(rf'\\[$`"\\\n]|{_EXPANSION}', re.DOTALL)
_PART_RE = re.compile(rf"'[^']*'|{DOUBLE_QUOTED}|\\.|{_EXPANSION}", re.DOTALL)
_PARAMETER_RE = re.compile(r"(\w+|[@*#?!$])(?:(:?)([-=+?])(.*))?", re.DOTALL)

_ARITHMETIC: dict[type, Callable[..., int]] = {
    ast.Add: operator.add,
    ast.Sub: operator.sub,
    ast.Mult: operator.mul,
    ast.Div: lambda a, b: int(a / b),
    ast.Mod: lambda a, b: a - b * int(a / b),
}


class Scope(Protocol):
    """What an expansion needs from its shell."""

    variables: dict[str, str]

    def value_of(self, name: str) -> str | None:
        """Return a parameter's value, or None if the manifests and the script do not set it."""

    def output_of(self, script: str) -> str:
        """Run the script of a command substitution, and return its output."""


def expand_fields(words: Sequence[str], scope: Scope) -> list[str]:
    """Return the arguments that these words become."""
    texts = ((_expand("$@" if each == '"$@"' else each, scope), each) for each in words)
    return [
        field
        for text, word in texts
        for field in text.split(_SEPARATOR)
        if field or (not text and word[0] in "'\"")
    ]


def expand_text(word: str, scope: Scope) -> str:
    """Return a word's value without splitting it, as in an assignment."""
    return _expand(word, scope).replace(_SEPARATOR, " ")


def _expand(word: str, scope: Scope) -> str:
    def replace(part: re.Match[str]) -> str:
        if part[0][0] == "'":
            return part[0][1:-1]
        if part[0][0] == '"':
            return _QUOTED_PART_RE.sub(lambda each: _substitute(each[0], scope), part[0][1:-1])
        return re.sub(r"\s+", _SEPARATOR, _substitute(part[0], scope)) if part[0] != "\\ " else " "

    return _PART_RE.sub(replace, word)


def _substitute(part: str, scope: Scope) -> str:
    """Return the value of one escape, parameter, arithmetic expansion or command substitution."""
    if part[0] == "\\":
        return part[1:].strip("\n")
    if part.startswith("$(("):
        text = expand_text(part[3:-2], scope)
        return _calculate(
            re.sub(r"[A-Za-z_]\w*", lambda n: _substitute(f"${n[0]}", scope) or "0", text)
        )
    if part[0] == "`" or part[1] == "(":
        return scope.output_of(part.removeprefix("$")[1:-1])
    if not (parameter := _PARAMETER_RE.fullmatch(part[2:-1] if part[1] == "{" else part[1:])):
        return UNKNOWN
    name, colon, modifier, word = parameter.groups()
    value = scope.value_of(name)
    is_set = bool(value) if colon else value is not None
    if value == UNKNOWN or (not is_set and modifier == "?") or (value is None and not modifier):
        return UNKNOWN
    if modifier == "+":
        return expand_text(word, scope) if is_set else ""
    if modifier and not is_set:
        value = expand_text(word, scope)
        scope.variables |= {name: value} if modifier == "=" else {}
    return value or ""


def _calculate(expression: str) -> str:
    """Return the value of integer arithmetic with ``+ - * / %`` and parentheses."""

    def value_of(node: Any) -> int:
        if isinstance(node, ast.BinOp):
            return _ARITHMETIC[type(node.op)](value_of(node.left), value_of(node.right))
        return int(ast.literal_eval(node))

    if not re.fullmatch(r"[-+*/%() 0-9]{1,100}", expression):
        return UNKNOWN
    try:
        return str(value_of(ast.parse(expression.strip(), mode="eval").body))
    except SyntaxError, ArithmeticError, KeyError, TypeError, ValueError:
        return UNKNOWN


def evaluate_test(arguments: Sequence[str]) -> bool | None:
    """Return the result of ``test`` on strings and integers, or None for any other test."""
    match arguments:
        case _ if UNKNOWN in "".join(arguments):
            return None
        case [] | [_]:
            return any(arguments)
        case ["-n" | "-z" as flag, text]:
            return bool(text) == (flag == "-n")
        case [left, "=" | "!=" as sign, right]:
            return (left == right) == (sign == "=")
        case [left, "-eq" | "-ne" | "-lt" | "-le" | "-gt" | "-ge" as name, right]:
            are_numbers = all(re.fullmatch(r"-?[0-9]{1,18}", each) for each in (left, right))
            return are_numbers and bool(getattr(operator, name[1:])(int(left), int(right)))
    return None
