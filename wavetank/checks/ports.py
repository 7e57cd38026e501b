"""Ports that nobody listens on: of probes, and of Services that name a port.

Rules of this file: a container may listen on a port that it does not list, so a number that is not
listed is a warning, and only where others are; a name has to be listed.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import Any

from wavetank.checks.causes import Cause, Weight
from wavetank.checks.experiment import Experiment, asking, waiting
from wavetank.invariants.feasibility.problem import format_object_name
from wavetank.invariants.operations.object_intent import (
    a_container_that_hangs_is_restarted,
    containers_keep_running,
    what_is_asked_for_runs,
    whoever_asks_is_answered,
)
from wavetank.inventory.placeholders import configuration_of
from wavetank.inventory.workloads import Workload, about, behind, with_pods
from wavetank.manifests import Manifests
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import Container, Pod, Probe
from wavetank.model.api.service import Service, ServicePort
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.kubelet.probes import probe_named
from wavetank.model.machines.behaviour import Behaviour

PROBES = ("startup", "liveness", "readiness")
"""Those of a container; where several fail, the first decides what becomes of it."""

OF_COMPONENTS = range(10_248, 10_260)
"""Where components of Kubernetes, its ingress controller too, answer probes without listing it."""


NOT_LISTED = "a probe asks a port that nobody lists"


def port_causes(manifests: Manifests) -> Iterator[Cause]:
    """Probes and Services that ask for a port which no container lists."""
    for workload in with_pods(manifests):
        for container in _running(workload):
            asked: dict[Any, list[str]] = {}
            for name in PROBES:
                asked.setdefault(_port_asked(container, name)[1], []).append(name)
            for port, names in asked.items():
                if not _is_open(manifests, workload, container, port):
                    yield _probe(workload, container, names)
    for service in manifests.of_kind("Service"):
        serving = behind(manifests, service)
        for port in service.spec.ports if serving else ():
            yield from _service(manifests, serving, service, port)


def _running(workload: Workload) -> tuple[Container, ...]:
    sidecars = (each for each in workload.spec.init_containers if each.restart_policy == "Always")
    return (*sidecars, *workload.spec.containers)


def _listed(*some: Workload) -> tuple[int, ...]:
    containers = (each for workload in some for each in _running(workload))
    return tuple(sorted({port.container_port for each in containers for port in each.ports}))


def lists(workload: Workload, port: Any) -> bool:
    """Whether one of its containers lists the port, by number or by name."""
    return any(
        port in (p.container_port, p.name) for each in _running(workload) for p in each.ports
    )


_OF_ANOTHER_HOST = re.compile(r"(://|@)(?!localhost\b)[a-zA-Z][\w.-]*:\d+")
"""The port in ``http://auth:80``, which says nothing of those that are opened here."""


def _is_told_of(manifests: Manifests, workload: Workload, port: int) -> bool:
    """Whether the number is in a command line, the environment or a ConfigMap: it will be open."""
    pod = Pod(ObjectMeta(workload.name, workload.namespace), workload.spec)
    given = {each.name for each in configuration_of(pod)}
    said = [
        each.rest.get(name) for each in _running(workload) for name in ("command", "args", "env")
    ]
    said += [each.data for each in manifests.of_kind("ConfigMap") if about(each) in given]
    return re.search(rf"\b{port}\b", _OF_ANOTHER_HOST.sub("", repr(said))) is not None


def as_listed(*some: Workload) -> dict[str, Any]:
    """The settings of a world in which these pods open the ports that they list, and no other."""
    does = {
        each.image: Behaviour(ports=_listed(workload) or (0,))
        for workload in some
        for each in _running(workload)
    }
    return {"behaviours": FrozenMap(does)}


def _port_asked(container: Container, name: str) -> tuple[Probe, Any]:
    """The probe of this name and the port of the pod that it asks, None for none."""
    read = container.readiness_probe if name == "readiness" else probe_named(container, name)
    probe = read or Probe()
    asks = probe.rest.get("httpGet") or probe.rest.get("tcpSocket") or probe.rest.get("grpc") or {}
    return probe, None if asks.get("host") else asks.get("port")


