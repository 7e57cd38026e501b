"""The argument parser of every command: errors, abbreviations and the common options."""

from __future__ import annotations

import argparse
from collections.abc import Iterator, Mapping
from typing import Any


class CommandParser(argparse.ArgumentParser):
    """A parser that keeps the layout of examples, and the meaning of released abbreviations."""

    def __init__(self, **details: Any) -> None:
        details.setdefault("formatter_class", argparse.RawDescriptionHelpFormatter)
        super().__init__(**details)

    def _get_option_tuples(self, option_string: str) -> list[Any]:
        """Resolve an ambiguous prefix to the flag that it used to mean, or to a visible one."""
        matches: list[Any] = super()._get_option_tuples(option_string)
        if len(matches) < 2:
            return matches
        from wavetank.compat.flags import released_flag

        old = released_flag(self.prog.partition(" ")[2], option_string.partition("=")[0])
        visible = [each for each in matches if each[0].help is not argparse.SUPPRESS]
        return [each for each in matches if each[1] == old] or visible or matches


def subcommands_of(parser: argparse.ArgumentParser) -> Mapping[str, argparse.ArgumentParser]:
    """Return the parsers of a parser's subcommands, by name. Aliases are included."""
    actions = (each for each in parser._actions if isinstance(each, argparse._SubParsersAction))
    return next((action.choices for action in actions), {})


def leaf_parsers(parser: argparse.ArgumentParser) -> Iterator[argparse.ArgumentParser]:
    """Yield the parser of each command that can be run, such as ``hunt`` and ``conform raft``."""
    inner = dict.fromkeys(subcommands_of(parser).values())
    if not inner:
        yield parser
    for each in inner:
        yield from leaf_parsers(each)


def add_verbosity_options(parser: argparse.ArgumentParser) -> None:
    """Add ``--quiet`` and ``--verbose``."""
    add = parser.add_mutually_exclusive_group().add_argument
    add("-q", "--quiet", action="store_true", help="Print only the result")
    add("-v", "--verbose", action="store_true", help="Print all details")
