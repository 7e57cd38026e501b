"""A client creates a pod with a scheduling gate."""

from benchmarks.release_notes.witnesses.requests_support import PODS, Api
from tests.core.defects.upstream.batch_support import pod


def harm() -> str | None:
    created = Api().send("POST", PODS, pod("web", schedulingGates=[{"name": "example.com/hold"}]))
    (gated,) = created.body["status"]["conditions"]
    if not gated.get("lastTransitionTime"):
        return "the condition has no transition time"
    return None