def _is_open(manifests: Manifests, workload: Workload, container: Container, port: Any) -> bool:
    """A name is looked up in the container alone; a number may be that of any in the pod."""
    if not isinstance(port, int):
        return port is None or any(port == each.name for each in container.ports)
    if not container.ports or lists(workload, port) or port in OF_COMPONENTS:
        return True
    return _is_told_of(manifests, workload, port)


def _probe(workload: Workload, container: Container, names: Sequence[str]) -> Cause:
    """These probes all ask one port that is closed."""
    is_name = isinstance(_port_asked(container, names[0])[1], str)
    name = "readiness" if is_name and "readiness" in names else names[0]
    probe, port = _port_asked(container, name)
    owner, opened = (workload.template_of,), as_listed(workload)
    patience = waiting(probe.initial_delay_seconds + probe.period_seconds * probe.failure_threshold)
    if name == "readiness" or (is_name and name == "startup"):
        fate = "it never gets ready"
        experiment = Experiment(what_is_asked_for_runs, owner, patience, "not ready", opened)
    elif is_name:
        fate = "the probe is never made, and a container that hangs stays"
        hanging = {"behaviours": FrozenMap({container.image: Behaviour(hangs_after=1)})}
        experiment = Experiment(a_container_that_hangs_is_restarted, owner, patience, "", hanging)
    else:
        fate = "it is killed again and again"
        experiment = Experiment(containers_keep_running, owner, patience * 4, "", opened)
    listed = [f"{each.container_port} {each.name}".strip() for each in container.ports]
    probes = f"{' and '.join(names)} probe{'s' * (len(names) > 1)}"
    return Cause(
        NOT_LISTED,
        (
            f"container {container.name} of {workload.title} has its {probes} on port "
            f"{port}, and lists {', '.join(listed) or 'none'}: "
            + (fate if is_name else f"if it opens no other, {fate}"),
        ),
        "list the port if the container listens on it, or let the probe ask another",
        Weight.WRONG if is_name else Weight.WARNING,
        about=about(workload.template_of),
        blames=tuple(f"{each}Probe" for each in names),
        experiment=experiment,
    )


def _service(
    manifests: Manifests, serving: Sequence[Workload], service: Service, port: ServicePort
) -> Iterator[Cause]:
    meta, target = service.metadata, port.target_port or port.port
    ports = [each for workload in serving for c in _running(workload) for each in c.ports]
    if any(
        p.container_port == target or (p.name, p.protocol) == (target, port.protocol) for p in ports
    ):
        return
    if isinstance(target, int):
        containers = [each for workload in serving for each in _running(workload)]
        probed = {_port_asked(each, name)[1] for each in containers for name in PROBES}
        is_open = target in probed or any(_is_told_of(manifests, each, target) for each in serving)
        if is_open or service.spec.cluster_ip == "None" or not all(c.ports for c in containers):
            return
    listed = ", ".join(sorted({f"{p.container_port}/{p.protocol} {p.name}".strip() for p in ports}))
    yield Cause(
        "a service names a port that nobody has",
        (
            f"{format_object_name('Service', meta.namespace, meta.name)} "
            "sends its requests to the port "
            f"{target!r} ({port.protocol}), which no container of {serving[0].title} lists; "
            f"they list {listed or 'none'}",
        ),
        "let targetPort be the name or the number of a container's port of that protocol",
        Weight.WARNING if isinstance(target, int) else Weight.WRONG,
        about=about(service),
        experiment=asked_at(service, port, serving[0]),
    )


def asked_at(service: Service, port: ServicePort, *some: Workload) -> Experiment:
    """Clients ask a port of the Service, once these pods have had the time to get ready."""
    probes = [each.readiness_probe for workload in some for each in _running(workload)]
    delay = max((each.initial_delay_seconds for each in probes if each is not None), default=0)
    return Experiment(
        whoever_asks_is_answered,
        (service, *(each.template_of for each in some)),
        (*(waiting(delay) if delay else ()), asking(service, port)),
        settings=as_listed(*some),
    )
