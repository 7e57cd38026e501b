from collections.abc import Iterator

from wavetank import always


@always("kube", source="me")
def never_two_pods_on_one_node(plane) -> Iterator[str]:
    """No node ever has two pods."""
    seen = {}
    for pod in plane.objects("Pod"):
        n = pod.spec.node_name
        if n:
            if n in seen:
                yield f"{n} has {seen[n]} and {pod.metadata.name}"
            seen[n] = pod.metadata.name
