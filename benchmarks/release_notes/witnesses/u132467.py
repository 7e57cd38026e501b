"""A client applies a new custom resource while another one delays the deletion of its CRD."""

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
    assert api.apply(
        WIDGETS, manifest("example.com/v1", "Widget", "old", {"finalizers": ["example.com/hold"]})
    ).ok
    assert api.send("DELETE", f"{DEFINITIONS}/widgets.example.com").ok
    new = manifest("example.com/v1", "Widget", "new")
    assert not api.send("POST", WIDGETS, new).ok
    if api.apply(WIDGETS, new).ok:
        return "a custom resource of a terminating definition is created"
    return None
