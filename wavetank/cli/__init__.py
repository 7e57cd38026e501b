"""Command-line interface: ``wavetank hunt``, ``replay``, ``show``, ``check`` and others.

Exit codes: 0 all invariants held, 1 counterexample (and no other cause), 2 invalid input, 3
undecided within the bounds, 70 internal error, 130 interrupted.

The last line of output is a one-line summary with the figures. Each command has its own module.
Only the requested one is imported, and none for ``--help``.
"""

from __future__ import annotations

import argparse
import atexit
import errno
import gc
import os
import sys
from collections.abc import Sequence
from contextlib import suppress
from importlib import import_module
from io import TextIOWrapper
from pathlib import Path
from traceback import extract_tb, print_exception
from typing import Any, NamedTuple

from wavetank.cli.parser import CommandParser, add_verbosity_options, leaf_parsers
from wavetank.cli.streams import discard_output, tolerate_closed_pipes
from wavetank.support.errors import BadInput, did_you_mean, truncate_name
from wavetank.support.interrupts import sigterm_as_interrupt
from wavetank.version import __version__

EPILOG = """\
examples:
  wavetank hunt --tour                         every layer, clean and with real bugs put back
  wavetank hunt --defect R3                    put one real bug back and find it
  wavetank replay traces/FILE.json --step      walk through a counterexample
  wavetank show traces/FILE.json               one HTML page of it
  wavetank check examples/port                 your own manifests in the tank
  wavetank feasible cluster.yaml               can all of it be scheduled, and if not, why not
  wavetank whatif upgrade cluster.yaml         does it end, and in which order
  wavetank conform raft ~/src/raft             the model against etcd's own scripts, line for line
  wavetank serve -- kubectl get nodes          the modelled cluster over HTTP, for real clients

exit codes: 0 held, 1 counterexample, 2 bad input, 3 undecided within bounds,
70 wavetank itself failed, 130 interrupted
"""

EXIT_INTERNAL_ERROR = 70
"""Exit code for an internal error, which is not a verdict (EX_SOFTWARE)."""


class Command(NamedTuple):
    """A subcommand: the ``module`` that registers it, and its ``help`` line."""

    module: str
    help: str


COMMANDS = {
    "hunt": Command("hunt", "random runs of a world until an invariant breaks"),
    "replay": Command("replay", "a saved trace again, step by step"),
    "show": Command("show", "one self-contained HTML page of a trace"),
    "shrink": Command("shrink", "a saved trace, as short as it can be made"),
    "check": Command("check", "your own manifests in the tank"),
    "explore": Command("explore", "every world that a small configuration can come to"),
    "feasible": Command("feasible", "can everything be scheduled, and if not, why not"),
    "whatif": Command("whatif", "a drain, an upgrade, a lost zone: what comes of it"),
    "linearizable": Command("linearizable", "a recorded history of clients: can it be explained"),
    "live": Command("live", "a real etcd under faults: does it keep what it promises"),
    "conform": Command("conform", "hold the model against recordings of the real thing"),
    "serve": Command("serve", "a modelled cluster over HTTP, for kubectl and operators"),
    "worlds": Command("lists", "the worlds, their actions and configuration"),
    "invariants": Command("lists", "the invariants with their sources"),
    "defects": Command("lists", "the real bugs that can be put back"),
    "bench": Command("bench", "how quickly defects are found, and who notices mistakes"),
}

WRAPPER_COMMANDS = ("serve",)
"""Subcommands that run an external command given after ``--``."""


def build_parser(*names: str) -> argparse.ArgumentParser:
    """Return an argument parser with the named subcommands."""
    top, commands = _build_base_parser()
    for module in dict.fromkeys(COMMANDS[name].module for name in names):
        command_module: Any = import_module(f"wavetank.cli.{module}")
        command_module.add_to(commands)
    for parser in leaf_parsers(top) if names else ():
        add_verbosity_options(parser)
    return top


