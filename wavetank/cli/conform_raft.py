"""``wavetank conform raft``: run the data-driven test scripts of etcd's Raft library."""

from __future__ import annotations

import argparse
from pathlib import Path
from typing import Any

from wavetank.cli.conform_report import add_suite_parser, run_suite
from wavetank.selftest.conformance.suite import load_suite

EPILOG = """\
examples:
  wavetank conform raft ~/src/raft           Run all scripts of a checkout of etcd-io/raft
  wavetank conform raft my_scenario.txt      Run one script of your own

exit codes: 0 no difference, 1 a difference, 2 bad input
"""


def register_command(suites: Any) -> None:
    """Add the suite to the command line."""
    help = "Run the data-driven test scripts of etcd-io/raft"
    parser = add_suite_parser(suites, "raft", help, EPILOG, run, differences=None)
    parser.add_argument(
        "path", type=Path, metavar="PATH", help="Run this checkout, directory or script"
    )


def run(options: argparse.Namespace) -> int:
    """Run the scripts and report the differences.

    A malformed script gives exit code 2, and the other scripts still run.
    """
    return run_suite(load_suite("raft", root=options.path), [options.path], options)
