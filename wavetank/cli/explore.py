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

from wavetank.cli.options import (
    add_extension_option,
    add_save_options,
    trace_folder_of,
    warn_if_unsaved,
)
from wavetank.cli.terminal import print_line, status
from wavetank.defects.bank import defect_named, is_applicable_to
from wavetank.defects.defect import Defect
from wavetank.explore.bounds import UNBOUNDED_ACTIONS, build_search_problem
from wavetank.explore.explore import ExplorationResult, SearchMode, explore
from wavetank.explore.search import ProgressCallback, SearchLimits, SearchOptions, SearchResult
from wavetank.explore.space import SAFETY_KINDS, SearchProblem
from wavetank.extensions import invariant_named, invariants_for, load_extensions
from wavetank.hunts.budget import Budget
from wavetank.invariants.invariant import Kind
from wavetank.invariants.plurals import format_count
from wavetank.report.search_summary import (
    format_search_result,
    format_search_stats,
    search_result_to_json,
)
from wavetank.report.terminal import format_counterexample, replay_command
from wavetank.support.errors import BadInput
from wavetank.traces.saving import save_traces
from wavetank.traces.trace import Trace
from wavetank.traces.trace_file import read_trace
from wavetank.worlds import DEFAULT_WORLD, layer_named

EPILOG = """\
examples:
  wavetank explore raft                            three members, one term, one proposal
  wavetank explore raft terms=2 crashes=1 --symmetry --confluence --workers 2 --checkpoint run/
  wavetank explore --defect R2                     the shortest way to what a real bug breaks
  wavetank explore etcd requests=2 raft.members=2 --depth 12
  wavetank explore kube nodes=2 replicas=2 seconds=30 --budget 60s
  wavetank explore my_world --with my_world.py --liveness

A bound is a field of the world's configuration (`wavetank worlds` lists them) or a fault, and
how often it may strike; of a cluster also nodes, replicas, pods, and by how many objects and
seconds it may grow. What is not said is as small as it can be: no fault, one term.

exit codes: 0 complete, nothing breaks; 1 counterexample; 2 bad input;
3 undecided: it was cut off, and what it came to until then holds; 130 interrupted
"""

FLAGS = {
    "--liveness": "also ask what must come true eventually, from every world: lassos",
    "--depth-first": "deep worlds early, and few that wait; a counterexample may be long",
    "--symmetry": "of worlds that differ by the names of members, clients, nodes or pods, take one",
    "--spot-checks": "with --symmetry: quicker, for only some worlds are held against their twins",
    "--confluence": "raft: do not tell worlds apart by how far a member has applied",
    "--exact": "compare whole worlds, not a fingerprint of each",
    "--plain": "world by world, also where there are tables",
}
REPEATABLE_OPTIONS = {
    "--without": "leave this action out, or some of its kind: 'crash kept=part,everything'",
    "--only": "of its kind take only these: 'time_out member=1,2'",
    "--also": "with this action, though no bound ends it: " + ", ".join(UNBOUNDED_ACTIONS),
}
MAX_WORKERS = 256
PROGRESS_INTERVAL = 30.0
"""Seconds between progress lines when standard error is not a terminal."""


