"""The kinds that the model runs or checks, and those in the input that it skips."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from wavetank.core.extensions import loaded_extensions
from wavetank.manifests import Manifests
from wavetank.manifests.adapters import adapter_for
from wavetank.manifests.inventory.workloads import REPLICATED_KINDS

KINDS_WITH_PODS = (*REPLICATED_KINDS, "DaemonSet", "CronJob", "ReplicationController")
"""All kinds that create pods."""

SIMULATED_KINDS = (*REPLICATED_KINDS, "DaemonSet", "CronJob")
"""The workload kinds that the model has controllers for."""

CHECKED_KINDS = (
    *KINDS_WITH_PODS,
    *("Pod", "Node", "Service", "PodDisruptionBudget", "HorizontalPodAutoscaler", "ResourceQuota"),
    *("Ingress", "CustomResourceDefinition"),
)
"""The kinds that are simulated or checked. Other kinds matter only through these."""


def list_skipped_workloads(manifests: Manifests, seen: Sequence[str]) -> tuple[str, ...]:
    """Return the input's workload kinds that are not in ``seen``, as in ``StatefulSet (2)``."""
    found = Counter({kind.rpartition("/")[2]: number for kind, number in manifests.skipped.items()})
    found.update(obj.kind for obj in manifests.objects)
    return tuple(
        f"{kind} ({found[kind]})" for kind in KINDS_WITH_PODS if found[kind] and kind not in seen
    )


def describe_unchecked_input(manifests: Manifests) -> str:
    """List the input's kinds if none of them is simulated or checked, else return "".

    With extensions loaded the result is always "": a user's controllers and invariants may use any
    kind.
    """
    is_adapted = any(adapter_for(each.qualified_kind) for each in manifests.resources)
    if loaded_extensions() or is_adapted or any(o.kind in CHECKED_KINDS for o in manifests.objects):
        return ""
    found = Counter(obj.kind for obj in manifests.objects)
    found.update(manifests.skipped)
    return ", ".join(f"{kind} ({number})" for kind, number in sorted(found.items()))
