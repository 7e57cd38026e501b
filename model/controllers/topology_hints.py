"""EndpointSlice topology hints for Services that set ``trafficDistribution``.

Models ``staging/src/k8s.io/endpointslice/trafficdist``. Only the ready endpoints of such a Service
get zone and node hints. Endpoints report their zone only if the configuration has such a Service.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from wavetank.model.api.json_mapping import UntypedFields, freeze
from wavetank.model.api.node import Node
from wavetank.model.api.service import Endpoint, Service
from wavetank.model.evolve import evolve

ZONE_LABEL = "topology.kubernetes.io/zone"

PREFER_SAME_NODE = "PreferSameNode"
SAME_ZONE_DISTRIBUTIONS = frozenset({"PreferClose", "PreferSameZone", PREFER_SAME_NODE})
"""``trafficDistribution`` values that keep traffic in its zone if that has an endpoint."""


def with_topology_hints(
    endpoint: Endpoint, service: Service, nodes: Mapping[str, Node]
) -> Endpoint:
    """Return the endpoint with its zone, and with hints if the Service requests them.

    ``nodes`` maps names to nodes, and is empty if nodes are not watched.
    """
    node = nodes.get(endpoint.node_name)
    if node is None:
        return endpoint
    zone, distribution = (
        node.metadata.labels.get(ZONE_LABEL),
        service.spec.rest.get("trafficDistribution"),
    )
    hints = {}
    if zone and distribution in SAME_ZONE_DISTRIBUTIONS:
        hints["forZones"] = [{"name": zone}]
    if distribution == PREFER_SAME_NODE:
        hints["forNodes"] = [{"name": str(endpoint.node_name)}]
    fields: dict[str, Any] = {"zone": zone} if zone else {}
    if hints and endpoint.conditions.ready:
        fields["hints"] = hints
    return evolve(endpoint, rest=UntypedFields({**endpoint.rest, **freeze(fields)}))
