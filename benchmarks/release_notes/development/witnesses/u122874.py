"""A client replaces the conditions of a node that waits for its NoExecute taint."""

from benchmarks.release_notes.development.witnesses.support import Cluster
from wavetank.model.cluster.process_actions import CatchUp
from wavetank.model.program import ProgramError


def harm() -> str | None:
    run = Cluster(nodes=2, controllers=("node-lifecycle-controller",))
    run.rounds(2)
    run.patch(
        "/api/v1/nodes/n1",
        spec={"taints": [{"key": "node.kubernetes.io/unreachable", "effect": "NoSchedule"}]},
    )
    run.patch(
        "/api/v1/nodes/n1/status",
        status={"conditions": [{"type": "NetworkUnavailable", "status": "False"}]},
    )
    panics = False
    try:
        run.do(CatchUp("node-lifecycle-controller"))
    except ProgramError as error:
        panics = isinstance(error.__cause__, AttributeError)
        assert panics, error
    if panics:
        return (
            "the node lifecycle controller crashes on a lost node whose Ready condition is removed"
        )
    return None
