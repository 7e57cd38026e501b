"""Runs a trace again, exactly, and says what has become of it.

Four things can have happened since it was saved: it still shows the same broken invariant, it
breaks another one, everything holds now, or the model has changed so that a step is not possible
any more. Where the digests along the way differ, the first such step is named as well.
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
    """What a replay showed.

    ``outcome``: ``same`` (the invariant of the trace breaks), ``other`` (another one does),
    ``holds``, or ``not_enabled``. ``step``: the 1-based number of the step where that was seen.
    ``why``: the reason in words. ``drifted``: the first step whose digest differs, if any (0: the
    start).
    """

    outcome: str
    step: int
    why: str
    findings: tuple[Finding, ...] = ()
    drifted: int | None = None


@frozen
class Moment:
    """One step of a replay: the action, the world before and what came of it.

    ``small``: the small steps that it stands for, one for a plain action; up to the one at which
    something broke.
    """

    number: int
    action: Action
    before: Any
    transition: Transition[Any]
    findings: tuple[Finding, ...]
    small: tuple[tuple[Action, Transition[Any]], ...] = ()


def defect_of(trace: Trace) -> Defect | None:
    """The defect that the trace was found with."""
    return None if trace.defect is None else defect_named(trace.defect)


def _asked(trace: Trace, layer: Layer[Any], *, only: bool) -> tuple[Invariant, ...]:
    known = invariants_for(layer, trace.defect or "")
    return tuple(inv for inv in known if inv.name == trace.invariant) if only else known


def replay(trace: Trace) -> Replay:
    """Run the trace with its defect in place and see whether it breaks what it says it breaks.

    Where its own invariant holds now, all others are asked as well: the calm lasts until the last
    of them is reached, and its own may be missing again by then.
    """
    with put_back(defect_of(trace)), watched(_patience(trace)):
        own = _replay(trace, only=True)
        if own.outcome == "holds":
            others = _replay(trace, only=False)
            return others if others.findings else own
        return own


def _patience(trace: Trace) -> float:
    """Seconds between two looks at a step: fewer for a trace whose last step is known to hang."""
    return SURELY_HANGS_AFTER if trace.invariant == NO_STEP_HANGS.name else HANGS_AFTER


def replay_clean(trace: Trace) -> Replay | None:
    """Run the trace without its defect: it must hold. None for a trace of the clean model.

    Steps that the clean model does not allow are passed over, for without the defect a message
    may never have been sent.
    """
    defect = defect_of(trace)
    if defect is None or isinstance(defect, Anomaly):
        return None
    layer = layer_named(trace.layer)
    run = as_far_as_possible(trace, trace.config, _asked(trace, layer, only=True))
    if run.findings:
        said = "; ".join(run.findings[0].evidence)
        return Replay("other", len(run.actions), f"the clean model breaks it too: {said}")
    return Replay("holds", len(run.actions), "the invariant holds")


def as_far_as_possible(trace: Trace, config: Any, asked: Sequence[Invariant]) -> Run[Any]:
    """Those of its steps that are possible in ``config``, and its calm, until something breaks."""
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
    """The trace step by step (its defect must be put back), then the calm phase if it has one.

    Ends early where a step is not enabled. Only the invariant of the trace is asked.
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
    """The calm that waits for all invariants, if that of the trace is missing at its end."""
    run = Run(layer, trace.config, Checker.of(layer, _asked(trace, layer, only=False)))
    findings = run.follow(trace.actions) or run.settle(trace.loop)
    return run.calm if any(each.invariant.name == trace.invariant for each in findings) else None


def rebase(trace: Trace) -> Trace | None:
    """An equivalent trace for the model of today: the same invariant broken, or None.

    Steps that are not possible any more are left out; the rest is tried with fair steps in
    between, and shrunk.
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
    """One enabled step of each kind that is no fault."""
    first = (next(rule.enabled(world), None) for rule in layer.rules if rule.fault is None)
    return [action for action in first if action is not None]
