# invariants/kube/kubelet/start_time.py
"""The start time that the kubelet reports for a pod."""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import always
from wavetank.model.api.meta import key_of
from wavetank.model.cluster.cluster import ControlPlane


@always("kube", source="k8s.io/api/core/v1/types.go, PodStatus.StartTime")
def pod_start_time_is_not_in_the_future(cluster: ControlPlane) -> Iterator[str]:
    """A pod's startTime is never later than the present."""
    for pod in cluster.objects("Pod"):
        started = pod.status.start_time
        if started is not None and started > cluster.clock:
            yield f"Pod {key_of(pod)} has startTime {started} at time {cluster.clock}"
