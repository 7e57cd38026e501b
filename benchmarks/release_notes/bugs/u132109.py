"""U132109: A recreated Job inherits the pod failure backoff of the deleted Job."""

from wavetank.defects.defect import Defect
from wavetank.defects.source_edit import SourceEdit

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
            "observe",
            "    return expectations.observe(memory, event)",
            (
                '    if event.kind == "Job":\n'
                "        uid = event.obj.metadata.uid\n"
                "        known = memory.get(uid, NOTHING_KNOWN)\n"
                '        if event.type == "DELETED" and known.failures:\n'
                "            left = Known(failures=known.failures, "
                "last_failure=known.last_failure)\n"
                "            memory = memory.set(event.key, left)\n"
                '        elif event.type == "ADDED" and event.key in memory:\n'
                "            memory = memory.set(uid, memory[event.key]).discard(event.key)\n"
                "    return expectations.observe(memory, event)"
            ),
        ),
        SourceEdit(
            "wavetank.model.controllers.job.controller",
            "sync",
            "    if job is None:\n",
            (
                "    if job is None:\n"
                "        if key in memory:\n"
                "            yield from forget(key)\n"
            ),
        ),
    ),
    is_benchmark=True,
)
