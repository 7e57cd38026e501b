"""A Job's pod runs to completion."""

from tests.core.defects.upstream.batch_support import Run, job


def harm() -> str | None:
    run = Run(job(), nodes=1, controllers=("job-controller", "scheduler"))
    run.rounds(5)
    assert run.objects("Pod")[0].status.phase == "Succeeded"
    has_ip = [bool(each.obj.status.pod_ip) for each in run.writes if each.kind == "Pod"]
    if has_ip != sorted(has_ip):
        return "the pod loses its IP and gets it back"
    return None
