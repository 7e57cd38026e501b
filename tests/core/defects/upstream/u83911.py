"""A ReplicaSet is deleted and recreated as its controller's watch breaks."""

from tests.core.defects.upstream.batch_support import Run, replica_set
from wavetank.model.cluster.failures import BreakWatch
from wavetank.model.cluster.users import Apply, DeleteObject


def harm() -> str | None:
    sets = "replicaset-controller"
    run = Run(replica_set(1), controllers=(sets, "garbage-collector"))
    run.rounds(2)
    run.do(DeleteObject("ReplicaSet default/web"), BreakWatch(f"{sets}/ReplicaSet"))
    run.do(Apply("ReplicaSet default/web"))
    run.fill_watch_cache()
    run.rounds(5)
    if not run.objects("Pod"):
        return "the recreated ReplicaSet never gets a pod"
    return None
