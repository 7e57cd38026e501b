"""What a pod needs before its containers can start: ConfigMaps and Secrets, in volumes and in env.

Models the ConfigMap, Secret and projected volumes of ``pkg/volume``, and
``makeEnvironmentVariables`` (pkg/kubelet/kubelet_pods.go). Rules of this file: what is missing is
an answer, never an error. An object in a volume is read again every minute; what is in the
environment of a container (or mounted by ``subPath``) stays what it was when that started.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any

from attrs import frozen

from wavetank.model.api.config import ConfigMap, Secret
from wavetank.model.api.pod import Container, Pod
from wavetank.model.apiserver.requests import Get, Response
from wavetank.model.client.asks import Ask
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.commands import Inspect, Note
from wavetank.model.machines.machine import Machine, Sandbox
from wavetank.model.program import Program
from wavetank.model.sorts import Revision

ROOT_CA = "kube-root-ca.crt"
"""A ConfigMap that every namespace has; in the model nobody writes it."""

SYNC_SECONDS = 60
"""Seconds after which a pod's volumes are written anew at the latest (``syncFrequency``)."""

Versions = FrozenMap[str, Revision]
"""The resourceVersion of objects that were read, by ``kind namespace/name``."""


@frozen
class Reference:
    """An object whose values a pod is given.

    ``kind``: ConfigMap or Secret; ``key``: of the object. ``entries``: keys that its data must
    have. ``optional``: the pod does without. ``as_files``: they may be binary.
    """

    kind: str
    key: str
    entries: tuple[str, ...] = ()
    optional: bool = False
    as_files: bool = False

    @property
    def name(self) -> str:
        """``ConfigMap default/web``."""
        return f"{self.kind} {self.key}"


@frozen
class Found:
    """What reading them has led to: the ``versions`` found, and what is ``missing``, in words."""

    versions: Versions = FrozenMap()
    missing: str = ""


def follows(pod: Pod) -> bool:
    """Whether the pod has volumes that change with the objects that they are filled from."""
    return any(in_volumes(pod, that_follow=True))


def in_volumes(pod: Pod, *, that_follow: bool = False) -> Iterator[Reference]:
    """What the volumes that it mounts are filled from.

    ``that_follow``: not those of which containers see only single files, which never change.
    """
    for volume in pod.spec.rest.get("volumes") or ():
        if not any(
            mount.get("name") == volume.get("name") and not (that_follow and mount.get("subPath"))
            for container in (*pod.spec.init_containers, *pod.spec.containers)
            for mount in container.rest.get("volumeMounts") or ()
        ):
            continue
        projected = (volume.get("projected") or {}).get("sources") or ()
        for source in (volume, *projected):
            yield from _one(pod, ConfigMap.kind, source.get("configMap"), "name")
            secret = source.get("secret")
            name = "secretName" if source is volume else "name"
            yield from _one(pod, Secret.kind, secret, name)


def in_environment(pod: Pod, container: Container) -> Iterator[Reference]:
    """What its environment variables are made from."""
    for source in container.rest.get("envFrom") or ():
        yield from _one(pod, ConfigMap.kind, source.get("configMapRef"), "name")
        yield from _one(pod, Secret.kind, source.get("secretRef"), "name")
    for variable in container.rest.get("env") or ():
        source = variable.get("valueFrom") or {}
        yield from _one(pod, ConfigMap.kind, source.get("configMapKeyRef"), "name")
        yield from _one(pod, Secret.kind, source.get("secretKeyRef"), "name")


def _one(pod: Pod, kind: str, said: Any, name: str) -> Iterator[Reference]:
    if not said or not said.get(name) or said[name] == ROOT_CA:
        return
    entries = (said["key"],) if said.get("key") else ()
    entries += tuple(item.get("key", "") for item in said.get("items") or ())
    yield Reference(
        kind,
        f"{pod.metadata.namespace}/{said[name]}",
        entries,
        bool(said.get("optional")),
        "items" in said,
    )


def read(references: Iterable[Reference], granted: tuple[str, ...]) -> Program[Ask, Any, Found]:
    """Read them all; ``granted``: the names of those that are there whatever the API says."""
    versions: Versions = FrozenMap()
    for each in dict.fromkeys(references):
        if each.name in granted:
            continue
        answer: Response = yield Get(each.kind, each.key)
        if answer.ok:
            lacking = [key for key in each.entries if key not in _entries(answer.obj, each)]
            if lacking and not each.optional:
                return Found(versions, f"couldn't find key {lacking[0]} in {each.name}")
            versions = versions.set(each.name, answer.resource_version)
        elif answer.code != 404:
            return Found(versions, f"{each.name}: {answer.reason}")
        elif not each.optional:
            name = each.key.partition("/")[2]
            return Found(versions, f'{each.kind.lower()} "{name}" not found')
    return Found(versions)


def read_again(pod: Pod, sandbox: Sandbox) -> Program[Ask, Any, Sandbox | None]:
    """Write the pod's volumes anew; what is gone meanwhile stays in them. None: the pod is gone."""
    machine: Machine = yield Inspect()
    found: Found = yield from read(in_volumes(pod, that_follow=True), machine.granted)
    meanwhile: Machine = yield Inspect()
    there = meanwhile.pods.get(sandbox.uid)
    if there is not None:
        there = evolve(there, mounted=there.mounted.update(found.versions))
        yield Note(there)
    return there


def _entries(obj: Any, reference: Reference) -> set[str]:
    others = ("stringData", "binaryData") if reference.as_files else ("stringData",)
    return set(obj.data).union(*(obj.rest.get(each) or () for each in others))
