"""U124063: A hard node-pressure eviction gives the pod its whole termination grace period."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U124063",
    name="hard-eviction-grants-grace-period",
    title="A hard node-pressure eviction gives the pod its whole termination grace period.",
    source="kubernetes/kubernetes pull 124063",
    model="kube",
    breaks=(),
    faults="node pressure, and a container that is slow to stop",
    edits=(
        SourceEdit(
            "wavetank.model.kubelet.pressure",
            "evict_under_pressure",
            "if chosen is not None:",
            (
                "is_waiting = any(\n"
                '            run.state == "running" and (run.ends_at or 0) > view.now + 1\n'
                "            for each in machine.pods.values()\n"
                "            if each.evicted\n"
                "            for run in each.containers\n"
                "        )\n"
                "        if chosen is not None and not is_waiting:"
            ),
        ),
        SourceEdit(
            "wavetank.model.kubelet.pressure",
            "evict_under_pressure",
            "    memory: KubeletMemory = yield Recall()",
            (
                "            from wavetank.model.machines.commands import InspectMachine, "
                "UpdateSandbox\n"
                "            from wavetank.model.machines.container_timeline import "
                "schedule_graceful_stop\n"
                "\n"
                "            evicted = (yield InspectMachine()).pods[uid]\n"
                "            grace = pods[uid].spec.termination_grace_period_seconds\n"
                "            runs = []\n"
                "            for was, run in zip(machine.pods[uid].containers, "
                "evicted.containers):\n"
                "                slow = schedule_graceful_stop(was, 0, grace, view.now)\n"
                '                is_slow = run.state == "running" and slow.ends_at > view.now + 1\n'
                "                runs.append(slow if is_slow else run)\n"
                "            yield UpdateSandbox(evolve(evicted, containers=tuple(runs)))\n"
                "    memory: KubeletMemory = yield Recall()"
            ),
        ),
    ),
    is_benchmark=True,
)
