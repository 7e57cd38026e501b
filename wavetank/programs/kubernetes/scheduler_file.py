"""Writes the KubeSchedulerConfiguration of a real scheduler."""

from __future__ import annotations

import re
from typing import Any

from wavetank.core.errors import BadInput
from wavetank.manifests.scheduler_config import SCHEDULER_CONFIG_KIND
from wavetank.model.api.codec import encode
from wavetank.model.evolve import evolve
from wavetank.model.scheduler.config import ProfileConfig, SchedulerConfig

_FIRST_V1_CONFIG_MINOR = 25
"""The first minor release with version v1 of the configuration."""

_VOLUME_PLUGINS = (
    *("NodeVolumeLimits", "VolumeBinding", "VolumeRestrictions", "VolumeZone"),
    *("AzureDiskLimits", "EBSLimits", "GCEPDLimits"),  # only old releases run these
)


def without_volume_plugins(config: SchedulerConfig) -> SchedulerConfig:
    """Return the configuration for a cluster without a binder, where the model ignores claims."""
    profiles = (
        evolve(each, disabled=tuple(dict.fromkeys((*each.disabled, *_VOLUME_PLUGINS))))
        for each in config.profiles
    )
    return evolve(config, profiles=tuple(profiles))


def scheduler_config_json(config: SchedulerConfig, minor: int, kubeconfig: str) -> dict[str, Any]:
    """Return the file as JSON data. With it, kube-scheduler ignores the flags for its client."""
    version = "v1" if minor >= _FIRST_V1_CONFIG_MINOR else "v1beta3"
    return {
        "apiVersion": f"kubescheduler.config.k8s.io/{version}",
        "kind": SCHEDULER_CONFIG_KIND,
        "clientConnection": {
            "kubeconfig": kubeconfig,
            "contentType": "application/json",
            "qps": -1,
            "burst": 9999,
        },
        "leaderElection": {"leaderElect": False},
        "parallelism": 1,
        "podInitialBackoffSeconds": config.pod_initial_backoff_seconds,
        "podMaxBackoffSeconds": config.pod_max_backoff_seconds,
        "profiles": list(map(_encode_profile, config.profiles)),
    }


def _encode_profile(profile: ProfileConfig) -> dict[str, Any]:
    if profile.planned_pods:
        raise BadInput(
            "a real kube-scheduler cannot follow a placement that is planned for each workload "
            "(planned_pods); choose other real components, so that the model's scheduler runs"
        )
    data = {
        "schedulerName": profile.scheduler_name,
        "plugins": _encode_plugins(profile),
        "pluginConfig": [
            {"name": name, "args": args} for name, args in _non_default_plugin_args(profile).items()
        ],
    }
    percentage = profile.percentage_of_nodes_to_score
    return data | ({"percentageOfNodesToScore": percentage} if percentage else {})


def _encode_plugins(profile: ProfileConfig) -> dict[str, Any]:
    plugins: dict[str, Any] = {}
    for entry in profile.disabled:
        point, _, name = entry.rpartition("/")
        key = re.sub("_(.)", lambda found: found[1].upper(), point or "multi_point")
        # A PreFilter can reject a pod too, and the model runs none without its Filter.
        for each in ("preFilter", key) if key == "filter" else (key,):
            plugins.setdefault(each, {}).setdefault("disabled", []).append({"name": name})
    plugins.pop("unreserve", None)  # it is a part of Reserve
    for name, weight in profile.weights.items():
        if {name, f"score/{name}", "score/*"}.isdisjoint(profile.disabled):
            enabled = plugins.setdefault("score", {}).setdefault("enabled", [])
            enabled.append({"name": name, "weight": weight})
    return plugins


def _non_default_plugin_args(profile: ProfileConfig) -> dict[str, Any]:
    """Return the arguments of the plugins for which they are not the defaults."""
    defaults = _all_plugin_args(ProfileConfig())
    return {
        name: args for name, args in _all_plugin_args(profile).items() if args != defaults[name]
    }


def _all_plugin_args(profile: ProfileConfig) -> dict[str, Any]:
    resources = [{"name": name, "weight": weight} for name, weight in profile.resources.items()]
    strategy: dict[str, Any] = {"type": profile.scoring_strategy, "resources": resources}
    if profile.shape:
        shape = [{"utilization": used, "score": score} for used, score in profile.shape]
        strategy["requestedToCapacityRatio"] = {"shape": shape}
    constraints = profile.default_constraints
    return {
        "NodeResourcesFit": {
            "scoringStrategy": strategy,
            "ignoredResources": [each for each in profile.ignored_resources if "/" in each],
            "ignoredResourceGroups": [e for e in profile.ignored_resources if "/" not in e],
        },
        "NodeResourcesBalancedAllocation": {
            "resources": [{"name": name, "weight": 1} for name in profile.balanced_resources]
        },
        "NodeAffinity": {"addedAffinity": encode(profile.added_affinity)},
        "InterPodAffinity": {"hardPodAffinityWeight": profile.hard_pod_affinity_weight},
        "PodTopologySpread": {
            "defaultingType": "System" if constraints is None else "List",
            "defaultConstraints": [encode(each) for each in constraints or ()],
        },
        "VolumeBinding": {"bindTimeoutSeconds": profile.bind_timeout_seconds},
        "DefaultPreemption": {
            "minCandidateNodesPercentage": profile.min_candidate_nodes_percentage,
            "minCandidateNodesAbsolute": profile.min_candidate_nodes_absolute,
        },
    }
