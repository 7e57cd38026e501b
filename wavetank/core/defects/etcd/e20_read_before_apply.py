"""E20: a linearizable read is served once its read index is confirmed, before it is applied."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.variants.etcd import VARIANTS
from wavetank.model.etcd.server import Server


def is_read_ready(server: Server, index: int) -> bool:
    """Bug: serve a read as soon as Raft has confirmed its index."""
    return True


DEFECT = Defect(
    id="E20",
    name="read-before-apply",
    title="A linearizable read is served before the server has applied its read index.",
    source="synthetic; etcd server/etcdserver/v3_server.go, linearizableReadNotify",
    model="etcd",
    config=VARIANTS["slow applies"],
    breaks=("linearizable_reads_and_writes",),
    breaks_of_kubernetes=("get_without_resource_version_is_fresh",),
    variant_of_full="slow applies",
    replaces=(Replacement("wavetank.model.etcd.server", "is_read_ready", is_read_ready),),
)
