"""B1: the ReplicaSet controller ignores its expectations, and creates surplus pods."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.model.controllers.expectations import Expectations


def satisfied_expectations(expected: Expectations | None, now: int) -> bool:
    """Bug: always sync, however stale the cache is."""
    return True


def describe_unobserved_write(*what: object) -> str:
    """Never wait for the cache, as before Kubernetes 1.36. Waiting would mask the bug."""
    return ""


DEFECT = Defect(
    id="B1",
    name="rs-no-expectations",
    title="The ReplicaSet controller ignores its expectations, and creates surplus pods because "
    "its cache does not show its new pods yet.",
    source="kubernetes pkg/controller/controller_utils.go, ControllerExpectations",
    model="kube",
    breaks=("replicaset_creates_no_surplus_pods",),
    faults="none (normal cache lag)",
    replaces=(
        Replacement(
            "wavetank.model.controllers.expectations",
            "satisfied_expectations",
            satisfied_expectations,
        ),
        Replacement(
            "wavetank.model.client.consistency",
            "describe_unobserved_write",
            describe_unobserved_write,
        ),
    ),
)
