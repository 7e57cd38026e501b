"""A daemon pod with a finalizer is deleted."""

from benchmarks.release_notes.witnesses.requests_support import workload
from tests.core.defects.upstream.batch_support import Run, pod_spec
from wavetank.model.cluster.users import DeletePod


def harm() -> str | None:
    agents = workload("DaemonSet", pod_spec())
    agents["spec"]["template"]["metadata"]["finalizers"] = ["example.com/hold"]
    run = Run(agents, nodes=1, controllers=("daemonset-controller", "scheduler"))
    run.rounds(3)
    run.do(DeletePod(f"default/{run.objects('Pod')[0].metadata.name}"))
    run.rounds(6)
    if len(run.created("Pod")) == 1:
        return "the node has no running daemon pod"
    return None
