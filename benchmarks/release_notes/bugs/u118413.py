"""U118413: The backoff for a deleted Job pod starts at the sync instead of at the deletion."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U118413",
    name="job-backoff-from-sync-time",
    title="The backoff for a deleted Job pod starts at the sync instead of at the deletion.",
    source="kubernetes/kubernetes pull 118413",
    model="kube",
    breaks=(),
    faults="a pod is deleted before its containers end, and the controller sees it late",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.job.controller",
            "manage_and_track_pods",
            "    known = update_backoff_record(known, pod_tally)\n",
            (
                "    known = update_backoff_record(known, pod_tally)\n"
                "    for pod in pod_tally.new_failures if known.failures else ():\n"
                "        ends = [each.state.terminated for each in pod.status.container_statuses]\n"
                "        if not ends or None in ends:\n"
                "            known = evolve(known, last_failure=view.now)\n"
            ),
        ),
    ),
    is_benchmark=True,
)
