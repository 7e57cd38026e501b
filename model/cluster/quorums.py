"""Readiness that needs a quorum, as in etcd, ZooKeeper or Consul (``KubeConfig.quorums``).

Members find each other through the DNS records of a headless Service, which list an unready pod
only with ``publishNotReadyAddresses``. Without a headless Service they use some other means, and
find every member that runs. While the cluster is bootstrapped, a member waits for no other, as
long as its workload has enough replicas for a quorum.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.model.api.meta import controller_of, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.selectors import LabelSelector, matches
from wavetank.model.api.service import Service
from wavetank.model.cluster.cluster import ControlPlane


def lacks_quorum(plane: ControlPlane, key: str) -> bool:
    """Return whether the pod needs more members than it can find, counting itself."""
    pod = plane.object(Pod.kind, key)
    if pod is None:
        return False
    needed = quorum_size(plane, pod)
    if plane.clock < plane.config.bootstrap_until:
        return any(
            getattr(each.spec, "replicas", needed) < needed for each in owning_workloads(plane, pod)
        )
    peers = [
        each
        for each in plane.objects(Pod.kind)
        if each is not pod
        and controller_of(each) == controller_of(pod)
        and _is_discoverable_peer(plane, each)
    ]
    return 1 + len(peers) < needed


def quorum_size(plane: ControlPlane, pod: Pod) -> int:
    """Return how many members the pod needs, counting itself; 0 if it needs no quorum."""
    keys = [each.image for each in pod.spec.containers]
    keys += (f"{each.kind} {key_of(each)}" for each in owning_workloads(plane, pod))
    return max(plane.config.quorums.get(key, 0) for key in keys)


def owning_workloads(plane: ControlPlane, pod: Pod) -> Iterator[Any]:
    """Yield the workload that controls the pod, and the Deployment above that."""
    obj: Any = pod
    for kinds in (("StatefulSet", "DaemonSet", "ReplicaSet"), ("Deployment",)):
        owner = controller_of(obj)
        if owner is None or owner.kind not in kinds:
            return
        if (obj := plane.object(owner.kind, f"{pod.metadata.namespace}/{owner.name}")) is None:
            return
        yield obj


def _is_discoverable_peer(plane: ControlPlane, pod: Pod) -> bool:
    published = [
        service.spec.publish_not_ready_addresses
        for service in plane.stored_objects(Service.kind)
        if service.spec.cluster_ip == "None"
        and service.metadata.namespace == pod.metadata.namespace
        and matches(LabelSelector(service.spec.selector), pod.metadata.labels)
    ]
    return pod.status.phase == "Running" and (pod.status.ready or not published or any(published))
