"""Dynamic resource allocation: the scheduler hands out no device twice.

Source: Kubernetes documentation (Dynamic Resource Allocation).
"""

from __future__ import annotations

from collections.abc import Generator

from wavetank.invariants.invariant import history
from wavetank.invariants.kube.oracle.names import SCHEDULER_PROCESS
from wavetank.invariants.reference.oracle.scheduling import scheduling_decision
from wavetank.invariants.reference.oracle.scheduling_cycle import cached_scheduling_attempt
from wavetank.invariants.step_diff import depends_on
from wavetank.model.api.pod import Pod
from wavetank.model.client.observed import Asked, Reserves


@history(
    "kube",
    source="Kubernetes documentation: Dynamic Resource Allocation",
    sees=(Asked, Reserves),
    by=(SCHEDULER_PROCESS,),
    needs=depends_on("config")(lambda plane: "ResourceSlice" in plane.informers),
)
def scheduler_never_overcommits_devices(
    nothing: None, seen: Asked | Reserves
) -> Generator[str, None, None]:
    """A pod goes only to a node with enough devices of each class and its shared ResourceClaims."""
    choice = scheduling_decision(seen) if "ResourceSlice" in seen.view.kinds else None
    pod = choice and seen.view.get(Pod, choice[0])
    if not choice or not pod or not pod.spec.rest.get("resourceClaims"):
        return
    attempt = cached_scheduling_attempt(seen.view, seen.memory, pod)
    if choice[1] in attempt.nodes and (why := attempt.device_conflict(choice[1])):
        yield f"{seen.sentence()}, although {why}"
