"""``wavetank explore``: model-checks a small configuration exhaustively."""

from __future__ import annotations

import argparse
import json
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from time import monotonic
from typing import Any

from attrs import evolve

from wavetank.cli.counterexamples import print_counterexample
from wavetank.cli.explore_delays import delay_bound, run_delays
from wavetank.cli.options import (
    MAX_JOBS,
    add_alias,
    add_extension_option,
    add_format_option,
    add_jobs_option,
    add_model_option,
    add_refine_option,
    add_restriction_options,
    add_save_options,
    add_timeout_option,
    budget_of,
    positive_int,
    reject_options,
    restrictions_of,
    trace_folder_of,
    warn_if_unsaved,
    warn_of_unused_extensions,
)
from wavetank.cli.terminal import is_quiet, is_verbose, print_line, print_result, status
from wavetank.core.defects.bank import defect_named, is_applicable_to
from wavetank.core.defects.defect import Defect
from wavetank.core.extensions import invariant_named, invariants_for, level_named, load_extensions
from wavetank.core.models import DEFAULT_WORLD, layer_named
from wavetank.core.proofs.refinement import (
    format_tally,
    is_refinement,
    refinement_invariants,
    summarize,
    take_tally,
)
from wavetank.core.support.errors import BadInput, truncate_name
from wavetank.core.traces.saving import save_traces
from wavetank.core.traces.trace import Trace
from wavetank.core.traces.trace_file import read_trace
from wavetank.invariants.invariant import Kind
from wavetank.invariants.plurals import format_count
from wavetank.report.search_summary import (
    format_search_result,
    format_search_stats,
    search_result_to_json,
)
from wavetank.search.explore.bounds import UNBOUNDED_ACTIONS, build_search_problem
from wavetank.search.explore.explore import ExplorationResult, SearchMode, explore
from wavetank.search.explore.search import (
    ProgressCallback,
    SearchLimits,
    SearchOptions,
    SearchResult,
)
from wavetank.search.explore.space import SAFETY_KINDS, SearchProblem

EPILOG = """\
examples:
  wavetank explore --model raft              Three members, one term, one proposal
  wavetank explore --defect R2               Find the shortest counterexample of a real bug
  wavetank explore --model etcd requests=2 raft.members=2 --depth 12
  wavetank explore --model kube nodes=2 replicas=2 seconds=30 --timeout 60s
  wavetank explore terms=2 crash=1 --symmetry --confluence --jobs 2 --checkpoint run/
  wavetank explore --model kube replicas=2 crash_process=1 --delays 1 \\
      --start-converged --user-operations rollout

NAME=VALUE sets a field of the configuration or the limit of a fault (`wavetank models MODEL` lists
them). In a cluster, objects=N and seconds=N also limit how far the object count and the clock may
advance. Everything else is as small as possible: no faults, no user operations, one term.

exit codes: 0 the search is complete and found no violation, 1 counterexample, 2 bad input, 3
undecided (a limit stopped the search), 130 interrupted
"""

FLAGS = {
    "--liveness": "Also check liveness invariants from every state",
    "--depth-first": "Search depth first, which needs less memory but gives longer counterexamples",
    "--symmetry": "Treat states as equal if they differ only in member, client, node or pod names",
    "--spot-checks": "With --symmetry, verify symmetry on a sample of states only (faster)",
    "--confluence": "In raft, treat states as equal if they differ only in applied indexes",
    "--exact": "Compare whole states instead of 64-bit fingerprints",
    "--plain": "Disable the transition tables and search state by state",
}
REPEATABLE_OPTIONS = {
    "--without": "Exclude an action, or some instances: 'crash kept=part,everything' (repeatable)",
    "--only": "Allow only these instances of an action: 'time_out member=1,2' (repeatable)",
    "--also": f"Include an unbounded action: {', '.join(UNBOUNDED_ACTIONS)} (repeatable)",
}
MAX_WORKERS = MAX_JOBS
PROGRESS_INTERVAL = 30.0
"""Seconds between progress lines when standard error is not a terminal."""


