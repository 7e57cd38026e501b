"""Requests to a Service fail only while its routing has work left.

Source: Kubernetes documentation (Service).
"""

from __future__ import annotations

from collections.abc import Iterator

from attrs import frozen

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import always
from wavetank.invariants.kube.oracle.endpoints import (
    backend_pods,
    endpoint_conditions,
    resolved_ports,
)
from wavetank.invariants.network.requests import has_restricted_backends, serving_pod_keys
from wavetank.invariants.reference.oracle.endpoint_lag import routing_may_lag
from wavetank.invariants.triggers import with_subject
from wavetank.model.api.meta import key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.api.service import Service
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.evolve import evolve
from wavetank.model.kubelet.kubelet import kubelet_process_name
from wavetank.model.services.outcome import ANSWERED, Requested


@frozen
class RequestFailures:
    """The last requests that failed although their Service had a serving pod, as messages or "".

    ``sent_in_vain`` was sent to an address with no listener. ``sent_nowhere`` found no endpoints.
    """

    sent_in_vain: str = ""
    sent_nowhere: str = ""


def _has_node(plane: ControlPlane, pod_key: str) -> bool:
    return plane.object(Node.kind, plane.object(Pod.kind, pod_key).spec.node_name) is not None


def _describe_failure(plane: ControlPlane, event: Requested) -> str:
    """Describe a request that failed although its Service had a serving pod, or return ""."""
    service = None if event.outcome.fate == ANSWERED else plane.object(Service.kind, event.service)
    if service is None or event.outcome.is_denied or has_restricted_backends(service, event):
        return ""
    serving_pods = serving_pod_keys(plane, service)
    if not (event.outcome.address or service.spec.publish_not_ready_addresses):
        # Upstream's reconciler of EndpointSlices skips a pod whose Node is missing.
        serving_pods = (key for key in serving_pods if _has_node(plane, key))
    serving_pod = next(serving_pods, None)
    if serving_pod is None:
        return ""
    return f"{event.sentence()}, although pod {serving_pod} is running and ready"


@ghost("network", start=lambda plane: RequestFailures(), sees=(Requested,))
def last_failures(
    failures: RequestFailures, before: ControlPlane, event: Requested, after: ControlPlane
) -> RequestFailures:
    """The last requests that failed although their Service had a serving pod."""
    message = _describe_failure(after, event)
    if not message:
        return failures
    if event.outcome.address:
        return evolve(failures, sent_in_vain=message)
    return evolve(failures, sent_nowhere=message) if event.entry else failures


def routing_may_be_outdated(plane: ControlPlane, service: Service) -> bool:
    """Return whether the way to a Service may not reflect which of its pods are serving.

    A node is cut off, a pod's status differs from its containers, or a component has yet to pass a
    change on. The Service may also list pods that are not ready, or that lack one of its ports.
    """
    pods = backend_pods(service, plane.objects(Pod.kind))
    # The second of an endpoint's conditions is ``serving``.
    reported = {key_of(pod) for pod in pods if endpoint_conditions(service, pod)[1]}
    return bool(
        plane.cut
        or reported != set(serving_pod_keys(plane, service))
        or any(_is_ready_but_silent(plane, pod) for pod in pods)
        or routing_may_lag(plane)
        or service.spec.publish_not_ready_addresses
        or any(len(resolved_ports(service, pod)) < len(service.spec.ports) for pod in pods)
    )


def _is_ready_but_silent(plane: ControlPlane, pod: Pod) -> bool:
    """Return whether a scripted container is ready although it does not listen yet, or hangs."""
    machine = plane.machines.get(pod.spec.node_name)
    sandbox = None if machine is None else machine.pods.get(pod.metadata.uid)
    if sandbox is None or not sandbox.ready:
        return False
    now = plane.now(plane.processes[kubelet_process_name(pod.spec.node_name)])
    # ``answers`` holds the times at which a container alternately starts and stops responding.
    return any(
        run.answers and sum(when <= now for when in run.answers) % 2 == 0
        for run in sandbox.containers
    )


@ghost("network", start=lambda plane: frozenset[str](), sees=(Requested,))
def failed_on_outdated_routing(
    fields: frozenset[str], before: ControlPlane, event: Requested, after: ControlPlane
) -> frozenset[str]:
    """The fields of ``last_failures`` whose request may have met outdated routing."""
    if not (event.outcome.address or event.entry) or not _describe_failure(after, event):
        return fields
    field = {"sent_in_vain" if event.outcome.address else "sent_nowhere"}
    is_outdated = routing_may_be_outdated(after, after.object(Service.kind, event.service))
    return fields | field if is_outdated else fields - field


@always(
    "network",
    source="kubernetes/kubernetes issues 47597, 85643; KEP-1669",
    # Anomaly N1: requests to a deleted pod fail until every node has updated its forwarding rules.
    anomaly="N1",
    unless=failed_on_outdated_routing,
    reads=lambda plane: None,
    ghosts=(last_failures,),
)
def service_never_routes_to_stopped_pod(nothing: None, failures: RequestFailures) -> Iterator[str]:
    """While a Service has a serving pod, no request is sent to a pod that has stopped serving."""
    if failures.sent_in_vain:
        yield with_subject("sent_in_vain", failures.sent_in_vain)


@always(
    "network",
    source="kubernetes/kubernetes issue 105617",
    # Anomaly H7: pods on nodes that miss heartbeats lose their endpoints while still serving.
    anomaly="H7",
    unless=failed_on_outdated_routing,
    reads=lambda plane: None,
    ghosts=(last_failures,),
)
def service_with_serving_pod_has_endpoints(
    nothing: None, failures: RequestFailures
) -> Iterator[str]:
    """While a Service has a serving pod, no node rejects a request for lack of endpoints."""
    if failures.sent_nowhere:
        yield with_subject("sent_nowhere", failures.sent_nowhere)
