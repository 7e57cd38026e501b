"""``wavetank conform scenes``: replay scripted tests recorded on single real components."""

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
  wavetank conform scenes scenes.jsonl.gz    Show the first difference of each test
  wavetank conform scenes new.jsonl --record k8s/bin --only binder

exit codes: 0 no difference, 1 a difference, 2 bad input
"""

MAX_CONCURRENT, START_INTERVAL = 60, 0.7
"""Maximum number of programs that run concurrently, and the seconds between their starts."""


def add_to(suites: Any) -> None:
    """Add the suite to the command line."""
    help = "Replay scripted tests of the real scheduler, autoscaler and volume controllers"
    parser = add_suite_parser(suites, "scenes", help, EPILOG, run, differences=None)
    parser.add_argument("path", type=Path, metavar="FILE", help=JSON_LINES)
    parser.add_argument(
        "--only", default="", metavar="TEXT", help="Use only tests whose name contains TEXT"
    )
    parser.add_argument(
        "--record",
        type=Path,
        metavar="DIR",
        help="Record the kube-scheduler and kube-controller-manager in DIR first",
    )


def run(options: argparse.Namespace) -> int:
    """Record first if requested, then replay each scene up to its first difference."""
    from wavetank.conform.scenes.script import bundled_scenes
    from wavetank.conform.scenes.suite import ScenesSuite

    suite = ScenesSuite(options.only)
    if options.record is not None:
        _record(suite.select(bundled_scenes()), options.record, options.path)
    return run_suite(suite, [options.path], options)


def _record(scenes: list[Any], programs: Path, path: Path) -> None:
    """Write the recording. After an interrupt it has the scenes that were complete."""
    from wavetank.conform.kubernetes.record.real_server import require_programs
    from wavetank.conform.scenes.recorder import record_scene
    from wavetank.conform.scenes.roles import ROLES
    from wavetank.support.processes import kill_all

    require_programs(programs, *sorted({ROLES[each["role"]].program for each in scenes}))
    futures: list[Future[Any]] = []
    with (
        status("recording") as progress,
        ThreadPoolExecutor(MAX_CONCURRENT) as pool,
        new_recording(path) as lines,
    ):
        try:
            for scene in scenes:
                progress(f"{len(futures)} of {len(scenes)} tests started")
                futures.append(pool.submit(record_scene, programs.absolute(), scene))
                time.sleep(START_INTERVAL)
            for scene, future in zip(scenes, futures, strict=True):
                progress(f"waiting for {scene['name']}")
                future.result()
        finally:
            lines += [each.result() for each in futures if each.done() and not each.exception()]
            pool.shutdown(wait=False, cancel_futures=True)
            kill_all()
