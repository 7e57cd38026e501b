"""Replaces ``${NAME}`` as Flux does after a build, with the string functions of the shell."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from fnmatch import fnmatchcase

_VARIABLE_EXPRESSION = re.compile(r"\$\$|\$\{(#?)(\w+)((?:\$\{[^{}]*}|[^}\n])*+)}")
_MALFORMED_EXPRESSION = re.compile(r"\$\$|(\$\{(?![#\w])|\$\{\w++(?![:=,^/#%}]))")
_CASE_CONVERSIONS: dict[str, Callable[[str], str]] = {
    "": lambda value: value,
    "^^": str.upper,
    ",,": str.lower,
    "^": lambda value: value[:1].upper() + value[1:],
    ",": lambda value: value[:1].lower() + value[1:],
}


def substitute_variables(text: str, lookup: Callable[[str, bool], str]) -> str:
    """Replace all variables. ``lookup`` gets a name, and whether the expression has a default."""

    def replace(found: re.Match[str]) -> str:
        if found[0] == "$$":
            return "$"
        if default := re.match(r":[-=?+]|=", found[3]):
            return lookup(found[2], True) or substitute_variables(found[3][default.end() :], lookup)
        value = lookup(found[2], False)
        result = str(len(value)) if found[1] else _apply_string_function(value, found[3])
        return found[0] if result is None else result

    return _VARIABLE_EXPRESSION.sub(replace, text)


def find_malformed_variable(text: str) -> str:
    """Return the start of the first expression that Flux rejects, such as ``${a.b}``, or ""."""
    return next((found[1] for found in _MALFORMED_EXPRESSION.finditer(text) if found[1]), "")


def substitute_known_variables(text: str, variables: Mapping[str, str]) -> str:
    """Replace these variables, and leave all others as they are."""

    def replace(found: re.Match[str]) -> str:
        if found[2] not in variables:
            return found[0]
        return substitute_variables(found[0], lambda name, _: variables.get(name, ""))

    return _VARIABLE_EXPRESSION.sub(replace, text) if variables else text


def _apply_string_function(value: str, function: str) -> str | None:
    """Apply a shell parameter expansion such as ``^^`` or ``:0:3``, or return None."""
    if function in _CASE_CONVERSIONS:
        return _CASE_CONVERSIONS[function](value)
    if found := re.fullmatch(r":(\d{1,9})(?::(\d{1,9}))?", function):
        return value[int(found[1]) :][: int(found[2] or len(value))]
    if found := re.fullmatch(r"/([/#%]?)([^/]+)/?(.*)", function):
        mode, old, new = found.groups()
        pattern = {"#": "^{}", "%": "{}$"}.get(mode, "{}").format(re.escape(old))
        return re.sub(pattern, lambda _: new, value, count=0 if mode == "/" else 1)
    if found := re.fullmatch(r"(##?|%%?)(.*)", function):
        # Prefix (#) or suffix (%) removal. A doubled sign removes the longest match.
        cuts = [(value[:n], value[n:]) for n in range(len(value) + 1)]
        if found[1][0] == "%":
            cuts = [(end, start) for start, end in reversed(cuts)]
        kept = [rest for removed, rest in cuts if fnmatchcase(removed, found[2])] or [value]
        return kept[0 if len(found[1]) == 1 else -1]
    return None
