"""Whether containers can come up and stay up, by what the world says of them.

Rules of this file: no kubelet is asked; it is told anew, from the documentation of probes, which
containers get ready and are never stopped for their own sake. What is in doubt does not count.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from wavetank.invariants.kube.letting_in import is_let_in
from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Container, PodSpec
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig

GIVEN_BY_ALL = "kube-root-ca.crt"
"""A ConfigMap that each namespace of a real cluster has."""


def stay_well(plane: ControlPlane, spec: PodSpec, namespace: str) -> bool:
    """Whether pods of this kind get ready and stay so, as long as nothing goes wrong around them.

    All of them where nothing is said of their images, and they need nothing.
    """
    config = plane.config
    if not is_let_in(plane, spec, namespace) or gates_to_open(spec, config.granted):
        return False
    if any(each.image in config.bad_images for each in spec.containers):
        return False
    both = (*spec.init_containers, *spec.containers)
    if any(each.image in config.missing_images for each in both):
        return False
    if config.behaviours and not all(_stays_well(config, each) for each in both):
        return False
    if not all(_may_have_a_volume(plane, namespace, volume) for volume in _volumes(spec)):
        return False
    return all(
        f"{kind} {namespace}/{name}" in config.granted or has_key(plane, kind, namespace, name, key)
        for kind, name, key in needs_of(spec)
    )


def gates_to_open(spec: PodSpec, granted: tuple[str, ...]) -> set[str]:
    """The conditions that somebody has to make true before such a pod is ready."""
    gates = (each["conditionType"] for each in spec.rest.get("readinessGates") or ())
    return {each for each in gates if f"ReadinessGate {each}" not in granted}


def _stays_well(config: KubeConfig, container: Container) -> bool:
    does = config.behaviours.get(container.image)
    if does is None:
        return True
    if does.hangs_after is not None or does.ends_after is not None or does.leaks or does.memory:
        return False
    startup = container.rest.get("startupProbe")
    for said in (container.readiness_probe, container.liveness_probe):
        asks: Any = {} if said is None else said.rest
        if not _is_answered(container, asks, does.ports, does.answers_in):
            return False
    if startup is not None:
        if not _is_answered(container, startup, does.ports, does.answers_in):
            return False
        patience = startup.get("periodSeconds", 10) * (startup.get("failureThreshold", 3) - 1)
        return bool(does.opens_after < startup.get("initialDelaySeconds", 0) + patience)
    live = container.liveness_probe
    if live is None:
        return True
    patience = live.period_seconds * (live.failure_threshold - 1)
    return does.opens_after < live.initial_delay_seconds + patience


def _is_answered(
    container: Container, asks: Mapping[str, Any], opened: tuple[int, ...], takes: int
) -> bool:
    how = asks.get("tcpSocket") or asks.get("httpGet") or asks.get("grpc") or {}
    port = how.get("port")
    if isinstance(port, str) and not port.isdecimal():
        numbers = [each.container_port for each in container.ports if each.name == port]
        if not numbers:
            return False
        port = numbers[0]
    in_time = bool(asks.get("tcpSocket")) or takes < asks.get("timeoutSeconds", 1)
    return in_time and (port is None or not opened or int(port) in opened)


def _volumes(spec: PodSpec) -> tuple[Any, ...]:
    return (spec.rest.get("volumes") or ()) if spec.rest else ()


def _may_have_a_volume(plane: ControlPlane, namespace: str, volume: Mapping[str, Any]) -> bool:
    """Not so for a claim without one, once users have deleted a StorageClass."""
    said = volume.get("persistentVolumeClaim")
    claim = said and plane.object("PersistentVolumeClaim", f"{namespace}/{said['claimName']}")
    return (
        not claim
        or claim.status.phase == "Bound"
        or all(
            plane.object(each.kind, key_of(each)) is not None
            for each in plane.config.objects
            if each.kind == "StorageClass"
        )
    )


def needs_of(spec: PodSpec) -> Iterator[tuple[str, str, str]]:
    """(kind, name, key or "") of the ConfigMaps and Secrets without which its pods do not start."""
    yield from needs_of_volumes(spec)
    yield from needs_of_environments(*spec.init_containers, *spec.containers)


def needs_of_volumes(spec: PodSpec) -> Iterator[tuple[str, str, str]]:
    """The same for the volumes that some container mounts."""
    both = (*spec.init_containers, *spec.containers)
    mounted = {mount.get("name") for each in both for mount in each.rest.get("volumeMounts") or ()}
    for volume in (each for each in _volumes(spec) if each.get("name") in mounted):
        for source in (volume, *((volume.get("projected") or {}).get("sources") or ())):
            for kind, field in (("ConfigMap", "configMap"), ("Secret", "secret")):
                said = source.get(field) or {}
                name = said.get("secretName") or said.get("name")
                if name and not said.get("optional") and name != GIVEN_BY_ALL:
                    yield kind, name, ""
                    yield from ((kind, name, each["key"]) for each in said.get("items") or ())


def needs_of_environments(*containers: Container) -> Iterator[tuple[str, str, str]]:
    """The same for the environment of these containers."""
    for container in containers:
        if not container.rest:
            continue
        for source in container.rest.get("envFrom") or ():
            for kind, field in (("ConfigMap", "configMapRef"), ("Secret", "secretRef")):
                said = source.get(field) or {}
                if said and not said.get("optional"):
                    yield kind, said["name"], ""
        for variable in container.rest.get("env") or ():
            source = variable.get("valueFrom") or {}
            for kind, field in (("ConfigMap", "configMapKeyRef"), ("Secret", "secretKeyRef")):
                said = source.get(field) or {}
                if said and not said.get("optional"):
                    yield kind, said["name"], said["key"]


def has_key(plane: ControlPlane, kind: str, namespace: str, name: str, key: str) -> bool:
    """Whether there is such an object, with this key unless that is ""."""
    found = plane.object(kind, f"{namespace}/{name}")
    if found is None:
        return False
    return not key or key in found.data or key in (found.rest.get("binaryData") or ())