def add_to(commands: Any) -> None:
    """Register the subcommand and its options."""
    parser = commands.add_parser(
        "explore",
        description="Model-check a small configuration: visit every reachable state, breadth "
        "first, so that the first counterexample is also the shortest. With --delays, run every "
        "schedule of a cluster that deviates at most N times from a fair one.",
        epilog=EPILOG,
    )
    add = parser.add_argument
    add("world", nargs="?", help=argparse.SUPPRESS)
    add(
        "bounds",
        nargs="*",
        metavar="NAME=VALUE",
        help="Set the bounds of the search, for example members=3 crash=1",
    )
    add_model_option(
        parser,
        "Explore this model (default: the model of the defect or trace, "
        f"otherwise {DEFAULT_WORLD}, or kube with --delays)",
        old=["--world"],
    )
    add("--defect", metavar="DEFECT", help="Inject this bug (`wavetank defects` lists them)")
    add(
        "--invariant",
        metavar="INVARIANT",
        help="Check only this invariant, or a level: guarantees or reference (default: all)",
    )
    add_refine_option(parser)
    add_extension_option(parser)
    add_timeout_option(parser, "Stop after this time: 30, 30s or 2m (default: no limit)")
    add(
        "--states",
        type=positive_int,
        dest="steps",
        metavar="N",
        help="Stop after N distinct states (default: no limit)",
    )
    add_alias(parser, "--steps", dest="steps", type=positive_int)
    add_alias(parser, "--budget")
    add(
        "--depth",
        type=positive_int,
        metavar="N",
        help="Stop N steps from the start (default: no limit)",
    )
    add(
        "--delays",
        type=delay_bound,
        metavar="N",
        help="Instead of visiting every state, run each schedule with at most N delays or faults "
        "to convergence, and check liveness too (kube and network)",
    )
    add(
        "--delay-seconds",
        type=positive_int,
        metavar="N",
        help="With --delays, also try each delay with a duration of N simulated seconds",
    )
    add(
        "--after",
        metavar="FILE[:N]",
        help="Start from the end of a trace, or after its first N steps",
    )
    add_save_options(parser)
    add_format_option(parser)
    add_restriction_options(parser)
    search: Any = parser.add_argument_group("search")
    add = search.add_argument
    for name, help_text in REPEATABLE_OPTIONS.items():
        add(name, action="append", default=[], metavar="ACTION", help=help_text)
    for name, help_text in FLAGS.items():
        add(name, action="store_true", help=help_text)
    add_jobs_option(search, default=1, old=["--workers"])
    add("--spill", type=Path, metavar="DIR", help="Keep the visited states on disk, in DIR")
    add("--checkpoint", type=Path, metavar="DIR", help="Save the search in DIR, and resume from it")
    parser.set_defaults(run=run)


def run(options: argparse.Namespace) -> int:
    """Run the search, print the result and save any counterexample."""
    load_extensions(options.extensions)
    defect = None if options.defect is None else defect_named(options.defect)
    question = _build_query(options, defect)
    warn_of_unused_extensions(options, question.layer)
    if options.delays is not None:
        return run_delays(options, question, defect)
    if options.delay_seconds:
        raise BadInput("--delay-seconds needs --delays")
    if any(map(is_refinement, question.invariants)):
        # Each step must be checked, and counted in this process.
        reject_options(options, "--refine", ["symmetry", "confluence", "checkpoint"])
        if options.jobs > 1:
            raise BadInput("--refine cannot be combined with --jobs; leave out one of them")
        options.plain = True
        take_tally()
    if options.plain and options.symmetry:
        raise BadInput("--plain cannot be combined with --symmetry; leave out one of them")
    if options.spot_checks and not options.symmetry:
        raise BadInput("--spot-checks needs --symmetry")
    symmetry: SearchMode = "spot checks" if options.spot_checks else "symmetry"
    budget = budget_of(options, None)
    folder = trace_folder_of(options)
    means = SearchOptions(options.depth_first, options.jobs, options.spill, options.checkpoint)
    try:
        with _progress(question) as on_progress:
            explored = explore(
                question,
                defect=defect,
                limits=SearchLimits(options.depth, budget.steps, budget.seconds),
                exact=options.exact,
                how="plain" if options.plain else symmetry if options.symmetry else "tables",
                confluence=options.confluence,
                liveness=bool(question.of_kind(Kind.EVENTUALLY)),
                means=means,
                on_progress=on_progress,
            )
    except OSError as error:
        where = error.filename or means.spill or means.checkpoint or "memory (see --spill)"
        raise BadInput(f"{where}: cannot store the search state: {error.strerror}") from None
    if defect is not None and explored.trace is None and options.format == "text":
        print_line(
            f"Injected bug {defect.id} was not found within these bounds. It needs: {defect.faults}"
        )
    return _report(explored, means, folder, as_json=options.format == "json")


