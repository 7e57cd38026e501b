"""U122627: A pod rejected by topology spread is not retried when a pod is bound or relabelled."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U122627",
    name="spread-misses-pod-events",
    title="A pod rejected by topology spread is not retried when a pod is bound or relabelled.",
    source="kubernetes/kubernetes pull 122627",
    model="kube",
    breaks=(),
    faults="another pod is bound or relabelled, which evens out the skew",
    edits=(
        SourceEdit(
            "wavetank.model.scheduler.queueing_hints",
            "topology_spread_hint",
            "    own = pod.spec.topology_spread_constraints\n",
            (
                '    if event.kind == Pod.kind and event.type != "DELETED":\n'
                "        required = pod.spec.affinity.pod if pod.spec.affinity else ()\n"
                "        attracts = any(matches(t.selector, event.obj.metadata.labels) for "
                "t in required)\n"
                "        if not attracts and not does_pod_free_resources(pod, event):\n"
                "            return False\n"
                "    own = pod.spec.topology_spread_constraints\n"
            ),
        ),
    ),
    is_benchmark=True,
)
