"""Aims the disturbances of a hunt's or a check's trace at the other targets that it allows."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial

from attrs import evolve

from wavetank.core.models import model_named
from wavetank.core.runs.run import Run
from wavetank.core.traces.catch_up import with_pending_work
from wavetank.core.traces.disturbances import is_disturbance
from wavetank.core.traces.targets import (
    Candidate,
    describe_change,
    has_other_target,
    with_swapped_target,
)
from wavetank.core.traces.trace import Trace
from wavetank.core.variants.restrictions import cluster_config
from wavetank.invariants.checker import Checker


def with_next_target(candidate: Candidate[Trace]) -> Iterator[Candidate[Trace]]:
    """Yield the trace with one later disturbance on each other target that it has at its step."""
    trace = candidate.steps
    model = model_named(trace.model)
    run = Run(model, trace.config, Checker.of(model, ()))
    is_kept = partial(is_disturbance, model)
    for index, saved in enumerate(trace.actions):
        row = model.rule_of(saved)
        if row is not None and (index,) > candidate.position and is_kept(saved):
            for other in filter(partial(has_other_target, saved), row.enabled(run.state)):
                later = with_swapped_target(trace.actions[index + 1 :], saved, other, is_kept)
                changed = evolve(trace, actions=(*trace.actions[:index], other, *later), loop=())
                yield candidate.changed(changed, describe_change(saved, other), (index,))
        run.attempt(saved)


def with_work_for_targets(trace: Trace) -> Trace:
    """Add the work that another target causes in a cluster, since the saved steps lack it."""
    return trace if cluster_config(trace.config) is None else with_pending_work(trace)
