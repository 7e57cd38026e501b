"""A nominated pod that blocks another through inter-pod rules is deleted."""

from benchmarks.release_notes.development.witnesses.support import away_from, with_nominated_pod
from tests.core.defects.upstream.batch_support import pod
from wavetank.model.apiserver.requests import Delete
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.process_actions import CatchUp


def harm() -> str | None:
    run = with_nominated_pod(affinity=away_from("web"))
    run.create(pod("a"))
    run.attempt(*[CatchUp("scheduler")] * 3)
    assert not run.pod("a").spec.node_name
    run.request(Delete("Pod", "default/urgent"))
    run.attempt(CatchUp("scheduler"), PassTime(20), CatchUp("scheduler"))
    if not run.pod("a").spec.node_name:
        return "the affinity, spread and volume limit hints ignore the removal of a nominated pod"
    return None
