"""A client adds an ephemeral container to a mirror pod."""

from benchmarks.release_notes.development.witnesses.support import CORE, Cluster, container
from tests.core.defects.upstream.batch_support import pod


def harm() -> str | None:
    run = Cluster(pod("a", {"annotations": {"kubernetes.io/config.mirror": "x"}}, nodeName="n1"))
    code, _ = run.http(
        "PATCH",
        f"{CORE}/pods/a/ephemeralcontainers",
        {"spec": {"ephemeralContainers": [container(name="debug")]}},
    )
    if code == 200:
        return "the API server accepts an ephemeral container for a static pod"
    return None
