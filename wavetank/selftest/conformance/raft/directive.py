"""Parses the command line of a block in a script (cockroachdb/datadriven ``line_parser.go``)."""

from __future__ import annotations

from attrs import frozen

from wavetank.selftest.conformance.raft.go_text import ParseError


@frozen
class Argument:
    """An argument: ``key``, ``key=value`` (the value may be empty), or ``key=(value, ...)``."""

    key: str
    values: tuple[str, ...] = ()


def parse_directive(line: str) -> tuple[str, tuple[Argument, ...]]:
    """Return the command and its arguments in order. A key may be repeated."""
    command, _, rest = line.strip().partition(" ")
    arguments = []
    rest = rest.strip()
    while rest:
        end = min((rest.index(mark) for mark in " =" if mark in rest), default=len(rest))
        key, rest = rest[:end], rest[end:]
        if not key:
            raise ParseError(f"cannot parse the arguments at {rest!r}")
        values: tuple[str, ...] = ()
        if rest.startswith("=("):
            values, rest = _parse_value_list(rest[2:])
        elif rest.startswith("="):
            value, _, rest = rest[1:].partition(" ")
            values = (value,)
        arguments.append(Argument(key, values))
        rest = rest.strip()
    return command, tuple(arguments)


def _parse_value_list(text: str) -> tuple[tuple[str, ...], str]:
    """Return the comma-separated values up to the closing parenthesis, and the rest of the text.

    Commas inside nested parentheses do not separate values.
    """
    values = []
    depth = begin = 0
    for position, letter in enumerate(text):
        if letter == "(":
            depth += 1
        elif letter == ")" and depth:
            depth -= 1
        elif letter in ",)" and not depth:
            values.append(text[begin:position].strip())
            begin = position + 1
            if letter == ")":
                return tuple(values), text[begin:]
    raise ParseError(f"no closing parenthesis for {'(' + text!r}")
