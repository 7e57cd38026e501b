"""Adds the work to a trace that a corrected model needs, and that its saved steps lack.

After a correction, a component may need one more request to get as far as it did. The added steps
pass no time and heal no fault, so the scenario stays the same.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from attrs import evolve

from wavetank.core.models import model_named
from wavetank.core.runs.fair_schedule import FairSchedule, is_fair_work
from wavetank.core.runs.run import Run, why_not_enabled
from wavetank.core.traces.trace import Trace
from wavetank.invariants.checker import Checker
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.process_actions import Receive, Send
from wavetank.model.cluster.servers import ServerReceives
from wavetank.model.cluster.subjects import OfProcess
from wavetank.model.interface import Action

MAX_REPEATED_STEPS = 20
"""How many steps are tried twice, counted from the end. Each try is one replay."""


def traces_with_added_work(trace: Trace) -> Iterator[Trace]:
    """Yield copies of a cluster's trace with added fault-free steps, and without digests.

    A race does not survive much added work, so the later ones add only one event or request.
    """
    trace = evolve(trace, digests=(), machine=None)
    yield with_pending_work(trace)
    actions = trace.actions
    single = [
        n for n, each in enumerate(actions) if isinstance(each, Receive | ServerReceives | Send)
    ]
    for position in single[-MAX_REPEATED_STEPS:]:
        yield evolve(trace, actions=(*actions[: position + 1], *actions[position:]))


def with_pending_work(trace: Trace) -> Trace:
    """Return the trace with its possible steps, and those of the fair schedule in between.

    Components work until a saved step is possible, before time passes, and after the last step.
    """
    model = model_named(trace.model)
    run = Run(model, trace.config, Checker.of(model, ()))
    schedule = FairSchedule(model, lambda: run.state)

    def take(steps: Iterable[Action], until: Action | None = None) -> None:
        for step in steps:
            before = run.state
            if until is not None and why_not_enabled(model, before, until) is None:
                return
            if run.attempt(step):
                schedule.note(before, step, run.state)

    for action in trace.actions:
        if isinstance(action, PassTime):
            take(schedule.work())
        elif not is_fair_work(model, action):
            start = run.state, run.readings, len(run.actions)
            take(schedule.work(), until=action)
            if why_not_enabled(model, run.state, action) is not None:
                run.roll_back(*start)  # needless work could resolve the trace's race
        take((action,))
    if trace.actions and isinstance(last := trace.actions[-1], OfProcess):
        take([schedule.turn_of(last.process)])  # before the others can resolve its race
    take(schedule.work())
    return evolve(trace, actions=tuple(run.actions))
