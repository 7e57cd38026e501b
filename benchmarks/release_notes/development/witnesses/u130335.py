"""A pod's claim is deleted, and its node restarts."""

from benchmarks.release_notes.development.witnesses.support import (
    BINDER,
    Cluster,
    claim,
    storage_class,
)
from tests.core.defects.upstream.batch_support import pod
from wavetank.model.apiserver.requests import Delete
from wavetank.model.cluster.failures import CrashNode
from wavetank.model.cluster.process_actions import Restart


def harm() -> str | None:
    volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
    data = claim({"finalizers": ["kubernetes.io/pvc-protection"]}, storageClassName="disks")
    run = Cluster(
        storage_class("disks"),
        data,
        pod("a", volumes=volumes),
        controllers=("scheduler", BINDER, "attachdetach-controller"),
    )
    run.rounds(4)
    assert run.pod("a").status.ready
    run.request(Delete("PersistentVolumeClaim", "default/data"))
    run.do(CrashNode("n1"), Restart("kubelet-n1"))
    run.rounds(4)
    if not run.pod("a").status.ready:
        return "the kubelet gives up a volume whose claim is terminating, but still protected"
    return None
