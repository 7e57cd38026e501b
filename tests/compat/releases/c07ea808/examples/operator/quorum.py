"""What ``hasty.py`` promises: wavetank hunt --operator ... --with examples/operator/quorum.py"""

from collections.abc import Iterator

from wavetank import ControlPlane, always


@always("kube", source="opensearch-k8s-operator issue 1471")
def one_member_restarts_at_a_time(plane: ControlPlane) -> Iterator[str]:
    """The second member of a Website is not restarted before the first is ready again."""
    for website in plane.objects("Website.example.com"):
        about = website.metadata
        pods = [
            pod for pod in plane.objects("Pod") if pod.metadata.labels.get("member-of") == about.uid
        ]
        names = [pod.metadata.name.removeprefix(about.name) for pod in pods]
        if names == ["-0", "-2"] and plane.clock - pods[0].metadata.creation_timestamp < 30:
            yield f"{about.name}-1 is away, and {about.name}-0 is not ready yet"
