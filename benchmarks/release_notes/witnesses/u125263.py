"""A custom resource with an atomic spec that has a default is applied twice."""

from benchmarks.release_notes.witnesses.requests_support import (
    DEFINITIONS,
    WIDGET_DEFINITION,
    WIDGETS,
    Api,
)
from tests.core.defects.upstream.batch_support import manifest


def harm() -> str | None:
    api = Api()
    assert api.send("POST", DEFINITIONS, WIDGET_DEFINITION).ok
    widget = manifest("example.com/v1", "Widget", "web", spec={"size": 1})
    if api.reapply_writes(WIDGETS, widget):
        return "the second apply changes the resourceVersion"
    return None
