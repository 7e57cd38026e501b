"""A new pod on the other node evens out the skew that blocks a pending pod."""

from tests.core.defects.upstream.batch_support import Run, pod
from wavetank.model.cluster.users import Apply


def harm() -> str | None:
    hostname = "kubernetes.io/hostname"
    spread = {
        "maxSkew": 1,
        "topologyKey": hostname,
        "whenUnsatisfiable": "DoNotSchedule",
        "labelSelector": {"matchLabels": {"app": "web"}},
        "nodeAffinityPolicy": "Ignore",
    }
    web = pod("web", nodeSelector={hostname: "n1"}, topologySpreadConstraints=[spread])
    run = Run(
        pod("a", nodeName="n1"),
        web,
        edits=(pod("b", nodeName="n2"),),
        nodes=2,
        controllers=("scheduler",),
    )
    run.rounds(2)
    assert not run.get("Pod", "default/web").spec.node_name
    run.do(Apply("Pod default/b"))
    run.rounds(6)
    if not run.get("Pod", "default/web").spec.node_name:
        return "the pod is pending a minute after it became schedulable"
    return None
