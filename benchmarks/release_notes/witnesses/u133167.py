"""Both victims disappear, and the scheduler sees that before it tries to delete them."""

from benchmarks.release_notes.witnesses.requests_support import deliver_events
from tests.core.defects.upstream.batch_support import Run, manifest, pod
from wavetank.model.cluster.process_actions import Reconcile
from wavetank.model.cluster.users import Apply, DeletePod


def harm() -> str | None:
    def sized(name, cpu, **spec):
        main = {"name": "main", "image": "web:1", "resources": {"requests": {"cpu": cpu}}}
        return pod(name, containers=[main], **spec)

    high = manifest("scheduling.k8s.io/v1", "PriorityClass", "high", {"namespace": ""}, value=10)
    victims = [sized(name, "1", nodeName="n1") for name in "ab"]
    run = Run(
        high,
        *victims,
        edits=(sized("web", "2", priorityClassName="high"),),
        nodes=1,
        controllers=("scheduler",),
        max_user_operations=8,
    )
    run.rounds(1)
    run.do(Apply("Pod default/web"))
    deliver_events(run, "scheduler", "Pod")
    run.do(Reconcile("scheduler"), DeletePod("default/a", True), DeletePod("default/b", True))
    deliver_events(run, "scheduler", "Pod")
    run.do(Reconcile("scheduler"))
    run.rounds(6)
    if not run.get("Pod", "default/web").spec.node_name:
        return "the preemptor is pending a minute after the node became empty"
    return None
