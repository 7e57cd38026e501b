"""Parser for regular expressions in RE2's syntax, as Go's ``regexp/syntax`` accepts them.

The result only has to show whether a text matches, so captures and greediness are dropped. Unicode
scripts (``\\p{Greek}``) are not understood, because Python has no table of them.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Any
from unicodedata import category

RegexNode = tuple[Any, ...]
"""A node of a parsed pattern, as a tuple that starts with its kind.

- ``("char", predicate)``: one character.
- ``("assert", name)``: a zero-width assertion, such as "text start".
- ``("all", nodes)``, ``("any", nodes)``: a concatenation and an alternation.
- ``("repeat", node, min, max)``: a repetition; ``max`` is None if it is unbounded.
"""

CharPredicate = Callable[[str], bool]

MAX_REPEAT = 1000
"""RE2's limit for a repeat count, and for the product of nested ones."""

MAX_DEPTH = 100


class InvalidPattern(ValueError):
    """Go refuses to compile the pattern."""


class PatternNotUnderstood(ValueError):
    """The pattern may be valid, but this implementation cannot evaluate it."""


_POSIX_CLASSES = {
    "alnum": "09AZaz",
    "alpha": "AZaz",
    "ascii": "\x00\x7f",
    "blank": "\t\t  ",
    "cntrl": "\x00\x1f\x7f\x7f",
    "digit": "09",
    "graph": "!~",
    "lower": "az",
    "print": " ~",
    "punct": "!/:@[`{~",
    "space": "\t\r  ",
    "upper": "AZ",
    "word": "09AZaz__",
    "xdigit": "09AFaf",
}
"""The named classes. Each pair of characters is a range."""

_PERL_CLASSES = {"d": _POSIX_CLASSES["digit"], "s": "\t\n\f\r  ", "w": _POSIX_CLASSES["word"]}
_CONTROL_ESCAPES = {"a": "\a", "f": "\f", "n": "\n", "r": "\r", "t": "\t", "v": "\v"}
_ASSERTION_ESCAPES = {"A": "text start", "z": "text end", "b": "boundary", "B": "no boundary"}

_UNICODE_CATEGORY_RE = re.compile(
    r"C[cfnos]?|L[lmotu]?|M[cen]?|N[dlo]?|P[cdefios]?|S[ckmo]?|Z[lps]?"
)
_REPEAT_RE = re.compile(r"(?:[*+?]|\{(0|[1-9][0-9]*)(?:(,)(0|[1-9][0-9]*)?)?\})\??")
_GROUP_START_RE = re.compile(r"\((?:\?P?<[0-9A-Za-z_]+>|\?([imsU]*)(?:-([imsU]+))?([:)])|(?!\?))")
_POSIX_CLASS_RE = re.compile(r"\[:(\^?)([^\]]*?):\]")
_CLASS_ESCAPE_RE = re.compile(r"\\(?:([dDsSwW])|([pP])(?:\{(\^?)(\w+)\}|([A-Z])))")
_NUMERIC_ESCAPE_RE = re.compile(
    r"\\(?:(0[0-7]{0,2}|[1-7][0-7]{1,2})|x([0-9A-Fa-f]{2})|x\{([0-9A-Fa-f]+)\})"
)


def parse_pattern(pattern: str) -> RegexNode:
    """Parse a pattern. Raises :class:`InvalidPattern` or :class:`PatternNotUnderstood`."""
    parser = _Parser(pattern)
    node = parser.alternatives(0)
    if parser.at < len(pattern):
        raise InvalidPattern("unexpected )")
    return node


def _char_range_predicate(bounds: str) -> CharPredicate:
    """Return a test for character ranges, given as pairs of bounds: ``09AZ`` is [0-9A-Z]."""
    ranges = tuple(zip(bounds[::2], bounds[1::2], strict=True))
    return lambda char: any(low <= char <= high for low, high in ranges)


def _unicode_class_predicate(name: str) -> CharPredicate:
    if name == "Any":
        return lambda _: True
    if not _UNICODE_CATEGORY_RE.fullmatch(name):
        raise PatternNotUnderstood(f"the Unicode class {name} is not supported")
    return lambda char: category(char).startswith(name)


def _nested_repeat_count(node: RegexNode) -> int:
    """Return the largest product of nested repeat counts in the node."""
    if node[0] == "repeat":
        return int(max(node[2], node[3] or 1) * _nested_repeat_count(node[1]))
    return max(map(_nested_repeat_count, node[1]), default=1) if node[0] in ("all", "any") else 1


