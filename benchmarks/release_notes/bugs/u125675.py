"""U125675: Endpoints stay wrong if a pod's readiness changes back while their cache lags."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U125675",
    name="endpoints-stale-after-flap",
    title="Endpoints stay wrong if a pod's readiness changes back while their cache lags.",
    source="kubernetes/kubernetes pull 125675",
    model="kube",
    breaks=(),
    faults="readiness changes twice before the Endpoints cache shows the first write",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.core_endpoints",
            "_keys_for_event",
            "    return ENDPOINT_SLICE_CONTROLLER.keys(",
            (
                '    if (event.kind, event.type) == (Endpoints.kind, "MODIFIED"):\n'
                "        was, now = (\n"
                "            {\n"
                '                (address, subset.get("ports"))\n'
                '                for subset in each.rest.get("subsets") or ()\n'
                '                for field in ("addresses", "notReadyAddresses")\n'
                "                for address in subset.get(field) or ()\n"
                "            }\n"
                "            for each in (event.old, event.obj)\n"
                "        )\n"
                "        if was == now and event.old.metadata == event.obj.metadata:\n"
                "            return ()\n"
                "    return ENDPOINT_SLICE_CONTROLLER.keys("
            ),
        ),
    ),
    is_benchmark=True,
)
