"""Invariant for ``hasty.py``: wavetank hunt --operator ... --with examples/operator/quorum.py"""

from collections.abc import Iterator

from wavetank import ControlPlane, always


@always("kube", source="opensearch-k8s-operator issue 1471")
def one_member_restarts_at_a_time(plane: ControlPlane) -> Iterator[str]:
    """The second member of a Website is not restarted before the first is ready again."""
    for website in plane.objects("Website.example.com"):
        name = website.metadata.name
        pods = plane.pods_of(website)
        suffixes = [pod.metadata.name.removeprefix(name) for pod in pods]
        if suffixes == ["-0", "-2"] and plane.clock - pods[0].metadata.creation_timestamp < 30:
            yield f"pod {name}-1 is deleted before pod {name}-0 is ready"
