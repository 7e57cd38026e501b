"""A pod loses and regains readiness before the controller's Endpoints cache is updated."""

from benchmarks.release_notes.witnesses.requests_support import deliver_events
from tests.core.defects.upstream.batch_support import Run, pod, service
from wavetank.model.cluster.containers import BecomeReady, LoseReadiness
from wavetank.model.cluster.process_actions import CatchUp, Reconcile


def harm() -> str | None:
    name = "endpoint-controller"
    run = Run(service(), pod("web", nodeName="n1"), nodes=1, controllers=(name,))
    run.rounds(4)
    for change in (LoseReadiness, BecomeReady):
        run.do(change("default/web"), CatchUp("kubelet-n1"))
        deliver_events(run, name, "Pod")
        run.do(Reconcile(name))
        run.send(name)
    run.rounds(4)
    assert run.get("Pod", "default/web").status.ready
    if "addresses" not in run.get("Endpoints", "default/web").rest["subsets"][0]:
        return "the ready pod stays in notReadyAddresses"
    return None
