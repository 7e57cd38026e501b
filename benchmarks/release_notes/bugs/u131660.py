"""U131660: A failed subrequest for all devices keeps some, so the next alternative fails."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U131660",
    name="failed-subrequest-keeps-devices",
    title="A failed subrequest for all devices keeps some, so the next alternative fails.",
    source="kubernetes/kubernetes pull 131660",
    model="kube",
    breaks=(),
    faults="a prioritized list with allocationMode All, and a device in use",
    edits=(
        SourceEdit(
            "wavetank.model.scheduler.devices",
            "_allocate_request",
            "    trial = dict(taken)\n",
            ("    busy = [at for at in counted if at in taken]\n    trial = dict(taken)\n"),
        ),
        SourceEdit(
            "wavetank.model.scheduler.devices",
            "_allocate_request",
            ("        return False\n    taken.update(trial)"),
            (
                "        if is_all and busy:\n"
                "            taken.update({at: [at] for at in counted if at < busy[0]})\n"
                "        return False\n"
                "    taken.update(trial)"
            ),
        ),
    ),
    is_benchmark=True,
)
