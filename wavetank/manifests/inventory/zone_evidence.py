"""Whether the input shows that the cluster's nodes have a zone label.

A hard spread over zones leaves every pod Pending on nodes without one, as in minikube or kind.
"""

from __future__ import annotations

import re

from wavetank.invariants.feasibility.problem import hard_spread_constraints
from wavetank.manifests import Manifests
from wavetank.manifests.inventory.workloads import all_pod_sources
from wavetank.manifests.inventory.zone_nodes import required_zones
from wavetank.model.api.pod import PodSpec
from wavetank.model.cluster.node_copies import ZONE_LABELS, zone_of

_CLOUD_LOAD_BALANCER = re.compile(
    r"(aws|azure)-load-balancer|alb\.ingress\.kubernetes\.io/|networking\.gke\.io/"
)


def needs_zones(spec: PodSpec) -> bool:
    """Return whether a pod can run only on nodes that have a zone label."""
    is_spread = any(each.topology_key in ZONE_LABELS for each in hard_spread_constraints(spec))
    return is_spread or bool(required_zones(spec))


def has_zones(manifests: Manifests) -> bool:
    """Return whether Nodes, pods that need zones, or a cloud's load balancer show it."""
    if nodes := manifests.of_kind("Node"):
        return any(map(zone_of, nodes))
    if any(needs_zones(each.spec) for each in all_pod_sources(manifests)):
        return True
    entry_points = *manifests.of_kind("Service"), *manifests.of_kind("Ingress")
    keys = (key for each in entry_points for key in each.metadata.annotations)
    return any(map(_CLOUD_LOAD_BALANCER.search, keys))
