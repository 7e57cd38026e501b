"""H13: a partitioned node keeps writing to a volume that is now attached to another node."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import volume_claim, with_pod_template
from wavetank.model.api.json_mapping import freeze
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.storage import PersistentVolumeClaim, StorageClass
from wavetank.model.api.workloads import Deployment
from wavetank.model.cluster.config import GIB, KubeConfig, example_node, web_deployment
from wavetank.model.frozen_map import FrozenMap

STORAGE_CLASS = StorageClass(ObjectMeta("disks", ""), "disks.example.com")


def build_claim(name: str, mode: str = "ReadWriteOnce") -> PersistentVolumeClaim:
    """Return a 1 GiB claim of the storage class ``disks``."""
    return volume_claim(name, GIB, "disks", mode)


def with_volume(deployment: Deployment, volume: dict[str, object]) -> Deployment:
    """Return the Deployment with ``volume``, in manifest form, as its pods' only volume."""
    volumes = freeze([{"name": "data", **volume}])
    template = deployment.spec.template
    return with_pod_template(
        deployment, template.annotations, rest=template.spec.rest.set("volumes", volumes)
    )


DEFECT = Anomaly(
    id="H13",
    name="volume-multi-attach",
    title="A volume is detached from an unreachable node and attached to another, while a pod on "
    "the first node keeps writing to it.",
    source="kubernetes/kubernetes issues 61832, 62061 and 120328",
    model="kube",
    breaks=("rwo_volume_used_on_at_most_one_node",),
    holds=("rwo_volume_attached_to_at_most_one_node",),
    faults="a running node that is declared lost, or is partitioned for six minutes",
    config=KubeConfig(
        nodes=(example_node("n1", "zone-a"), example_node("n2", "zone-b")),
        objects=(
            STORAGE_CLASS,
            build_claim("data"),
            with_volume(web_deployment(1), {"persistentVolumeClaim": {"claimName": "data"}}),
        ),
        images=(),
        scales=(),
        faults=FrozenMap({"cut node": 1}),
        warm_up=6,
    ),
)
