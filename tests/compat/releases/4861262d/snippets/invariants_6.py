# properties.py
from wavetank import Bound, Pod, eventually, history, key_of, sometimes, transition


@transition("kube")
def pods_never_move(before, action, after):
    nodes = {pod.metadata.uid: pod.spec.node_name for pod in before.objects(Pod)}
    for pod in after.objects(Pod):
        if nodes.get(pod.metadata.uid) not in (None, "", pod.spec.node_name):
            yield f"Pod {key_of(pod)} moved to {pod.spec.node_name}"


@eventually("kube", within=20)
def web_recovers(cluster):
    if not cluster.ready_pods("web"):
        yield "web has no ready pod"


@history("kube", start=frozenset(), sees=(Bound,))
def pods_are_bound_once(bound, seen):
    if seen.uid in bound:
        yield f"Pod {seen.pod} is bound again"
    return bound | {seen.uid}


@sometimes("kube")
def web_is_degraded(cluster):
    return len(cluster.ready_pods("web")) == 1
