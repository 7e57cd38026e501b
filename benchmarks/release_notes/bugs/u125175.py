"""U125175: A Job's status.terminating omits the pods that the same sync deleted."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U125175",
    name="job-terminating-count-late",
    title="A Job's status.terminating omits the pods that the same sync deleted.",
    source="kubernetes/kubernetes pull 125175",
    model="kube",
    breaks=(),
    faults="a Job with running pods fails, is suspended or is scaled down",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.job.controller",
            "_track_finished_pods",
            "_with_pod_counts(job, managed, now)",
            "_with_pod_counts(job, evolve(managed, terminating=pod_tally.terminating), now)",
        ),
    ),
    is_benchmark=True,
)
