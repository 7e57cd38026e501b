"""Command-line flags of the control plane processes.

Flags have the same names as in kube-controller-manager. A flag is listed here if a configuration
may need a value other than the Kubernetes default, usually a smaller one.

IDs such as T22 name known defects of Kubernetes, which ``docs/reference/bugs.md`` lists.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.frozen_map import FrozenMap

FULL_STATUS_FLAG = "full-workload-status"
"""A legacy switch (``cluster/legacy_switches.py``): workloads get all conditions and annotations.

Also, an unschedulable pod gets ``PodScheduled=False``, and a claim gets its default class and the
annotation ``bind-completed``.
"""

PDB_CONDITIONS_FLAG = "budget-conditions"
"""A legacy switch: PodDisruptionBudgets get the condition DisruptionAllowed."""

TERMINATING_REPLICAS_FLAG = "count-terminating-replicas"
"""A legacy switch: Deployments and ReplicaSets report ``terminatingReplicas``, as since 1.35."""

LEGACY_FLAGS = (FULL_STATUS_FLAG, PDB_CONDITIONS_FLAG, TERMINATING_REPLICAS_FLAG)
"""The flags that are on unless they are set to 0."""

CRON_JOB_LOOKUP_FLAG = "cronjob-finds-existing-job"
"""A model-only flag: with 1, the CronJob controller finds a Job that already exists.

This is the fix of Kubernetes 1.37 for anomaly T22: after a lost response, a CronJob never records
its Job as active.
"""

TERMINATING_VICTIMS_FLAG = "scheduler-preempts-terminating-pods"
"""A model-only flag: with 1, a victim that is already terminating is marked and deleted again.

Kubernetes did that until 1.34. Pull request 134294 made the scheduler skip such a victim.
"""

NO_TAINT_RETRY_FLAG = "cordon-taint-skips-retry"
"""A failed update of the cordon taint is not retried, as in Kubernetes (anomaly H20)."""

COUNTED_DELETIONS_FLAG = "daemonset-counts-deletions"
"""Any terminating pod meets a DaemonSet's expectation, as in Kubernetes (anomaly D22)."""

FORMERLY_OFF = {
    NO_TAINT_RETRY_FLAG: "cordon-taint-controller",
    COUNTED_DELETIONS_FLAG: "daemonset-controller",
}
"""The flags that are off only in traces before format 16, each with the process that reads it."""

GRACE_PERIOD_FLAG = "node-monitor-grace-period"

BINDER_PERIOD_FLAG = "pvclaimbinder-sync-period"

FLAG_DEFAULTS: FrozenMap[str, int] = FrozenMap(
    {
        **dict.fromkeys((*LEGACY_FLAGS, *FORMERLY_OFF), 1),
        CRON_JOB_LOOKUP_FLAG: 0,
        TERMINATING_VICTIMS_FLAG: 0,
        "large-cluster-size-threshold": 50,
        "max-endpoints-per-slice": 100,
        GRACE_PERIOD_FLAG: 50,
        BINDER_PERIOD_FLAG: 15,
        "terminated-pod-gc-threshold": 12_500,
    }
)
"""The default value of each flag. Periods are in seconds."""

MODEL_ONLY_FLAGS = frozenset(name for name, default in FLAG_DEFAULTS.items() if default in (0, 1))
"""The switches of the model only. A real program would reject them."""


def validate_flags(config: Any, attribute: Any, flags: FrozenMap[str, int]) -> None:
    """Validate a field of flags. Raises ``ValueError`` for an unknown or non-positive flag."""
    for name, value in flags.items():
        if name not in FLAG_DEFAULTS:
            raise ValueError(
                f"{attribute.name}: unknown flag {name!r}; choose from: {', '.join(FLAG_DEFAULTS)}"
            )
        if value < 1 and not (value == 0 and name in LEGACY_FLAGS):
            raise ValueError(f"{attribute.name}: {name} must be at least 1, found {value}")
