"""Checks for probes and Services that use a port which no container lists.

A container may listen on a port that it does not list. An unlisted number is therefore a warning,
and only if the container lists other ports. A named port must be listed.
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
"""A container's probes. If several fail, the first in this order determines the effect."""

OF_COMPONENTS = range(10_248, 10_260)
"""The ports on which Kubernetes components and its ingress controller serve probes unlisted."""


NOT_LISTED = "a probe asks a port that nobody lists"


def port_causes(manifests: Manifests) -> Iterator[Cause]:
    """Yield findings for probes and Services whose port no container lists."""
    for workload in with_pods(manifests):
        for container in _running(workload):
            probes_by_port: dict[Any, list[str]] = {}
            for name in PROBES:
                probes_by_port.setdefault(_port_asked(container, name)[1], []).append(name)
            for port, names in probes_by_port.items():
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
    """Return whether one of the workload's containers lists the port, by number or name."""
    return any(
        port in (p.container_port, p.name) for each in _running(workload) for p in each.ports
    )


_OF_ANOTHER_HOST = re.compile(r"(://|@)(?!localhost\b)[a-zA-Z][\w.-]*:\d+")
"""Matches the port in ``http://auth:80``, which belongs to another host."""


def _is_told_of(manifests: Manifests, workload: Workload, port: int) -> bool:
    """Return whether the port appears in a command line, environment or ConfigMap, and so is
    open.
    """
    pod = Pod(ObjectMeta(workload.name, workload.namespace), workload.spec)
    given = {each.name for each in configuration_of(pod)}
    settings = [
        each.rest.get(name) for each in _running(workload) for name in ("command", "args", "env")
    ]
    settings += [each.data for each in manifests.of_kind("ConfigMap") if about(each) in given]
    return re.search(rf"\b{port}\b", _OF_ANOTHER_HOST.sub("", repr(settings))) is not None


def as_listed(*some: Workload) -> dict[str, Any]:
    """Return configuration settings under which these pods listen only on their listed ports."""
    behaviours = {
        each.image: Behaviour(ports=_listed(workload) or (0,))
        for workload in some
        for each in _running(workload)
    }
    return {"behaviours": FrozenMap(behaviours)}


def _port_asked(container: Container, name: str) -> tuple[Probe, Any]:
    """Return the named probe and the pod's port that it targets, or None for no port."""
    read = container.readiness_probe if name == "readiness" else probe_named(container, name)
    probe = read or Probe()
    handler = (
        probe.rest.get("httpGet") or probe.rest.get("tcpSocket") or probe.rest.get("grpc") or {}
    )
    return probe, None if handler.get("host") else handler.get("port")


def _is_open(manifests: Manifests, workload: Workload, container: Container, port: Any) -> bool:
    """Return whether the port is presumably open.

    A name is resolved in this container only. A number may belong to any container of the pod.
    """
    if not isinstance(port, int):
        return port is None or any(port == each.name for each in container.ports)
    if not container.ports or lists(workload, port) or port in OF_COMPONENTS:
        return True
    return _is_told_of(manifests, workload, port)


def _probe(workload: Workload, container: Container, names: Sequence[str]) -> Cause:
    """Report these probes, which all target the same closed port."""
    is_name = isinstance(_port_asked(container, names[0])[1], str)
    name = "readiness" if is_name and "readiness" in names else names[0]
    probe, port = _port_asked(container, name)
    owner, opened = (workload.template_of,), as_listed(workload)
    patience = waiting(probe.initial_delay_seconds + probe.period_seconds * probe.failure_threshold)
    if name == "readiness" or (is_name and name == "startup"):
        effect = "it never gets ready"
        experiment = Experiment(what_is_asked_for_runs, owner, patience, "not ready", opened)
    elif is_name:
        effect = "the probe is never made, and a container that hangs stays"
        hanging = {"behaviours": FrozenMap({container.image: Behaviour(hangs_after=1)})}
        experiment = Experiment(a_container_that_hangs_is_restarted, owner, patience, "", hanging)
    else:
        effect = "it is killed again and again"
        experiment = Experiment(containers_keep_running, owner, patience * 4, "", opened)
    listed = [f"{each.container_port} {each.name}".strip() for each in container.ports]
    probes = f"{' and '.join(names)} probe{'s' * (len(names) > 1)}"
    return Cause(
        NOT_LISTED,
        (
            f"container {container.name} of {workload.title} has its {probes} on port "
            f"{port}, and lists {', '.join(listed) or 'none'}: "
            + (effect if is_name else f"if it opens no other, {effect}"),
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
    """Return an experiment in which clients call a Service port once these pods could be ready."""
    probes = [each.readiness_probe for workload in some for each in _running(workload)]
    delay = max((each.initial_delay_seconds for each in probes if each is not None), default=0)
    return Experiment(
        whoever_asks_is_answered,
        (service, *(each.template_of for each in some)),
        (*(waiting(delay) if delay else ()), asking(service, port)),
        settings=as_listed(*some),
    )
