"""U132551: A pod with pod-level resources is rejected if a container requests another kind."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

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
            "wavetank.model.api.client_rules.pods",
            "_validate_pod_resources",
            "    for name, amount in requests.items():",
            (
                "    implied = {\n"
                '        name: 0 for name in needed if not name.startswith(("cpu", '
                '"memory", "huge"))\n'
                "    }\n"
                "    for name, amount in {**implied, **requests}.items():"
            ),
        ),
    ),
    is_benchmark=True,
)
