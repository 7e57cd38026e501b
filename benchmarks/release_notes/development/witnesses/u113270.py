"""A pending pod's claim is deleted."""

from benchmarks.release_notes.development.witnesses.support import CORE, Cluster, claim, workload
from wavetank.model.apiserver.requests import Delete


def harm() -> str | None:
    run = Cluster(
        workload("StatefulSet", volumeClaimTemplates=[claim()]),
        controllers=("statefulset-controller",),
    )
    run.rounds(2)
    assert run.request(Delete("PersistentVolumeClaim", "default/data-web-0")).ok
    run.rounds(1)
    run.patch(f"{CORE}/pods/web-0", metadata={"labels": {"seen": "yes"}})
    run.rounds(2)
    if not run.objects("PersistentVolumeClaim"):
        return "a StatefulSet does not recreate the missing claim of a pending pod"
    return None
