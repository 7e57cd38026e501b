"""U137146: A restarted kubelet does not restart the crashed containers beside a probed sidecar."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U137146",
    name="kubelet-forgets-sidecar-startup",
    title="A restarted kubelet does not restart the crashed containers beside a probed sidecar.",
    source="kubernetes/kubernetes pull 137146",
    model="kube",
    breaks=(),
    faults=(
        "the kubelet restarts, and then all containers beside a sidecar with a startup probe exit"
    ),
    edits=(
        SourceEdit(
            "wavetank.model.kubelet.admission",
            "admit_pods_on_startup",
            "        if sandbox is not None and not sandbox.is_known:",
            (
                "        probed = {c.name for c in pod.spec.init_containers if "
                '"startupProbe" in c.rest}\n'
                "        for run in sandbox.containers if sandbox else ():\n"
                '            if run.name in probed and run.state == "running" and not '
                "run.starting:\n"
                '                rejected[f"{sandbox.uid}/{run.name}/{run.restarts}"] = '
                '"no probe result"\n'
                "        if sandbox is not None and not sandbox.is_known:"
            ),
        ),
        SourceEdit(
            "wavetank.model.kubelet.starting",
            "start_containers",
            "    for run, before in zip(",
            (
                "    alive = [run for run in current.containers if run.state == "
                '"running"]\n'
                '    if all(run.stage != "main" for run in alive) and any(\n'
                '        f"{current.uid}/{run.name}/{run.restarts}" in memory.refused for'
                " run in alive\n"
                "    ):\n"
                "        return None\n"
                "    for run, before in zip("
            ),
        ),
    ),
    is_benchmark=True,
)
