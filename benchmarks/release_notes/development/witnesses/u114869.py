"""A custom resource schema sets multipleOf to 0."""

from benchmarks.release_notes.development.witnesses.support import WIDGETS, Cluster, cluster_object
from wavetank.model.program import ProgramError


def harm() -> str | None:
    run = Cluster()
    run.define_widgets(
        spec={"type": "object", "properties": {"size": {"type": "integer", "multipleOf": 0}}}
    )
    panics = False
    try:
        run.http("POST", WIDGETS, cluster_object("example.com/v1", "Widget", "w", spec={"size": 1}))
    except ProgramError as error:
        panics = isinstance(error.__cause__, ZeroDivisionError)
        assert panics, error
    if panics:
        return "the API server crashes on a number whose schema has a multipleOf of 0"
    return None
