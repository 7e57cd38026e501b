"""A pod is given a deadline although the quota for the Terminating scope allows no pods."""

from tests.core.defects.upstream.batch_support import Run, pod, quota
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.users import Apply


def harm() -> str | None:
    limit = quota({"pods": "0"}, scopes=["Terminating"])
    edits = (pod("a", activeDeadlineSeconds=3600),)
    run = Run(pod("a"), limit, edits=edits, controllers=("resourcequota-controller",))
    run.rounds(1)
    run.do(Apply("Pod default/a#2"), PassTime(310))
    run.rounds(2)
    used = run.get("ResourceQuota", "default/limit").status.rest["used"]["pods"]
    if used != "0":
        return f"the quota allows 0 pods in the Terminating scope, but {used} is in use"
    return None
