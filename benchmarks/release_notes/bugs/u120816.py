"""U120816: An unreachable node gets its NoExecute taint one monitor period late."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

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
            "_pick_nodes_to_taint",
            "        large = view.flag(",
            (
                "        waiting = [\n"
                "            node\n"
                "            for node in waiting\n"
                '            if ready_condition_status(node) != "Unknown"\n'
                "            or not 0 <= view.now - _not_ready_sort_key(node)[0] < "
                "NODE_MONITOR_PERIOD\n"
                "        ]\n"
                "        large = view.flag("
            ),
        ),
    ),
    is_benchmark=True,
)
