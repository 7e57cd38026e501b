"""A namespace with a running pod and a NetworkPolicy is deleted."""

from tests.core.defects.upstream.batch_support import Run, manifest, pod
from wavetank.model.cluster.process_actions import CatchUp
from wavetank.model.cluster.users import DeleteObject


def harm() -> str | None:
    inside = {"namespace": "team"}
    spec = {"podSelector": {}, "policyTypes": ["Ingress"]}
    policy = manifest("networking.k8s.io/v1", "NetworkPolicy", "deny", inside, spec=spec)
    objects = manifest("v1", "Namespace", "team"), policy, pod("a", inside, nodeName="n1")
    run = Run(*objects, nodes=1, controllers=("namespace-controller",))
    run.rounds(2)
    run.do(DeleteObject("Namespace team"), CatchUp("namespace-controller"))
    assert run.get("Pod", "team/a").status.phase == "Running"
    if run.get("NetworkPolicy", "team/deny") is None:
        return "the NetworkPolicy is gone while the pod that it isolates is running"
    return None
