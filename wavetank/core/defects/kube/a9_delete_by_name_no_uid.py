"""A9: a controller with a stale cache deletes by name, and hits a healthy replacement pod."""

from attrs import evolve

from wavetank.core.defects.defect import Anomaly
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import Container, Pod, PodSpec, ResourceRequirements
from wavetank.model.api.selectors import Taint
from wavetank.model.cluster.config import KubeConfig, example_node
from wavetank.model.frozen_map import FrozenMap

DB = Pod(
    ObjectMeta("db", labels=FrozenMap({"app": "db"})),
    PodSpec(
        (Container("db", "db:1", ResourceRequirements(FrozenMap({"cpu": 500}))),), node_name="n1"
    ),
)
NO_EXECUTE_TAINT = Taint("leaking", "", "NoExecute")
N1 = example_node("n1", "zone-a")

DEFECT = Anomaly(
    id="A9",
    name="delete-by-name-no-uid",
    title="A controller with a stale cache deletes a pod without a UID precondition, and hits the "
    "replacement pod of the same name.",
    source="kubernetes 1.20 taint manager, RealPodControl.DeletePod",
    model="kube",
    breaks=("delete_never_hits_recreated_object",),
    holds=("uid_precondition_is_enforced",),
    faults="a stale cache",
    config=KubeConfig(
        nodes=(
            evolve(N1, spec=evolve(N1.spec, taints=(NO_EXECUTE_TAINT,))),
            example_node("n2", "zone-b"),
        ),
        objects=(DB,),
        edits=(evolve(DB, spec=evolve(DB.spec, node_name="n2")),),
    ),
)
