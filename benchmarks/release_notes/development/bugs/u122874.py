"""U122874: The node lifecycle controller crashes on a lost node whose Ready condition is
removed.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U122874",
    name="node-without-ready-condition-panics",
    title="The node lifecycle controller crashes on a lost node whose Ready condition is removed.",
    source="kubernetes/kubernetes pull 122874",
    model="kube",
    breaks=(),
    faults="a client replaces the conditions of a node that waits for its NoExecute taint",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.node_lifecycle",
            "_pick_nodes_to_taint",
            "        last = emptied.get(zone)\n",
            (
                "        last = emptied.get(zone)\n"
                "        if not cut_off and wait is not None and (last is None or view.now "
                "- last >= wait):\n"
                "            for node in nodes:\n"
                "                is_lost = any(taint.key == UNREACHABLE_TAINT_KEY for "
                "taint in node.spec.taints)\n"
                "                if is_lost and not _has_no_execute_taint(node) and not "
                "ready_condition_status(node):\n"
                '                    raise AttributeError("the node has no Ready condition")\n'
            ),
        ),
    ),
    is_benchmark=True,
)
