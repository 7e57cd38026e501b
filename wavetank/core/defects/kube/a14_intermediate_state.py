"""A14: an operator crashes between two writes, and after restart assumes the second is done."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.defects.kube.a10_unconditional_update import database_operator_config
from wavetank.model.api.custom_resources import CustomResource
from wavetank.model.api.storage import PersistentVolumeClaim
from wavetank.model.controllers.database_operator import new_database


def is_claim_undersized(it: CustomResource, claim: PersistentVolumeClaim) -> bool:
    """Bug: trust the database's status, which the operator writes before it resizes the claims."""
    return bool(it.status.get("gigabytes") != it.spec["gigabytes"])


DEFECT = Defect(
    id="A14",
    name="intermediate-state",
    title="An operator records a new volume size, crashes before resizing the volumes, and never "
    "resizes them.",
    source="Sieve, OSDI 2022; rabbitmq/cluster-operator issue 782, casskop issue 370",
    model="kube",
    breaks=("database_operator_pvcs_converge",),
    faults="a crash between two writes",
    config=database_operator_config(
        new_database("db", 1, 2), faults={"crash process": 2}, others=("persistentvolume-binder",)
    ),
    replaces=(
        Replacement(
            "wavetank.model.controllers.database_operator",
            "is_claim_undersized",
            is_claim_undersized,
        ),
    ),
)
