"""``wavetank conform controllers``: recorded decisions of Kubernetes' controllers."""

from __future__ import annotations

import argparse
from pathlib import Path
from typing import Any

from wavetank.cli.conform_report import JSON_LINES, add_suite_parser, run_suite
from wavetank.conform.suite import load_suite

HELP = "replay recorded decisions of Kubernetes controllers"

EPILOG = """\
examples:
  wavetank conform controllers recorded/                     all *.jsonl and *.jsonl.gz in it
  wavetank conform controllers statefulset.jsonl.gz          one recording
  wavetank conform controllers recorded/ --differences 50    more of the differences
  wavetank conform controllers recorded/ --json              all of them, for programs

exit codes: 0 equal, 1 differences, 2 bad input
"""


def add_to(suites: Any) -> None:
    """Add the suite to the command line."""
    parser = add_suite_parser(suites, "controllers", HELP, EPILOG, run)
    parser.add_argument("path", type=Path, metavar="DIR_OR_FILE", help=JSON_LINES)


def run(options: argparse.Namespace) -> int:
    """Compare the model's decisions with the recorded ones."""
    return run_suite(load_suite("controllers"), [options.path], options)
