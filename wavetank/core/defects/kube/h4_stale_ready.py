"""H4: after both a container and the kubelet restart, the new container is reported ready."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.variants.building_blocks import DEPLOYMENT_CONTROLLERS, minimal_config
from wavetank.model.api.container_status import ContainerStatus
from wavetank.model.cluster.config import web_deployment
from wavetank.model.machines.container import ContainerRun


def is_status_of_instance(status: ContainerStatus, run: ContainerRun) -> bool:
    """Bug: match a container status to a container by name only."""
    return True


DEFECT = Defect(
    id="H4",
    name="kubelet-stale-ready-after-restart",
    title="A restarted kubelet reports a restarted container as ready, because the previous "
    "container was ready.",
    source="kubernetes/kubernetes issue 141473, pull request 141487",
    model="kube",
    breaks=("container_ready_only_after_readiness_probe",),
    faults="a container and its kubelet crash, and a status update is lost",
    config=minimal_config(
        web_deployment(1),
        nodes=1,
        faults={"unwell pod": 3, "crash process": 4, "refuse write": 4},
        controllers=DEPLOYMENT_CONTROLLERS,
    ),
    replaces=(
        Replacement(
            "wavetank.model.kubelet.admission", "is_status_of_instance", is_status_of_instance
        ),
    ),
)
