"""A10: an operator updates a whole object unconditionally, and reverts a user's change."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.model.api.custom_resources import CustomResource
from wavetank.model.apiserver.requests import Update
from wavetank.model.client.view import View
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.controllers.database_operator import new_database
from wavetank.model.frozen_map import FrozenMap


def optimistic_update(view: View, it: CustomResource) -> Update:
    """Bug: update without a resourceVersion, so the API server never reports a conflict."""
    return Update(it)


def database_operator_config(
    *edits: CustomResource, faults: dict[str, int], servers: int = 1, others: tuple[str, ...] = ()
) -> KubeConfig:
    """Return a configuration with one database, its operator, and the controllers in ``others``."""
    return KubeConfig(
        nodes=(),
        objects=(new_database("db", 1, 1),),
        edits=edits,
        controllers=("database-operator", *others),
        api_servers=servers,
        faults=FrozenMap(faults),
    )


DEFECT = Defect(
    id="A10",
    name="unconditional-update",
    title="An operator updates an object without a resourceVersion, and overwrites a user's "
    "concurrent change.",
    source="Kubernetes API conventions: AllowUnconditionalUpdate",
    model="kube",
    breaks=("no_lost_update",),
    faults="none (a concurrent update by a user)",
    config=database_operator_config(new_database("db", 2, 1), faults={}),
    replaces=(
        Replacement(
            "wavetank.model.controllers.database_operator", "optimistic_update", optimistic_update
        ),
    ),
)
