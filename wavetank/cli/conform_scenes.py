"""``wavetank conform scenes``: what one real program has done by a script, and the model."""

from __future__ import annotations

import argparse
import time
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path
from typing import Any

from wavetank.cli.conform_report import JSON_LINES, add_suite_parser, run_suite
from wavetank.cli.terminal import status
from wavetank.conform.json_lines import new_recording

EPILOG = """\
examples:
  wavetank conform scenes scenes.jsonl.gz                  the first difference of each scene
  wavetank conform scenes new.jsonl --record k8s/bin       record the real programs first
  wavetank conform scenes new.jsonl --record k8s/bin --only binder

exit codes: 0 equal, 1 differences, 2 bad input
"""

AT_ONCE, APART = 60, 0.7
"""So many programs run side by side, started so many seconds apart."""


def add_to(suites: Any) -> None:
    """Add the suite to the command line."""
    help = "replay scripted tests of the real scheduler, autoscaler and volume controllers"
    parser = add_suite_parser(suites, "scenes", help, EPILOG, run, differences=None)
    parser.add_argument("path", type=Path, metavar="FILE", help=JSON_LINES)
    parser.add_argument("--only", default="", metavar="TEXT", help="scenes with it in their name")
    parser.add_argument(
        "--record",
        type=Path,
        metavar="DIR",
        help="first let the kube-scheduler and kube-controller-manager of this folder play",
    )


def run(options: argparse.Namespace) -> int:
    """Let the model play each scene, up to where it first does something else."""
    from wavetank.conform.scenes.script import written
    from wavetank.conform.scenes.suite import ScenesSuite

    suite = ScenesSuite(options.only)
    if options.record is not None:
        _record(suite.select(written()), options.record, options.path)
    return run_suite(suite, [options.path], options)


def _record(scenes: list[Any], programs: Path, path: Path) -> None:
    """Write the file; after an interrupt it has the scenes that were complete."""
    from wavetank.conform.kubernetes.record.real_server import require_programs
    from wavetank.conform.scenes.real import recorded
    from wavetank.conform.scenes.roles import ROLES
    from wavetank.support.processes import kill_all

    require_programs(programs, *sorted({ROLES[each["role"]].program for each in scenes}))
    takes: list[Future[Any]] = []
    with (
        status("scenes") as tell,
        ThreadPoolExecutor(AT_ONCE) as pool,
        new_recording(path) as whole,
    ):
        try:
            for scene in scenes:
                tell(f"{len(takes)} of {len(scenes)} scenes have begun")
                takes.append(pool.submit(recorded, programs.absolute(), scene))
                time.sleep(APART)
            for scene, take in zip(scenes, takes, strict=True):
                tell(f"waiting for {scene['name']}")
                take.result()
        finally:
            whole += [each.result() for each in takes if each.done() and not each.exception()]
            pool.shutdown(wait=False, cancel_futures=True)
            kill_all()
