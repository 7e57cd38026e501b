"""What the command line writes to the terminal: lines, tables, progress.

Nothing that is printed is read as markup, for names, paths and evidence are other people's.
rich is loaded with the first line: not every command has one.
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

    from wavetank.hunts.hunt import Progress

CONTROLS = {code: f"\\x{code:02x}" for code in (*range(9), *range(11, 32), *range(127, 160))}
"""Characters that would move the cursor or colour the terminal; tab and line feed are text."""


@cache
def _console(stderr: bool = False) -> Console:
    """Return the console for standard output or error, with markup and highlighting off."""
    from rich.console import Console

    return Console(stderr=stderr, highlight=False, soft_wrap=True, markup=False, emoji=False)


def say(text: str = "", style: str | None = None) -> None:
    """One line (or several) of plain text on standard output."""
    _console().print(text.translate(CONTROLS), style=style)


def show_table(table: Table) -> None:
    """A table on standard output; its cells are plain text too."""
    _console().print(table)


def ask(prompt: str) -> bool:
    """Wait for Enter; False when no more will come (Ctrl-D)."""
    try:
        _console().input(prompt)
    except EOFError:
        say()
        return False
    return True


@contextmanager
def status(first: str) -> Iterator[Callable[[str], None]]:
    """A line that shows where something long stands; nothing when nobody is looking."""
    if not sys.stderr.isatty():
        yield lambda _: None
        return
    with _console(stderr=True).status(first.translate(CONTROLS)) as shown:
        yield lambda text: shown.update(text.translate(CONTROLS))


@contextmanager
def logged_status(first: str, every: float = 5.0) -> Iterator[Callable[[str], None]]:
    """A :func:`status`; in a log a line after so many seconds, then ever more seldom."""
    began, due = time.monotonic(), every

    def log(text: str) -> None:
        nonlocal due
        if (seconds := time.monotonic() - began) >= due:
            due = seconds + max(every, seconds / 4)
            aside(f"{seconds:.0f} s: {text}")

    with status(first) as show:
        yield show if sys.stderr.isatty() else log


def aside(text: str) -> None:
    """A line on standard error, which stays above a status."""
    _console(stderr=True).print(text.translate(CONTROLS))


@contextmanager
def progress(hunted: str) -> Iterator[Callable[[Progress], None]]:
    """A line that shows where a hunt stands; nothing when nobody is looking.

    ``hunted`` is what is hunted, as ``Order.name`` has it.
    """
    with status(f"{hunted}: hunting") as tell:

        def update(now: Progress) -> None:
            words = f"{hunted}: {now.doing}: {now.episodes:,} runs, {now.steps:,} steps, "
            tell(f"{words}{now.seconds:.0f} s")

        yield update
