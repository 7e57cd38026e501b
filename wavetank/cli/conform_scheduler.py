"""``wavetank conform scheduler``: recorded decisions of a real scheduler."""

from __future__ import annotations

import argparse
from pathlib import Path
from typing import Any

from wavetank.cli.conform_report import JSON_LINES, add_suite_parser, run_suite
from wavetank.conform.suite import load_suite

HELP = "Replay recorded decisions of kube-scheduler, plugin by plugin"

EPILOG = """\
examples:
  wavetank conform scheduler decisions.jsonl.gz --differences 50

A recorded decision has one pod, the nodes, pods, Services and PodDisruptionBudgets that
kube-scheduler 1.20 saw, each plugin's result, and the preemption victims.

exit codes: 0 no difference, 1 a difference, 2 bad input
"""


def add_to(suites: Any) -> None:
    """Add the suite to the command line."""
    parser = add_suite_parser(suites, "scheduler", HELP, EPILOG, run)
    parser.add_argument("path", type=Path, metavar="PATH", help=JSON_LINES)


def run(options: argparse.Namespace) -> int:
    """Compare the model's decisions with the recorded ones."""
    return run_suite(load_suite("scheduler"), [options.path], options)
