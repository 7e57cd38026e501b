"""Endpoints are recreated while the mirroring controller is down."""

from benchmarks.release_notes.witnesses.requests_support import MIRRORING, mirroring_run
from wavetank.model.cluster.failures import Crash
from wavetank.model.cluster.users import Apply, DeleteObject


def harm() -> str | None:
    run = mirroring_run()
    run.do(Crash(MIRRORING), DeleteObject("Endpoints default/web"), Apply("Endpoints default/web"))
    run.rounds(3)
    (mirrored,) = run.objects("EndpointSlice")
    if (
        mirrored.metadata.owner_references[0].uid
        != run.get("Endpoints", "default/web").metadata.uid
    ):
        return "the only slice belongs to the deleted Endpoints, and is garbage"
    return None
