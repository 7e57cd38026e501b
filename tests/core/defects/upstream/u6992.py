"""A Deployment with one unschedulable pod is scaled down by one."""

from tests.core.defects.upstream.apps_support import DEPLOYMENTS, WEB, Cluster, deployment
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.cluster.users import Scale


def harm() -> str | None:
    run = Cluster(DEPLOYMENTS, deployment(5))
    run.rounds(2)
    ready = {key_of(pod) for pod in run.all("Pod") if pod.status.ready}
    assert len(ready) == 4
    run.do(Scale(WEB, 4))
    run.rounds(1)
    lost = ready - {key_of(pod) for pod in run.all("Pod") if not is_deleting(pod)}
    if lost:
        return f"ready pod {min(lost)} was deleted instead of the unschedulable one"
    return None
