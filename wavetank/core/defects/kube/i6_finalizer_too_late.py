"""I6: an operator creates dependents before it adds its finalizer."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.variants.building_blocks import minimal_config
from wavetank.model.api.custom_resources import CustomResource
from wavetank.model.apiserver.requests import Create, Response
from wavetank.model.client.effects import Effect
from wavetank.model.client.view import View
from wavetank.model.controllers.database_operator import (
    add_volumes_finalizer,
    new_database,
    planned_writes,
)
from wavetank.model.program import Program


def add_finalizer_last(view: View, it: CustomResource) -> Program[Effect, Response, Response]:
    """Bug: create the claims and pods first, and then add the finalizer."""
    for request in planned_writes(view, it):
        if isinstance(request, Create):
            yield request
    return (yield from add_volumes_finalizer(view, it))


DEFECT = Defect(
    id="I6",
    name="finalizer-added-too-late",
    title="An operator creates volumes before it adds its finalizer, so they leak if the database "
    "is deleted in between.",
    source="cloudfoundry/korifi issue 1931",
    model="kube",
    breaks=("database_operator_adds_finalizer_first", "database_operator_pvcs_converge"),
    faults="none",
    config=minimal_config(
        new_database("db", 1, 1), nodes=0, warm_up=0, controllers=("database-operator",)
    ),
    replaces=(
        Replacement(
            "wavetank.model.controllers.database_operator",
            "add_volumes_finalizer",
            add_finalizer_last,
        ),
    ),
)
