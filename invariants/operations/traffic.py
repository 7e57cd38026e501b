"""What people who use a cluster expect while it is rolled out: that somebody answers.

None of it is promised by Kubernetes: it is asked only where nothing fails. Rules of this file: the
first sentence names the object that it is about.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import eventually, transition
from wavetank.invariants.kube.oracle.convergence import rounds_to_converge
from wavetank.invariants.network.requests import serving_pod_keys
from wavetank.invariants.operations.rollouts_and_drains import a_workload_has_its_pods
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.pod import Pod
from wavetank.model.api.service import Service
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.services.outcome import ANSWERED, Requested
from wavetank.model.world import Action


@transition(
    "traffic",
    source="Kubernetes documentation: Pod Lifecycle, termination of Pods; KEP-1669",
    sees=(Requested,),
)
def no_request_fails(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Requested, ...]
) -> Iterator[str]:
    """While a Service has pods that serve, whoever asks is answered."""
    for seen in observed:
        service = after.object(Service.kind, seen.service)
        if service is None or seen.outcome.fate == ANSWERED:
            continue
        if next(serving_pod_keys(after, service), None) is not None:
            yield f"Service {seen.service} loses requests"
            yield seen.sentence()


@eventually(
    "traffic",
    source="Kubernetes documentation: Deployments, complete Deployment",
    within=rounds_to_converge,
)
def what_was_asked_for_is_over(plane: ControlPlane) -> Iterator[str]:
    """A rollout, a drain or a scaling comes to its end, and whoever had to go is gone."""
    yield from a_workload_has_its_pods(plane, FrozenMap())
    for pod in plane.objects(Pod.kind):
        if is_deleting(pod):
            yield f"pod {pod.metadata.name} is still on its way out"
