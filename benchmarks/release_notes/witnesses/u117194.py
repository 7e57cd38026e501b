"""A pod in backoff gets a label for which a plugin holds it back, and a node then fits it."""

from benchmarks.release_notes.witnesses.requests_support import CustomRun, deliver_events
from tests.core.defects.upstream.batch_support import pod
from wavetank.model.cluster.edit_operations import PatchObject
from wavetank.model.cluster.edits import ObjectPatch
from wavetank.model.cluster.process_actions import CatchUp
from wavetank.model.scheduler.plugin import Plugin
from wavetank.model.scheduler.rejection import unresolvable_rejection
from wavetank.model.scheduler.scheduler import build_scheduler


def harm() -> str | None:
    def hold(candidate):
        return unresolvable_rejection("on hold") if "hold" in candidate.metadata.labels else None

    patches = (
        ObjectPatch("Pod", "default/web", {"metadata": {"labels": {"hold": "yes"}}}),
        ObjectPatch("Node", "n1", {"metadata": {"labels": {"pool": "web"}}}),
    )
    extended = build_scheduler(plugins=(Plugin("Hold", pre_enqueue=hold),))
    run = CustomRun(extended, pod("web", nodeSelector={"pool": "web"}), patches=patches)
    run.do(CatchUp("scheduler"))
    run.do(*(PatchObject(n, each.name, each.summary()) for n, each in enumerate(patches)))
    deliver_events(run, "scheduler", "Pod")
    run.do(CatchUp("scheduler"))
    if run.get("Pod", "default/web").spec.node_name:
        return "the pod is bound although the plugin holds it back"
    return None
