"""Replays a trace and reports whether it still reproduces.

There are four outcomes: the same invariant is violated, another one is, all hold, or the model has
changed so that a step is no longer enabled. The first step whose state differs from the saved
digest is also reported.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

import attrs
from attrs import frozen

from wavetank.defects.bank import defect_named, put_back
from wavetank.defects.defect import Anomaly, Defect
from wavetank.extensions import invariants_for
from wavetank.invariants.asking import Finding
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.model.world import Action, Layer, Observation, Transition
from wavetank.runs.calm import CalmVerdict
from wavetank.runs.failure import (
    BROKEN_OFF,
    HANGS_AFTER,
    NO_STEP_HANGS,
    SURELY_HANGS_AFTER,
    failure,
    stepping,
    watched,
    went_on,
)
from wavetank.runs.loops import go_round
from wavetank.runs.run import Run, after_all_of, first_readings, refusal
from wavetank.runs.shrink import shrink
from wavetank.traces.drift import DriftDetector
from wavetank.traces.record import trace_of
from wavetank.traces.trace import Trace
from wavetank.worlds import layer_named


@frozen
class Replay:
    """The result of a replay.

    - ``outcome``: ``same`` (the trace's invariant is violated), ``other`` (another one is),
      ``holds`` or ``not_enabled``.
    - ``step``: the step at which that was seen, counted from 1.
    - ``why``: a description of the outcome.
    - ``findings``: the violations.
    - ``drifted``: the first step whose digest differs (0 for the initial state), or None.
    """

    outcome: str
    step: int
    why: str
    findings: tuple[Finding, ...] = ()
    drifted: int | None = None


@frozen
class Moment:
    """One step of a replay: the action, the state before it and its result.

    ``small``: the small steps of a compound action, up to the first violation; one for a simple
    action.
    """

    number: int
    action: Action
    before: Any
    transition: Transition[Any]
    findings: tuple[Finding, ...]
    small: tuple[tuple[Action, Transition[Any]], ...] = ()


def defect_of(trace: Trace) -> Defect | None:
    """Return the defect that the trace was found with, or None."""
    return None if trace.defect is None else defect_named(trace.defect)


def _asked(trace: Trace, layer: Layer[Any], *, only: bool) -> tuple[Invariant, ...]:
    known = invariants_for(layer, trace.defect or "")
    return tuple(inv for inv in known if inv.name == trace.invariant) if only else known


def replay(trace: Trace) -> Replay:
    """Replay a trace with its defect injected, and check whether its invariant is still violated.

    If that invariant holds, the trace is replayed with all invariants. The calm phase then lasts
    until all of them are satisfied, and by then the trace's own may be unsatisfied again.
    """
    with put_back(defect_of(trace)), watched(_patience(trace)):
        own = _replay(trace, only=True)
        if own.outcome == "holds":
            others = _replay(trace, only=False)
            return others if others.findings else own
        return own


def _patience(trace: Trace) -> float:
    """Return the watchdog's interval in seconds, shorter for a trace that is known to hang."""
    return SURELY_HANGS_AFTER if trace.invariant == NO_STEP_HANGS.name else HANGS_AFTER


def replay_clean(trace: Trace) -> Replay | None:
    """Replay a trace without its defect; it should hold. Returns None if it has no defect.

    Steps that are not enabled are skipped, because the clean model may never have sent a message.
    """
    defect = defect_of(trace)
    if defect is None or isinstance(defect, Anomaly):
        return None
    layer = layer_named(trace.layer)
    run = as_far_as_possible(trace, trace.config, _asked(trace, layer, only=True))
    if run.findings:
        evidence = "; ".join(run.findings[0].evidence)
        return Replay("other", len(run.actions), f"the clean model breaks it too: {evidence}")
    return Replay("holds", len(run.actions), "the invariant holds")


def as_far_as_possible(trace: Trace, config: Any, asked: Sequence[Invariant]) -> Run[Any]:
    """Run a trace's enabled steps and its calm phase in ``config``, until a violation."""
    layer = layer_named(trace.layer)
    run = Run(layer, config, Checker.of(layer, asked))
    if not run.findings and not run.follow(trace.actions) and _is_liveness(trace, layer):
        run.settle(trace.loop)
    return run


def _replay(trace: Trace, *, only: bool) -> Replay:
    layer = layer_named(trace.layer)
    run = Run(layer, trace.config, Checker.of(layer, _asked(trace, layer, only=only)))
    detector = DriftDetector(trace)
    drifted = 0 if detector.differs(0, run.world) else None
    for number, action in enumerate(trace.actions, start=1):
        why = refusal(layer, run.world, action)
        if why is not None:
            return Replay("not_enabled", number, f"{action.sentence()}: {why}", drifted=drifted)
        before = run.world
        run.step(action)
        if drifted is None:
            whole = after_all_of(layer, before, action) if run.findings else run.world
            drifted = number if detector.differs(number, whole) else None
        if run.findings:
            break
    if not run.findings and _is_liveness(trace, layer):
        run.settle(trace.loop)
    return _judged(trace, run.findings, len(run.actions), drifted)


def _is_liveness(trace: Trace, layer: Layer[Any]) -> bool:
    kinds = {inv.name: inv.kind for inv in invariants_for(layer, None)}
    return kinds.get(trace.invariant) is Kind.EVENTUALLY


def _judged(trace: Trace, findings: tuple[Finding, ...], step: int, drifted: int | None) -> Replay:
    for finding in findings:
        if finding.invariant.name == trace.invariant:
            why = "; ".join(finding.evidence)
            return Replay("same", step, why, findings, drifted)
    if findings:
        return Replay("other", step, f"breaks {findings[0].invariant.name}", findings, drifted)
    return Replay("holds", step, f"{trace.invariant} holds now", (), drifted)


def story(trace: Trace) -> Iterator[Moment | CalmVerdict[Any]]:
    """Yield each step of a trace, then its calm phase if it has one. The defect must be injected.

    Stops at a step that is not enabled. Only the trace's own invariant is checked.
    """
    layer = layer_named(trace.layer)
    checker = Checker.of(layer, _asked(trace, layer, only=True))
    world = layer.start(trace.config)
    with watched(_patience(trace)):
        readings, _ = first_readings(checker, world)
    findings: tuple[Finding, ...]
    for number, action in enumerate(trace.actions, start=1):
        if refusal(layer, world, action) is not None:
            return
        before, findings = world, ()
        observed: list[Observation] = []
        done: list[tuple[Action, Transition[Any]]] = []
        try:
            with watched(_patience(trace)), stepping(action):
                for small, transition in layer.transitions(world, action):
                    went_on()
                    done.append((small, transition))
                    readings, findings = checker.read(readings, world, small, transition)
                    world = transition.world
                    observed.extend(transition.observed)
                    if findings:
                        break
        except BROKEN_OFF as error:
            findings = (failure(action, error),)
        whole = Transition(world, tuple(observed))
        yield Moment(number, action, before, whole, findings, tuple(done))
        if findings:
            return
    if _is_liveness(trace, layer):
        calm = go_round(checker, readings, world, trace.loop)
        yield calm if calm.findings else _longer_calm(trace, layer) or calm


def _longer_calm(trace: Trace, layer: Layer[Any]) -> CalmVerdict[Any] | None:
    """Return the calm phase that waits for all invariants, if it ends with the trace's
    unsatisfied.
    """
    run = Run(layer, trace.config, Checker.of(layer, _asked(trace, layer, only=False)))
    findings = run.follow(trace.actions) or run.settle(trace.loop)
    return run.calm if any(each.invariant.name == trace.invariant for each in findings) else None


def rebase(trace: Trace) -> Trace | None:
    """Return a trace that violates the same invariant in the present model, or None.

    Steps that are no longer enabled are dropped. The rest is tried with fault-free steps in
    between, and then shrunk.
    """
    defect = defect_of(trace)
    layer = layer_named(trace.layer)
    with put_back(defect):
        for between in (0, 1, 2):
            checker = Checker.of(layer, _asked(trace, layer, only=True))
            run = Run(layer, trace.config, checker)
            for action in trace.actions:
                attempts = 0
                while refusal(layer, run.world, action) is not None and attempts < between:
                    attempts += 1
                    run.follow(_plain_steps(layer, run.world))
                possible = not run.findings and refusal(layer, run.world, action) is None
                if run.findings or (possible and run.step(action)):
                    break
            if not run.findings and _is_liveness(trace, layer):
                run.settle(trace.loop)
            if run.findings and trace.loop:
                return attrs.evolve(trace_of(run, defect, trace.driver, None), loop=trace.loop)
            if run.findings:
                return trace_of(
                    shrink(run).run,
                    defect,
                    f"rebase of {trace.driver.replace('rebase of ', '')}",
                    trace.seed,
                )
    return None


def _plain_steps(layer: Layer[Any], world: Any) -> list[Action]:
    """Return one enabled action of each kind that is not a fault."""
    first = (next(rule.enabled(world), None) for rule in layer.rules if rule.fault is None)
    return [action for action in first if action is not None]
