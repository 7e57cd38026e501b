"""A namespace is deleted and recreated before the controller's cache shows that it was removed."""

from tests.core.defects.upstream.batch_support import Run, manifest
from wavetank.model.cluster.process_actions import CatchUp, Receive, Reconcile
from wavetank.model.cluster.users import Apply, DeleteObject


def harm() -> str | None:
    namespaces = "namespace-controller"
    settings = manifest("v1", "ConfigMap", "settings", {"namespace": "team"})
    run = Run(manifest("v1", "Namespace", "team"), edits=(settings,), controllers=(namespaces,))
    run.do(DeleteObject("Namespace team"), CatchUp(namespaces))
    run.fill_watch_cache()
    run.do(Apply("Namespace team"), Apply("ConfigMap team/settings"))
    assert run.get("ConfigMap", "team/settings")
    run.do(Receive(f"{namespaces}/Namespace"), Reconcile(namespaces))
    run.send(namespaces)
    if run.get("ConfigMap", "team/settings") is None:
        return "a ConfigMap was deleted from a namespace that is not terminating"
    return None
