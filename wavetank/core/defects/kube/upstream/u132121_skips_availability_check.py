"""U132121: a ReplicaSet misses the moment when a pod has been ready for minReadySeconds."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U132121",
    name="replicaset-skips-availability-check",
    title="A ReplicaSet misses the moment when a pod has been ready for minReadySeconds.",
    source="kubernetes/kubernetes pull 132121",
    model="kube",
    breaks=("replicaset_sync_updates_status",),
    faults="pods become ready at different times while another stays unready",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.replica_set",
            "_sync_replica_set",
            "    wait = seconds_until_available(active, rs.spec.min_ready_seconds, view.now)\n",
            "    due, delay = 0, rs.spec.min_ready_seconds\n"
            "    ready = [pod for pod in active if pod.status.ready]\n"
            "    for since in sorted(pod.status.ready_since or 0 for pod in ready):\n"
            "        due = since + delay if since >= due else due\n"
            "    wait = due - view.now if delay and due > view.now else None\n"
            "    if delay and len(ready) == rs.spec.replicas != status.available_replicas:\n"
            "        wait = wait or delay\n",
        ),
    ),
    is_benchmark=True,
)
