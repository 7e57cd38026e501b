"""Hints: for which zones and nodes an endpoint is meant, where a Service wants to stay near.

Models ``staging/src/k8s.io/endpointslice/trafficdist``. Rules of this file: only a Service with
``trafficDistribution`` has hints, and only its ready endpoints. Zones are told where the world has
such a Service.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from wavetank.model.api.node import Node
from wavetank.model.api.service import Endpoint, Service
from wavetank.model.api.wire import Rest, freeze
from wavetank.model.evolve import evolve

ZONE = "topology.kubernetes.io/zone"

SAME_NODE = "PreferSameNode"
SAME_ZONE = frozenset({"PreferClose", "PreferSameZone", SAME_NODE})
"""Values of ``trafficDistribution`` that keep requests in their zone, if that has an endpoint."""


def with_hints(endpoint: Endpoint, service: Service, nodes: Mapping[str, Node]) -> Endpoint:
    """The endpoint with its zone, and with hints if the Service asks for them.

    ``nodes``: by name, empty where nobody looks at them.
    """
    node = nodes.get(endpoint.node_name)
    if node is None:
        return endpoint
    zone, wanted = node.metadata.labels.get(ZONE), service.spec.rest.get("trafficDistribution")
    hints = {}
    if zone and wanted in SAME_ZONE:
        hints["forZones"] = [{"name": zone}]
    if wanted == SAME_NODE:
        hints["forNodes"] = [{"name": str(endpoint.node_name)}]
    said: dict[str, Any] = {"zone": zone} if zone else {}
    if hints and endpoint.conditions.ready:
        said["hints"] = hints
    return evolve(endpoint, rest=Rest({**endpoint.rest, **freeze(said)}))
