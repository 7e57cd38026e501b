"""A container has a postStart hook with the sleep action."""

from benchmarks.release_notes.development.witnesses.support import Cluster, container
from tests.core.defects.upstream.batch_support import pod


def harm() -> str | None:
    run = Cluster(
        pod("a", containers=[container(lifecycle={"postStart": {"sleep": {"seconds": 1}}})])
    )
    run.rounds(3)
    if run.pod("a").status.phase != "Running":
        return "a pod or workload with a postStart sleep and no preStop sleep cannot be updated"
    return None
