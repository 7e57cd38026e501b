"""What must hold of volumes: who may have them, and where the pods that want them can be.

Sources: Kubernetes documentation (Persistent Volumes; Storage Classes), and
``kubernetes_invariants`` names in brackets. Rules of this file: told anew from the documentation;
neither the scheduler nor a controller is asked. Where nobody binds claims they say nothing.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping
from math import inf
from typing import Any

from wavetank.invariants.invariant import always, history
from wavetank.invariants.kube.pods import has_ended
from wavetank.invariants.kube.views import machines, stored
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Bind
from wavetank.model.client.observed import Asked
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.same import once

CLAIM, VOLUME, CLASS = "PersistentVolumeClaim", "PersistentVolume", "StorageClass"
SHARED = frozenset({"ReadWriteMany", "ReadOnlyMany"})
"""Access modes of volumes that several nodes may have."""


def are_bound(plane: ControlPlane) -> bool:
    """Whether somebody binds claims in this world."""
    return _has_volumes(plane.config.objects)


@once
def _has_volumes(objects: tuple[Any, ...]) -> bool:
    return any(obj.kind in (VOLUME, CLASS) for obj in objects)


def claimed_by(pod: Pod) -> list[str]:
    """The keys of the claims that the pod uses."""
    volumes = (pod.spec.rest.get("volumes") or ()) if pod.spec.rest else ()
    said = (each.get("persistentVolumeClaim") for each in volumes)
    return [f"{pod.metadata.namespace}/{each['claimName']}" for each in said if each]


def is_out_of_reach(volume: Any, node: Node) -> bool:
    """Whether a volume, by what it says itself, cannot be had on the node.

    Of its node affinity only labels that must be one of some values are understood; of what is not,
    nothing is said.
    """
    said = (volume.spec.rest.get("nodeAffinity") or {}).get("required") or {}
    terms = said.get("nodeSelectorTerms") or ()
    plain = all(
        each["operator"] == "In" and not term.get("matchFields")
        for term in terms
        for each in term.get("matchExpressions") or ()
    )
    labels = node.metadata.labels
    return bool(terms) and plain and not any(_has_all(term, labels) for term in terms)


def _has_all(term: Mapping[str, Any], labels: Mapping[str, str]) -> bool:
    wanted = term.get("matchExpressions") or ()
    return bool(wanted) and all(labels.get(each["key"]) in each["values"] for each in wanted)


def allowed_by_claims(plane: ControlPlane, pod: Pod, nodes: Iterable[Node]) -> list[Node]:
    """The nodes on which the pod may have its volumes; none while a claim keeps it from all."""
    disks = _disks(pod)
    taken = {p.spec.node_name for p in (plane.objects("Pod") if disks else ()) if disks & _disks(p)}
    found = [node for node in nodes if node.metadata.name not in taken]
    keys = claimed_by(pod)
    if not keys or not are_bound(plane):
        return found
    for key in keys:
        claim = plane.object(CLAIM, key)
        if claim is None or is_deleting(claim) or _is_taken(plane, pod, key, claim):
            return []
        if claim.status.phase != "Bound":
            if claim.spec.rest.get("volumeName") or not _is_for_later(plane, claim):
                return []
            continue
        volume = plane.object(VOLUME, claim.spec.rest.get("volumeName", ""))
        found = [node for node in found if volume and not is_out_of_reach(volume, node)]
    return [
        node for node in found if not _over_limit(plane.object, pod, node, plane.objects("Pod"))
    ]


def _disks(pod: Pod) -> set[tuple[str, Any]]:
    """Those that it names without a claim: a node may refuse a second pod with the same."""
    named = {
        "awsElasticBlockStore": "volumeID",
        "gcePersistentDisk": "pdName",
        "iscsi": "iqn",
        "rbd": "image",
    }
    volumes = pod.spec.rest.get("volumes") or ()
    return {(key, each[key].get(named[key])) for each in volumes for key in named if each.get(key)}


def _over_limit(get: Callable[[str, str], Any], pod: Pod, node: Node, pods: Iterable[Pod]) -> str:
    """The driver of which the pod brings the node a volume too many, "" for none.

    ``get(kind, key)``: an object. Each claim stands for one volume.
    """
    name = node.metadata.name
    told = get("CSINode", name)
    if told is None:
        return ""

    def driver(key: str) -> Any:
        claim = get(CLAIM, key)
        volume = claim and get(VOLUME, claim.spec.rest.get("volumeName", ""))
        of = claim and get(CLASS, claim.spec.storage_class_name or "")
        return volume.spec.rest.get("csi", {}).get("driver") if volume else of and of.provisioner

    there = {
        k for p in pods if p.spec.node_name == name and not has_ended(p) for k in claimed_by(p)
    }
    had, new = (Counter(map(driver, keys)) for keys in (there, set(claimed_by(pod)) - there))
    drivers = told.rest.get("spec", {}).get("drivers") or ()
    limits = ((each["name"], (each.get("allocatable") or {}).get("count", inf)) for each in drivers)
    return next((each for each, most in limits if new[each] and had[each] + new[each] > most), "")


def _is_taken(plane: ControlPlane, pod: Pod, key: str, claim: Any) -> bool:
    """Whether the claim is for a single pod, and another one has it."""
    if "ReadWriteOncePod" not in (claim.spec.rest.get("accessModes") or ()):
        return False
    return any(
        other.spec.node_name
        and other.metadata.uid != pod.metadata.uid
        and not has_ended(other)
        and key in claimed_by(other)
        for other in plane.objects(Pod.kind)
    )


def _is_for_later(plane: ControlPlane, claim: Any) -> bool:
    """Whether a volume is made for the claim, wherever its first pod goes."""
    of = plane.object(CLASS, claim.spec.storage_class_name or "")
    if of is None or of.provisioner == "kubernetes.io/no-provisioner":
        return False
    waits = of.rest.get("volumeBindingMode") == "WaitForFirstConsumer"
    return waits and not of.rest.get("allowedTopologies")


@history(
    "kube",
    source="Kubernetes documentation: Persistent Volumes, node affinity [SCHED-1]",
    sees=(Asked,),
    by=("scheduler",),
)
def pods_go_where_their_volumes_are(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """A pod is bound to a node that can have the volumes of its claims."""
    request, view = seen.request, seen.view
    if not isinstance(request, Bind) or CLAIM not in view.kinds:
        return
    pod, node = view.get(Pod, request.key), view.get(Node, request.node_name)
    for key in claimed_by(pod) if pod is not None and node is not None else ():
        claim = view.get(CLAIM, key)
        name = "" if claim is None else claim.spec.rest.get("volumeName", "")
        volume = view.get(VOLUME, name)
        if node is not None and volume is not None and is_out_of_reach(volume, node):
            yield f"{seen.sentence()}, which cannot have its volume {name}"
    if pod is not None and node is not None and "CSINode" in view.kinds:
        driver = _over_limit(view.get, pod, node, view.on_node(Pod, request.node_name))
        if driver:
            yield f"{seen.sentence()}, which can attach no more volumes of {driver}"


def _has_one_node(volume: Any) -> bool:
    modes = volume.spec.rest.get("accessModes") or ()
    return volume.kind == VOLUME and SHARED.isdisjoint(modes)


@always(
    "kube",
    source="attach_detach_controller.go: a volume of one node [VOL-1]",
    when=stored,
)
def a_volume_of_one_node_is_attached_once(plane: ControlPlane) -> Iterator[str]:
    """A volume that a single node may have is attached to no second one, by what nodes tell."""
    if not are_bound(plane):
        return
    on: dict[str, list[str]] = {}
    for node in plane.objects(Node.kind):
        for each in node.status.rest.get("volumesAttached") or ():
            on.setdefault(each["name"], []).append(node.metadata.name)
    for name, nodes in on.items():
        volume = plane.object(VOLUME, name) if len(nodes) > 1 else None
        if volume is not None and _has_one_node(volume):
            yield f"volume {name} is attached to {' and '.join(nodes)}"


@always(
    "kube",
    source="kubernetes/kubernetes issues 61832 and 62061 [VOL-1]",
    when=machines,
    anomaly="H13",
)
def one_node_writes_a_volume(plane: ControlPlane) -> Iterator[str]:
    """No two machines run containers that write to a volume which a single node may have."""
    if not are_bound(plane):
        return
    by: dict[str, list[tuple[str, str]]] = {}
    for node, machine in plane.machines.items():
        for sandbox in machine.pods.values():
            if any(run.state == "running" for run in sandbox.containers):
                for name in sandbox.volumes:
                    by.setdefault(name, []).append((node, sandbox.key))
    for name, users in by.items():
        if len({node for node, _ in users}) < 2:
            continue
        volume = plane.object(VOLUME, name)
        if volume is None or _has_one_node(volume):
            who = " and ".join(f"{key} on {node}" for node, key in users)
            yield f"{who} write to volume {name} at once"
