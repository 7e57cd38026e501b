"""U132551: A pod with pod-level resources is rejected if a container requests another kind."""

from wavetank.defects.defect import Defect
from wavetank.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U132551",
    name="pod-level-request-taken-as-zero",
    title="A pod with pod-level resources is rejected if a container requests another kind.",
    source="kubernetes/kubernetes pull 132551",
    model="kube",
    breaks=(),
    faults="pod-level resources, and a container request that is not supported there",
    edits=(
        SourceEdit(
            "wavetank.model.apiserver.strictness",
            "asked_of_clients",
            "    if api_version == STRICT:",
            (
                '    spec = getattr(new, "spec", None)\n'
                '    for part in ("job_template", "template"):\n'
                '        spec = getattr(getattr(spec, part, None), "spec", spec)\n'
                '    for each in getattr(spec, "containers", ()):\n'
                "        for name, amount in each.requests.items() if spec.resources else ():\n"
                '            if amount and not name.startswith(("cpu", "memory", "huge")):\n'
                '                yield Cause(f"spec.resources.requests[{name}]", INVALID,'
                ' "is too low")\n'
                "    if api_version == STRICT:"
            ),
        ),
    ),
    is_benchmark=True,
)
