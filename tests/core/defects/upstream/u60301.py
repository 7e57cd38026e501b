"""A Recreate Deployment is updated after the kubelet has evicted one of its pods."""

from tests.core.defects.upstream.apps_support import DEPLOYMENTS, WEB, Cluster, deployment, image_of
from wavetank.model.api.workloads import DeploymentStrategy
from wavetank.model.cluster.config import GIB
from wavetank.model.cluster.users import RollOut
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.behaviour import Behaviour


def harm() -> str | None:
    web = deployment(1, strategy=DeploymentStrategy("Recreate"))
    run = Cluster(DEPLOYMENTS, web, behaviours=FrozenMap({"web:1": Behaviour(leaks=GIB // 4)}))
    run.rounds(4)
    assert any(pod.status.phase == "Failed" for pod in run.all("Pod"))
    run.do(RollOut(WEB, "web:2"))
    run.rounds(5)
    if not any(image_of(pod) == "web:2" for pod in run.all("Pod")):
        phases = [pod.status.phase for pod in run.all("Pod")]
        return f"the rollout never creates a new pod; the remaining old pods are {phases}"
    return None
