"""``wavetank conform scheduler``: recorded decisions of a real scheduler."""

from __future__ import annotations

import argparse
from pathlib import Path
from typing import Any

from wavetank.cli.conform_report import JSON_LINES, add_suite_parser, run_suite
from wavetank.conform.suite import load_suite

HELP = "replay recorded decisions of kube-scheduler, plugin by plugin"

EPILOG = """\
examples:
  wavetank conform scheduler decisions.jsonl.gz                   one recording
  wavetank conform scheduler decisions.jsonl.gz --differences 50  more of the differences
  wavetank conform scheduler decisions.jsonl.gz --json            all of them, for programs

A decision is one pod, and the nodes, pods, Services and budgets that the scheduler of Kubernetes
1.20 knew: where the pod fits, what each plugin says, which pods would have to go.

exit codes: 0 equal, 1 differences, 2 bad input
"""


def add_to(suites: Any) -> None:
    """Add the suite to the command line."""
    parser = add_suite_parser(suites, "scheduler", HELP, EPILOG, run)
    parser.add_argument("path", type=Path, metavar="DIR_OR_FILE", help=JSON_LINES)


def run(options: argparse.Namespace) -> int:
    """Compare the model's decisions with the recorded ones."""
    return run_suite(load_suite("scheduler"), [options.path], options)
