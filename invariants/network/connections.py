"""Invariants of long-lived client connections to Services.

Source: Kubernetes documentation (Virtual IPs and Service Proxies; Pod Lifecycle). What clients
observe is compared with the containers running on the nodes and with the Pod objects in the API.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import transition
from wavetank.invariants.kube.oracle.endpoints import backend_pods, endpoint_conditions
from wavetank.model.api.pod import Pod
from wavetank.model.api.service import Service
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.services.outcome import ANSWERED, Continued
from wavetank.model.world import Action


@transition(
    "network",
    source="Kubernetes documentation: Virtual IPs and Service Proxies",
    sees=(Continued,),
)
def connections_last_while_their_pods_run(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Continued, ...]
) -> Iterator[str]:
    """A change to a Service or its endpoints never breaks a connection to a pod that keeps
    running.
    """
    for seen in observed:
        if seen.outcome.fate == ANSWERED:
            continue
        for machine in before.machines.values():
            pod = machine.pods.get(seen.uid)
            if pod is None or pod.state == "stopped":
                continue
            if all(run.state == "running" and not run.restarts for run in pod.containers):
                yield (
                    f"{seen.sentence()}, although all containers of pod {pod.key} are still running"
                )


@transition(
    "network",
    source="kubernetes/kubernetes issues 100698 and 38456",
    sees=(Continued,),
    anomaly="N7",
)
def connections_end_with_their_endpoints(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Continued, ...]
) -> Iterator[str]:
    """An open connection is not served by a pod that is no longer a ready endpoint of the
    Service.
    """
    for seen in observed:
        service = before.object(Service.kind, seen.service)
        if seen.outcome.fate != ANSWERED or service is None:
            continue
        behind = backend_pods(service, before.objects(Pod.kind))
        ready = {pod.metadata.uid for pod in behind if endpoint_conditions(service, pod)[0]}
        if seen.uid not in ready:
            yield (
                f"{seen.sentence()}, although that pod is no longer a ready endpoint of Service "
                f"{seen.service}"
            )
