"""A pod is recreated while its binding is in flight."""

from benchmarks.release_notes.development.witnesses.support import Cluster
from tests.core.defects.upstream.batch_support import pod
from wavetank.model.apiserver.requests import Bind, Delete


def harm() -> str | None:
    run = Cluster(pod("a"))
    uid = run.pod("a").metadata.uid
    run.request(Delete("Pod", "default/a"))
    run.create(pod("a"))
    if run.request(Bind("default/a", "n1", uid)).ok:
        return "a binding that was decided for a deleted pod is applied to its successor"
    return None
