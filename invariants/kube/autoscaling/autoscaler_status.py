"""Every HorizontalPodAutoscaler eventually has a status, which a client can relate to its spec.

Source: Kubernetes documentation (autoscaler status conditions).
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import eventually, transition
from wavetank.invariants.kube.oracle.convergence import rounds_to_converge
from wavetank.invariants.kube.oracle.names import HPA_CONTROLLER
from wavetank.invariants.kube.oracle.state import ApiEvents, runs_controllers, updated_objects
from wavetank.model.api.autoscaling import HorizontalPodAutoscaler
from wavetank.model.api.meta import condition, key_of
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.interface import Action


@eventually(
    "kube",
    source="Kubernetes documentation: Horizontal Pod Autoscaling, status conditions",
    within=rounds_to_converge,
    needs=runs_controllers(HPA_CONTROLLER),
)
def hpa_eventually_reports_able_to_scale(plane: ControlPlane) -> Iterator[str]:
    """Every autoscaler eventually reports whether it is able to scale."""
    for hpa in plane.objects(HorizontalPodAutoscaler.kind):
        if condition(hpa.status.conditions, "AbleToScale") is None:
            yield f"HorizontalPodAutoscaler {key_of(hpa)} has no AbleToScale condition"


@transition(
    "kube",
    source="API conventions: generation",
    sees=(ApiEvent,),
    of=(HorizontalPodAutoscaler.kind,),
    # Anomaly L20: before Kubernetes 1.37, an autoscaler has no generation.
    anomaly="L20",
)
def hpa_generation_counts_spec_changes(
    before: ControlPlane, action: Action, after: ControlPlane, observed: ApiEvents
) -> Iterator[str]:
    """An autoscaler's generation grows with its spec, so that clients can detect a stale status."""
    for event, old, new in updated_objects(observed):
        if old.spec != new.spec and old.metadata.generation == new.metadata.generation:
            yield f"{event.sentence()}: the spec changed, but metadata.generation did not"
