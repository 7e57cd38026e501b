"""When a change of a ConfigMap or Secret reaches the pods that mount it.

A kubelet syncs an idle pod at random intervals (``completeWork`` in pkg/kubelet/pod_workers.go), so
any change may come just after a sync. The model assumes that each one does. Otherwise a wait that
is too short would pass or fail by the phase of a timer.

A refresh that lacks a key or an object is retried with a back-off that doubles from 0.5 to 122 s
(pkg/util/goroutinemap/exponentialbackoff). A change may also come just after such a retry.

A kubelet stops watching an immutable object (``Get`` in pkg/kubelet/util/manager/
watch_based_manager.go), so its running pods never get a replacement of the same name.
"""

from __future__ import annotations

from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.processes import with_process
from wavetank.model.etcd.mvcc import Event
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.kubelet.containers import DelayedChange, KubeletMemory
from wavetank.model.kubelet.kubelet import kubelet_process_name
from wavetank.model.kubelet.references import (
    MAX_REFRESH_SECONDS,
    ConfigReference,
    data_keys,
    mounted_volumes,
    references_of_volume,
    volume_references,
)
from wavetank.model.kubelet.starting import MAX_MOUNT_BACKOFF_SECONDS

LONGEST_BACK_OFF_AFTER = 128 - MAX_REFRESH_SECONDS
"""The seconds from a failed refresh until its back-off can outlast the wait for a sync.

The shorter waits add up to 128 s, and a real kubelet may have synced right after the change.
"""


def delay_change(plane: ControlPlane, event: Event) -> ControlPlane:
    """Record a change at the kubelets, for each pod that mounts the object and awaits a sync."""
    changed = event.current.value
    whole = ConfigReference(changed.kind, key_of(changed), as_files=True)
    change = DelayedChange(whole.name, event.revision)
    if old := event.previous:
        keys = tuple(sorted(data_keys(old.value, whole)))
        change = evolve(change, previous=old.mod_revision, previous_keys=keys)
    for node, machine in plane.machines.items():
        kubelet = plane.processes[kubelet_process_name(node)]
        if not (old and old.value.immutable):
            change = evolve(change, due=plane.now(kubelet) + MAX_REFRESH_SECONDS)
        waiting = (plane.stored_object(Pod.kind, str(key)) for _, key in kubelet.later)
        added = [
            _for_pod(change, pod, kubelet.memory, plane.now(kubelet))
            for pod in filter(None, waiting)
            if any(each.name == whole.name for each in volume_references(pod, that_follow=True))
        ]
        if added:
            kept = (each for each in kubelet.memory.delayed if each.pod in machine.pods)
            memory = evolve(kubelet.memory, delayed=(*kept, *added))
            plane = with_process(plane, evolve(kubelet, memory=memory))
    return plane


def _for_pod(change: DelayedChange, pod: Pod, memory: KubeletMemory, now: int) -> DelayedChange:
    change = evolve(change, pod=pod.metadata.uid)
    frozen_since = memory.frozen_since.get(pod.metadata.uid, FrozenMap())
    in_long_back_off = (
        reference.name
        for volume in mounted_volumes(pod, that_follow=True)
        if now - frozen_since.get(volume["name"], now) >= LONGEST_BACK_OFF_AFTER
        for reference in references_of_volume(pod, volume)
    )
    if change.due is None or change.source not in in_long_back_off:
        return change
    return evolve(change, due=now + MAX_MOUNT_BACKOFF_SECONDS, awaits_retry=True)
