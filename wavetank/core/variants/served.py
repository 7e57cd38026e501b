"""Small ``served`` variants, with full Deployment status and ResourceQuota usage.

They follow the conventions of ``kube.py``. They are not meant for ordinary hunts, but for mutation
testing of code that runs nowhere else (``wavetank bench mutants``).
"""

from __future__ import annotations

from collections.abc import Mapping

from wavetank.model.api.json_mapping import freeze
from wavetank.model.api.meta import ObjectMeta, UntypedStruct
from wavetank.model.api.quota import ResourceQuota
from wavetank.model.api.workloads import Deployment
from wavetank.model.cluster.config import DEFAULT_FAULTS, KubeConfig, web_deployment
from wavetank.model.evolve import evolve


def _with_progress_deadline(
    deployment: Deployment, seconds: int, *, paused: bool = False
) -> Deployment:
    """Return the Deployment with a progress deadline of ``seconds``."""
    spec = evolve(deployment.spec, progress_deadline_seconds=seconds, paused=paused)
    return evolve(deployment, spec=evolve(spec, revision_history_limit=1))


def rollouts() -> KubeConfig:
    """Rollouts that progress or stall, and are paused and resumed, under a ResourceQuota."""
    hard = {"pods": "20", "requests.cpu": "10", "services": "5"}
    quota = ResourceQuota(ObjectMeta("all"), UntypedStruct(freeze({"hard": hard})))
    web = web_deployment(2)
    return KubeConfig(
        objects=(_with_progress_deadline(web, 60), quota),
        edits=(_with_progress_deadline(web, 60, paused=True), _with_progress_deadline(web, 200)),
        max_user_operations=8,
        faults=DEFAULT_FAULTS.update({"unwell pod": 4, "refuse write": 4}),
        rare_user_operations=True,
    )


VARIANTS: Mapping[str, KubeConfig] = {"rollouts": rollouts()}
"""The variants, by name."""
