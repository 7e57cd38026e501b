"""The load rises to need six pods, and maxReplicas is 3."""

from tests.core.defects.upstream.apps_support import (
    AUTOSCALERS,
    WEB,
    Cluster,
    autoscaler,
    deployment,
)
from wavetank.model.cluster.rare_user_operations import PutLoad


def harm() -> str | None:
    run = Cluster(AUTOSCALERS, deployment(1), autoscaler(3))
    run.rounds(4)
    run.do(PutLoad(WEB, 6))
    run.rounds(3)
    most = max(each.obj.spec.replicas for each in run.writes if each.kind == "Deployment")
    if most > 3:
        return f"the Deployment was scaled to {most} replicas although maxReplicas is 3"
    return None
