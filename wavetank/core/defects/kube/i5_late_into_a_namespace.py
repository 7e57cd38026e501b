"""I5: a lagging API server admits an object into a namespace that is terminating."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import minimal_config
from wavetank.model.api.config import ConfigMap
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.namespace import Namespace

DEFECT = Anomaly(
    id="I5",
    name="ns-terminating-late-create",
    title="A lagging API server admits an object into a terminating namespace that has already "
    "been emptied.",
    source="kubernetes/kubernetes issue 111251",
    model="kube",
    breaks=("namespace_removed_only_when_empty",),
    holds=("namespace_terminating_rejects_creates",),
    faults="a lagging API server",
    config=minimal_config(
        Namespace(ObjectMeta("shop", "")),
        nodes=0,
        edits=(ConfigMap(ObjectMeta("late", "shop")),),
        max_user_operations=3,
        api_servers=2,
        faults={"stall api server": 1},
        controllers=("namespace-controller",),
    ),
)
