"""A13: an operator waits to observe a terminating pod, but misses that state."""

from attrs import evolve

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.defects.kube.a10_unconditional_update import database_operator_config
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.config import example_node
from wavetank.model.controllers.database_operator import new_database


def can_delete_claim(pod: Pod | None) -> bool:
    """Bug: require the pod to be seen terminating, which a pod that is already gone never is."""
    return pod is not None and is_deleting(pod)


DEFECT = Defect(
    id="A13",
    name="unobserved-state",
    title="An operator misses the terminating state of a member's pod, so the member's volume is "
    "never deleted.",
    source="Sieve, OSDI 2022; cassandra-operator issue 398, casskop issue 342",
    model="kube",
    breaks=("database_operator_pvcs_converge",),
    faults="none (two changes are observed as one)",
    config=evolve(
        database_operator_config(new_database("db", 0, 1), faults={}),
        nodes=(example_node("n1", "zone-a"),),
        controllers=("scheduler", "database-operator"),
    ),
    replaces=(
        Replacement(
            "wavetank.model.controllers.database_operator", "can_delete_claim", can_delete_claim
        ),
    ),
)
