"""``wavetank conform trace``: validate state traces written by etcd's Raft library."""

from __future__ import annotations

import argparse
import sys
from collections import Counter
from pathlib import Path
from typing import Any

from wavetank.cli.conform_report import add_suite_parser, run_suite
from wavetank.conform.raft_trace import MAX_STATES
from wavetank.conform.suite import load_suite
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
    help = "validate state traces of etcd-io/raft (built with the tag with_tla)"
    parser = add_suite_parser(suites, "trace", help, EPILOG, run, differences=None)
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
        default=MAX_STATES,
        metavar="N",
        help="give up at more possible states of nodes at once (default: %(default)s)",
    )
    parser.add_argument(
        "--pass-over-unknown",
        action="store_true",
        help="leave out events of names that etcd's tracer does not have, and say how many",
    )


def run(options: argparse.Namespace) -> int:
    """Validate each file and print the results."""
    from wavetank.conform.raft_trace.validate import Assumptions

    for name in ("max_inflight", "states"):
        given = getattr(options, name)
        if given is not None and given < 1:
            flag = "--" + name.replace("_", "-")
            raise BadInput(f"{flag} {given}: expected a number of at least 1")
    check_quorum = None if options.check_quorum is None else options.check_quorum == "yes"
    assumptions = Assumptions(check_quorum, options.max_inflight, options.states)
    passed_over: Counter[str] | None = Counter() if options.pass_over_unknown else None
    suite = load_suite("trace", assumptions=assumptions, skipped=passed_over)
    code = run_suite(suite, map(Path, options.files), options)
    if passed_over:
        names = ", ".join(f"{name} {count:,}" for name, count in sorted(passed_over.items()))
        print(f"passed over, of other names: {names}", file=sys.stderr)
    return code
