"""B4: a deleted owner adopts orphans, which the garbage collector then deletes."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.model.api.meta import KubeObject, ObjectMeta
from wavetank.model.api.pod import Pod
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.api.workloads import ReplicaSet, ReplicaSetSpec
from wavetank.model.apiserver.requests import Response
from wavetank.model.client.effects import Effect
from wavetank.model.cluster.config import KubeConfig, web_deployment
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import Program


def recheck_can_adopt(owner: KubeObject) -> Program[Effect, Response, Response | None]:
    """Bug: trust the cache that the owner still exists."""
    yield from ()
    return None


_WEB_DEPLOYMENT_SPEC = web_deployment(1).spec
_LABELS: FrozenMap[str, str] = _WEB_DEPLOYMENT_SPEC.template.labels
_REPLICA_SET = ReplicaSet(
    ObjectMeta("web", labels=_LABELS),
    ReplicaSetSpec(1, LabelSelector(_LABELS), _WEB_DEPLOYMENT_SPEC.template),
)
_ORPHAN_POD = Pod(ObjectMeta("stray", labels=_LABELS), _WEB_DEPLOYMENT_SPEC.template.spec)

DEFECT = Defect(
    id="B4",
    name="rs-adopt-after-recreate",
    title="A deleted ReplicaSet that is still in the cache adopts orphan pods, which the garbage "
    "collector then deletes.",
    source="kubernetes/kubernetes issue 42639, fixed by 42938",
    model="kube",
    breaks=("workload_rereads_owner_before_adopting", "gc_never_deletes_object_with_live_owner"),
    replaces=(
        Replacement("wavetank.model.controllers.adoption", "recheck_can_adopt", recheck_can_adopt),
    ),
    config=KubeConfig(objects=(_REPLICA_SET,), edits=(_ORPHAN_POD,)),
)
