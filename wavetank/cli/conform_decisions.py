"""Recorded decisions of a real Kubernetes, asked of the model: what the suites have in common."""

from __future__ import annotations

import argparse
import json
import time
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

from attrs import frozen
from rich.table import Table
from rich.text import Text

from wavetank.cli.terminal import say, show_table
from wavetank.conform.controllers.recording import Outcome, Recording
from wavetank.conform.controllers.recordings import ask, find_recordings, read_cases
from wavetank.invariants.counted import counted

FIRST = 5
"""So many differences are shown unless the user asks for more."""


@frozen
class Row:
    """A line of the table: how often the model agrees and differs, and ``in_what`` it does."""

    agree: int
    differ: int
    in_what: Mapping[str, int] | None = None


@frozen
class Suite:
    """Decisions of one kind.

    ``name``, ``help``, ``epilog``: of the command. ``recordings``: the kinds that it reads.
    ``by``: what a row of the table is about; ``rows``: them, by name.
    """

    name: str
    help: str
    epilog: str
    recordings: tuple[Recording, ...]
    by: str
    rows: Callable[[Sequence[Outcome]], Mapping[str, Row]]

    def add_to(self, suites: Any) -> None:
        """Add the suite to the command line."""
        parser = suites.add_parser(
            self.name,
            help=self.help,
            epilog=self.epilog,
            formatter_class=argparse.RawDescriptionHelpFormatter,
        )
        parser.add_argument(
            "path", type=Path, metavar="DIR_OR_FILE", help="JSON lines, plain or gzipped"
        )
        parser.add_argument(
            "--differences",
            type=int,
            default=FIRST,
            metavar="N",
            help="how many differences are shown (default: %(default)s)",
        )
        parser.add_argument("--json", action="store_true", help="print the result as JSON")
        parser.set_defaults(run=self.run)

    def run(self, options: argparse.Namespace) -> int:
        """Let the model decide what was recorded, and print where it decides otherwise."""
        began = time.perf_counter()
        files = find_recordings(options.path)
        outcomes = [ask(case) for path in files for case in read_cases(path, self.recordings)]
        seconds = time.perf_counter() - began
        differing = [outcome for outcome in outcomes if not outcome.agrees]
        if options.json:
            print(json.dumps(self.as_data(outcomes, seconds), indent=2))
            return 1 if differing else 0
        self.show(outcomes)
        for outcome in differing[: max(options.differences, 0)]:
            say(outcome.difference())
        agree = f"{len(outcomes) - len(differing):,} of " if differing else ""
        say(
            f"{agree}{counted(len(outcomes), 'decision')} agree, {len(differing):,} differ, "
            f"{seconds:.1f} s"
        )
        return 1 if differing else 0

    def show(self, outcomes: Sequence[Outcome]) -> None:
        """Print the table."""
        rows = self.rows(outcomes)
        table = Table(self.by)
        for name in ("agree", "differ"):
            table.add_column(name, justify="right", no_wrap=True)
        told = any(row.in_what is not None for row in rows.values())
        if told:
            table.add_column("in what", overflow="fold")
        for name, row in rows.items():
            count = Text(f"{row.differ:,}", "bold red") if row.differ else "0"
            kinds = ", ".join(f"{kind} {number}" for kind, number in (row.in_what or {}).items())
            table.add_row(name, f"{row.agree:,}", count, *((kinds,) if told else ()))
        show_table(table)

    def as_data(self, outcomes: Sequence[Outcome], seconds: float) -> dict[str, Any]:
        """The same for JSON, with all differences."""
        differ = [outcome for outcome in outcomes if not outcome.agrees]
        return {
            "decisions": len(outcomes),
            "agree": len(outcomes) - len(differ),
            "differ": len(differ),
            "seconds": round(seconds, 3),
            f"by_{self.by}": [
                {self.by: name, "agree": row.agree, "differ": row.differ}
                | ({} if row.in_what is None else {"in_what": dict(row.in_what)})
                for name, row in self.rows(outcomes).items()
            ],
            "differences": [
                {
                    "recording": outcome.case.recording.name,
                    "case": outcome.case.name,
                    "at": outcome.case.at,
                    "input": outcome.case.given,
                    "recorded": outcome.expected,
                    "model": outcome.decided,
                    "crash": outcome.crash or None,
                }
                for outcome in differ
            ],
        }
