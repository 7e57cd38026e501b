"""CPU usage is low, and the autoscaler's external metric is unavailable."""

from tests.core.defects.upstream.apps_support import (
    AUTOSCALERS,
    WEB,
    Cluster,
    autoscaler,
    deployment,
)
from wavetank.model.api.autoscaling import cpu_utilization_metric
from wavetank.model.api.json_mapping import freeze
from wavetank.model.cluster.rare_user_operations import PutLoad


def harm() -> str | None:
    source = {"metric": {"name": "queue"}, "target": {"type": "AverageValue", "averageValue": "10"}}
    scaler = autoscaler(
        6,
        metrics=(cpu_utilization_metric(80), freeze({"type": "External", "external": source})),
        behavior=freeze({"scaleDown": {"stabilizationWindowSeconds": 0}}),
    )
    run = Cluster(AUTOSCALERS, deployment(3), scaler)
    run.do(PutLoad(WEB, 1))
    run.rounds(8)
    replicas = run.web("Deployment").spec.replicas
    if replicas < 3:
        return f"scaled down from 3 to {replicas} although a metric is unavailable"
    return None
