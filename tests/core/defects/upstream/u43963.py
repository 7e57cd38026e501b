"""A Recreate Deployment is updated, and its old pod is slow to stop."""

from tests.core.defects.upstream.apps_support import DEPLOYMENTS, WEB, Cluster, deployment, image_of
from wavetank.model.api.workloads import DeploymentStrategy
from wavetank.model.cluster.users import RollOut


def harm() -> str | None:
    run = Cluster(DEPLOYMENTS, deployment(1, strategy=DeploymentStrategy("Recreate")))
    run.rounds(2)
    run.do(RollOut(WEB, "web:2"))
    run.catch_up(5)
    images = sorted(image_of(pod) for pod in run.all("Pod") if pod.status.phase == "Running")
    if len(images) > 1:
        return f"pods of {images} run at the same time despite the Recreate strategy"
    return None
