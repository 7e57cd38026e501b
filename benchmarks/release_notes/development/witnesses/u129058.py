"""A nominated pod is deleted, or nominated for another node."""

from benchmarks.release_notes.development.witnesses.support import requesting, with_nominated_pod
from tests.core.defects.upstream.batch_support import pod
from wavetank.model.apiserver.requests import Delete
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.process_actions import CatchUp


def harm() -> str | None:
    run = with_nominated_pod()
    run.create(pod("a", containers=requesting(cpu="100m")))
    run.attempt(*[CatchUp("scheduler")] * 3)
    assert not run.pod("a").spec.node_name
    run.request(Delete("Pod", "default/urgent"))
    run.attempt(CatchUp("scheduler"), PassTime(20), CatchUp("scheduler"))
    if not run.pod("a").spec.node_name:
        return "pods that a nomination kept off a node are not requeued when it is removed"
    return None
