"""H14: after a ConfigMap changes, the pods of a Deployment see different versions for a time."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.defects.kube.h13_multi_attach import with_volume
from wavetank.core.variants.building_blocks import with_pod_template
from wavetank.model.api.config import ConfigMap
from wavetank.model.api.json_mapping import freeze
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.cluster.config import KubeConfig, example_node, web_deployment
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap


def web_config_map(colour: str) -> ConfigMap:
    """Return the ConfigMap ``web`` with this value."""
    return ConfigMap(ObjectMeta("web"), data=FrozenMap({"colour": colour}))


_WEB_DEPLOYMENT = with_volume(web_deployment(2), {"configMap": {"name": "web"}})
_POD_SPEC = _WEB_DEPLOYMENT.spec.template.spec
_VOLUME_MOUNTS = freeze([{"name": _POD_SPEC.rest["volumes"][0]["name"], "mountPath": "/etc/web"}])
_CONTAINERS_WITH_MOUNTS = tuple(
    evolve(c, rest=c.rest.set("volumeMounts", _VOLUME_MOUNTS)) for c in _POD_SPEC.containers
)

DEFECT = Anomaly(
    id="H14",
    name="configmap-propagation",
    title="Each kubelet refreshes a changed ConfigMap on its own schedule, so replicas temporarily "
    "see different versions.",
    source="Kubernetes documentation: ConfigMaps, mounted ConfigMaps are updated automatically",
    model="kube",
    breaks=("replicas_see_same_config_version",),
    holds=("mounted_config_eventually_updates",),
    faults="none (kubelets sync at different times)",
    config=KubeConfig(
        nodes=(example_node("n1", "zone-a"), example_node("n2", "zone-b")),
        objects=(
            web_config_map("blue"),
            with_pod_template(_WEB_DEPLOYMENT, containers=_CONTAINERS_WITH_MOUNTS),
        ),
        edits=(web_config_map("green"),),
        images=(),
        scales=(),
        faults=FrozenMap(),
        max_user_operations=1,
        warm_up=4,
    ),
)
