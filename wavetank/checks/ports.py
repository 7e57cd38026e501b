"""Ports that nobody listens on: of probes, and of Services that name a port.

Rules of this file: a container may listen on a port that it does not list, so a number that is not
listed is a warning, and only where others are; a name has to be listed.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import Any

from wavetank.checks.causes import Cause, Weight, about
from wavetank.checks.experiment import Experiment, asking, waiting
from wavetank.checks.workloads import Workload, behind, with_pods
from wavetank.invariants.feasibility.problem import named
from wavetank.invariants.operations.purposes import (
    a_container_that_hangs_is_restarted,
    containers_keep_running,
    what_is_asked_for_runs,
    whoever_asks_is_answered,
)
from wavetank.manifests import Manifests
from wavetank.model.api.pod import Container, Probe
from wavetank.model.api.service import Service, ServicePort
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.kubelet.probes import probe_named
from wavetank.model.machines.behaviour import Behaviour

PROBES = ("readiness", "liveness", "startup")
"""Those of a container; the model may read them or only carry them."""


NOT_LISTED = "a probe asks a port that nobody lists"


def port_causes(manifests: Manifests) -> Iterator[Cause]:
    """Probes and Services that ask for a port which no container lists."""
    for workload in with_pods(manifests):
        for container in _running(workload):
            for name in PROBES:
                yield from _probe(workload, container, name)
    for service in manifests.of_kind("Service"):
        serving = behind(manifests, service)
        for port in service.spec.ports if serving else ():
            yield from _service(serving, service, port)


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


def _is_told_of(workload: Workload, port: int) -> bool:
    """Whether the number is in a command line or the environment: then it will be open."""
    said = [
        each.rest.get(name) for each in _running(workload) for name in ("command", "args", "env")
    ]
    return re.search(rf"\b{port}\b", repr(said)) is not None


def as_listed(*some: Workload, hangs_after: int | None = None) -> dict[str, Any]:
    """The settings of a world in which these pods open the ports that they list, and no other."""
    does = {
        each.image: Behaviour(ports=_listed(workload) or (0,), hangs_after=hangs_after)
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


def _probe(workload: Workload, container: Container, name: str) -> Iterator[Cause]:
    """A name is looked up in the container alone; a number may be that of any in the pod."""
    probe, port = _port_asked(container, name)
    is_name = isinstance(port, str)
    if port is None or any(port == each.name for each in container.ports):
        return
    if not is_name and (
        not container.ports or lists(workload, port) or _is_told_of(workload, port)
    ):
        return
    owner, opened = (workload.template_of,), as_listed(workload)
    patience = waiting(probe.initial_delay_seconds + probe.period_seconds * probe.failure_threshold)
    if name == "readiness" or (is_name and name == "startup"):
        fate = "it never gets ready"
        experiment = Experiment(what_is_asked_for_runs, owner, patience, "not ready", opened)
    elif is_name:
        fate = "the probe is never made, and a container that hangs stays"
        hanging = as_listed(workload, hangs_after=1)
        experiment = Experiment(a_container_that_hangs_is_restarted, owner, patience, "", hanging)
    else:
        fate = "it is killed again and again"
        experiment = Experiment(containers_keep_running, owner, patience * 4, "", opened)
    listed = [f"{each.container_port} {each.name}".strip() for each in container.ports]
    yield Cause(
        NOT_LISTED,
        (
            f"the {name} probe of container {container.name} of {workload.title} asks port "
            f"{port}, and the container lists {', '.join(listed) or 'none'}: "
            + (fate if is_name else f"if it opens no other, {fate}"),
        ),
        "list the port if the container listens on it, or let the probe ask another",
        Weight.WRONG if is_name else Weight.WARNING,
        about=about(workload.template_of),
        experiment=experiment,
    )


def _service(serving: Sequence[Workload], service: Service, port: ServicePort) -> Iterator[Cause]:
    meta, target = service.metadata, port.target_port or port.port
    if any(lists(workload, target) for workload in serving):
        return
    if isinstance(target, int):
        containers = [each for workload in serving for each in _running(workload)]
        probed = {_port_asked(each, name)[1] for each in containers for name in PROBES}
        is_open = target in probed or any(_is_told_of(each, target) for each in serving)
        if is_open or service.spec.cluster_ip == "None" or not all(c.ports for c in containers):
            return
    listed = ", ".join(map(str, _listed(*serving))) or "none"
    yield Cause(
        "a service names a port that nobody has",
        (
            f"{named('Service', meta.namespace, meta.name)} sends its requests to the port "
            f"{target!r}, which no container of {serving[0].title} lists; they list {listed}",
        ),
        "let targetPort be the name or the number of a container's port",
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
        (*(waiting(delay) if delay else ()), asking(service, port.port)),
        settings=as_listed(*some),
    )
