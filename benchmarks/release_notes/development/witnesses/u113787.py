"""Pod creation keeps failing."""

from benchmarks.release_notes.development.witnesses.support import Cluster, workload
from tests.core.defects.upstream.batch_support import quota


def harm() -> str | None:
    run = Cluster(
        quota({"pods": "0"}), controllers=("daemonset-controller", "resourcequota-controller")
    )
    run.rounds(1)
    run.create(workload("DaemonSet"))
    run.rounds(3)
    if run.get("DaemonSet", "default/web").status.desired_number_scheduled != 1:
        return "a DaemonSet's status is not updated while the creation of a pod fails"
    return None
