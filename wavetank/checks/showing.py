"""Reproduces a finding by running its experiment and keeping the trace."""

from __future__ import annotations

from typing import Any

from attrs import evolve

from wavetank.checks.causes import Cause
from wavetank.checks.experiment import WHOLE_MOST, Experiment
from wavetank.checks.small import NODES_MOST, alone, pods_in
from wavetank.checks.stories import happened
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import declared_invariants
from wavetank.inventory.workloads import about, with_at_most
from wavetank.model.api.batch import CronJob, Job
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.stateful_set import StatefulSet
from wavetank.model.cluster.config import KubeConfig
from wavetank.runs.run import Run
from wavetank.traces.record import build_trace
from wavetank.worlds import layer_named

PODS_MOST = 4
"""The most replicas of each workload, in experiments where the number does not matter."""


WARM_UP = 4
"""The fair rounds that such a small cluster needs to converge."""


def shown(cause: Cause, config: KubeConfig) -> Cause:
    """Return the finding with its trace, or unchanged if the experiment does not reproduce it."""
    experiment = cause.experiment
    if experiment is None or cause.shown is not None:
        return cause
    small = _cluster(experiment, config)
    if pods_in(small) > WHOLE_MOST:
        return cause
    invariant = next(
        each for each in declared_invariants() if each.name == experiment.invariant.__name__
    )
    layer = layer_named(invariant.component)
    run = Run(layer, small, Checker.of(layer, (invariant,)))
    for step in experiment.steps:
        if run.follow(step(run.world)):
            break
    if not run.findings:
        run.settle()
    if not run.findings or run.findings[0].invariant is not invariant:
        return cause
    if not any(experiment.says in line for line in run.findings[0].evidence):
        return cause
    trace = build_trace(run, None, "experiment", None)
    return evolve(cause, shown=trace, happened=happened(run, with_evidence=True))


def _cluster(experiment: Experiment, config: KubeConfig) -> KubeConfig:
    objects = [_at_once(obj) for obj in experiment.objects]
    if experiment.whole:
        wanted = pods_in(evolve(config, objects=tuple(objects)))
        small = alone(config, objects, max(NODES_MOST, wanted + 2))
    else:
        small = alone(config, [with_at_most(obj, PODS_MOST) for obj in objects])
    in_turn = [obj.spec.replicas for obj in small.objects if isinstance(obj, StatefulSet)]
    small = evolve(
        small,
        objects=tuple(obj for obj in small.objects if about(obj) != experiment.without),
        granted=tuple(name for name in small.granted if name != experiment.without),
        wishes=WHOLE_MOST,
        warm_up=WARM_UP + max(in_turn, default=0),
    )
    return evolve(small, **experiment.settings)


def _at_once(obj: Any) -> Any:
    """Remove waiting: replace a CronJob by one of its Jobs, and clear a StatefulSet's
    minReadySeconds.
    """
    if isinstance(obj, CronJob):
        return Job(
            ObjectMeta(obj.metadata.name, obj.metadata.namespace), obj.spec.job_template.spec
        )
    if isinstance(obj, StatefulSet):
        return evolve(obj, spec=evolve(obj.spec, min_ready_seconds=0))
    return obj
