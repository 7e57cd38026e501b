"""``wavetank conform trace``: state traces that etcd's raft library has written."""

from __future__ import annotations

import argparse
import json
import sys
from collections import Counter
from pathlib import Path
from typing import Any

from wavetank.conform.raft_trace.read import read_trace
from wavetank.conform.raft_trace.validate import Assumptions, validate
from wavetank.conform.raft_trace.verdict import Outcome, Verdict, as_json, describe, summary
from wavetank.support.errors import BadInput

EPILOG = """\
examples:
  wavetank conform trace trace.ndjson
  wavetank conform trace traces/ --json
  wavetank conform trace trace.ndjson --check-quorum yes --max-inflight 512

exit codes: 0 explained, 1 not explained, 2 bad input, 3 undecided within the bound
"""


def add_to(suites: Any) -> None:
    """Add the suite to the command line."""
    parser = suites.add_parser(
        "trace",
        help="state traces of etcd-io/raft (built with the tag with_tla)",
        epilog=EPILOG,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("files", nargs="+", metavar="FILE", help="a trace each, one event a line")
    parser.add_argument(
        "--check-quorum",
        choices=("yes", "no"),
        help="whether the nodes had Config.CheckQuorum (default: try both)",
    )
    parser.add_argument(
        "--max-inflight",
        type=int,
        metavar="N",
        help="their Config.MaxInflightMsgs (default: 256, or a smaller one that the trace shows)",
    )
    parser.add_argument(
        "--states",
        type=int,
        default=Assumptions().states,
        metavar="N",
        help="give up at more possible states of nodes at once (default: %(default)s)",
    )
    parser.add_argument(
        "--pass-over-unknown",
        action="store_true",
        help="leave out events of names that etcd's tracer does not have, and say how many",
    )
    parser.add_argument("--json", action="store_true", help="print the verdicts as JSON")
    parser.set_defaults(run=run)


def run(options: argparse.Namespace) -> int:
    """Validate each file and print the verdicts."""
    for name in ("max_inflight", "states"):
        given = getattr(options, name)
        if given is not None and given < 1:
            flag = "--" + name.replace("_", "-")
            raise BadInput(f"{flag} {given}: expected a number of at least 1")
    check_quorum = None if options.check_quorum is None else options.check_quorum == "yes"
    assumptions = Assumptions(check_quorum, options.max_inflight, options.states)
    passed_over: Counter[str] | None = Counter() if options.pass_over_unknown else None
    files = [file for given in options.files for file in _in_folder(given)]
    traces = [(file, read_trace(file, passed_over)) for file in files]
    verdicts = [validate(events, file, assumptions) for file, events in traces]
    if options.json:
        print(json.dumps([as_json(verdict) for verdict in verdicts], indent=2))
    else:
        _print(verdicts)
    if passed_over:
        names = ", ".join(f"{name} {count:,}" for name, count in sorted(passed_over.items()))
        print(f"passed over, of other names: {names}", file=sys.stderr)
    outcomes = {verdict.outcome for verdict in verdicts}
    if Outcome.NOT_EXPLAINED in outcomes:
        return 1
    return 3 if Outcome.UNDECIDED in outcomes else 0


def _in_folder(given: str) -> list[str]:
    """The file itself, or the traces of a folder."""
    if not Path(given).is_dir():
        return [given]
    found = sorted(str(each) for each in Path(given).glob("*.ndjson"))
    if not found:
        raise BadInput(f"{given}: no file in it ends in .ndjson; expected state traces")
    return found


def _print(verdicts: list[Verdict]) -> None:
    """What is not explained, then a line for each file; for several a last one for all."""
    for verdict in verdicts:
        for line in describe(verdict):
            print(line)
        print(summary(verdict))
    if len(verdicts) > 1:
        counts = [
            f"{sum(verdict.outcome is outcome for verdict in verdicts)} {outcome.value}"
            for outcome in Outcome
        ]
        events = sum(verdict.events for verdict in verdicts)
        seconds = sum(verdict.seconds for verdict in verdicts)
        print(f"{len(verdicts)} traces: {', '.join(counts)}; {events:,} events, {seconds:.1f} s")
