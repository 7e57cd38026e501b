"""The autoscaler restarts just after the load has dropped."""

from tests.core.defects.upstream.apps_support import (
    AUTOSCALERS,
    WEB,
    Cluster,
    autoscaler,
    deployment,
)
from wavetank.model.cluster.failures import Crash
from wavetank.model.cluster.rare_user_operations import PutLoad


def harm() -> str | None:
    run = Cluster(AUTOSCALERS, deployment(3), autoscaler(6))
    run.do(PutLoad(WEB, 3))
    run.rounds(6)
    run.do(PutLoad(WEB, 1), Crash("horizontal-pod-autoscaler"))
    run.rounds(2)
    replicas = run.web("Deployment").spec.replicas
    if replicas < 3:
        return f"scaled down to {replicas} within 20 seconds despite a window of 300 seconds"
    return None
