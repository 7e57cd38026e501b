"""A pod requests only memory, and the node's CPU is overcommitted."""

from tests.core.defects.upstream.batch_support import Run, pod
from wavetank.model.cluster.process_actions import CatchUp


def harm() -> str | None:
    def requesting(**requests):
        return [{"name": "main", "image": "web:1", "resources": {"requests": requests}}]

    large = pod("large", containers=requesting(cpu="3"), nodeName="n1")
    run = Run(
        large, pod("web", containers=requesting(memory="1Mi")), nodes=1, controllers=("scheduler",)
    )
    run.do(CatchUp("scheduler"))
    if not run.get("Pod", "default/web").spec.node_name:
        return "the pod is rejected for lack of CPU, which it does not request"
    return None
