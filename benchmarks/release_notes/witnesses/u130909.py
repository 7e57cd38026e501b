"""A Parallel StatefulSet with minReadySeconds gets a new image."""

from benchmarks.release_notes.witnesses.requests_support import workload
from tests.core.defects.upstream.batch_support import Run, pod_spec
from wavetank.model.cluster.users import Apply
from wavetank.model.frozen_map import FrozenMap


def harm() -> str | None:
    old, new = (
        workload(
            "StatefulSet",
            pod_spec(image),
            replicas=2,
            minReadySeconds=60,
            podManagementPolicy="Parallel",
            updateStrategy={"rollingUpdate": {"maxUnavailable": 1}},
        )
        for image in ("web:1", "web:2")
    )
    run = Run(
        old,
        edits=(new,),
        nodes=1,
        controllers=("statefulset-controller", "scheduler"),
        feature_gates=FrozenMap({"MaxUnavailableStatefulSet": True}),
    )
    run.rounds(10)
    run.do(Apply("StatefulSet default/web#2"))
    run.rounds(7)
    if not run.get("StatefulSet", "default/web").status.available_replicas:
        return "both replicas are unavailable during the rollout"
    return None
