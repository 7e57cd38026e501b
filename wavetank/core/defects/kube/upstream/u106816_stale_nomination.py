"""U106816: A preemptor that no longer fits keeps its nominated node, and blocks pods that would fit
there.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U106816",
    name="scheduler-stale-nomination",
    title="A preemptor that no longer fits keeps its nominated node, and blocks pods that "
    "would fit there.",
    source="kubernetes/kubernetes pull 106816",
    model="kube",
    breaks=(),
    faults="a higher-priority pod takes part of the nominated node",
    edits=(
        SourceEdit(
            "wavetank.model.scheduler.preemption_executor",
            "try_preemption",
            'yield Remember(nominate(memory, key, pod, ""))',
            "if snapshot.nodes and not any(map(preemption._may_help, "
            "snapshot.nodes)):\n"
            '            yield Remember(nominate(memory, key, pod, ""))',
        ),
    ),
    is_benchmark=True,
)
