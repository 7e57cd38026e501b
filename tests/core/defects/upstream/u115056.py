"""The node of a finished pod with a finalizer is removed."""

from tests.core.defects.upstream.nodes_support import Run, pod
from wavetank.model.api.pod import is_terminal
from wavetank.model.cluster.rare_user_operations import SwitchOff


def harm() -> str | None:
    work = pod("work", restart_policy="Never", finalizers=("example.com/accounting",))
    run = Run(work, controllers=("scheduler", "pod-garbage-collector"), rare_user_operations=True)
    run.rounds(3)
    assert is_terminal(run.pod("work"))
    run.do(SwitchOff("n1"))
    run.rounds(9)
    collected = run.pod("work")
    assert collected.metadata.deletion_timestamp is not None
    if any(each.type == "DisruptionTarget" for each in collected.status.conditions):
        return "a pod that finished by itself is reported as disrupted"
    return None
