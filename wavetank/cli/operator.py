"""``wavetank hunt --operator`` and ``replay --operator``: test a real operator by simulation."""

from __future__ import annotations

import argparse
import json
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from wavetank.cli.options import budget_of, parse_fault_kinds, trace_folder_of, warn
from wavetank.cli.terminal import is_quiet, is_verbose, print_line, print_result
from wavetank.extensions import invariant_named
from wavetank.hunts import DEFAULT_BUDGET
from wavetank.invariants.plurals import format_count
from wavetank.report.terminal import replay_command
from wavetank.report.verdicts import VERDICTS
from wavetank.support.errors import BadInput
from wavetank.traces.saving import SaveResult, save_traces
from wavetank.traces.trace import Trace
from wavetank.worlds import layer_named

MAX_TIMELINE_LINES = 24
"""Maximum number of timeline lines printed. A longer timeline is cut in the middle."""


def _import_runner() -> Any:
    """Import and return the module that runs operators.

    Raises ``BadInput`` if a package of the ``operator`` extra is missing.
    """
    try:
        from wavetank.operators import hunt
    except ModuleNotFoundError as error:
        if error.name != "h11":
            raise
        raise BadInput(
            "--operator needs h11, which is not installed: pip install h11 time-machine"
        ) from None
    return hunt


def hunt_operator(options: argparse.Namespace) -> int:
    """Hunt for a bug in the operator, print the result and save any counterexample."""
    runner = _import_runner()
    from wavetank.operators.program import OperatorProgram
    from wavetank.serve.cluster import load_cluster_config
    from wavetank.serve.fault_schedule import FAULT_TYPES

    known = sorted({way.what for ways in FAULT_TYPES.values() for way in ways})
    injected = parse_fault_kinds("all" if options.faults is None else options.faults, known)
    for name in options.without:
        if name not in known:
            raise BadInput(f"--without {name}: unknown fault; choose from: {', '.join(known)}")
    without = (*options.without, *(name for name in known if name not in injected))
    budget = budget_of(options, DEFAULT_BUDGET)
    folder = trace_folder_of(options)
    config = load_cluster_config(options.manifests)
    result = runner.OperatorHunt(OperatorProgram(options.operator), config, without).go(
        budget, options.seed
    )
    kept = save_traces((result.found.trace,) if result.found else (), folder)
    if options.format == "json":
        print(json.dumps(_to_json(result, kept), indent=2))
    else:
        _print_result(options.operator, result, kept)
    if kept.complaint:
        warn(kept.complaint)
    return _exit_code(result)


def _exit_code(result: Any) -> int:
    if result.found:
        return 1
    if result.interrupted:
        return 130
    return 3 if result.differs else 0


def _print_result(operator: str, result: Any, kept: SaveResult) -> None:
    if result.found is not None:
        _print_timeline(result.found.outcome.tank.story)
        _print_violation(result.found.trace.invariant, result.found.trace.evidence)
        if kept.paths[0] is not None:
            command = replay_command(result.found.trace, kept.paths[0])
            print_line(f"  saved: {kept.paths[0]}")
            print_line(f"  replay it: {command}")
            print_line(f"  retest after a fix: {command} --operator {operator}")
    if result.differs:
        print_line(
            f"the operator is not deterministic; a second run differs: {result.differs}",
            style="bold",
        )
    found = "no violation found" if result.found is None else "1 counterexample"
    print_result(
        f"{VERDICTS[_exit_code(result)]}: {found} (operator {operator}; "
        f"{format_count(result.runs, 'run')}, {format_count(result.steps, 'step')}, "
        f"{result.seconds:.1f} s)"
    )


def _print_timeline(timeline: Sequence[tuple[float, str]]) -> None:
    """Print the timeline of events, in simulated seconds."""
    lines = [f"{when:8.1f} s  {text}" for when, text in timeline]
    if len(lines) > MAX_TIMELINE_LINES and not is_verbose():
        left_out = len(lines) - MAX_TIMELINE_LINES
        lines[MAX_TIMELINE_LINES - 4 : -4] = [
            f"{'...':>8}    {format_count(left_out, 'line')} omitted (--verbose shows them)"
        ]
    for line in lines:
        print_line(line)


def _print_violation(name: str, evidence: Sequence[str]) -> None:
    invariant = invariant_named(layer_named("served"), name)
    print_line(f"{name} is violated: {invariant.doc}", style="bold red")
    for sentence in evidence:
        print_line(f"    {sentence}")


def _to_json(result: Any, kept: SaveResult) -> dict[str, Any]:
    found = result.found
    return {
        "runs": result.runs,
        "steps": result.steps,
        "seconds": round(result.seconds, 3),
        "interrupted": result.interrupted,
        "differs": result.differs,
        "counterexample": None
        if found is None
        else {
            "invariant": found.trace.invariant,
            "evidence": list(found.trace.evidence),
            "story": [words for _, words in found.outcome.tank.story],
        },
        "saved": [str(path) for path in kept.saved],
    }


def replay_operator(trace: Trace, path: Path, operator: str) -> int:
    """Run the operator through the events of a trace, and compare its requests with the trace."""
    runner = _import_runner()
    from wavetank.operators.plan import plan_of
    from wavetank.operators.program import OperatorProgram

    rerun = runner.replay_with_operator(OperatorProgram(operator), trace, plan_of(trace, str(path)))
    _print_timeline(rerun.outcome.tank.story)
    if rerun.differs:
        print_line(f"the operator's requests differ from the trace: {rerun.differs}", style="bold")
    else:
        print_line(
            f"the operator made the same {format_count(rerun.requests, 'request')} as in the trace"
        )
    if rerun.broken:
        _print_violation(rerun.broken, rerun.evidence)
        if is_quiet():
            print_result(f"{path}: {rerun.broken} is violated")
        return 1
    print_result(f"{path}: {trace.invariant} holds now")
    return 0
