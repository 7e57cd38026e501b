"""The controller crashes after adopting one of a recreated StatefulSet's two revisions."""

from tests.core.defects.upstream.apps_support import STATEFUL_SETS, Cluster, stateful_set
from wavetank.model.cluster.failures import Crash
from wavetank.model.cluster.rare_user_operations import DeleteWith
from wavetank.model.cluster.users import Apply, RollOut, Scale


def harm() -> str | None:
    name, controller = "StatefulSet default/web", "statefulset-controller"
    run = Cluster((*STATEFUL_SETS, "sets-garbage-collector"), stateful_set(1))
    run.rounds(2)
    run.do(RollOut(name, "web:2"))
    run.rounds(2)
    run.do(DeleteWith(name, "Orphan"))
    run.rounds(1)
    run.do(Apply(name))
    run.work_until(
        controller,
        lambda: any(each.metadata.owner_references for each in run.all("ControllerRevision")),
    )
    run.do(Crash(controller), Scale(name, 2))
    run.rounds(5)
    if len(run.all("Pod")) < 2:
        return "the StatefulSet was scaled to 2 replicas, but its second pod is never created"
    return None
