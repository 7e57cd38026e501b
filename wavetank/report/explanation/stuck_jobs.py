"""Why a Job makes no progress while one of its pods is Terminating.

The Job controller adds ``Complete`` only after the last pod has terminated (``enactJobFinished`` in
``pkg/controller/job/job_controller.go``). On a lost node, that lasts until the node returns.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from wavetank.model.api.batch import Job
from wavetank.model.api.condition_status import is_condition_true
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.pod import Pod, is_terminal
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.cluster_import import is_node_unreachable
from wavetank.model.controllers.job.conditions import FAILURE_TARGET, SUCCESS_CRITERIA_MET
from wavetank.model.controllers.job.failures import only_replace_failed_pods
from wavetank.report.explanation.causes import Cause, CauseKind, pod_cause


def waits_to_complete(workload: Any) -> bool:
    """Return whether this is a Job whose work is done, so that it needs no further pod."""
    if not isinstance(workload, Job):
        return False
    return is_condition_true(workload.status.conditions, SUCCESS_CRITERIA_MET)


def waits_to_replace(workload: Any) -> bool:
    """Return whether this is a Job that may need a pod, but replaces none that is Terminating."""
    if not isinstance(workload, Job) or waits_to_complete(workload):
        return False
    has_failed = is_condition_true(workload.status.conditions, FAILURE_TARGET)
    return only_replace_failed_pods(workload) and not has_failed


def explain_stuck_job(plane: ControlPlane, workload: Any, pods: Sequence[Pod]) -> Iterator[Cause]:
    """Yield the pods that a Job waits for, and that cannot terminate because their node is lost."""
    if waits_to_complete(workload):
        effect = "the Job is not marked Complete, although enough pods have succeeded"
    elif waits_to_replace(workload):
        effect = "it is not replaced: the Job's podReplacementPolicy is Failed"
    else:
        return
    for pod in pods:
        if not is_deleting(pod) or is_terminal(pod):
            continue
        node = plane.stored_object("Node", pod.spec.node_name)
        if node is not None and is_node_unreachable(node):
            text = f"stays Terminating while {pod.spec.node_name} is unreachable, so {effect}"
            yield pod_cause(CauseKind.NODE_DOWN, plane, pod, text)
