"""Pods with minReadySeconds become ready at different times."""

from benchmarks.release_notes.development.witnesses.support import Cluster, workload
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.containers import BecomeReady
from wavetank.model.cluster.process_actions import CatchUp


def harm() -> str | None:
    run = Cluster(
        workload("StatefulSet", replicas=2, minReadySeconds=60, podManagementPolicy="Parallel"),
        controllers=("statefulset-controller", "scheduler"),
    )
    work = [CatchUp(name) for name in run.plane.names] * 3
    run.attempt(*work)
    for step in (BecomeReady("default/web-0"), PassTime(10), BecomeReady("default/web-1")):
        run.do(step)
        run.attempt(*work)
    run.rounds(9)
    if run.get("StatefulSet", "default/web").status.available_replicas != 2:
        return "a StatefulSet counts a pod as available up to minReadySeconds late"
    return None
