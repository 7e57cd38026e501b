"""Which built-in invariants apply to a cluster in which some components are switched off.

An invariant about a component's work would blame the model for what an absent component, or a real
program in its place, does or omits. Such invariants are left out, and reported as not checked.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from typing import Any

from wavetank.invariants.ghosts import Ghost
from wavetank.invariants.invariant import Invariant, Kind, Level, guarantee_module_name

_KUBE_MODULE_PREFIX = "wavetank.invariants.kube."
_SYNC_OBSERVATIONS = ("ReconcileBegan", "Asked", "Answered", "ReconcileRan")
_DEPLOYMENT_CONTROLLERS = ("deployment-controller", "replicaset-controller")
_STATEFULSET_AND_DAEMONSET_CONTROLLERS = ("statefulset-controller", "daemonset-controller")
_PROTECTION_CONTROLLERS = (
    "persistentvolumeclaim-protection-controller",
    "persistentvolume-protection-controller",
)

_COMPONENTS_BY_MODULE: Mapping[str, tuple[str, ...]] = {
    "apps.daemon_set": ("daemonset-controller",),
    "apps.deployment": _DEPLOYMENT_CONTROLLERS,
    "apps.rollout": _DEPLOYMENT_CONTROLLERS,
    "apps.replica_set": ("replicaset-controller",),
    "apps.revision": (*_DEPLOYMENT_CONTROLLERS, *_STATEFULSET_AND_DAEMONSET_CONTROLLERS),
    "apps.stateful_set": ("statefulset-controller",),
    "apps.pod_safety": ("statefulset-controller", "kubelet"),
    "autoscaling.": (
        "horizontal-pod-autoscaler",
        *_DEPLOYMENT_CONTROLLERS,
        "statefulset-controller",
    ),
    "batch.cron_job": ("cronjob-controller", "job-controller"),
    "batch.job": ("job-controller",),
    "batch.time_to_live": ("ttl-after-finished-controller",),
    "kubelet.": ("kubelet",),
    "lifecycle.cascading_deletion": ("garbage-collector",),
    "lifecycle.garbage_collector": ("garbage-collector",),
    "lifecycle.namespaces": ("namespace-controller",),
    "lifecycle.node": ("node-lifecycle-controller", "kubelet"),
    "lifecycle.pod_gc": ("pod-garbage-collector",),
    "networking.endpoint_": ("endpointslice-controller",),
    "networking.endpoints_objects": ("endpoint-controller",),
    "policy.disruption_budgets": ("disruption-controller",),
    "policy.eviction_outcomes": ("disruption-controller",),
    "policy.resource_quotas": ("resourcequota-controller",),
    "scheduler.": ("scheduler",),
    "storage.attachments": ("attachdetach-controller", "kubelet"),
    "storage.mounts": ("attachdetach-controller", "kubelet"),
    "storage.persistent_volumes": ("persistentvolume-binder-controller",),
    "storage.protection": _PROTECTION_CONTROLLERS,
    "storage.volume_scheduling": ("scheduler", "persistentvolume-binder-controller"),
}
"""The components that the invariants of a module are about, by prefix of the module's name."""

_LEAF_CONTROLLERS = frozenset(
    {
        "cronjob-controller",
        "daemonset-controller",
        "deployment-controller",
        "endpoint-controller",
        "endpointslice-controller",
        "horizontal-pod-autoscaler",
        "statefulset-controller",
        "ttl-after-finished-controller",
    }
)
"""Controllers on which no other component waits. Liveness in general needs all the others."""

_ALL_CONTROLLERS_MODULE = "controllers.dependents"
"""A module whose liveness invariant needs every workload controller."""


def applicable_invariants(invariants: Iterable[Invariant], config: object) -> tuple[Invariant, ...]:
    """Return the invariants that can be judged in runs of this configuration, of any model."""
    cluster_config = getattr(config, "kube", config)
    disabled = getattr(cluster_config, "disabled_controllers", ())
    if getattr(cluster_config, "real_components", ()):
        invariants = filter(can_check_real_components, invariants)
    return tuple(each for each in invariants if is_applicable_without(each, disabled))


def can_check_real_components(invariant: Invariant) -> bool:
    """Return whether the invariant can check a real binary, whose memory is not visible.

    Invariants about the API server are left out, because the API server is always the model's.
    """
    # Reference invariants and coverage targets are written for the model's own components.
    if invariant.level is Level.REFERENCE or invariant.kind is Kind.SOMETIMES:
        return False
    if invariant.level is not Level.CUSTOM and invariant.within_seconds is not None:
        return False  # its deadline is measured on the timers of the model's components
    if invariant.level is Level.ANOMALY and not invariant.is_public:
        return False
    return not invariant.check.__module__.startswith(f"{_KUBE_MODULE_PREFIX}apiserver.")


def restarts_with_etcd(invariant: Invariant) -> bool:
    """Return whether an invariant is about one etcd cluster, which a restore replaces."""
    return invariant.component in ("raft", "etcd")


def outlasts_restore(invariant: Invariant) -> bool:
    """Return whether an invariant of Kubernetes is still checked after a restore of etcd.

    A restore undoes writes on purpose, which the built-in safety invariants all rule out. Users'
    invariants stay, and so do the guarantees that the cluster converges.
    """
    if restarts_with_etcd(invariant):
        return False
    is_liveness = invariant.kind is Kind.EVENTUALLY or invariant.within_seconds is not None
    return invariant.level is Level.CUSTOM or (is_liveness and invariant.level is Level.GUARANTEE)


def assumes_one_worker(invariant: Invariant) -> bool:
    """Return whether a reference check follows the syncs of a controller, one at a time.

    It would mix up the requests of two syncs that overlap, so it ends at a run's first overlap.
    """
    readers: tuple[Invariant | Ghost[Any], ...] = (invariant, *invariant.all_ghosts)
    return invariant.level is Level.REFERENCE and any(
        kind.__name__ in _SYNC_OBSERVATIONS
        for each in readers
        if not each.by or not all(name.startswith(("kubelet", "scheduler")) for name in each.by)
        for kind in each.sees or ()
    )


def is_applicable_without(invariant: Invariant, disabled: Collection[str]) -> bool:
    """Return whether the invariant can be judged although these components do not run.

    Users' invariants always apply.
    """
    module = guarantee_module_name(invariant.check.__module__)
    if not disabled or not module.startswith(_KUBE_MODULE_PREFIX):
        return True
    module = module.removeprefix(_KUBE_MODULE_PREFIX)
    if invariant.kind is Kind.EVENTUALLY and (
        module == _ALL_CONTROLLERS_MODULE or not _LEAF_CONTROLLERS.issuperset(disabled)
    ):
        return False
    return not any(name in disabled for name in components_checked_by(invariant))


def components_checked_by(invariant: Invariant) -> tuple[str, ...]:
    """Return the components that a built-in invariant is about, the main one first, if known."""
    module = guarantee_module_name(invariant.module)
    matches = (
        names
        for prefix, names in _COMPONENTS_BY_MODULE.items()
        if module.startswith(_KUBE_MODULE_PREFIX + prefix)
    )
    return tuple(name for names in matches for name in names)
