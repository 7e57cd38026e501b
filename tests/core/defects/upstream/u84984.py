"""A StatefulSet is synced while the garbage collector orphans its dependents."""

from tests.core.defects.upstream.apps_support import STATEFUL_SETS, Cluster, stateful_set
from wavetank.model.cluster.process_actions import Send
from wavetank.model.cluster.rare_user_operations import DeleteWith


def harm() -> str | None:
    collector = "sets-garbage-collector"
    run = Cluster((*STATEFUL_SETS, collector), stateful_set(1))
    run.rounds(2)
    run.do(DeleteWith("StatefulSet default/web", "Orphan"))
    run.work_until(
        collector, lambda: not run.all("ControllerRevision")[0].metadata.owner_references
    )
    run.work_until(
        "statefulset-controller", lambda: run.all("ControllerRevision")[0].metadata.owner_references
    )
    while run.plane.processes[collector].running:
        run.do(Send(collector))
    run.rounds(3)
    if not run.all("ControllerRevision"):
        return "the ControllerRevision was deleted despite propagationPolicy=Orphan"
    return None
