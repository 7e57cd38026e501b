"""Expectations for client traffic during rollouts, drains and scaling.

Kubernetes guarantees none of these, so they are checked only in runs without faults. The first
evidence message names the affected object.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import eventually, transition
from wavetank.invariants.kube.oracle.convergence import rounds_to_converge
from wavetank.invariants.network.requests import serving_pod_keys
from wavetank.invariants.operations.diagnosis import message_about
from wavetank.invariants.operations.rollouts_and_drains import workload_reaches_desired_ready_pods
from wavetank.invariants.statements import (
    FailureReason,
    attach_facts,
)
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.pod import Pod
from wavetank.model.api.service import Service
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action
from wavetank.model.services.outcome import ANSWERED, Requested


@transition(
    "traffic",
    source="Kubernetes documentation: Pod Lifecycle, termination of Pods; KEP-1669",
    sees=(Requested,),
)
def service_drops_no_requests_during_operations(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Requested, ...]
) -> Iterator[str]:
    """No request to a Service fails while the Service has a serving pod."""
    for request in observed:
        service = after.object(Service.kind, request.service)
        if service is None or request.outcome.fate == ANSWERED or request.outcome.is_denied:
            continue
        if next(serving_pod_keys(after, service), None) is not None:
            yield message_about(f"Service {request.service}", "drops requests")
            pod = after.object(Pod.kind, request.outcome.pod)
            # A pod that drops a request although it is not terminating is not listening yet.
            is_live_pod = pod is not None and not is_deleting(pod)
            yield attach_facts(
                request.sentence(), FailureReason.NOT_LISTENING if is_live_pod else None
            )


@eventually(
    "traffic",
    source="Kubernetes documentation: Deployments, complete Deployment",
    within=rounds_to_converge,
)
def rollout_drain_and_scaling_complete(plane: ControlPlane) -> Iterator[str]:
    """Every rollout, drain or scaling eventually completes, and no pod is left terminating."""
    yield from workload_reaches_desired_ready_pods(plane, FrozenMap())
    for pod in plane.objects(Pod.kind):
        if is_deleting(pod):
            yield f"pod {pod.metadata.name} is still terminating"
