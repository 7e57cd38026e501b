"""Readiness that needs a quorum, as in etcd, ZooKeeper or Consul (``KubeConfig.quorums``).

Members find each other through the DNS records of a headless Service, which list an unready pod
only with ``publishNotReadyAddresses``. Without a headless Service they use some other means, and
find every member that runs.
"""

from __future__ import annotations

from wavetank.model.api.meta import controller_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.selectors import LabelSelector, matches
from wavetank.model.api.service import Service
from wavetank.model.cluster.cluster import ControlPlane


def lacks_quorum(plane: ControlPlane, key: str) -> bool:
    """Return whether the pod needs more members than it can find, counting itself."""
    pod = plane.object(Pod.kind, key)
    if pod is None:
        return False
    needed = max(plane.config.quorums.get(each.image, 0) for each in pod.spec.containers)
    peers = [
        each
        for each in plane.objects(Pod.kind)
        if each is not pod
        and controller_of(each) == controller_of(pod)
        and _is_discoverable_peer(plane, each)
    ]
    return 1 + len(peers) < needed


def _is_discoverable_peer(plane: ControlPlane, pod: Pod) -> bool:
    published = [
        service.spec.publish_not_ready_addresses
        for service in plane.objects(Service.kind)
        if service.spec.cluster_ip == "None"
        and service.metadata.namespace == pod.metadata.namespace
        and matches(LabelSelector(service.spec.selector), pod.metadata.labels)
    ]
    return pod.status.phase == "Running" and (pod.status.ready or not published or any(published))
