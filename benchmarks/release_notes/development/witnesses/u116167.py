"""The terminated pods exceed the threshold, and a newer one was evicted."""

from benchmarks.release_notes.development.witnesses.support import CORE, Cluster
from tests.core.defects.upstream.batch_support import pod
from wavetank.model.frozen_map import FrozenMap


def harm() -> str | None:
    run = Cluster(
        pod("a"),
        pod("b"),
        controllers=("pod-garbage-collector",),
        flags=FrozenMap({"terminated-pod-gc-threshold": 1}),
    )
    run.patch(f"{CORE}/pods/a/status", status={"phase": "Succeeded"})
    run.patch(f"{CORE}/pods/b/status", status={"phase": "Failed", "reason": "Evicted"})
    run.rounds(4)
    if run.pod("b"):
        return "the pod garbage collector deletes older finished pods before evicted ones"
    return None
