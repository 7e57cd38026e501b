"""Service endpoints: the pods that back a Service and their endpoint conditions.

Sources: Kubernetes documentation (Service; EndpointSlices).
"""

from __future__ import annotations

from collections.abc import Iterable

from wavetank.invariants.kube.oracle.pods import is_ready, is_terminal
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.pod import Pod
from wavetank.model.api.service import Service

EndpointConditions = tuple[bool, bool, bool]
"""An endpoint's (ready, serving, terminating) conditions."""


def endpoint_conditions(service: Service, pod: Pod) -> EndpointConditions:
    """Return the conditions of the pod's endpoint.

    A terminating pod is not ready, unless the Service sets publishNotReadyAddresses.
    """
    terminating = is_deleting(pod)
    ready = is_ready(pod) and not terminating
    return ready or service.spec.publish_not_ready_addresses, is_ready(pod), terminating


def backend_pods(service: Service, pods: Iterable[Pod]) -> list[Pod]:
    """Return the non-terminal pods that the Service selects and that have an IP address."""
    selector = dict(service.spec.selector)
    return [
        pod
        for pod in pods
        if selector
        and pod.metadata.namespace == service.metadata.namespace
        and selector.items() <= dict(pod.metadata.labels).items()
        and pod.status.pod_ip
        and not is_terminal(pod)
    ]
