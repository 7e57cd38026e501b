"""A rollout to an image that never becomes ready is paused."""

from tests.core.defects.upstream.apps_support import DEPLOYMENTS, WEB, Cluster, deployment
from wavetank.model.cluster.kubectl import with_container_image
from wavetank.model.cluster.users import Apply, RollOut


def harm() -> str | None:
    paused = with_container_image(deployment(1, paused=True), "web:bad")
    run = Cluster(DEPLOYMENTS, deployment(1), edits=(paused,))
    run.rounds(2)
    run.do(RollOut(WEB, "web:bad"))
    run.rounds(2)
    run.do(Apply("Deployment default/web#2"))
    run.rounds(2)
    if not any(pod.status.ready for pod in run.all("Pod")):
        return "pausing the failed rollout deleted the last ready pod"
    return None
