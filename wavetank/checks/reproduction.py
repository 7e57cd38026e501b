"""Reproduces a finding by running its experiment and keeping the trace.

The experiment has a few pods for each workload, or up to 120 if their number matters.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from attrs import evolve

from wavetank.checks.experiment import MAX_EXPERIMENT_PODS, ExpectedName, Experiment
from wavetank.checks.findings import ManifestFinding
from wavetank.core.models import model_named
from wavetank.core.runs.run import Run
from wavetank.core.traces.record import build_trace
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import declared_invariants
from wavetank.invariants.statements import (
    FailureReason,
    facts_of,
)
from wavetank.manifests.inventory.workloads import kind_and_key_of, with_capped_replicas
from wavetank.model.api.batch import CronJob, Job
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.stateful_set import StatefulSet
from wavetank.model.cluster.config import KubeConfig
from wavetank.report.run_summary import summarize_run
from wavetank.search.reduction.small_cluster import (
    MAX_SMALL_CLUSTER_NODES,
    build_small_cluster_config,
    estimate_pod_count,
)

MAX_REPLICAS = 4
"""The most replicas of each workload, in experiments where the number does not matter."""


WARM_UP_ROUNDS = 4
"""The fair rounds that such a small cluster needs to converge."""


def reproduce_finding(cause: ManifestFinding, config: KubeConfig) -> ManifestFinding:
    """Return the finding with its trace, or unchanged if the experiment does not reproduce it."""
    experiment = cause.experiment
    if experiment is None or cause.shown is not None:
        return cause
    if (run := run_experiment(experiment, config)) is None:
        return cause
    trace = build_trace(run, None, "experiment", None)
    happened = summarize_run(run, with_evidence=True)
    triggers = cause.triggers.union(_observed_triggers(experiment, run))
    return evolve(cause, shown=trace, happened=happened, triggers=triggers)


def run_experiment(experiment: Experiment, config: KubeConfig) -> Run[Any] | None:
    """Return the run of an experiment if it has the expected violation."""
    trial_config = _build_experiment_config(experiment, config)
    if estimate_pod_count(trial_config) > MAX_EXPERIMENT_PODS:
        return None
    invariant = next(
        each for each in declared_invariants() if each.name == experiment.invariant.__name__
    )
    model = model_named(invariant.component)
    run = Run(model, trial_config, Checker.of(model, (invariant,)))
    for step in experiment.steps:
        if run.follow(step(run.state)):
            break
    run.play(recovers=True)
    if not run.findings or run.findings[0].invariant is not invariant:
        return None
    if not any(_message_mentions(each, experiment.says) for each in run.findings[0].evidence):
        return None
    return run


def _observed_triggers(experiment: Experiment, failed: Run[Any]) -> Iterator[str]:
    """Repeat the experiment past its first violation, which would hide the later ones."""
    if experiment.triggers is None:
        return
    run = Run(failed.model, failed.config, Checker.of(failed.model, ()))
    initial = run.state
    yield from experiment.triggers(initial, failed.state)
    for step in experiment.steps:
        run.follow(step(run.state))
        yield from experiment.triggers(initial, run.state)


def _message_mentions(statement: str, expected: FailureReason | str) -> bool:
    if not isinstance(expected, FailureReason | ExpectedName):
        return expected in statement
    facts = facts_of(statement)
    return expected in (*facts.reasons, *facts.objects, *facts.names)


def _build_experiment_config(experiment: Experiment, config: KubeConfig) -> KubeConfig:
    objects = [_without_delays(obj) for obj in experiment.objects]
    if experiment.whole:
        pod_count = estimate_pod_count(evolve(config, objects=tuple(objects)))
        trial_config = build_small_cluster_config(
            config, objects, max(MAX_SMALL_CLUSTER_NODES, pod_count + 2)
        )
    else:
        trial_config = build_small_cluster_config(
            config, [with_capped_replicas(obj, MAX_REPLICAS) for obj in objects]
        )
    # A StatefulSet starts its pods one by one, so the warm-up gets a round for each.
    stateful_replicas = [
        obj.spec.replicas for obj in trial_config.objects if isinstance(obj, StatefulSet)
    ]
    trial_config = evolve(
        trial_config,
        objects=tuple(
            obj for obj in trial_config.objects if kind_and_key_of(obj) != experiment.without
        ),
        granted=tuple(name for name in trial_config.granted if name != experiment.without),
        max_user_operations=MAX_EXPERIMENT_PODS,
        warm_up=WARM_UP_ROUNDS + max(stateful_replicas, default=0),
    )
    return evolve(trial_config, **experiment.settings)


def _without_delays(obj: Any) -> Any:
    """Replace a CronJob by one of its Jobs, and clear a StatefulSet's minReadySeconds.

    The experiment then does not have to wait for either.
    """
    if isinstance(obj, CronJob):
        return Job(
            ObjectMeta(obj.metadata.name, obj.metadata.namespace), obj.spec.job_template.spec
        )
    if isinstance(obj, StatefulSet):
        return evolve(obj, spec=evolve(obj.spec, min_ready_seconds=0))
    return obj
