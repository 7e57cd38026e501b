"""A user changes the managed-by label of a mirrored EndpointSlice."""

from benchmarks.release_notes.witnesses.requests_support import mirroring_run
from wavetank.model.cluster.edit_operations import PatchObject
from wavetank.model.cluster.edits import ObjectPatch


def harm() -> str | None:
    labels = {"endpointslice.kubernetes.io/managed-by": "someone-else"}
    patch = ObjectPatch("EndpointSlice", "default/*", {"metadata": {"labels": labels}})
    run = mirroring_run(patches=(patch,))
    (mirrored,) = run.objects("EndpointSlice")
    run.do(PatchObject(0, f"default/{mirrored.metadata.name}", patch.summary()))
    run.rounds(3)
    if len(run.objects("EndpointSlice")) == 1:
        return "the Endpoints have no mirrored slice any more"
    return None
