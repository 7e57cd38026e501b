"""The kinds that the model runs or checks, and those in the input that it skips."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from wavetank.extensions import loaded_extensions
from wavetank.inventory.workloads import PLACED
from wavetank.manifests import Manifests

WITH_PODS = (*PLACED, "DaemonSet", "CronJob", "ReplicationController")
"""All kinds that have pods."""

RUN = (*PLACED, "DaemonSet", "CronJob")
"""Kinds that the model's controllers run."""

LOOKED_AT = (
    *WITH_PODS,
    *("Pod", "Node", "Service", "PodDisruptionBudget", "HorizontalPodAutoscaler", "ResourceQuota"),
    "Ingress",
)
"""Kinds that are run, or of which a check says what is wrong; others only serve these."""


def unseen_workloads(manifests: Manifests, seen: Sequence[str]) -> tuple[str, ...]:
    """Kinds with pods that were left out: ``StatefulSet (2)``."""
    found = Counter({kind.rpartition("/")[2]: number for kind, number in manifests.skipped.items()})
    found.update(obj.kind for obj in manifests.objects)
    return tuple(
        f"{kind} ({found[kind]})" for kind in WITH_PODS if found[kind] and kind not in seen
    )


def unlooked(manifests: Manifests) -> str:
    """What the manifests hold, where nothing of it is run or looked at by a check; else "".

    The user's own controllers and invariants may look at any kind.
    """
    if loaded_extensions() or any(obj.kind in LOOKED_AT for obj in manifests.objects):
        return ""
    found = Counter(obj.kind for obj in manifests.objects)
    found.update(manifests.skipped)
    return ", ".join(f"{kind} ({number})" for kind, number in sorted(found.items()))
