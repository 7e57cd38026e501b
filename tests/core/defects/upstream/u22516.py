"""A Deployment with two replicas, maxSurge=0 and maxUnavailable=25% is updated."""

from tests.core.defects.upstream.apps_support import DEPLOYMENTS, WEB, Cluster, deployment, image_of
from wavetank.model.api.workloads import DeploymentStrategy, RollingUpdateDeployment
from wavetank.model.cluster.users import RollOut


def harm() -> str | None:
    strategy = DeploymentStrategy(rolling_update=RollingUpdateDeployment(0, "25%"))
    run = Cluster(DEPLOYMENTS, deployment(2, strategy=strategy))
    run.rounds(2)
    run.do(RollOut(WEB, "web:2"))
    run.rounds(6)
    if not any(image_of(pod) == "web:2" for pod in run.all("Pod")):
        return "a minute after the update, no pod has been replaced"
    return None
