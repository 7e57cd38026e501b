"""What a scheduler is set up with: its profiles, and the arguments of their plugins.

Models ``KubeSchedulerConfiguration`` (kubescheduler.config.k8s.io/v1). Rules of this file: data
only, so that it is part of a world's configuration and of its traces; defaults are Kubernetes'.
"""

from __future__ import annotations

from attrs import field, frozen
from attrs.validators import ge, in_, le, min_len

from wavetank.model.api.affinity import NodeAffinity
from wavetank.model.api.pod import TopologySpreadConstraint
from wavetank.model.frozen_map import FrozenMap

DEFAULT_SCHEDULER = "default-scheduler"

STRATEGIES = ("LeastAllocated", "MostAllocated", "RequestedToCapacityRatio")


@frozen(cache_hash=True)
class ProfileConfig:
    """How the pods are scheduled that have this ``scheduler_name``.

    ``release``: "current" or "1.20". ``disabled``: plugins (``ImageLocality``), or one extension
    point of them (``score/TaintToleration``, ``score/*``). ``weights``: of scores, by plugin.
    ``percentage_of_nodes_to_score``: 0 lets it fall from 50 to 5 as the cluster grows.

    NodeResourcesFit: ``scoring_strategy``; ``resources``: their weights in it; ``shape``: points
    (utilization in percent, score up to 10), ascending; ``ignored_resources``: extended ones, or
    groups of them, that the filter passes over. NodeResourcesBalancedAllocation:
    ``balanced_resources``. NodeAffinity: ``added_affinity``, for every pod. InterPodAffinity:
    ``hard_pod_affinity_weight``. PodTopologySpread: ``default_constraints``, for pods without any;
    None: the system's. VolumeBinding: ``bind_timeout_seconds``. DefaultPreemption:
    ``min_candidate_nodes_percentage``, ``min_candidate_nodes_absolute``.
    """

    scheduler_name: str = DEFAULT_SCHEDULER
    release: str = field(default="current", validator=in_(("current", "1.20")))
    disabled: tuple[str, ...] = ()
    weights: FrozenMap[str, int] = FrozenMap()
    percentage_of_nodes_to_score: int = field(default=0, validator=[ge(0), le(100)])
    scoring_strategy: str = field(default=STRATEGIES[0], validator=in_(STRATEGIES))
    resources: FrozenMap[str, int] = FrozenMap({"cpu": 1, "memory": 1})
    shape: tuple[tuple[int, int], ...] = ()
    ignored_resources: tuple[str, ...] = ()
    balanced_resources: tuple[str, ...] = ("cpu", "memory")
    added_affinity: NodeAffinity = NodeAffinity()
    hard_pod_affinity_weight: int = field(default=1, validator=[ge(0), le(100)])
    default_constraints: tuple[TopologySpreadConstraint, ...] | None = None
    bind_timeout_seconds: int = field(default=600, validator=ge(0))
    min_candidate_nodes_percentage: int = field(default=10, validator=[ge(0), le(100)])
    min_candidate_nodes_absolute: int = field(default=100, validator=ge(0))


@frozen(cache_hash=True)
class SchedulerConfig:
    """One scheduler, with one cache and one queue for all of its ``profiles``.

    A pod that has failed backs off for ``pod_initial_backoff_seconds``, twice as long each further
    time, up to ``pod_max_backoff_seconds``.
    """

    profiles: tuple[ProfileConfig, ...] = field(default=(ProfileConfig(),), validator=min_len(1))
    pod_initial_backoff_seconds: int = field(default=1, validator=ge(1))
    pod_max_backoff_seconds: int = field(default=10, validator=ge(1))