class _Parser:
    """A recursive-descent parser.

    ``at`` is the index of the next character of ``text``, and ``flags`` are those in effect.
    """

    def __init__(self, text: str) -> None:
        self.text, self.at, self.flags = text, 0, frozenset[str]()

    def _take(self, expected: re.Pattern[str]) -> re.Match[str] | None:
        """Advance past the regular expression if it matches here, and return the match."""
        if match := expected.match(self.text, self.at):
            self.at = match.end()
        return match

    def _consume_text(self, expected: str) -> bool:
        """Advance past the text if it comes next, and return whether it did."""
        is_next = self.text.startswith(expected, self.at)
        if is_next:
            self.at += len(expected)
        return is_next

    def alternatives(self, depth: int) -> RegexNode:
        if depth > MAX_DEPTH:
            raise PatternNotUnderstood(f"groups are nested more than {MAX_DEPTH} levels deep")
        branches = [self._sequence(depth)]
        while self._consume_text("|"):
            branches.append(self._sequence(depth))
        return ("any", tuple(branches))

    def _sequence(self, depth: int) -> RegexNode:
        items: list[RegexNode] = []
        while self.at < len(self.text) and self.text[self.at] not in "|)":
            if not (repeat := self._take(_REPEAT_RE)):
                items += self._atoms(depth)
            elif not items:
                raise InvalidPattern(f"missing argument to repetition operator: {repeat[0]}")
            elif second_repeat := self._take(_REPEAT_RE):
                raise InvalidPattern(
                    f"invalid nested repetition operator: {repeat[0]}{second_repeat[0]}"
                )
            else:
                items[-1] = self._repeated(items[-1], repeat)
        return ("all", tuple(items))

    def _repeated(self, node: RegexNode, repeat: re.Match[str]) -> RegexNode:
        # The groups of {min,max} are min, the comma and max. Without min, the operator is *, + or
        # ?.
        if repeat[1] is None:
            return ("repeat", node, int(repeat[0][0] == "+"), 1 if repeat[0][0] == "?" else None)
        min_count = int(repeat[1][:9])
        max_count = int(repeat[3][:9]) if repeat[3] else None if repeat[2] else min_count
        node = ("repeat", node, min_count, max_count)
        if (max_count is not None and max_count < min_count) or _nested_repeat_count(
            node
        ) > MAX_REPEAT:
            raise InvalidPattern(f"invalid repeat count: {repeat[0]}")
        return node

    def _atoms(self, depth: int) -> list[RegexNode]:
        """Parse one element. A change of flags yields no node, and quoted text yields many."""
        char = self.text[self.at]
        if char == "(":
            return self._group(depth)
        if self._consume_text("["):
            return [("char", self._bracket_class())]
        if self._consume_text("."):
            return [("char", (lambda _: True) if "s" in self.flags else "\n".__ne__)]
        if self._consume_text("^") or self._consume_text("$"):
            unit = "line" if "m" in self.flags else "text"
            return [("assert", f"{unit} {'start' if char == '^' else 'end'}")]
        if char == "\\" and (name := _ASSERTION_ESCAPES.get(self.text[self.at + 1 : self.at + 2])):
            self.at += 2
            return [("assert", name)]
        if self._consume_text("\\Q"):
            quoted, end, _ = self.text[self.at :].partition("\\E")
            self.at += len(quoted) + len(end)
            return [("char", self._with_case(each.__eq__)) for each in quoted]
        return [("char", self._class_escape() or self._with_case(self._character().__eq__))]

    def _group(self, depth: int) -> list[RegexNode]:
        opening, outer_flags = self._take(_GROUP_START_RE), self.flags
        if opening is None:
            start = self.text[self.at : self.at + 3]
            raise InvalidPattern(f"invalid or unsupported Perl syntax: {start}")
        # The groups of (?on-off:...) are the flags to set, those to clear, and ":" or ")".
        self.flags = outer_flags.union(opening[1] or "").difference(opening[2] or "")
        if opening[3] == ")":
            return []
        node = self.alternatives(depth + 1)
        if not self._consume_text(")"):
            raise InvalidPattern("missing closing )")
        self.flags = outer_flags
        return [node]

    def _with_case(self, test: CharPredicate, is_negated: bool = False) -> CharPredicate:
        """Apply the flag ``i`` to a test, and then the negation."""
        if "i" not in self.flags:
            return (lambda char: not test(char)) if is_negated else test

        def test_any_case(char: str) -> bool:
            forms = (each for each in (char, char.lower(), char.upper()) if len(each) == 1)
            return any(map(test, forms)) != is_negated

        return test_any_case

    def _class_escape(self) -> CharPredicate | None:
        if not (match := self._take(_CLASS_ESCAPE_RE)):
            return None
        # Group 1 is a Perl class such as d or W. Groups 2 to 5 are the p or P, the ^ and the long
        # or one-letter name of a Unicode class.
        if match[1]:
            return self._with_case(
                _char_range_predicate(_PERL_CLASSES[match[1].lower()]), match[1].isupper()
            )
        is_negated = (match[2] == "P") != bool(match[3])
        return self._with_case(_unicode_class_predicate(match[4] or match[5]), is_negated)

    def _character(self) -> str:
        """Parse one literal or escaped character."""
        if match := self._take(_NUMERIC_ESCAPE_RE):
            code = int(match[1], 8) if match[1] else int(match[2] or match[3], 16)
            if code > 0x10FFFF:
                raise InvalidPattern(f"invalid escape sequence: {match[0]}")
            return chr(code)
        is_escaped = self._consume_text("\\")
        char = self.text[self.at : self.at + 1]
        self.at += 1
        if not char:
            raise InvalidPattern("trailing backslash" if is_escaped else "missing closing ]")
        if not is_escaped or (char.isascii() and not char.isalnum()):
            return char
        if char not in _CONTROL_ESCAPES:
            raise InvalidPattern(f"invalid escape sequence: \\{char}")
        return _CONTROL_ESCAPES[char]

    def _bracket_class(self) -> CharPredicate:
        is_negated = self._consume_text("^")
        tests = [self._class_item()]
        while not self._consume_text("]"):
            tests.append(self._class_item())
        return lambda char: any(test(char) for test in tests) != is_negated

    def _class_item(self) -> CharPredicate:
        if named := self._take(_POSIX_CLASS_RE):
            if named[2] not in _POSIX_CLASSES:
                raise InvalidPattern(f"invalid character class range: {named[0]}")
            return self._with_case(_char_range_predicate(_POSIX_CLASSES[named[2]]), bool(named[1]))
        if test := self._class_escape():
            return test
        low = high = self._character()
        if not self.text.startswith("-]", self.at) and self._consume_text("-"):
            high = self._character()
        if high < low:
            raise InvalidPattern(f"invalid character class range: {low}-{high}")
        return self._with_case(_char_range_predicate(low + high))
