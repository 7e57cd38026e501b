"""A ConfigMap with a null creationTimestamp is applied twice."""

from benchmarks.release_notes.witnesses.requests_support import CONFIG_MAPS, Api
from tests.core.defects.upstream.batch_support import manifest


def harm() -> str | None:
    settings = manifest("v1", "ConfigMap", "web", {"creationTimestamp": None}, data={"a": "1"})
    if Api().reapply_writes(CONFIG_MAPS, settings):
        return "the second apply changes the resourceVersion"
    return None