def add_to(commands: Any) -> None:
    """Register the subcommand and its options."""
    parser = commands.add_parser(
        "explore",
        description="Looks at every world that a small configuration can come to, nearest first.",
        epilog=EPILOG,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    add = parser.add_argument
    add("world", nargs="?", metavar="WORLD", help=f"default: {DEFAULT_WORLD}")
    add("bounds", nargs="*", metavar="NAME=N", help="how much of what there may be")
    add("--defect", metavar="D", help="put this real bug back (`wavetank defects`)")
    add("--invariant", metavar="I", help="ask only this one")
    add("--depth", type=int, metavar="N", help="at most so many steps from the start")
    add("--budget", metavar="B", help="60s, 2m, or a number of worlds (default: until complete)")
    add(
        "--after",
        metavar="FILE[:N]",
        help="begin after the (first N) steps of a trace, in its world",
    )
    for name, help_text in REPEATABLE_OPTIONS.items():
        add(name, action="append", default=[], metavar="A", help=help_text)
    for name, help_text in FLAGS.items():
        add(name, action="store_true", help=help_text)
    add("--workers", type=int, default=1, metavar="N", help="processes (default: 1)")
    add("--spill", type=Path, metavar="DIR", help="keep what was seen on the disk, in this folder")
    add(
        "--checkpoint", type=Path, metavar="DIR", help="save the search there, and go on from there"
    )
    add_extension_option(parser)
    add_save_options(parser)
    add("--json", action="store_true", help="print the result as JSON")
    parser.set_defaults(run=run)


def run(options: argparse.Namespace) -> int:
    """Run the search, print the result and save any counterexample."""
    load_extensions(options.extensions)
    defect = None if options.defect is None else defect_named(options.defect)
    question = _build_query(options, defect)
    if options.depth is not None and options.depth < 1:
        raise BadInput(f"--depth {options.depth}: expected at least 1")
    if not 1 <= options.workers <= MAX_WORKERS:
        raise BadInput(f"--workers {options.workers}: expected 1 to {MAX_WORKERS}")
    if options.plain and options.symmetry:
        raise BadInput("--plain takes no shortcut; leave out --symmetry")
    if options.spot_checks and not options.symmetry:
        raise BadInput("--spot-checks are of a symmetry; add --symmetry")
    symmetry: SearchMode = "spot checks" if options.spot_checks else "symmetry"
    budget = Budget() if options.budget is None else Budget.parse(options.budget)
    folder = trace_folder_of(options)
    means = SearchOptions(options.depth_first, options.workers, options.spill, options.checkpoint)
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
        raise BadInput(f"{where}: the search cannot be kept there: {error.strerror}") from None
    if defect is not None and explored.trace is None and not options.json:
        print_line(
            f"{defect.id} does not show in these worlds; the faults that it takes: {defect.faults}"
        )
    return _report(explored, means, folder, as_json=options.json)


def _build_query(options: argparse.Namespace, defect: Defect | None) -> SearchProblem:
    world, bounds = options.world, list(options.bounds)
    if world and "=" in world:
        world, bounds = None, [world, *bounds]
    prefix = None if options.after is None else _read_trace_prefix(options.after)
    origin = prefix or defect
    layer = layer_named(world or (origin.layer if origin else DEFAULT_WORLD))
    if prefix is not None and prefix.layer != layer.name:
        raise BadInput(f"--after {options.after}: it is of {prefix.layer}, not of {layer.name}")
    if defect is not None and not is_applicable_to(defect, layer):
        raise BadInput(f"defect {defect.id} shows in the {defect.layer} world, not in {layer.name}")
    if options.invariant is None:
        kinds = (*SAFETY_KINDS, Kind.EVENTUALLY) if options.liveness else SAFETY_KINDS
        invariants = [
            i for i in invariants_for(layer, defect.id if defect else "") if i.kind in kinds
        ]
    else:
        invariants = [invariant_named(layer, options.invariant)]
        if invariants[0].kind is Kind.SOMETIMES:
            raise BadInput(f"--invariant {options.invariant}: situations are for `wavetank hunt`")
    filters = {"without": options.without, "only": options.only, "also": options.also}
    question = build_search_problem(
        layer, bounds, invariants, config=prefix and prefix.config, **filters
    )
    if options.liveness and not question.of_kind(Kind.EVENTUALLY):
        raise BadInput("--liveness: none of the invariants is one that must come true eventually")
    return question if prefix is None else evolve(question, after=prefix.actions)


def _read_trace_prefix(text: str) -> Trace:
    name, _, count = text.rpartition(":")
    if not (name and count.isascii() and count.isdigit()):
        return read_trace(Path(text))
    trace = read_trace(Path(name))
    if int(count) > len(trace.actions):
        raise BadInput(f"--after {text}: the trace has {format_count(len(trace.actions), 'step')}")
    return evolve(trace, actions=trace.actions[: int(count)])


@contextmanager
def _progress(question: SearchProblem) -> Iterator[ProgressCallback]:
    name, kinds, last_printed = question.layer.name, len(question.rules), monotonic()
    with status(f"{name}: exploring") as show:

        def on_progress(now: SearchResult) -> None:
            nonlocal last_printed
            line = f"{name}: {format_search_stats(now, kinds)}"
            show(line)
            if monotonic() - last_printed > PROGRESS_INTERVAL and not sys.stderr.isatty():
                last_printed = monotonic()
                print(line, file=sys.stderr, flush=True)

        yield on_progress


def _report(
    explored: ExplorationResult, means: SearchOptions, folder: Path | None, *, as_json: bool
) -> int:
    trace, searched = explored.trace, explored.searched
    kept = save_traces([trace] if trace else [], folder)
    if as_json:
        print(
            json.dumps(
                {**search_result_to_json(explored), "saved": list(map(str, kept.saved))}, indent=2
            )
        )
    else:
        if trace is not None:
            print_line(
                f"{trace.invariant} in {format_count(len(trace.actions), 'step')}:", style="bold"
            )
            for line in format_counterexample(trace, with_loop=True):
                print_line(line)
            for path in kept.saved:
                print_line(f"  saved: {path}")
                print_line(f"  replay it: {replay_command(trace, path)}")
        for line in format_search_result(explored, means):
            print_line(line)
    warn_if_unsaved(kept)
    if trace is not None:
        return 3 if trace.verdict == "not_reached" else 1
    if searched.stopped == "interrupted":
        return 130
    return 0 if searched.is_complete else 3
