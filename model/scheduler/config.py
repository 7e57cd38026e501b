"""Scheduler configuration: profiles and plugin arguments.

Models ``KubeSchedulerConfiguration`` (kubescheduler.config.k8s.io/v1), with the Kubernetes
defaults. It is plain data, so that it can be part of a simulation's configuration and traces.
"""

from __future__ import annotations

from attrs import field
from attrs.validators import ge, in_, le, min_len

from wavetank.model.api.affinity import NodeAffinity
from wavetank.model.api.pod import TopologySpreadConstraint
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.values import frozen

DEFAULT_SCHEDULER = "default-scheduler"

SCORING_STRATEGIES = ("LeastAllocated", "MostAllocated", "RequestedToCapacityRatio")


PLANNED_PLACEMENT = "PlannedPlacement"
"""The score plugin that follows ``ProfileConfig.planned_pods``. Kubernetes has no such plugin."""


@frozen
class PlannedPods:
    """Where the pods in ``namespace`` that match ``selector`` should run: a count ``by_node``."""

    namespace: str
    selector: LabelSelector
    by_node: FrozenMap[str, int]


@frozen(cache_hash=True)
class ProfileConfig:
    """A scheduling profile.

    - ``scheduler_name``: the profile schedules the pods with this schedulerName.
    - ``release``: "current" or "1.20".
    - ``disabled``: disabled plugins (``ImageLocality``) or extension points of plugins
      (``score/TaintToleration``, ``score/*``).
    - ``weights``: score weights by plugin.
    - ``percentage_of_nodes_to_score``: 0 is adaptive, falling from 50 to 5 as the cluster grows.

    Arguments of NodeResourcesFit:

    - ``scoring_strategy``, ``resources``: the strategy, and the weight of each resource in it.
    - ``shape``: ascending (utilization in percent, score up to 10) points.
    - ``ignored_resources``: extended resources, or groups of them, that the filter ignores.

    Arguments of other plugins:

    - ``balanced_resources``: for NodeResourcesBalancedAllocation.
    - ``added_affinity``: for NodeAffinity; applies to every pod.
    - ``hard_pod_affinity_weight``: for InterPodAffinity.
    - ``default_constraints``: for PodTopologySpread; applies to pods without constraints. None
      means the system defaults.
    - ``bind_timeout_seconds``: for VolumeBinding.
    - ``min_candidate_nodes_percentage``, ``min_candidate_nodes_absolute``: for DefaultPreemption.
    - ``planned_pods``: for PlannedPlacement, which runs only if there are any. It stands for a
      history of the cluster that led to this placement. The filters still apply.
    """

    scheduler_name: str = DEFAULT_SCHEDULER
    release: str = field(default="current", validator=in_(("current", "1.20")))
    disabled: tuple[str, ...] = ()
    weights: FrozenMap[str, int] = FrozenMap()
    percentage_of_nodes_to_score: int = field(default=0, validator=[ge(0), le(100)])
    scoring_strategy: str = field(default=SCORING_STRATEGIES[0], validator=in_(SCORING_STRATEGIES))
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
    planned_pods: tuple[PlannedPods, ...] = field(default=(), kw_only=True)


@frozen(cache_hash=True)
class SchedulerConfig:
    """Configuration of one scheduler.

    - ``profiles``: its profiles, which share one cache and one queue.
    - ``pod_initial_backoff_seconds``: a pod's backoff after its first failed attempt. It doubles
      with each further failure.
    - ``pod_max_backoff_seconds``: the maximum backoff.
    - ``reports_failures``: a legacy switch. Every new run writes ``PodScheduled=False`` to pods.
    """

    profiles: tuple[ProfileConfig, ...] = field(default=(ProfileConfig(),), validator=min_len(1))
    pod_initial_backoff_seconds: int = field(default=1, validator=ge(1))
    pod_max_backoff_seconds: int = field(default=10, validator=ge(1))
    reports_failures: bool = False
