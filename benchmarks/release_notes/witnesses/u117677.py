"""A quota with the PriorityClass scope covers one pod."""

from tests.core.defects.upstream.batch_support import Run, manifest, pod, quota
from wavetank.model.cluster.users import Apply


def harm() -> str | None:
    high = manifest("scheduling.k8s.io/v1", "PriorityClass", "high", {"namespace": ""}, value=10)
    limit = quota({"pods": "1"}, scopes=["PriorityClass"])
    run = Run(
        high,
        pod("web", priorityClassName="high"),
        edits=(limit,),
        controllers=("resourcequota-controller",),
    )
    run.do(Apply("ResourceQuota default/limit"))
    run.rounds(2)
    if run.get("ResourceQuota", "default/limit").status.rest["used"]["pods"] != "1":
        return "the quota does not count the pod"
    return None
