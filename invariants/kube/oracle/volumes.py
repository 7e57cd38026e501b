"""Volume constraints on scheduling: claims, volume node affinity and attach limits.

Sources: Kubernetes documentation (Persistent Volumes; Storage Classes). Claims constrain nothing in
a configuration that has no volume binder.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from math import inf
from typing import Any

from wavetank.invariants.kube.oracle.names import BINDER_CONTROLLER
from wavetank.invariants.kube.oracle.pods import is_terminal
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.same import once

CLAIM, VOLUME, CLASS = "PersistentVolumeClaim", "PersistentVolume", "StorageClass"


def has_volume_binder(plane: ControlPlane) -> bool:
    """Return whether claims get bound: the configuration has a volume or a StorageClass."""
    return _has_volumes(plane.config.objects)


@once
def _has_volumes(objects: tuple[Any, ...]) -> bool:
    return any(obj.kind in (VOLUME, CLASS) for obj in objects)


def claim_keys(pod: Pod) -> list[str]:
    """Return the keys of the PersistentVolumeClaims that the pod uses."""
    volumes = (pod.spec.rest.get("volumes") or ()) if pod.spec.rest else ()
    sources = (each.get("persistentVolumeClaim") for each in volumes)
    return [f"{pod.metadata.namespace}/{each['claimName']}" for each in sources if each]


def violates_volume_affinity(volume: Any, node: Node) -> bool:
    """Return whether the volume's node affinity excludes the node.

    Only ``In`` expressions on labels are supported. Any other affinity is taken to exclude nothing.
    """
    required = (volume.spec.rest.get("nodeAffinity") or {}).get("required") or {}
    terms = required.get("nodeSelectorTerms") or ()
    is_supported = all(
        each["operator"] == "In" and not term.get("matchFields")
        for term in terms
        for each in term.get("matchExpressions") or ()
    )
    labels = node.metadata.labels
    return bool(terms) and is_supported and not any(_matches_term(term, labels) for term in terms)


def _matches_term(term: Mapping[str, Any], labels: Mapping[str, str]) -> bool:
    wanted = term.get("matchExpressions") or ()
    return bool(wanted) and all(labels.get(each["key"]) in each["values"] for each in wanted)


def filter_nodes_by_volumes(plane: ControlPlane, pod: Pod, nodes: Iterable[Node]) -> list[Node]:
    """Return the nodes on which the pod can use its volumes. An unusable claim excludes all."""
    disks = _inline_disks(pod)
    taken = {
        p.spec.node_name
        for p in (plane.objects("Pod") if disks else ())
        if disks & _inline_disks(p)
    }
    found = [node for node in nodes if node.metadata.name not in taken]
    keys = claim_keys(pod)
    if not keys or not has_volume_binder(plane):
        return found
    for key in keys:
        claim = plane.object(CLAIM, key)
        if claim is None or is_deleting(claim) or _is_held_by_another_pod(plane, pod, key, claim):
            return []
        if claim.status.phase != "Bound":
            if claim.spec.rest.get("volumeName") or not _is_provisioned_on_any_node(plane, claim):
                return []
            continue
        volume = plane.object(VOLUME, claim.spec.rest.get("volumeName", ""))
        found = [node for node in found if volume and not violates_volume_affinity(volume, node)]
    return [
        node
        for node in found
        if not find_driver_over_limit(plane.object, pod, node, plane.objects("Pod"))
    ]


def _inline_disks(pod: Pod) -> set[tuple[str, Any]]:
    """Return the disks that the pod names without a claim. A node may reject a second user."""
    id_fields = {
        "awsElasticBlockStore": "volumeID",
        "gcePersistentDisk": "pdName",
        "iscsi": "iqn",
        "rbd": "image",
    }
    volumes = pod.spec.rest.get("volumes") or ()
    return {
        (key, each[key].get(id_fields[key]))
        for each in volumes
        for key in id_fields
        if each.get(key)
    }


def find_driver_over_limit(
    get: Callable[[str, str], Any], pod: Pod, node: Node, pods: Iterable[Pod]
) -> str:
    """Return the CSI driver whose attach limit the pod would exceed on the node, or "".

    ``get(kind, key)`` looks up an object. Each claim counts as one volume.
    """
    name = node.metadata.name
    csi_node = get("CSINode", name)
    if csi_node is None:
        return ""

    def driver(key: str) -> Any:
        claim = get(CLAIM, key)
        volume = claim and get(VOLUME, claim.spec.rest.get("volumeName", ""))
        storage_class = claim and get(CLASS, claim.spec.storage_class_name or "")
        return (
            volume.spec.rest.get("csi", {}).get("driver")
            if volume
            else storage_class and storage_class.provisioner
        )

    attached_claims = {
        k for p in pods if p.spec.node_name == name and not is_terminal(p) for k in claim_keys(p)
    }
    attached, new = (
        Counter(map(driver, keys))
        for keys in (attached_claims, set(claim_keys(pod)) - attached_claims)
    )
    drivers = csi_node.rest.get("spec", {}).get("drivers") or ()
    limits = ((each["name"], (each.get("allocatable") or {}).get("count", inf)) for each in drivers)
    return next(
        (each for each, limit in limits if new[each] and attached[each] + new[each] > limit), ""
    )


def _is_held_by_another_pod(plane: ControlPlane, pod: Pod, key: str, claim: Any) -> bool:
    """Return whether the claim is ReadWriteOncePod and another scheduled pod uses it."""
    if "ReadWriteOncePod" not in (claim.spec.rest.get("accessModes") or ()):
        return False
    return any(
        other.spec.node_name
        and other.metadata.uid != pod.metadata.uid
        and not is_terminal(other)
        and key in claim_keys(other)
        for other in plane.objects(Pod.kind)
    )


def _is_provisioned_on_any_node(plane: ControlPlane, claim: Any) -> bool:
    """Return whether a volume will be provisioned wherever the claim's first pod is scheduled."""
    if BINDER_CONTROLLER not in plane.processes:
        return False
    storage_class = plane.object(CLASS, claim.spec.storage_class_name or "")
    if storage_class is None or storage_class.provisioner == "kubernetes.io/no-provisioner":
        return False
    waits = storage_class.rest.get("volumeBindingMode") == "WaitForFirstConsumer"
    return waits and not storage_class.rest.get("allowedTopologies")
