"""Small ``served`` worlds, in which Deployments tell clients all of it and quotas are counted.

Rules of this file: as those of ``kube_variants.py``. Nobody hunts here by himself: these worlds are
for mistakes in what runs nowhere else (``wavetank bench mutants``).
"""

from __future__ import annotations

from collections.abc import Mapping

from wavetank.model.api.meta import ObjectMeta, Unread
from wavetank.model.api.quota import ResourceQuota
from wavetank.model.api.wire import freeze
from wavetank.model.api.workloads import Deployment
from wavetank.model.cluster.config import DEFAULT_FAULTS, KubeConfig, web_deployment
from wavetank.model.evolve import evolve


def _within(deployment: Deployment, seconds: int, *, paused: bool = False) -> Deployment:
    """The Deployment, whose rollouts have so many seconds to make progress."""
    spec = evolve(deployment.spec, progress_deadline_seconds=seconds, paused=paused)
    return evolve(deployment, spec=evolve(spec, revision_history_limit=1))


def rollouts() -> KubeConfig:
    """Rollouts make progress or do not, are paused and resumed; a quota counts what there is."""
    hard = {"pods": "20", "requests.cpu": "10", "services": "5"}
    quota = ResourceQuota(ObjectMeta("all"), Unread(freeze({"hard": hard})))
    web = web_deployment(2)
    return KubeConfig(
        objects=(_within(web, 60), quota),
        edits=(_within(web, 60, paused=True), _within(web, 200)),
        wishes=8,
        faults=DEFAULT_FAULTS.update({"unwell pod": 4, "refuse write": 4}),
        rare_wishes=True,
    )


VARIANTS: Mapping[str, KubeConfig] = {"rollouts": rollouts()}
"""All of them, by name."""
