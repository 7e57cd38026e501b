"""A12: an operator restarts with a stale cache, and deletes a recreated resource's objects."""

from typing import Any

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.defects.kube.a10_unconditional_update import database_operator_config
from wavetank.model.api.meta import key_of
from wavetank.model.apiserver.requests import Delete
from wavetank.model.client.view import View


def delete_with_precondition(view: View, obj: Any) -> Delete:
    """Bug: delete by name, whichever object has that name by now."""
    return Delete(obj.kind, key_of(obj))


DEFECT = Defect(
    id="A12",
    name="stale-operator",
    title="An operator restarts against a lagging API server, and deletes the volumes of a "
    "recreated database.",
    source="Sieve, OSDI 2022; rabbitmq/cluster-operator issue 648, cassandra-operator issue 402",
    model="kube",
    breaks=("database_operator_checks_owner_uid_on_delete",),
    faults="a stalled API server, and an operator that restarts and connects to it",
    config=database_operator_config(
        faults={"crash process": 2, "reconnect": 2, "stall api server": 1}, servers=2
    ),
    replaces=(
        Replacement(
            "wavetank.model.controllers.database_operator",
            "delete_with_precondition",
            delete_with_precondition,
        ),
    ),
)
