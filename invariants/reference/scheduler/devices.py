"""Dynamic resource allocation: the scheduler hands out no device twice.

Source: Kubernetes documentation (Dynamic Resource Allocation).
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import history
from wavetank.invariants.kube.oracle.names import SCHEDULER_PROCESS
from wavetank.invariants.reference.oracle.monitors import applied_to
from wavetank.invariants.reference.oracle.scheduling_cycle import (
    SchedulingAttempt,
    attempt_and_chosen_node,
)
from wavetank.invariants.step_diff import depends_on
from wavetank.model.client.observed import Asked, Reserves


@history(
    "kube",
    source="Kubernetes documentation: Dynamic Resource Allocation",
    sees=(Asked, Reserves),
    by=(SCHEDULER_PROCESS,),
    needs=depends_on("config")(lambda plane: "ResourceSlice" in plane.informers),
)
@applied_to(attempt_and_chosen_node)
def scheduler_never_overcommits_devices(
    attempt: SchedulingAttempt, chosen: str, seen: Asked | Reserves
) -> Iterator[str]:
    """A pod goes only to a node with enough devices of each class and its shared ResourceClaims."""
    if "ResourceSlice" not in seen.view.kinds:
        return
    if chosen in attempt.nodes and (why := attempt.device_conflict(chosen)):
        yield f"{seen.sentence()}, although {why}"
