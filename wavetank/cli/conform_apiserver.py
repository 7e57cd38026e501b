"""``wavetank conform apiserver``: replay requests recorded on a real API server."""

from __future__ import annotations

import argparse
from pathlib import Path
from typing import Any

from wavetank.cli.conform_report import add_suite_parser, run_suite
from wavetank.cli.record_apiserver import add_record_options, record, write_baseline
from wavetank.model.apiserver.release import RELEASES, V1_20
from wavetank.support.errors import BadInput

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


def add_to(suites: Any) -> None:
    """Add the suite to the command line."""
    help = "replay requests recorded on a kube-apiserver"
    parser = add_suite_parser(suites, "apiserver", help, EPILOG, run)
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
    add_record_options(parser)


def run(options: argparse.Namespace) -> int:
    """Record first if requested, then replay the requests and report the differences."""
    if options.scorecard:
        from wavetank.cli.scorecard import show_scorecard

        return show_scorecard(options.paths, as_json=options.json)
    if not options.paths:
        raise BadInput("which recording? `wavetank conform apiserver FILE`")
    from wavetank.conform.kubernetes.suite import ApiServerSuite

    suite = ApiServerSuite(options.release, options.http)
    if options.record is not None:
        record(options)
    if options.baseline is not None:
        write_baseline(options.paths, options.baseline, suite.release_for)
    return run_suite(suite, options.paths, options)
