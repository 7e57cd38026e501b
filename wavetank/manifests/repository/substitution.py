"""Replaces ``${NAME}`` as Flux does after a build, with the string functions of the shell.

The grammar and the functions are those of ``envsubst`` in fluxcd/pkg, which differ from bash's.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from fnmatch import fnmatchcase

VARIABLE_NAME = re.compile(r"[_A-Za-z][_A-Za-z0-9]*")
"""The names that Flux accepts for the variables that it is given."""

MAX_NESTING = 50

_VARIABLE_EXPRESSION = re.compile(r"\$\$|\$\{(#?)(\w+)((?:\$\{[^{}]*}|[^}\n])*+)}")
_OPERATOR = re.compile(r":[-=?+]|[:=]|[,^]{1,2}|/[/#%]?|##?|%%?|")
_DEFAULT_OPERATORS = ("=", ":=", ":-", ":?", ":+")
_CASE_CONVERSIONS: dict[str, Callable[[str], str]] = {
    "^^": str.upper,
    ",,": str.lower,
    "^": lambda value: value[:1].upper() + value[1:],
    ",": lambda value: value[:1].lower() + value[1:],
}


class _MalformedExpression(Exception):
    """Flux cannot parse an expression."""


class _Expression:
    """Evaluates the expression whose ``${`` ends at ``position``, which then moves past it."""

    def __init__(self, text: str, position: int, lookup: Callable[[str, bool], str]) -> None:
        self.text = text
        self.position = position
        self.lookup = lookup

    def _take(self, pattern: str | re.Pattern[str]) -> str:
        if (found := re.compile(pattern).match(self.text, self.position)) is None:
            raise _MalformedExpression
        self.position = found.end()
        return found[0]

    def _is_at(self, text: str) -> bool:
        return self.text.startswith(text, self.position)

    def _argument(self, depth: int, stop: str, has_escapes: bool = False) -> str:
        """Return one nested expression, or the text up to a character in ``stop``."""
        if self._is_at("${"):
            self.position += 2
            return self.evaluate(depth + 1)
        escape = r"\$\$|\\[/\\]|" if has_escapes else ""
        text = self._take(rf"(?:{escape}(?!\$\{{)[^{stop}])++")
        return re.sub(r"\$(\$)|\\([/\\])", r"\1\2", text) if has_escapes else text

    def evaluate(self, depth: int = 0) -> str:
        """Return the expression's value. Raises ``_MalformedExpression``."""
        if depth > MAX_NESTING:
            raise _MalformedExpression
        if self._is_at("#"):
            return str(len(self.lookup(self._take(r"#\w+}")[1:-1], False).encode()))
        name = self._take(r"\w+")
        operator = self._take(_OPERATOR)
        arguments = []
        if operator in _DEFAULT_OPERATORS:
            while not self._is_at("}"):
                arguments.append(self._argument(depth, "}"))
        elif operator == ":":
            arguments.append(self._argument(depth, ":}"))
            if self._take(":*"):
                arguments.append(self._argument(depth, "}"))
        elif operator.startswith("/"):
            arguments.append(self._argument(depth, "/", True))
            self._take("/+")
            if not self._is_at("}"):
                arguments.append(self._argument(depth, "}", True))
        elif operator.startswith(("#", "%")):
            arguments.append(self._argument(depth, "}"))
        self._take("}")
        value = self.lookup(name, operator in _DEFAULT_OPERATORS)
        return _apply_string_function(value, operator, arguments)


def _substitute(text: str, lookup: Callable[[str, bool], str]) -> tuple[str, str]:
    """Return the result, and the start of the first malformed expression. Those stay as text."""
    parts = []
    position = 0
    malformed = ""
    while found := re.compile(r"\$[${]").search(text, position):
        parts.append(text[position : found.start()])
        expression = _Expression(text, found.end(), lookup)
        try:
            parts.append("$" if found[0] == "$$" else expression.evaluate())
            position = expression.position
        except _MalformedExpression:
            name = re.split(r"[^\w#]", text[found.end() : found.end() + 60])[0]
            malformed = malformed or found[0] + name
            parts.append(found[0])
            position = found.end()
    return "".join((*parts, text[position:])), malformed


def substitute_variables(text: str, lookup: Callable[[str, bool], str]) -> str:
    """Replace all variables. ``lookup`` gets a name, and whether the expression has a default."""
    return _substitute(text, lookup)[0]


def find_malformed_variable(text: str) -> str:
    """Return the start of the first expression that Flux rejects, such as ``${a.b}``, or ""."""
    return _substitute(text, lambda _name, _has_default: "")[1]


def substitute_known_variables(text: str, variables: Mapping[str, str]) -> str:
    """Replace these variables, and leave all others as they are."""

    def replace(found: re.Match[str]) -> str:
        if found[2] not in variables:
            return found[0]
        return substitute_variables(found[0], lambda name, _: variables.get(name, ""))

    return _VARIABLE_EXPRESSION.sub(replace, text) if variables else text


def _apply_string_function(value: str, operator: str, arguments: list[str]) -> str:
    """Apply a shell parameter expansion such as ``^^`` or ``:0:3``."""
    if operator in _CASE_CONVERSIONS:
        return _CASE_CONVERSIONS[operator](value)
    if operator == ":":
        if not all(re.fullmatch(r"[-+]?[0-9]{1,18}", each) for each in arguments):
            return value
        start, *length = map(int, arguments)
        return value[start:][: length[0] if length else None]
    if operator in ("/", "//"):
        return value.replace(arguments[0], "".join(arguments[1:]), 1 if operator == "/" else -1)
    if operator in ("/#", "/%") and len(arguments) == 2:
        pattern = (r"\A{}" if operator == "/#" else r"{}\Z").format(re.escape(arguments[0]))
        return re.sub(pattern, lambda _: arguments[1], value, count=1)
    if operator.startswith(("#", "%")):
        # Prefix (#) or suffix (%) removal. A doubled sign removes the longest match.
        cuts = [(value[:n], value[n:]) for n in range(len(value) + 1)]
        if operator[0] == "%":
            cuts = [(end, start) for start, end in reversed(cuts)]
        kept = [rest for removed, rest in cuts if removed and fnmatchcase(removed, arguments[0])]
        return kept[0 if len(operator) == 1 else -1] if kept else value
    return (value or "".join(arguments)) if operator in _DEFAULT_OPERATORS else value
