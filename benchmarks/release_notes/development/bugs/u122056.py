"""U122056: The disruption controller drops other writers' conditions when it updates a budget."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U122056",
    name="pdb-status-drops-conditions",
    title="The disruption controller drops other writers' conditions when it updates a budget.",
    source="kubernetes/kubernetes pull 122056",
    model="kube",
    breaks=(),
    faults="a budget has a foreign condition, and its counts change",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.disruption",
            "_sync_pdb",
            "        response = yield from update_pdb_status(",
            (
                '        if counted is not None and "conditions" in status.rest:\n'
                '            own = (c for c in status.rest["conditions"] if c.get("type") '
                '== "DisruptionAllowed")\n'
                '            status = evolve(status, rest=status.rest.set("conditions", '
                "tuple(own)))\n"
                "        response = yield from update_pdb_status("
            ),
        ),
    ),
    is_benchmark=True,
)
