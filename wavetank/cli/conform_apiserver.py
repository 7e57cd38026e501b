"""``wavetank conform apiserver``: recorded requests to a real API server, asked of the model."""

from __future__ import annotations

import argparse
import json
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from rich.table import Table
from rich.text import Text

from wavetank.cli.record_apiserver import add_record_options, record, write_baseline
from wavetank.cli.scorecard import show_scorecard
from wavetank.cli.terminal import say, show_table
from wavetank.conform.kubernetes.apiserver import Outcome, run_sequence
from wavetank.conform.kubernetes.recording import Sequence, read_recording
from wavetank.invariants.counted import counted
from wavetank.model.apiserver.release import RELEASES, V1_20, Release
from wavetank.support.errors import BadInput, nearest, shortened

EPILOG = """\
examples:
  wavetank conform apiserver requests.jsonl.gz                a table, and the first differences
  wavetank conform apiserver requests.jsonl --differences 50  more of them
  wavetank conform apiserver requests.jsonl --json            all of them, for programs
  wavetank conform apiserver requests.jsonl --http            through the server, by HTTP
  wavetank conform apiserver requests.jsonl --scorecard       what the requests have covered
  wavetank conform apiserver one.jsonl two.jsonl --scorecard  and those of several files
  wavetank conform apiserver --scorecard                      all that there is to cover
  wavetank conform apiserver new.jsonl.gz --record kube-apiserver   record a real server first

exit codes: 0 equal, 1 differences, 2 bad input
"""

FIRST = 5
"""So many differences are shown unless the user asks for more."""


def add_to(suites: Any) -> None:
    """Add the suite to the command line."""
    parser = suites.add_parser(
        "apiserver",
        help="recorded requests to a kube-apiserver, answer for answer",
        epilog=EPILOG,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument(
        "paths",
        type=Path,
        nargs="*",
        metavar="FILE",
        help="JSON lines, plain or gzipped; with --scorecard a saved session, too",
    )
    parser.add_argument(
        "--scorecard",
        action="store_true",
        help="ask the model nothing: show which states of storage operations FILE has covered",
    )
    parser.add_argument(
        "--http",
        action="store_true",
        help="send the requests to a server on 127.0.0.1, as `wavetank serve` has it",
    )
    parser.add_argument(
        "--release",
        metavar="R",
        help=f"the release that was recorded: {' or '.join(RELEASES)} "
        f"(default: what FILE says, else {V1_20.name})",
    )
    parser.add_argument(
        "--differences",
        type=int,
        default=FIRST,
        metavar="N",
        help="how many differences are shown (default: %(default)s)",
    )
    parser.add_argument("--json", action="store_true", help="print the result as JSON")
    add_record_options(parser)
    parser.set_defaults(run=run)


def run(options: argparse.Namespace) -> int:
    """Ask the model what was recorded, and print where its answers differ."""
    if options.scorecard:
        return show_scorecard(options.paths, as_json=options.json)
    if not options.paths:
        raise BadInput("which recording? `wavetank conform apiserver FILE`")
    said = None if options.release is None else _release(options.release)
    if options.record is not None:
        record(options)
    began = time.perf_counter()
    sequences = tuple(each for path in options.paths for each in read_recording(path))
    if options.baseline is not None:
        write_baseline(
            options.paths, options.baseline, lambda name: said or _release(name or V1_20.name)
        )
    known = sum(step.differs for sequence in sequences for step in sequence.steps)
    ask = _over_http() if options.http else run_sequence
    outcomes = [
        each
        for sequence in sequences
        for each in ask(sequence, said or _release(sequence.release or V1_20.name))
    ]
    seconds = time.perf_counter() - began
    differing = [outcome for outcome in outcomes if not outcome.agrees]
    if options.json:
        print(json.dumps(_as_data(outcomes, len(sequences), seconds) | {"known": known}, indent=2))
        return 1 if differing else 0
    _show_table(outcomes)
    for outcome in differing[: max(options.differences, 0)]:
        say(outcome.difference())
    if known:
        say(f"not compared: {counted(known, 'request')} marked as known to differ")
    agree = f"{len(outcomes) - len(differing):,} of " if differing else ""
    say(
        f"{agree}{counted(len(outcomes), 'request')} in {counted(len(sequences), 'sequence')} "
        f"agree, {len(differing):,} differ, {seconds:.1f} s"
    )
    return 1 if differing else 0


def _release(name: str) -> Release:
    if name not in RELEASES:
        name, known = shortened(name), ", ".join(sorted(RELEASES))
        raise BadInput(
            f"unknown release {name!r}{nearest(name, RELEASES)}; --release takes {known}"
        )
    return RELEASES[name]


def _over_http() -> Callable[[Sequence, Release], tuple[Outcome, ...]]:
    """How a sequence is asked of a server behind HTTP, each of a new one."""
    try:
        from wavetank.conform.kubernetes.over_http import served_api_server
    except ModuleNotFoundError as error:
        if error.name != "h11":
            raise
        raise BadInput(
            "--http needs h11, which is not installed: pip install 'wavetank[serve]'"
        ) from None

    def ask(sequence: Sequence, release: Release) -> tuple[Outcome, ...]:
        with served_api_server(release) as server:
            return run_sequence(sequence, release, server)

    return ask


def _counts(outcomes: list[Outcome]) -> dict[tuple[str, str], list[int]]:
    """(requests that agree, that differ) by verb and kind."""
    counts: dict[tuple[str, str], list[int]] = {}
    for outcome in outcomes:
        counts.setdefault((outcome.kind, outcome.verb), [0, 0])[not outcome.agrees] += 1
    return dict(sorted(counts.items()))


def _show_table(outcomes: list[Outcome]) -> None:
    table = Table("kind", "verb")
    for name in ("agree", "differ"):
        table.add_column(name, justify="right", no_wrap=True)
    shown = ""
    for (kind, verb), (agree, differ) in _counts(outcomes).items():
        differing = Text(str(differ), "bold red") if differ else "0"
        table.add_row("" if kind == shown else kind, verb, str(agree), differing)
        shown = kind
    show_table(table)


def _as_data(outcomes: list[Outcome], sequences: int, seconds: float) -> dict[str, Any]:
    """The same for JSON."""
    differ = [outcome for outcome in outcomes if not outcome.agrees]
    return {
        "sequences": sequences,
        "requests": len(outcomes),
        "agree": len(outcomes) - len(differ),
        "differ": len(differ),
        "seconds": round(seconds, 3),
        "by_verb_and_kind": [
            {"verb": verb, "kind": kind, "agree": agree, "differ": differing}
            for (kind, verb), (agree, differing) in _counts(outcomes).items()
        ],
        "differences": [
            {
                "sequence": outcome.sequence,
                "step": outcome.number,
                "verb": outcome.verb,
                "kind": outcome.kind,
                "recorded": outcome.expected,
                "model": outcome.answered,
            }
            for outcome in differ
        ],
    }