def _build_base_parser() -> tuple[argparse.ArgumentParser, Any]:
    """Return the top-level parser without subcommands, and the object to add them to."""
    top = CommandParser(
        prog="wavetank",
        description="A scale model of Kubernetes: hunt, replay and look at counterexamples.",
        epilog=EPILOG,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    top.add_argument("--version", action="version", version=f"wavetank {__version__}")
    return top, top.add_subparsers(dest="command", metavar="COMMAND", required=True)


def _build_help_parser() -> argparse.ArgumentParser:
    """Return a parser that lists all subcommands without importing them."""
    top, commands = _build_base_parser()
    for name, command in COMMANDS.items():
        commands.add_parser(name, help=command.help)
    return top


def _parse_arguments(arguments: Sequence[str]) -> argparse.Namespace:
    if arguments and arguments[0] == "--":
        return _parse_arguments(arguments[1:])
    first = arguments[0] if arguments else ""
    if first in WRAPPER_COMMANDS and "--" in arguments:
        place = list(arguments).index("--")
        options = _parse_strictly(build_parser(first), arguments[:place])
        options.after_dashes = list(arguments[place + 1 :])
        return options
    if first in COMMANDS:
        return _parse_strictly(build_parser(first), arguments)
    if first and not first.startswith("-"):
        raise BadInput(
            f"unknown command {truncate_name(first)!r}{did_you_mean(first, COMMANDS)}; "
            f"there are: {', '.join(COMMANDS)}"
        )
    return _parse_strictly(_build_help_parser(), arguments or ["--help"])


def _parse_strictly(top: argparse.ArgumentParser, arguments: Sequence[str]) -> argparse.Namespace:
    """Parse the arguments. Reject an unknown one with a suggestion and a pointer to ``--help``."""
    options, rest = top.parse_known_args(arguments)
    if not rest:
        return options
    command = _selected_parser(top, options)
    list_arguments = [
        a for a in command._actions if not a.option_strings and a.nargs == "*" and not a.type
    ]
    if list_arguments and not any(word.startswith("-") for word in rest):
        # argparse ends a list of positional arguments at the first option.
        setattr(
            options, list_arguments[-1].dest, [*getattr(options, list_arguments[-1].dest), *rest]
        )
        return options
    known = [flag for action in command._actions for flag in action.option_strings]
    unknown = next((word for word in rest if word.startswith("-")), rest[0])
    hint = did_you_mean(unknown.partition("=")[0], known)
    raise BadInput(
        f"{command.prog}: unknown argument {truncate_name(unknown)!r}{hint}; "
        f"`{command.prog} --help` lists what there is"
    )


def _selected_parser(
    top: argparse.ArgumentParser, options: argparse.Namespace
) -> argparse.ArgumentParser:
    """Return the parser of the innermost subcommand that was selected."""
    for action in top._actions:
        chosen = getattr(options, action.dest, None)
        if isinstance(action, argparse._SubParsersAction) and chosen in action.choices:
            inner: argparse.ArgumentParser = action.choices[chosen]
            return _selected_parser(inner, options)
    return top


GC_THRESHOLD = 200_000
"""Number of allocations between garbage collections (Python's default is 700).

wavetank creates almost no reference cycles, and collection takes a tenth of a command's startup
time at the default.
"""


def main(arguments: Sequence[str] | None = None) -> int:
    """Run one command and return its exit code."""
    gc.set_threshold(GC_THRESHOLD)
    atexit.register(gc.freeze)  # skip the final collection: a quarter of a short command's time
    if sys.stdout is None:  # the process was started with stdout closed
        return _print_error(
            "the output cannot be written: standard output is closed", EXIT_INTERNAL_ERROR
        )
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, TextIOWrapper):
            stream.reconfigure(errors="backslashreplace")
    with tolerate_closed_pipes():
        return _run(sys.argv[1:] if arguments is None else arguments)


