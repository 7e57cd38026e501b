"""The order in which the nodes of a large cluster are disturbed, since few may fit the budget."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterable

from wavetank.model.api.meta import controller_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.service import EndpointSlice
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.grouping import group_pairs
from wavetank.model.semantic_types import NodeName, ObjectKey
from wavetank.model.services.proxy import slice_service_key

MAX_UNRANKED_NODES = 5
"""Number of nodes up to which they are disturbed in the cluster's own order."""


def node_rank(
    plane: ControlPlane, claimed: Collection[ObjectKey]
) -> Callable[[object], tuple[float, ...]]:
    """Return a sort key for disturbances, which puts the nodes first whose loss matters most.

    They are ranked by their share of the endpoints of a ``claimed`` Service, then by their share of
    a replicated workload's pods, and then by their number of pods.
    """
    services = group_pairs(
        (key, endpoint.node_name)
        for each in plane.stored_objects(EndpointSlice.kind)
        if (key := slice_service_key(each)) in claimed
        for endpoint in each.endpoints
    )
    workloads = group_pairs(
        (owner.uid, pod.spec.node_name)
        for pod in plane.objects(Pod)
        if (owner := controller_of(pod)) is not None and owner.kind != "DaemonSet"
    )
    scores = (
        _largest_shares(services.values()),
        _largest_shares(nodes for nodes in workloads.values() if len(nodes) > 1),
        Counter(pod.spec.node_name for pod in plane.objects(Pod)),
    )
    return lambda action: tuple(-each.get(getattr(action, "node", ""), 0) for each in scores)


def _largest_shares(groups: Iterable[list[NodeName]]) -> dict[NodeName, float]:
    """Return, for each node, the largest fraction of any group that is on it."""
    shares: dict[NodeName, float] = {}
    for nodes in groups:
        for node, count in Counter(nodes).items():
            shares[node] = max(shares.get(node, 0), count / len(nodes))
    return shares
