"""The load rises, falls and rises again within the period of a scale-up policy."""

from tests.core.defects.upstream.apps_support import (
    AUTOSCALERS,
    WEB,
    Cluster,
    autoscaler,
    deployment,
)
from wavetank.model.api.json_mapping import freeze
from wavetank.model.cluster.rare_user_operations import PutLoad


def harm() -> str | None:
    behavior = {
        "scaleUp": {"policies": [{"type": "Pods", "value": 2, "periodSeconds": 600}]},
        "scaleDown": {"stabilizationWindowSeconds": 0},
    }
    run = Cluster(AUTOSCALERS, deployment(1), autoscaler(6, behavior=freeze(behavior)))
    for pods in (3, 1):
        run.do(PutLoad(WEB, pods))
        run.rounds(6)
        assert run.web("Deployment").spec.replicas == pods
    run.do(PutLoad(WEB, 3))
    run.rounds(4)
    replicas = run.web("Deployment").spec.replicas
    if replicas < 3:
        return (
            f"the Deployment stays at {replicas} although the load needs 3 and the policy allows it"
        )
    return None
