"""A schema is tightened, and then another status field is written."""

from benchmarks.release_notes.development.witnesses.support import (
    WIDGETS,
    Cluster,
    cluster_object,
    widget_versions,
)


def harm() -> str | None:
    run, number = Cluster(), {"type": "integer"}
    run.define_widgets(status={"type": "object", "properties": {"a": number, "b": number}})
    run.http("POST", WIDGETS, cluster_object("example.com/v1", "Widget", "w"))
    run.patch(f"{WIDGETS}/w/status", status={"a": 9})
    strict = {"type": "object", "properties": {"a": number | {"maximum": 5}, "b": number}}
    run.patch(
        "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/widgets.example.com",
        spec=widget_versions(status=strict),
    )
    code, _ = run.http("PATCH", f"{WIDGETS}/w/status", {"status": {"b": 1}})
    if code != 200:
        return (
            "a status update of a custom resource fails on an unchanged field that became invalid"
        )
    return None
