"""The hand-wired lists of checks of earlier releases, from the modules in ``checks/rules/``."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import Any

from attrs import evolve

from wavetank.checks.capacity_shortages import format_infeasibility_reasons
from wavetank.checks.findings import ManifestFinding
from wavetank.checks.overlap_findings import run_times_of
from wavetank.checks.rules import (
    collect_rule_declarations,
    containers,
    install_order,
    misconfigurations,
    missing_pods,
    rollouts,
)
from wavetank.engine.operations import cron_jobs
from wavetank.manifests import Manifests
from wavetank.manifests.inventory import custom_pods
from wavetank.manifests.inventory.runtime_objects import has_configured_creator
from wavetank.manifests.inventory.workloads import all_pod_sources
from wavetank.manifests.resource import Resource
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.scheduler.config import SchedulerConfig

REPLACEMENTS = {
    "play_to_peak": "wavetank.engine.operations.cron_jobs:play_to_peak",
    "is_installed_before": "wavetank.checks.rules.install_order:precedes_in_install",
    "": "wavetank.checks.rules:collect_rule_declarations",
    "with_default_spreading": "wavetank.manifests.inventory.default_cluster:as_default_cluster",
}

FINDING_TYPES = tuple(each for each in collect_rule_declarations("FINDING_TYPES") if each.name)
STATIC_CHECKS = collect_rule_declarations("STATIC_CHECKS")

MAX_TRIAL_OBJECTS, TRIAL_SECONDS = 500, 5.0
"""Former limits on the trial of a fix. Nothing reads them."""

MAX_OVERLAPPING_JOBS = 16
"""The former number of Jobs that a CronJob was taken to run at once. Nothing reads it."""

play_to_peak = partial(cron_jobs.play_to_peak, run_times=run_times_of)

MAX_CLIENT_NODES = 4
"""The former number of nodes that sent requests in a round. Nothing reads it."""

RESYNC_PERIOD = 15
"""The default of the volume binder's flag. Nothing reads it."""

REQUESTS_PER_TARGET = 4
"""The former number of requests per round in the ``traffic`` model. Nothing reads it."""


def is_installed_before(first: Any, second: Any) -> bool:
    """Return whether an installation of only these objects has the first in an earlier step."""
    return install_order.precedes_in_install(Manifests((first, second)), first, second)


def suspect_misconfigurations(manifests: Manifests) -> Iterator[ManifestFinding]:
    """Yield the suspected findings of the four modules that this function combined."""
    for module in (containers, missing_pods, rollouts, misconfigurations):
        for suspect in module.CONFIRMED_CHECKS:
            yield from suspect(manifests)


def explain_shortage(finding: ManifestFinding) -> ManifestFinding:
    """Return the finding with the solver's constraints restated, as the checks now yield it."""
    return evolve(finding, story=format_infeasibility_reasons(finding.story))


def is_created_at_runtime(manifests: Manifests, kind: str, name: str) -> bool:
    """Return whether something creates a Secret or ConfigMap of this name, in any namespace."""
    return name in manifests.promised or has_configured_creator(manifests, f"{kind} /{name}")


def find_pod_field(resource: Resource) -> str:
    """Return the field that shows that the resource has pods, judged without other objects."""
    return custom_pods.find_pod_field(Manifests(()), resource)


def with_default_spreading(config: KubeConfig, manifests: Manifests) -> KubeConfig:
    """Let the scheduler spread each workload's pods, which a default cluster does by itself."""
    workloads = all_pod_sources(manifests)
    may_crowd = len(workloads) > 1 and any(each.replicas > 1 for each in workloads)
    if config.schedulers or manifests.of_kind("Node") or not may_crowd:
        return config
    return evolve(config, schedulers=(SchedulerConfig(),))
