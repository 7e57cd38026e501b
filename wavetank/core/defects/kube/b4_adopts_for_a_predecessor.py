"""B4: a deleted owner adopts orphans, which the garbage collector then deletes."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.variants.building_blocks import WEB, web_replica_set, with_metadata
from wavetank.model.api.meta import KubeObject, ObjectMeta
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Response
from wavetank.model.client.effects import Effect
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.program import Program


def recheck_can_adopt(owner: KubeObject) -> Program[Effect, Response, Response | None]:
    """Bug: trust the cache that the owner still exists."""
    yield from ()
    return None


_REPLICA_SET = with_metadata(web_replica_set(1), labels=WEB)
_ORPHAN_POD = Pod(ObjectMeta("stray", labels=WEB), _REPLICA_SET.spec.template.spec)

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