def _build_query(options: argparse.Namespace, defect: Defect | None) -> SearchProblem:
    world, bounds = options.world, list(options.bounds)
    if world and "=" in world:
        world, bounds = None, [world, *bounds]
    if world and options.model and world != options.model:
        raise BadInput(f"{truncate_name(world)!r}: expected NAME=VALUE, such as members=3")
    world = world or options.model
    prefix = None if options.after is None else _read_trace_prefix(options.after)
    origin = prefix or defect
    has_delays = options.delays is not None
    default = "kube" if has_delays else DEFAULT_WORLD
    layer = layer_named(world or (origin.layer if origin else default))
    if prefix is not None and prefix.layer != layer.name:
        raise BadInput(
            f"--after {options.after}: the trace is of the {prefix.layer} model, not {layer.name}"
        )
    if defect is not None and not is_applicable_to(defect, layer):
        raise BadInput(f"defect {defect.id} needs the {defect.layer} model, not {layer.name}")
    level = level_named(layer, options.invariant)
    if options.invariant is None or level is not None:
        kinds = (*SAFETY_KINDS, Kind.EVENTUALLY) if options.liveness or has_delays else SAFETY_KINDS
        invariants = [
            i
            for i in invariants_for(layer, defect.id if defect else "")
            if i.kind in kinds and level in (None, i.level)
        ]
    else:
        invariants = [invariant_named(layer, options.invariant)]
        if invariants[0].kind is Kind.SOMETIMES:
            raise BadInput(
                f"--invariant {options.invariant} is a coverage target; use `wavetank hunt`"
            )
    if options.refine:
        invariants = list(dict.fromkeys((*invariants, *refinement_invariants(layer))))
    filters = {"without": options.without, "only": options.only, "also": options.also}
    question = build_search_problem(
        layer,
        bounds,
        invariants,
        config=prefix and prefix.config,
        restrictions=restrictions_of(options),
        **filters,
    )
    if options.liveness and not question.of_kind(Kind.EVENTUALLY):
        raise BadInput("--liveness: none of the selected invariants is a liveness invariant")
    return question if prefix is None else evolve(question, after=prefix.actions)


def _read_trace_prefix(text: str) -> Trace:
    name, _, count = text.rpartition(":")
    if not (name and count.isascii() and count.isdigit()):
        return read_trace(Path(text))
    trace = read_trace(Path(name))
    if int(count) > len(trace.actions):
        raise BadInput(
            f"--after {text}: the trace has only {format_count(len(trace.actions), 'step')}"
        )
    return evolve(trace, actions=trace.actions[: int(count)])


@contextmanager
def _progress(question: SearchProblem) -> Iterator[ProgressCallback]:
    name, kinds, last_printed = question.layer.name, len(question.rules), monotonic()
    is_logged = not sys.stderr.isatty() and not is_quiet()
    with status(f"{name}: exploring") as show:

        def on_progress(now: SearchResult) -> None:
            nonlocal last_printed
            line = f"{name}: {format_search_stats(now, kinds)}"
            show(line)
            if monotonic() - last_printed > PROGRESS_INTERVAL and is_logged:
                last_printed = monotonic()
                print(line, file=sys.stderr, flush=True)

        yield on_progress


def _report(
    explored: ExplorationResult, means: SearchOptions, folder: Path | None, *, as_json: bool
) -> int:
    trace, searched = explored.trace, explored.searched
    kept = save_traces([trace] if trace else [], folder)
    tally = take_tally()
    if as_json:
        refinement = {"refinement": summarize(tally)} if tally else {}
        saved = list(map(str, kept.saved))
        print(
            json.dumps({**search_result_to_json(explored), **refinement, "saved": saved}, indent=2)
        )
    else:
        if trace is not None:
            print_counterexample(trace, kept.paths[0], with_loop=True)
        *lines, conclusion = format_search_result(explored, means, verbose=is_verbose())
        for line in (*lines, *(() if trace else format_tally(tally))):
            print_line(line)
        print_result(conclusion)
    warn_if_unsaved(kept)
    if trace is not None:
        return 3 if trace.verdict == "not_reached" else 1
    if searched.stopped == "interrupted":
        return 130
    return 0 if searched.is_complete else 3
