"""``wavetank conform kubelet``: replay scenarios recorded on a real kubelet."""

from __future__ import annotations

import argparse
from pathlib import Path
from typing import Any

from wavetank.cli.conform_report import JSON_LINES, add_suite_parser, run_suite
from wavetank.cli.terminal import status
from wavetank.conform.json_lines import new_recording
from wavetank.support.errors import BadInput

EPILOG = """\
examples:
  wavetank conform kubelet kubelet.jsonl.gz                a table, and the first differences
  wavetank conform kubelet new.jsonl --record k8s/bin      record real kubelets first (22 minutes)
  wavetank conform kubelet new.jsonl --record k8s/bin --story hooks

exit codes: 0 equal, 1 differences, 2 bad input
"""


def add_to(suites: Any) -> None:
    """Add the suite to the command line."""
    help = "replay scenarios recorded on a real kubelet"
    parser = add_suite_parser(suites, "kubelet", help, EPILOG, run)
    parser.add_argument("path", type=Path, metavar="FILE", help=JSON_LINES)
    parser.add_argument("--story", default="", metavar="S", help="only those whose names begin so")
    parser.add_argument(
        "--record",
        type=Path,
        metavar="DIR",
        help="start the kube-apiserver and kubelet of this folder, in namespaces of their own",
    )


def run(options: argparse.Namespace) -> int:
    """Record first if requested, then replay each scenario and report the differences."""
    from wavetank.conform.kubelet.scenarios import bundled_scenarios
    from wavetank.conform.kubelet.suite import KubeletSuite

    suite = KubeletSuite(options.story)
    if options.record is not None:
        _record(suite.select(bundled_scenarios()), options.record, options.path)
    return run_suite(suite, [options.path], options)


def _record(stories: list[Any], programs: Path, path: Path) -> None:
    """Write the recording. After an interrupt it has the scenarios that were complete."""
    try:
        from wavetank.conform.kubelet.recorder import record_scenarios
    except ModuleNotFoundError:
        raise BadInput("--record needs gRPC and an etcd: `pip install 'wavetank[etcd]'`") from None
    with new_recording(path) as lines, status("the first stories play") as progress:
        for story in record_scenarios(programs, stories):
            lines.append(story)
            progress(f"{len(lines)} of {len(stories)} stories")
