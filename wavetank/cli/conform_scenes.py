"""``wavetank conform scenes``: what one real program has done by a script, and the model."""

from __future__ import annotations

import argparse
import json
import time
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path
from typing import Any

from wavetank.cli.terminal import say, status
from wavetank.conform.json_lines import new_recording
from wavetank.support.errors import BadInput, shortened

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
    parser = suites.add_parser(
        "scenes",
        help="what a real scheduler, autoscaler or controller of volumes did, write for write",
        epilog=EPILOG,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("path", type=Path, metavar="FILE", help="JSON lines, plain or gzipped")
    parser.add_argument("--only", default="", metavar="TEXT", help="scenes with it in their name")
    parser.add_argument(
        "--record",
        type=Path,
        metavar="DIR",
        help="first let the kube-scheduler and kube-controller-manager of this folder play",
    )
    parser.add_argument("--json", action="store_true", help="print the result as JSON")
    parser.set_defaults(run=run)


def run(options: argparse.Namespace) -> int:
    """Let the model play each scene, up to where it first does something else."""
    from wavetank.conform.scenes.modelled import first_difference
    from wavetank.conform.scenes.script import read_scenes, written

    if options.record is not None:
        _record(_named(written(), options.only), options.record, options.path)
    scenes = _named(read_scenes(options.path), options.only)
    found = list(filter(None, map(first_difference, scenes)))
    if options.json:
        print(json.dumps({"scenes": len(scenes), "differences": found}, indent=2))
    else:
        say("\n\n".join((*found, f"{len(scenes) - len(found)} of {len(scenes)} scenes agree")))
    return 1 if found else 0


def _named(scenes: Any, only: str) -> list[Any]:
    found = [each for each in scenes if only in each["name"]]
    if not found:
        raise BadInput(f"--only {shortened(only)}: no scene has it in its name; try 'scheduler'")
    return found


def _record(scenes: list[Any], programs: Path, path: Path) -> None:
    """Write the file; after an interrupt it has the scenes that were complete."""
    from wavetank.conform.scenes.real import recorded
    from wavetank.conform.scenes.roles import ROLES

    for name in sorted({ROLES[each["role"]].program for each in scenes}):
        if not (programs / name).is_file():
            raise BadInput(f"--record {programs}: expected a folder with the program {name}")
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
