"""U125675: Endpoints stay wrong if a pod's readiness changes back while their cache lags."""

from wavetank.defects.defect import Defect
from wavetank.defects.source_edit import SourceEdit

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
            "_keys",
            "    return ENDPOINTS.keys(",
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
                "    return ENDPOINTS.keys("
            ),
        ),
    ),
    is_benchmark=True,
)
