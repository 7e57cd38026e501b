"""U116408: A pod does not fit on a node that is overcommitted in a resource it does not use."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U116408",
    name="zero-request-checked",
    title="A pod does not fit on a node that is overcommitted in a resource it does not use.",
    source="kubernetes/kubernetes pull 116408",
    model="kube",
    breaks=(),
    faults="the pods of a node request more than its allocatable amount",
    edits=(
        SourceEdit(
            "wavetank.model.scheduler.filters",
            "filter_node_resources_fit",
            "    for name, amount in wanted:",
            (
                '    if any(name != "pods" for name, _ in wanted):\n'
                '        zeros = dict.fromkeys(("cpu", "memory", "ephemeral-storage"), 0)\n'
                "        wanted = [*wanted, *(e for e in zeros.items() if e[0] not in "
                "dict(wanted))]\n"
                "    for name, amount in wanted:"
            ),
        ),
        SourceEdit(
            "wavetank.model.machines.machine",
            "insufficient_resource",
            "    return None",
            (
                '    for resource in ("cpu", "memory", "ephemeral-storage"):\n'
                "        if any(wanted.values()) and used.get(resource, 0) > "
                "allocatable.get(resource, 0):\n"
                "            return resource\n"
                "    return None"
            ),
        ),
    ),
    is_benchmark=True,
)
