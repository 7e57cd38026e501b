r"""Examples of Kubernetes invariants. Test them with:

    wavetank hunt --model kube --plain --with examples/kube_invariant.py \
        --start-converged --user-operations rollout,drain

An invariant yields a message for each violation, or fails an ``assert``.
"""

from collections.abc import Iterator

from wavetank import ControlPlane, Node, always


@always("kube")
def web_has_a_ready_endpoint(cluster: ControlPlane) -> None:
    """The Service web can always serve a request."""
    assert cluster.ready_endpoints("web"), "Service web has no ready endpoints"


@always("kube")
def ready_web_pods_are_on_different_nodes(cluster: ControlPlane) -> Iterator[str]:
    """No node runs two ready pods of the Deployment web."""
    ready = cluster.ready_pods("web")
    for node in cluster.objects(Node):
        names = [pod.metadata.name for pod in cluster.pods_on_node(node) if pod in ready]
        if len(names) > 1:
            yield f"node {node.metadata.name} runs the ready pods {', '.join(names)}"
