"""A Service with two node ports is created under a quota of one."""

from tests.core.defects.upstream.batch_support import Run, quota, service
from wavetank.model.cluster.users import Apply


def harm() -> str | None:
    web = service(type="NodePort", ports=[{"name": "a", "port": 80}, {"name": "b", "port": 81}])
    limit = quota({"services.nodeports": "1"})
    run = Run(limit, edits=(web,), controllers=("resourcequota-controller",))
    run.rounds(1)
    run.do(Apply("Service default/web"))
    run.rounds(1)
    if run.get("Service", "default/web") is not None:
        return "a Service with two node ports was admitted under a quota of one"
    return None
