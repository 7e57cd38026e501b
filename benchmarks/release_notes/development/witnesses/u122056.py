"""A budget has a foreign condition, and its counts change."""

from benchmarks.release_notes.development.witnesses.support import Cluster
from tests.core.defects.upstream.batch_support import budget, pod


def harm() -> str | None:
    run = Cluster(
        budget(minAvailable=1), pod("a"), controllers=("scheduler", "disruption-controller")
    )
    audited = {
        "type": "Audited",
        "status": "True",
        "reason": "Done",
        "message": "",
        "lastTransitionTime": "2026-01-01T00:00:00Z",
    }
    run.patch(
        "/apis/policy/v1/namespaces/default/poddisruptionbudgets/web/status",
        status={"conditions": [audited]},
    )
    run.rounds(2)
    conditions = run.get("PodDisruptionBudget", "default/web").status.rest.get("conditions", ())
    if not any(each["type"] == "Audited" for each in conditions):
        return "the disruption controller drops other writers' conditions when it updates a budget"
    return None
