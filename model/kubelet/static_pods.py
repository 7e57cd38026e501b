"""Static pods: a kubelet runs them because a file on its node says so, whatever the API says.

Models ``pkg/kubelet/pod/mirror_client.go`` and ``syncPod`` (pkg/kubelet/kubelet.go). Rules of this
file: the API has a *mirror pod* of each, so that others see it. Who deletes that stops nothing: the
kubelet makes it anew. A static pod has a uid of its own, which is that of what runs.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.model.api.meta import ObjectMeta, OwnerReference, is_deleting, key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod, is_terminal
from wavetank.model.api.selectors import Toleration
from wavetank.model.apiserver.requests import Create, Delete
from wavetank.model.client.asks import Ask
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.machines.machine import Machine
from wavetank.model.program import Program
from wavetank.model.sorts import Uid

MIRROR = "kubernetes.io/config.mirror"
"""An annotation of mirror pods: the uid of the static pod that they stand for."""

FIRST_UID = 60_000
"""Uids of static pods end in numbers from here on, so that none has the address of another pod."""


def static_pods(pods: tuple[Pod, ...], node: str) -> Iterator[Pod]:
    """Those of the pods that the files of a node say, as its kubelet names them."""
    for number, pod in enumerate(pods, FIRST_UID):
        if pod.spec.node_name == node:
            uid = Uid(f"static-{number}")
            metadata = evolve(
                pod.metadata,
                name=f"{pod.metadata.name}-{node}",
                uid=uid,
                annotations=pod.metadata.annotations.set(MIRROR, uid),
            )
            stays = Toleration(operator="Exists", effect="NoExecute")
            spec = evolve(pod.spec, tolerations=(*pod.spec.tolerations, stays))
            yield evolve(pod, metadata=metadata, spec=spec)


def static_pod_of(machine: Machine, key: str) -> Pod | None:
    """The static pod of this key that the machine has to run, None where there is none."""
    return next((pod for pod in machine.static if key_of(pod) == key), None)


def is_outdated(mirror: Pod, uid: Uid, machine: Machine) -> bool:
    """Whether it stands for another pod, is deleted, or has ended before the machine last began."""
    is_another = mirror.metadata.annotations.get(MIRROR) != uid
    return is_another or is_deleting(mirror) or (is_terminal(mirror) and uid not in machine.pods)


def mirrored(view: View, machine: Machine, pod: Pod) -> Program[Ask, Any, Pod]:
    """See to the mirror pod. Gives the static pod with the status that the API knows of it."""
    key, uid = key_of(pod), pod.metadata.uid
    mirror = view.get(Pod, key)
    if mirror is not None:
        if not is_outdated(mirror, uid, machine):
            return evolve(mirror, metadata=evolve(mirror.metadata, uid=uid))
        yield Delete(Pod.kind, key, uid=mirror.metadata.uid, grace_period_seconds=0)
    node = view.get(Node, machine.name)
    owners: tuple[OwnerReference, ...] = ()
    if node is not None:
        owners = (OwnerReference(Node.kind, machine.name, node.metadata.uid, api_version="v1"),)
    metadata = evolve(pod.metadata, uid=Uid(""), owner_references=owners)
    yield Create(evolve(pod, metadata=metadata))
    return pod


def told(pod: Pod) -> Pod:
    """The pod as its status is written: the API knows a mirror pod by another uid."""
    metadata: ObjectMeta = pod.metadata
    if metadata.annotations.get(MIRROR) == metadata.uid:
        return evolve(pod, metadata=evolve(metadata, uid=Uid("")))
    return pod
