"""Matches the ``pattern`` of a schema as Go's ``regexp.MatchString`` does, in linear time.

A pattern is compiled to a nondeterministic automaton, all of whose paths are followed at once
(Thompson, 1968). Python's ``re`` has another syntax, and backtracks exponentially on everyday
patterns such as ``^([a-z0-9]+-?)+$``.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import lru_cache
from typing import Any

from wavetank.model.api.causes import join_field_path
from wavetank.model.api.structural.re2_syntax import (
    InvalidPattern,
    PatternNotUnderstood,
    RegexNode,
    parse_pattern,
)

MAX_STATES = 100_000
"""Maximum size of an automaton. A larger pattern is not understood."""

_MAX_CACHED_STEPS = 2_000
_ACCEPT_STATE = 0


class Automaton:
    """A compiled pattern: a list of states, each (kind, argument, successor indexes).

    The kinds are:

    - ``char``: consumes a character for which the predicate in ``argument`` is true.
    - ``assert``: continues if the assertion that ``argument`` names holds here.
    - ``split``: continues at all successors.
    - ``accept``: the pattern has matched.
    """

    def __init__(self, node: RegexNode) -> None:
        self._states: list[tuple[str, Any, list[int]]] = [("accept", None, [])]
        self._start = self._compile(node, _ACCEPT_STATE)

    def _add(self, kind: str, argument: Any, successors: list[int]) -> int:
        if len(self._states) >= MAX_STATES:
            raise PatternNotUnderstood(f"it needs more than {MAX_STATES:,} states")
        self._states.append((kind, argument, successors))
        return len(self._states) - 1

    def _compile(self, node: RegexNode, after: int) -> int:
        """Add the states that match ``node`` and continue at ``after``. Return the first."""
        if node[0] == "all":
            for each in reversed(node[1]):
                after = self._compile(each, after)
            return after
        if node[0] == "any":
            return self._add("split", None, [self._compile(each, after) for each in node[1]])
        if node[0] != "repeat":
            return self._add(node[0], node[1], [after])
        _, body, min_count, max_count = node
        first = after
        if max_count is None:
            loop = self._add("split", None, [after])
            body_start = self._compile(body, loop)
            self._states[loop][2].append(body_start)
            first, min_count = (body_start, min_count - 1) if min_count else (loop, 0)
        else:
            for _ in range(max_count - min_count):
                first = self._add("split", None, [self._compile(body, first), after])
        for _ in range(min_count):
            first = self._compile(body, first)
        return first

    def search(self, text: str) -> bool:
        """Return whether the pattern matches anywhere in the text."""
        step_cache: dict[tuple[frozenset[int], str, str], frozenset[int] | None] = {}
        current, before = frozenset[int](), ""
        for char in (*text, ""):
            key = (current, before, char)
            if key not in step_cache:
                if len(step_cache) > _MAX_CACHED_STEPS:
                    step_cache.clear()
                step_cache[key] = self._step(*key)
            following = step_cache[key]
            if following is None:
                return True
            current, before = following, _boundary_char_class(char)
        return False

    def _step(self, current: frozenset[int], before: str, char: str) -> frozenset[int] | None:
        """Return the states after ``char`` ("" at the end), or None if a match ends before it."""
        assertions = _assertions_between(before, _boundary_char_class(char))
        # The start state is always included, because a match may begin at any position.
        pending, visited, following = [self._start, *current], set(), set()
        while pending:
            state = pending.pop()
            if state == _ACCEPT_STATE:
                return None
            if state not in visited:
                visited.add(state)
                kind, argument, successors = self._states[state]
                if kind == "split" or (kind == "assert" and assertions[argument]):
                    pending += successors
                elif kind == "char" and char and argument(char):
                    following.add(successors[0])
        return frozenset(following)


def _boundary_char_class(char: str) -> str:
    """Reduce a character to what assertions can tell apart."""
    if char in ("", "\n"):
        return char
    return "word" if char.isascii() and (char.isalnum() or char == "_") else "other"


def _assertions_between(before: str, after: str) -> dict[str, bool]:
    is_boundary = (before == "word") != (after == "word")
    return {
        "text start": not before,
        "text end": not after,
        "line start": before in ("", "\n"),
        "line end": after in ("", "\n"),
        "boundary": is_boundary,
        "no boundary": not is_boundary,
    }


@lru_cache(maxsize=1024)
def compile_pattern(pattern: str) -> Automaton | InvalidPattern | PatternNotUnderstood:
    """Return the pattern's automaton, or the reason why it has none."""
    try:
        return Automaton(parse_pattern(pattern))
    except (InvalidPattern, PatternNotUnderstood) as error:
        return error


def may_match(pattern: str, text: str) -> bool:
    """Return whether the pattern matches anywhere in the text, or cannot be evaluated."""
    compiled = compile_pattern(pattern)
    return not isinstance(compiled, Automaton) or compiled.search(text)


@lru_cache(maxsize=1024)
def pattern_syntax_error(pattern: str) -> InvalidPattern | PatternNotUnderstood | None:
    """Return what is wrong with a pattern, without the cost of compiling it."""
    try:
        parse_pattern(pattern)
    except (InvalidPattern, PatternNotUnderstood) as error:
        return error
    return None


def values_with_unsupported_pattern(
    value: Any, schema: Any, path: str = ""
) -> Iterator[tuple[str, str]]:
    """Yield the path of each string whose pattern is not understood, with the reason."""
    if not isinstance(schema, Mapping):
        return
    if isinstance(value, str) and isinstance(pattern := schema.get("pattern"), str):
        if not isinstance(problem := compile_pattern(pattern), Automaton):
            yield path, f"not checked against the pattern '{pattern}': {problem}"
    elif isinstance(value, list):
        for number, item in enumerate(value):
            yield from values_with_unsupported_pattern(
                item, schema.get("items"), f"{path}[{number}]"
            )
    elif isinstance(value, dict):
        for name, item in value.items():
            child_schema = (schema.get("properties") or {}).get(
                name, schema.get("additionalProperties")
            )
            yield from values_with_unsupported_pattern(
                item, child_schema, join_field_path(path, name)
            )
    for key in ("allOf", "anyOf", "oneOf"):
        for each in schema.get(key) or ():
            yield from values_with_unsupported_pattern(value, each, path)
