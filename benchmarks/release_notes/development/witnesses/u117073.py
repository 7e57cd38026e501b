"""A daemon pod ends in the phase Succeeded."""

from benchmarks.release_notes.development.witnesses.support import CORE, Cluster, workload


def harm() -> str | None:
    run = Cluster(workload("DaemonSet"), controllers=("daemonset-controller", "scheduler"))
    run.rounds(3)
    run.patch(
        f"{CORE}/pods/{run.objects('Pod')[0].metadata.name}/status", status={"phase": "Succeeded"}
    )
    run.rounds(3)
    if not any(each.status.phase == "Running" for each in run.objects("Pod")):
        return "a DaemonSet does not replace a pod in the phase Succeeded"
    return None
