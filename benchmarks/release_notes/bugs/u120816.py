"""U120816: An unreachable node gets its NoExecute taint one monitor period late."""

from wavetank.defects.defect import Defect
from wavetank.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U120816",
    name="unreachable-taint-late",
    title="An unreachable node gets its NoExecute taint one monitor period late.",
    source="kubernetes/kubernetes pull 120816",
    model="kube",
    breaks=(),
    faults="a node stops renewing its Lease",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.node_lifecycle",
            "_next_to_empty",
            "        large = view.flag(",
            (
                "        waiting = [\n"
                "            node\n"
                "            for node in waiting\n"
                '            if ready_of(node) != "Unknown"\n'
                "            or not 0 <= view.now - _since(node)[0] < MONITOR_SECONDS\n"
                "        ]\n"
                "        large = view.flag("
            ),
        ),
    ),
    is_benchmark=True,
)
