"""Terminal output for the command line: lines, tables and progress.

No text is interpreted as markup, because names, paths and evidence come from user input. rich is
imported on first use, since not every command needs it.
"""

from __future__ import annotations

import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import cache
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from rich.console import Console
    from rich.table import Table

    from wavetank.hunts.hunt import HuntProgress

CONTROL_ESCAPES = {code: f"\\x{code:02x}" for code in (*range(9), *range(11, 32), *range(127, 160))}
"""Escapes for characters that move the cursor or set colours. Tab and line feed pass through."""


@cache
def _console(stderr: bool = False) -> Console:
    """Return the console for standard output or error, with markup and highlighting off."""
    from rich.console import Console

    return Console(stderr=stderr, highlight=False, soft_wrap=True, markup=False, emoji=False)


def print_line(text: str = "", style: str | None = None) -> None:
    """Print plain text to standard output."""
    _console().print(text.translate(CONTROL_ESCAPES), style=style)


def print_table(table: Table) -> None:
    """Print a table to standard output. Its cells are plain text."""
    _console().print(table)


def wait_for_enter(prompt: str) -> bool:
    """Wait for Enter. Return False at end of input (Ctrl-D)."""
    try:
        _console().input(prompt)
    except EOFError:
        print_line()
        return False
    return True


@contextmanager
def status(first: str) -> Iterator[Callable[[str], None]]:
    """Show a live status line, and yield a function that updates it. Does nothing without a TTY."""
    if not sys.stderr.isatty():
        yield lambda _: None
        return
    with _console(stderr=True).status(first.translate(CONTROL_ESCAPES)) as shown:
        yield lambda text: shown.update(text.translate(CONTROL_ESCAPES))


@contextmanager
def logged_status(first: str, every: float = 5.0) -> Iterator[Callable[[str], None]]:
    """Like :func:`status`, but without a TTY log a line after ``every`` seconds, then less
    often.
    """
    began, due = time.monotonic(), every

    def log(text: str) -> None:
        nonlocal due
        if (seconds := time.monotonic() - began) >= due:
            due = seconds + max(every, seconds / 4)
            print_stderr(f"{seconds:.0f} s: {text}")

    with status(first) as show:
        yield show if sys.stderr.isatty() else log


def print_stderr(text: str) -> None:
    """Print a line to standard error, above any status line."""
    _console(stderr=True).print(text.translate(CONTROL_ESCAPES))


@contextmanager
def progress(hunted: str) -> Iterator[Callable[[HuntProgress], None]]:
    """Show a hunt's progress in a status line. Does nothing without a TTY.

    ``hunted`` is the hunt's name, as in ``Order.name``.
    """
    with status(f"{hunted}: hunting") as set_status:

        def update(now: HuntProgress) -> None:
            text = f"{hunted}: {now.doing}: {now.episodes:,} runs, {now.steps:,} steps, "
            set_status(f"{text}{now.seconds:.0f} s")

        yield update
