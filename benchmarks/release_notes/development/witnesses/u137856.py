"""An HTTP client updates such an autoscaler through autoscaling/v1."""

from benchmarks.release_notes.development.witnesses.support import Cluster
from tests.core.defects.upstream.batch_support import manifest


def harm() -> str | None:
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
    source = {
        "describedObject": target,
        "metric": {"name": "hits"},
        "target": {"type": "AverageValue", "averageValue": "5"},
    }
    spec = {
        "scaleTargetRef": target,
        "maxReplicas": 3,
        "metrics": [{"type": "Object", "object": source}],
    }
    run = Cluster(manifest("autoscaling/v2", "HorizontalPodAutoscaler", "web", spec=spec))
    path = "/apis/autoscaling/v1/namespaces/default/horizontalpodautoscalers/web"
    code, _ = run.http("PATCH", path, {"spec": {"maxReplicas": 4}})
    if code != 200:
        return (
            "an autoscaler with an averaged object metric cannot be updated through autoscaling/v1"
        )
    return None
