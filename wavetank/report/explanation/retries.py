"""A back-off that has outlasted the failure behind it."""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.kube.oracle.config_references import has_volume_sources
from wavetank.invariants.own.trial_sync import built_in_controller, is_useful_retry
from wavetank.manifests.inventory.workloads import kind_and_key_of
from wavetank.model.api.pod import Pod
from wavetank.model.client.work_queues import MAX_RETRIES
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.kubelet.kubelet import kubelet_process_name
from wavetank.model.kubelet.starting import mount_back_off_key
from wavetank.report.explanation.causes import (
    Cause,
    CauseKind,
    display_name,
    pod_cause,
    workload_of,
)


def explain_back_offs(plane: ControlPlane, name: str) -> Iterator[Cause]:
    """Yield each pending retry for a workload or a Service that would succeed if it ran now."""
    for process in plane.processes.values():
        for retry in process.retries:
            kind = built_in_controller(process.name).kinds[0]
            obj = plane.stored_object(kind, retry.key) if isinstance(retry.key, str) else None
            if obj is None or name not in (kind_and_key_of(obj), workload_of(plane, obj)):
                continue
            if not is_useful_retry(plane, process, retry):
                continue
            subject = display_name(kind_and_key_of(obj))
            state = f"is in back-off after failed syncs of {subject}"
            if retry.is_dropped:
                state = f"has given up on {subject} after {MAX_RETRIES} retries"
            wait = retry.due - plane.now(process)
            text = f"{process.name} {state}; a retry would succeed, but is not due for {wait:,} s"
            yield Cause(kind=CauseKind.BACK_OFF, text=text, workload=name)


def explain_mount_back_off(plane: ControlPlane, pod: Pod) -> Iterator[Cause]:
    """Yield that a pod's ConfigMaps and Secrets exist by now, but are not mounted yet."""
    kubelet = plane.processes.get(kubelet_process_name(pod.spec.node_name))
    if kubelet is None:
        return
    last = kubelet.memory.back_offs.get(mount_back_off_key(pod.metadata.uid))
    wait = last.since + last.seconds - plane.now(kubelet) if last else 0
    if wait > 0 and has_volume_sources(plane, pod.metadata.namespace, pod.spec):
        text = f"could start now, but the kubelet's back-off delays the next mount by {wait} s"
        yield pod_cause(CauseKind.BACK_OFF, plane, pod, text)
