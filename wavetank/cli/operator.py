"""``wavetank hunt --operator`` and ``replay --operator``: test a real operator by simulation."""

from __future__ import annotations

import argparse
import json
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from wavetank.cli.shared import folder_of, warn
from wavetank.cli.terminal import say
from wavetank.extensions import invariant_named
from wavetank.hunts import DEFAULT_BUDGET
from wavetank.hunts.budget import Budget
from wavetank.invariants.counted import counted
from wavetank.report.words import replay_command
from wavetank.support.errors import BadInput
from wavetank.traces.keep import Kept, keep
from wavetank.traces.trace import Trace
from wavetank.worlds import layer_named

STORY_MOST = 24
"""Maximum number of timeline lines printed. A longer timeline is cut in the middle."""


def _part() -> Any:
    """Import and return the module that runs operators.

    Raises ``BadInput`` if a package of the ``operator`` extra is missing.
    """
    try:
        from wavetank.operators import hunt
    except ModuleNotFoundError as error:
        if error.name != "h11":
            raise
        raise BadInput(
            "--operator needs h11, which is not installed: pip install 'wavetank[operator]'"
        ) from None
    return hunt


def hunt_operator(options: argparse.Namespace) -> int:
    """Hunt for a bug in the operator, print the result and save any counterexample."""
    given = {
        "--world": options.world,
        "--defect": options.defect,
        "--invariant": options.invariant,
        "--findings": options.findings,
        "--tour": options.tour,
    }
    unsupported = [name for name, value in given.items() if value]
    if unsupported:
        raise BadInput(f"--operator hunts in the served world, without {', '.join(unsupported)}")
    runner = _part()
    from wavetank.operators.program import Program
    from wavetank.serve.cluster import config_of
    from wavetank.serve.fate import WAYS

    known = sorted({way.what for ways in WAYS.values() for way in ways})
    for name in options.without:
        if name not in known:
            raise BadInput(f"--without {name}: there are: {', '.join(known)}")
    budget = Budget.parse(options.budget or DEFAULT_BUDGET)
    folder = folder_of(options)
    config, without = config_of(options.manifests), tuple(options.without)
    result = runner.Hunt(Program(options.operator), config, without).go(budget, options.seed)
    kept = keep((result.found.trace,) if result.found else (), folder)
    if options.json:
        print(json.dumps(_as_data(result, kept), indent=2))
    else:
        _print(options.operator, result, kept)
    if kept.complaint:
        warn(kept.complaint)
    if result.found:
        return 1
    if result.interrupted:
        return 130
    return 3 if result.differs else 0


def _print(operator: str, result: Any, kept: Kept) -> None:
    if result.found is not None:
        _tell(result.found.outcome.tank.story)
        _tell_broken(result.found.trace.invariant, result.found.trace.evidence)
        if kept.paths[0] is not None:
            command = replay_command(result.found.trace, kept.paths[0])
            say(f"  saved: {kept.paths[0]}")
            say(f"  replay it: {command}")
            say(f"  after a change of the operator: {command} --operator {operator}")
    if result.differs:
        say(f"run again, the operator behaves otherwise: {result.differs}", style="bold")
    if result.found is not None:
        found = "1 counterexample"
    else:
        found = "interrupted, nothing found" if result.interrupted else "no violation found"
    say(
        f"{operator}: {found} in {counted(result.runs, 'run')}, {counted(result.steps, 'step')}, "
        f"{result.seconds:.1f} s"
    )


def _tell(timeline: Sequence[tuple[float, str]]) -> None:
    """Print the timeline of events, in simulated seconds."""
    lines = [f"{when:8.1f} s  {text}" for when, text in timeline]
    if len(lines) > STORY_MOST:
        left_out = len(lines) - STORY_MOST
        lines[STORY_MOST - 4 : -4] = [f"{'...':>8}    and so on, {counted(left_out, 'line')} more"]
    for line in lines:
        say(line)


def _tell_broken(name: str, evidence: Sequence[str]) -> None:
    invariant = invariant_named(layer_named("served"), name)
    say(f"{name} is broken: {invariant.doc}", style="bold red")
    for sentence in evidence:
        say(f"    {sentence}")


def _as_data(result: Any, kept: Kept) -> dict[str, Any]:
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
    runner = _part()
    from wavetank.operators.plan import plan_of
    from wavetank.operators.program import Program

    rerun = runner.run_again(Program(operator), trace, plan_of(trace, str(path)))
    _tell(rerun.outcome.tank.story)
    if rerun.differs:
        say(f"the operator behaves otherwise than in the trace: {rerun.differs}", style="bold")
    else:
        say(f"the same {counted(rerun.requests, 'request')} as in the trace")
    if rerun.broken:
        _tell_broken(rerun.broken, rerun.evidence)
        return 1
    say(f"{path}: {trace.invariant} holds now")
    return 0
