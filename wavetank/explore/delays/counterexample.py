"""Shortens a failing schedule, which has hundreds of small steps, to an ordinary counterexample."""

from __future__ import annotations

from itertools import accumulate
from time import monotonic

from wavetank.explore.delays.scheduler import process_of
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.work import CatchUp
from wavetank.model.world import Action
from wavetank.runs.run import Run, state_after
from wavetank.runs.shrink import shrink
from wavetank.runs.step_failures import IMPLICIT_INVARIANTS


def shorten(run: Run[ControlPlane], seconds: float) -> Run[ControlPlane]:
    """Return a shorter run with the same violation, the best one after ``seconds`` or Ctrl-C."""
    until, invariant = monotonic() + seconds, run.findings[0].invariant
    try:
        bundled = run if invariant in IMPLICIT_INVARIANTS else _replay(run, _bundle_turns(run))
    except KeyboardInterrupt:
        return run
    if not bundled.findings or bundled.findings[0].invariant != invariant:
        bundled = run
    shrunk = shrink(bundled, enough=lambda: monotonic() > until).run
    # A livelock is a violation, whereas an exceeded bound is undecided.
    return run if _is_undecided(shrunk) and not _is_undecided(run) else shrunk


def _is_undecided(run: Run[ControlPlane]) -> bool:
    return run.calm is not None and run.calm.verdict == "not_reached"


def _replay(run: Run[ControlPlane], actions: list[Action]) -> Run[ControlPlane]:
    again = Run(run.layer, run.config, run.checker)
    if not (again.findings or again.follow(actions)) and run.calm is not None:
        again.settle()
    return again


def _bundle_turns(run: Run[ControlPlane]) -> list[Action]:
    """Replace small steps with a ``CatchUp`` wherever that leads to the same state."""
    layer, actions = run.layer, run.actions
    start = layer.start(run.config)
    states = list(accumulate(actions, lambda w, a: state_after(layer, w, a), initial=start))
    bundled: list[Action] = []
    at = 0
    while at < len(actions):
        action, length = actions[at], 1
        process = next(filter(None, map(process_of, actions[at:])), None)
        if process in states[at].processes and not layer.why_not(states[at], CatchUp(process)):
            steps = layer.transitions(states[at], CatchUp(process))
            for count, (_, moved) in enumerate(steps, 1):
                if at + count >= len(actions) or moved.world != states[at + count]:
                    break
                length = count
            else:
                action = CatchUp(process) if length > 1 else action
        bundled.append(action)
        at += 1 if action is actions[at] else length
    return bundled
