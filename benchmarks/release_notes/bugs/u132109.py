"""U132109: A recreated Job inherits the pod failure backoff of the deleted Job."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U132109",
    name="job-inherits-backoff",
    title="A recreated Job inherits the pod failure backoff of the deleted Job.",
    source="kubernetes/kubernetes pull 132109",
    model="kube",
    breaks=(),
    faults="a Job with failed pods is deleted and recreated between two syncs",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.job.memory",
            "update_job_expectations",
            "    return expectations.update_expectations(memory, event)",
            (
                '    if event.kind == "Job":\n'
                "        uid = event.obj.metadata.uid\n"
                "        known = memory.get(uid, EMPTY_JOB_MEMORY)\n"
                '        if event.type == "DELETED" and known.failures:\n'
                "            left = JobMemory(failures=known.failures, "
                "last_failure=known.last_failure)\n"
                "            memory = memory.set(event.key, left)\n"
                '        elif event.type == "ADDED" and event.key in memory:\n'
                "            memory = memory.set(uid, memory[event.key]).discard(event.key)\n"
                "    return expectations.update_expectations(memory, event)"
            ),
        ),
        SourceEdit(
            "wavetank.model.controllers.job.controller",
            "sync_job",
            "    if job is None:\n",
            (
                "    if job is None:\n"
                "        if key in memory:\n"
                "            yield from drop_job_memory(key)\n"
            ),
        ),
    ),
    is_benchmark=True,
)
