"""A pod is created with a nodeName and a scheduling gate."""

from benchmarks.release_notes.development.witnesses.support import Cluster
from tests.core.defects.upstream.batch_support import pod


def harm() -> str | None:
    gated = pod("a", nodeName="n1", schedulingGates=[{"name": "example.com/wait"}])
    if Cluster().create(gated).ok:
        return "the API server accepts a pod that has both a nodeName and scheduling gates"
    return None
