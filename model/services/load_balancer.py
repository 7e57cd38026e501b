"""The nodes that a cloud load balancer forwards to, and how long its health checks take.

Models ``stableNodeSetPredicates`` (cloud-provider, controllers/service/controller.go). A cordoned
node stays in the set. So does one that is not ready, which is left to the health checks.
"""

from __future__ import annotations

from wavetank.model.api.meta import is_deleting
from wavetank.model.api.node import Node
from wavetank.model.api.service import Service

MIN_HEALTH_CHECK_SECONDS, MAX_HEALTH_CHECK_SECONDS = 6, 30
"""How long providers take to drop a node by default: the interval times the unhealthy threshold.

- Google Cloud: 3 s x 2 with externalTrafficPolicy Local, otherwise 8 s x 3 (the L4 health checks of
  kubernetes/ingress-gce).
- Azure: 5 s x 2 (cloud-provider-azure, "Custom Load Balancer health probe").
- AWS: 10 s x 3 (aws-load-balancer-controller, docs/guide/service/annotations.md), or 10 s x 2 with
  externalTrafficPolicy Local (its pkg/service/model_builder.go).
"""

EXCLUDE_LABEL = "node.kubernetes.io/exclude-from-external-load-balancers"
TO_BE_DELETED_TAINT = "ToBeDeletedByClusterAutoscaler"

_FALSE_VALUES = ("0", "f", "F", "false", "FALSE", "False")
"""Values of the label that do not exclude a node, in the releases that parse it as a boolean."""


def is_load_balancer_member(node: Node) -> bool:
    """Return whether the service controller adds the node to load balancers."""
    return (
        not is_deleting(node)
        and node.metadata.labels.get(EXCLUDE_LABEL, "false") in _FALSE_VALUES
        and all(taint.key != TO_BE_DELETED_TAINT for taint in node.spec.taints)
    )


def has_load_balancer(obj: object) -> bool:
    """Return whether the object is a Service of type LoadBalancer."""
    return isinstance(obj, Service) and obj.spec.type == "LoadBalancer"


def checks_local_endpoints(service: Service) -> bool:
    """Return whether a node passes the Service's health check only with a ready endpoint."""
    return has_load_balancer(service) and service.spec.rest.get("externalTrafficPolicy") == "Local"
