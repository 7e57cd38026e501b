"""``wavetank hunt``: runs random simulations of a model until an invariant is violated."""

from __future__ import annotations

import argparse
import json
from pathlib import Path
from typing import Any

from attrs import evolve

from wavetank.cli.operator import hunt_operator
from wavetank.cli.options import (
    DEFAULT_TRACE_DIR,
    add_extension_option,
    add_save_options,
    trace_folder_of,
    warn,
    warn_if_unsaved,
)
from wavetank.cli.terminal import print_line, progress
from wavetank.cli.tour import TOUR_TRACES, run_tour
from wavetank.drivers.corpus import read_corpus, write_corpus
from wavetank.extensions import load_extensions
from wavetank.hunts import DEFAULT_BUDGET, DRIVER_NAMES, WALK
from wavetank.hunts.hunt import HuntProgress, HuntResult
from wavetank.hunts.request import HuntRequest
from wavetank.invariants.invariant import Kind
from wavetank.invariants.plurals import format_count
from wavetank.report.hunt_summary import (
    format_hunt_summary,
    format_incomplete_shrinks,
    format_unchanged_fields,
    format_unreached_targets,
    format_unused_actions,
)
from wavetank.report.terminal import format_counterexample, replay_command
from wavetank.support.errors import BadInput
from wavetank.traces.saving import ProvisionalTraces, SaveResult, save_traces, why_not_writable
from wavetank.worlds import DEFAULT_WORLD

EPILOG = """\
examples:
  wavetank hunt --world raft --budget 60s --seed 7
  wavetank hunt --defect R3                        the world is the one that the defect names
  wavetank hunt --world kube --plain               else variants of it have their turns
  wavetank hunt --world full --budget 10m --jobs 8
  wavetank hunt --world full --budget 60m --dask tcp://scheduler:8786 --corpus corpus
  wavetank hunt --defect R3 --samples 20           twenty findings, grouped by cause
  wavetank hunt --world kube --invariant replicas_converge --budget 100000
  wavetank hunt --world examples/port              the cluster that these manifests describe
  wavetank hunt --world raft --with my_invariants.py
  wavetank hunt --operator my_operator.py k8s/      a real operator, in a cluster of these manifests
  wavetank hunt --tour                             what `make hunt` runs

exit codes: 0 nothing broke, 1 counterexample, 2 bad input, 3 undecided: something was not reached
within its bound, but no state repeats; or a defect was put back and not found; or kinds among the
manifests were not run; 130 interrupted before anything was found (what was found until an
interrupt is kept and told, and 1).
The same seed makes the same runs; a budget in seconds only decides where they stop. It bounds
shrinking too, which gets a few seconds at least; a budget in steps does not.
--tour: 0 when the clean worlds held and every defect was found, 1 when a clean world broke, 3 when
a defect was missed, 130 interrupted.
"""

MODEL_HUNT_OPTIONS = ("dask", "samples", "corpus", "driver")
"""Options that are supported neither with ``--tour`` nor with ``--operator``."""

MAX_JOBS = 256
"""Maximum number of worker processes for one hunt."""


