"""Small ``served`` variants, with full Deployment status and ResourceQuota usage.

They follow the conventions of ``kube.py``. They are not meant for ordinary hunts, but for mutation
testing of code that runs nowhere else (``wavetank bench mutants``).
"""

from __future__ import annotations

from collections.abc import Mapping

from wavetank.core.variants.building_blocks import with_spec
from wavetank.model.api.json_mapping import freeze
from wavetank.model.api.meta import ObjectMeta, UntypedStruct
from wavetank.model.api.quota import ResourceQuota
from wavetank.model.cluster.config import DEFAULT_FAULTS, KubeConfig, web_deployment


def rollouts() -> KubeConfig:
    """Rollouts that progress or stall, and are paused and resumed, under a ResourceQuota."""
    hard = {"pods": "20", "requests.cpu": "10", "services": "5"}
    quota = ResourceQuota(ObjectMeta("all"), UntypedStruct(freeze({"hard": hard})))
    web = with_spec(web_deployment(2), progress_deadline_seconds=60, revision_history_limit=1)
    return KubeConfig(
        objects=(web, quota),
        edits=(with_spec(web, paused=True), with_spec(web, progress_deadline_seconds=200)),
        max_user_operations=8,
        faults=DEFAULT_FAULTS.update({"unwell pod": 4, "refuse write": 4}),
        rare_user_operations=True,
    )


VARIANTS: Mapping[str, KubeConfig] = {"rollouts": rollouts()}
"""The variants, by name."""