def _run(arguments: Sequence[str]) -> int:
    """Run one command, and turn each kind of failure into one line and an exit code."""
    try:
        options = _parse_arguments(arguments)
        _reject_null_characters(options)
        with sigterm_as_interrupt():
            code = _dispatch(options)
        sys.stdout.flush()
    except BadInput as error:
        return _print_error(_truncate_message(str(error)), 2)
    except KeyboardInterrupt:
        return _print_error("interrupted", 130)
    except Exception as error:
        return _report_crash(error)
    return code


def _dispatch(options: argparse.Namespace) -> int:
    """Run the command. An ``exit()`` call in a user's extension is reported as invalid input."""
    from wavetank.cli.terminal import Verbosity, verbosity

    try:
        with verbosity(Verbosity(options.verbose - options.quiet)):
            code: int = options.run(options)
    except SystemExit as error:
        place = _extension_location(error)
        if place is None:
            raise
        raise BadInput(f"{place}: SystemExit: {error}; it would end the program") from None
    return code


MAX_MESSAGE_LENGTH = 2000
"""Maximum message length in characters. Messages can quote very long user input."""


def _truncate_message(message: str) -> str:
    """Return the message, with its middle omitted if it is too long."""
    if len(message) <= MAX_MESSAGE_LENGTH:
        return message
    half = MAX_MESSAGE_LENGTH // 2
    return f"{message[:half]} ... {message[-half:]}"


def _reject_null_characters(options: argparse.Namespace) -> None:
    """Reject arguments that contain a null character, which no valid name has."""
    for name, value in vars(options).items():
        for each in value if isinstance(value, list) else [value]:
            if isinstance(each, str | Path) and "\0" in str(each):
                raise BadInput(f"{name} {str(each)!r}: has a null character in it")


def _print_error(message: str, code: int) -> int:
    """Print one line to standard error and return ``code``."""
    if sys.stderr is not None:
        print(f"wavetank: {message}", file=sys.stderr)
    return code


def _report_crash(error: Exception) -> int:
    """Report an unexpected exception in one line, preferring a location in a user's extension."""
    if isinstance(error, OSError) and error.errno in (errno.ENOSPC, errno.EIO, errno.EBADF):
        with suppress(OSError, ValueError):
            discard_output(sys.stdout)
        return _print_error(f"the output cannot be written: {error.strerror}", EXIT_INTERNAL_ERROR)
    if isinstance(error, OSError) and error.errno == errno.ENAMETOOLONG:
        return _print_error(f"{truncate_name(str(error.filename))}: {error.strerror}", 2)
    if os.environ.get("WAVETANK_TRACEBACK"):
        print_exception(error)
    if isinstance(error.__cause__, Exception):
        error = error.__cause__
    if _is_malformed_invariant(error):
        return _print_error(_truncate_message(str(error)), 2)
    description = f"{type(error).__name__}: {_truncate_message(str(error))}"
    place = _extension_location(error)
    if place is not None:
        return _print_error(f"{place}: {description}", 2)
    frames = extract_tb(error.__traceback__)
    location = f"{Path(frames[-1].filename).name}:{frames[-1].lineno}" if frames else "?"
    return _print_error(
        f"failed at {location}: {description}; this is a fault of wavetank {__version__}, please "
        "report it with the command and what it prints when WAVETANK_TRACEBACK=1 is set",
        EXIT_INTERNAL_ERROR,
    )


def _is_malformed_invariant(error: BaseException) -> bool:
    """Return whether the error reports a malformed user invariant, without importing the module."""
    sentences = sys.modules.get("wavetank.invariants.validation")
    return sentences is not None and isinstance(error, sentences.NoInvariant)


def _extension_location(error: BaseException) -> str | None:
    """Return the error's location in a user's extension, or None if none was running."""
    extensions = sys.modules.get("wavetank.extensions")
    place: str | None = None
    if extensions is not None:
        place = extensions.place_in_loaded(error.__traceback__)
    return place