def add_to(commands: Any) -> None:
    """Register the subcommand and its options."""
    parser = commands.add_parser(
        "hunt",
        description="Random runs of a world until an invariant breaks; what broke is shrunk.",
        epilog=EPILOG,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument(
        "--world",
        "--layer",
        metavar="W",
        help=f"raft, etcd, kube, full, one of your own, or a path of manifests (default: the "
        f"defect's or the invariant's, else {DEFAULT_WORLD})",
    )
    parser.add_argument(
        "--budget",
        metavar="B",
        help=f"60s, 2m, or a number of steps (default {DEFAULT_BUDGET})",
    )
    parser.add_argument(
        "--seed", type=int, default=0, metavar="N", help="the same seed, the same hunt (default 0)"
    )
    parser.add_argument(
        "--operator",
        metavar="O",
        help="a Python file or module with a real operator (kopf, or any with `async def main()`)",
    )
    parser.add_argument(
        "manifests", nargs="*", metavar="PATH", help="with --operator: its custom resources"
    )
    parser.add_argument(
        "--without",
        action="append",
        default=[],
        metavar="F",
        help="this never goes wrong: 'crash process', say, and with --operator killed, lost, late; "
        "may be repeated",
    )
    parser.add_argument("--defect", metavar="D", help="put this real bug back (`wavetank defects`)")
    parser.add_argument("--invariant", metavar="I", help="ask only this one")
    parser.add_argument(
        "--plain", action="store_true", help="in the plain world only, and in none of its variants"
    )
    parser.add_argument("--findings", type=int, metavar="N", help="stop after so many (default 1)")
    parser.add_argument(
        "--jobs",
        type=int,
        metavar="N",
        help="by so many processes; the same findings from the same seed, however many",
    )
    parser.add_argument(
        "--dask", metavar="ADDRESS", help="the same, by the workers of this Dask scheduler"
    )
    parser.add_argument(
        "--samples",
        type=int,
        metavar="N",
        help="let each invariant break so many times, and group the findings by cause (default 1)",
    )
    parser.add_argument(
        "--corpus",
        type=Path,
        metavar="DIR",
        help="go on from the rare situations of earlier hunts, which are kept there",
    )
    parser.add_argument(
        "--driver",
        choices=DRIVER_NAMES,
        help="random walks (default), exhaustive searches within growing bounds, or Hypothesis: "
        "its rule machine, that with our backend, one draw of bytes",
    )
    add_extension_option(parser)
    add_save_options(parser)
    parser.add_argument("--json", action="store_true", help="print the result as JSON")
    parser.add_argument(
        "--tour", action="store_true", help="every layer, clean and with defects (make hunt)"
    )
    parser.set_defaults(run=run)


def run(options: argparse.Namespace) -> int:
    """Run the hunt, print the result and save the counterexamples."""
    load_extensions(options.extensions)
    if options.jobs is not None and not 1 <= options.jobs <= MAX_JOBS:
        raise BadInput(f"--jobs {options.jobs}: expected a number from 1 to {MAX_JOBS}")
    if options.jobs is not None and options.operator:
        raise BadInput("--jobs: with --operator there is one process; leave out one of them")
    if options.dask == "":
        raise BadInput("--dask: expected the address of a scheduler, like tcp://127.0.0.1:8786")
    if options.jobs is not None and options.dask:
        raise BadInput("--jobs: with --dask the cluster says how many work; leave out one of them")
    if options.driver == "explore" and (options.jobs or options.dask or options.samples):
        raise BadInput("--driver explore is the same from every seed: no --jobs, --dask, --samples")
    if options.corpus and options.driver not in (None, WALK):
        raise BadInput(f"--corpus is for random walks; leave out --driver {options.driver}")
    if options.samples is not None and options.samples < 1:
        raise BadInput(f"--samples {options.samples}: expected at least 1")
    if options.operator:
        for name in MODEL_HUNT_OPTIONS:
            if getattr(options, name):
                raise BadInput(f"--{name} is not for hunts with --operator; leave out one of them")
        return hunt_operator(options)
    if options.manifests:
        paths = " ".join(options.manifests)
        raise BadInput(f"{paths}: manifests are hunted with --world {paths}, or with --operator")
    findings = 1 if options.findings is None else options.findings
    if findings < 1:
        raise BadInput(f"--findings {findings}: expected at least 1")
    folder = trace_folder_of(options, TOUR_TRACES if options.tour else DEFAULT_TRACE_DIR)
    if options.tour:
        _reject_non_tour_options(options)
        return run_tour(options.seed, folder)
    arguments = {
        "world": options.world,
        "budget": options.budget or DEFAULT_BUDGET,
        "seed": options.seed,
        "defect": options.defect,
        "invariant": options.invariant,
        "plain": options.plain,
        "without": tuple(options.without),
        "samples": options.samples or 1,
        "driver": options.driver or WALK,
    }
    order = HuntRequest.of(**arguments)
    for remark in (*order.made_up, *order.left_out):
        warn(remark)
    if options.corpus is not None:
        why = why_not_writable(options.corpus)
        if why is not None:
            raise BadInput(f"--corpus {why}")
        order = evolve(order, corpus=read_corpus(options.corpus, order.layer.name))
    early_saves = ProvisionalTraces(folder)
    with progress(order.name) as show:

        def on_progress(now: HuntProgress) -> None:
            show(now)
            if now.found is not None:
                early_saves.save(now.found)
            if now.learned and options.corpus is not None:
                write_corpus(options.corpus, now.learned)

        if options.jobs is None and not options.dask:
            result = order.carry_out(findings, on_progress)
        else:
            from wavetank.hunts.dask_pool import DaskPool
            from wavetank.hunts.parallel import ParallelHunt, run_parallel_hunt
            from wavetank.hunts.process_pool import ProcessPool

            job = ParallelHunt(order, arguments, tuple(options.extensions), findings)
            workers = DaskPool(options.dask) if options.dask else ProcessPool(options.jobs)
            result = run_parallel_hunt(workers, job, on_progress)
    early_saves.give_way_to(result.traces)
    return report_hunt(result, folder, as_json=options.json)


def _reject_non_tour_options(options: argparse.Namespace) -> None:
    """Reject options that ``--tour`` would ignore."""
    given = {
        "--world": options.world,
        "--defect": options.defect,
        "--invariant": options.invariant,
        "--budget": options.budget,
        "--findings": options.findings,
        "--json": options.json,
        "--without": options.without,
        "--jobs": options.jobs,
        **{f"--{name}": getattr(options, name) for name in MODEL_HUNT_OPTIONS},
    }
    unsupported = [name for name, value in given.items() if value]
    if unsupported:
        raise BadInput(
            f"--tour hunts every world and some defects in its own time, without "
            f"{', '.join(unsupported)}; leave out one or the other"
        )


def report_hunt(result: HuntResult, folder: Path | None, *, as_json: bool) -> int:
    """Print a hunt's result, save its traces and return the exit code."""
    kept = save_traces(result.traces, folder)
    if as_json:
        print(json.dumps(_to_json(result, kept), indent=2))
    else:
        for cause, path in zip(result.causes, kept.paths, strict=True):
            trace, variant = cause.trace, cause.variant
            print_line(
                f"{trace.invariant} in {format_count(len(trace.actions), 'step')}:", style="bold"
            )
            if cause.times > 1:
                print_line(
                    f"  found {cause.times} times, with: {', '.join(cause.pattern) or 'nothing'}"
                )
            if variant:
                print_line(f"  in the variant {variant} of the {trace.layer} world")
            for line in format_counterexample(trace):
                print_line(line)
            if path is not None:
                print_line(f"  saved: {path}")
                print_line(f"  replay it: {replay_command(trace, path)}")
        for line in (*_format_no_findings(result), *format_incomplete_shrinks(result)):
            print_line(line)
        print_line(format_hunt_summary(result, kept.saved))
    warn_if_unsaved(kept)
    if any(trace.verdict != "not_reached" for trace in result.traces):
        return 1
    if result.interrupted:
        return 130
    return 3 if result.traces or result.is_missed or result.left_out or not result.episodes else 0


def _format_no_findings(result: HuntResult) -> list[str]:
    """Return the lines to print when nothing was found. Only a complete hunt reports "held"."""
    if result.traces:
        return []
    invariants = [inv for inv in result.invariants if inv.kind is not Kind.SOMETIMES]
    number = format_count(len(invariants), "invariant")
    if result.interrupted:
        first = f"interrupted: {number} had not broken until then."
    elif not result.episodes:
        first = "undecided: the time was up before any worker had made a run."
    elif result.is_missed:
        first = f"{result.defect} is put back and was not found: {number} did not notice it."
    else:
        first = f"{number} held in every run."
        if result.left_out:
            first = f"undecided, not all of it was run: {number} held in every run of the rest."
    undone = format_unused_actions(result) if result.kinds else []
    return [first, *format_unreached_targets(result), *format_unchanged_fields(result), *undone]


def _to_json(result: HuntResult, kept: SaveResult) -> dict[str, Any]:
    return {
        "world": result.layer,
        "defect": result.defect,
        "seed": result.seed,
        "runs": result.episodes,
        "steps": result.steps,
        "seconds": round(result.seconds, 3),
        "actions": result.kinds,
        "never_reached": list(result.unreached),
        "never_changed": list(result.unchanged),
        "interrupted": result.interrupted,
        "left_out": list(result.left_out),
        "counterexamples": [
            {
                "invariant": trace.invariant,
                "verdict": trace.verdict,
                "evidence": list(trace.evidence),
                "steps": len(trace.actions),
                "story": [action.sentence() for action in trace.actions],
                "pattern": list(cause.pattern),
                "times": cause.times,
            }
            for cause, trace in zip(result.causes, result.traces, strict=True)
        ],
        "saved": [str(path) for path in kept.saved],
    }
