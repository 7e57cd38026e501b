"""A pod has a pod-level CPU request, and its container requests ephemeral storage."""

from benchmarks.release_notes.witnesses.requests_support import PODS, Api
from tests.core.defects.upstream.batch_support import pod


def harm() -> str | None:
    main = {
        "name": "main",
        "image": "web:1",
        "resources": {"requests": {"ephemeral-storage": "1Gi"}},
    }
    web = pod("web", containers=[main], resources={"requests": {"cpu": "1"}})
    if not Api().send("POST", PODS, web).ok:
        return "the valid pod is rejected"
    return None
