"""An unrelated pod has the name of a StatefulSet's second pod."""

from tests.core.defects.upstream.apps_support import STATEFUL_SETS, Cluster, stateful_set
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import Pod


def harm() -> str | None:
    web = stateful_set(2)
    run = Cluster(STATEFUL_SETS, web, Pod(ObjectMeta("web-1"), web.spec.template.spec))
    run.rounds(5)
    assert run.plane.object("Pod", "default/web-0").status.ready
    if run.web("StatefulSet").status.ready_replicas != 1:
        return "readyReplicas stays 0 although pod web-0 is ready"
    return None
