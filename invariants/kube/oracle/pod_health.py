"""Prediction of whether a workload's pods can become ready and stay ready.

Liveness invariants use it to exempt workloads that cannot converge. It follows the Kubernetes
documentation on probes and the container behaviours in the configuration. When in doubt, it
predicts that the pods are unhealthy.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from wavetank.invariants.kube.oracle.admission import is_admissible
from wavetank.invariants.kube.oracle.config_references import (
    has_env_sources,
    has_volume_sources,
    volumes_of,
)
from wavetank.invariants.kube.oracle.container_times import (
    declared_fields,
    durations_of,
    pod_like,
    possible_behaviours,
    probe_delay,
)
from wavetank.invariants.kube.oracle.convergence import outlasts_recovery
from wavetank.invariants.kube.oracle.names import ATTACH_CONTROLLER, BINDER_CONTROLLER
from wavetank.invariants.kube.oracle.pods import is_terminal
from wavetank.invariants.kube.oracle.probes import handler_port
from wavetank.invariants.kube.oracle.scheduling import feasible_nodes
from wavetank.invariants.kube.oracle.state import runs_controllers
from wavetank.invariants.kube.oracle.volumes import has_volume_binder
from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Container, PodSpec
from wavetank.model.api.untyped_fields import nested_object
from wavetank.model.cluster.behaviour_change import SetBehaviour
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.evolve import evolve
from wavetank.model.machines.behaviour import Behaviour, Durations


def can_be_ready(plane: ControlPlane, workload: Any) -> bool:
    """Return whether the workload's pods stay healthy and all can get a node.

    This is false while any pod in its namespace is unschedulable, bound to a deleted node, or kept
    unready as it was in a dump.
    """
    if _shares_single_node_claim(plane, workload):
        return False
    if not stays_healthy(plane, workload.spec.template.spec, workload.metadata.namespace, workload):
        return False
    for pod in plane.objects("Pod"):
        if pod.metadata.namespace != workload.metadata.namespace or is_terminal(pod):
            continue
        if not pod.spec.node_name and not feasible_nodes(plane, pod):
            return False
        if pod.spec.node_name and plane.object("Node", pod.spec.node_name) is None:
            return False
        if plane.config.adopts_running and required_readiness_gates(pod.spec, plane.config.granted):
            return False
    return True


def _shares_single_node_claim(plane: ControlPlane, workload: Any) -> bool:
    """Return whether all of the workload's pods use one claim that is single-node or missing."""
    if not any(machine.attaches for machine in plane.machines.values()):
        return False
    for volume in workload.spec.template.spec.rest.get("volumes") or ():
        name = (volume.get("persistentVolumeClaim") or {}).get("claimName")
        claim = plane.object("PersistentVolumeClaim", f"{workload.metadata.namespace}/{name}")
        modes = () if claim is None else claim.spec.rest.get("accessModes") or ()
        if name and not any(mode.endswith("Many") for mode in modes):
            return True
    return False


def stays_healthy(plane: ControlPlane, spec: PodSpec, namespace: str, obj: Any = None) -> bool:
    """Return whether pods with this spec become ready and stay ready in the absence of faults.

    This is true of any pod that has no dependencies and whose images have no configured behaviour.
    ``obj`` is the pod or workload that has the spec. Without it, any workload's durations count.
    """
    config = plane.config
    if not is_admissible(plane, spec, namespace) or required_readiness_gates(spec, config.granted):
        return False
    sidecars = (each for each in spec.init_containers if each.restart_policy == "Always")
    if any(each.image in config.bad_images for each in (*spec.containers, *sidecars)):
        return False
    containers = (*spec.init_containers, *spec.containers)
    if any(outlasts_recovery(probe_delay(each)) for each in containers):
        return False
    is_scripted = config.behaviours and any(
        declared_fields(config, pod_like(spec, obj), each) is not None for each in containers
    )
    named_operations = (*(config.user_operations or ()), *config.extra_operations)
    if is_scripted and SetBehaviour.kind() in named_operations:
        return False
    if config.simulates_cascades and _may_fail_probes_for_others(plane, namespace, containers):
        return False
    if config.scripts_containers and not _passes_probes(config, spec, obj):
        return False
    return can_create_containers(plane, spec, namespace)


def _may_fail_probes_for_others(
    plane: ControlPlane, namespace: str, containers: Sequence[Container]
) -> bool:
    """Return whether a pod with such images has been overloaded, or has lacked a Service.

    A restart clears the record of both, so it counts too.
    """
    images = {each.image for each in containers}
    return any(
        sandbox.cpu_shortage
        or any(e.unmet_needs or e.answered_in or e.restarts for e in sandbox.containers)
        for pod in plane.objects("Pod", namespace)
        if not images.isdisjoint(each.image for each in pod.spec.containers)
        if (machine := plane.machines.get(pod.spec.node_name)) is not None
        if (sandbox := machine.pods.get(pod.metadata.uid)) is not None
    )


def can_create_containers(plane: ControlPlane, spec: PodSpec, namespace: str) -> bool:
    """Return whether the kubelet can create the containers of a pod with this spec.

    Its images, volumes, ConfigMaps and Secrets must be available, and it must satisfy runAsNonRoot.
    """
    containers = (*spec.init_containers, *spec.containers)
    missing = plane.config.missing_images
    if any(violates_run_as_non_root(spec, each) or each.image in missing for each in containers):
        return False
    if not all(_can_get_volume(plane, namespace, volume) for volume in volumes_of(spec)):
        return False
    return has_volume_sources(plane, namespace, spec) and has_env_sources(
        plane, namespace, *containers
    )


def violates_run_as_non_root(spec: PodSpec, container: Container) -> bool:
    """Return whether the container has runAsUser 0 although runAsNonRoot is set."""
    context = {
        **nested_object(spec.rest, "securityContext"),
        **nested_object(container.rest, "securityContext"),
    }
    return bool(context.get("runAsNonRoot")) and context.get("runAsUser") == 0


def required_readiness_gates(spec: PodSpec, granted: tuple[str, ...]) -> set[str]:
    """Return the readiness gates that must become True before such a pod is ready.

    ``granted`` lists what the configuration assumes to be satisfied, such as "ReadinessGate NAME".
    """
    gates = (each["conditionType"] for each in spec.rest.get("readinessGates") or ())
    return {each for each in gates if f"ReadinessGate {each}" not in granted}


def _passes_probes(config: KubeConfig, spec: PodSpec, obj: Any) -> bool:
    """Return whether each container that has a behaviour or durations stays healthy with them."""
    durations = durations_of(config, obj)
    return all(
        _container_stays_healthy(container, behaviour)
        for container in (*spec.init_containers, *spec.containers)
        for behaviour in possible_behaviours(
            config, pod_like(spec, obj), container, _shortest_fits(durations, container)
        )
    )


def _shortest_fits(durations: tuple[Durations, ...], container: Container) -> tuple[Durations, ...]:
    """Return the durations, with each start-up that is fitted to the probes at its shortest."""
    return tuple(
        evolve(each, startup=min(each.startup, each.known_startups.get(container.name, 1)))
        if each.fits_probes
        else each
        for each in durations
    )


def _container_stays_healthy(container: Container, behaviour: Behaviour) -> bool:
    """Return whether a behaviour lets the container pass its probes within the recovery phase.

    It must open its ports before its startup probe, or else its liveness probe, restarts it. A
    container that hangs, exits, leaks, binds ports or has a set memory use counts as unhealthy.
    """
    if (
        outlasts_recovery(behaviour.responds_after)
        or behaviour.hangs_after is not None
        or behaviour.closes_after is not None
        or behaviour.ends_after is not None
        or bool(behaviour.binds)
        or behaviour.leaks
        or behaviour.memory
    ):
        return False
    startup = container.rest.get("startupProbe")
    for probe in (container.readiness_probe, container.liveness_probe):
        handler: Any = {} if probe is None else probe.rest
        if not _probe_succeeds(container, handler, behaviour.ports, behaviour.answers_in):
            return False
    if startup is not None:
        if not _probe_succeeds(container, startup, behaviour.ports, behaviour.answers_in):
            return False
        retry_seconds = startup.get("periodSeconds", 10) * (startup.get("failureThreshold", 3) - 1)
        return bool(
            behaviour.responds_after < startup.get("initialDelaySeconds", 0) + retry_seconds
        )
    liveness = container.liveness_probe
    if liveness is None:
        return True
    retry_seconds = liveness.period_seconds * (liveness.failure_threshold - 1)
    return behaviour.responds_after < liveness.initial_delay_seconds + retry_seconds


def _probe_succeeds(
    container: Container,
    probe: Mapping[str, Any],
    open_ports: tuple[int, ...],
    response_seconds: int,
) -> bool:
    port = handler_port(probe, container)
    if port == 0:
        return False
    in_time = bool(probe.get("tcpSocket")) or response_seconds < probe.get("timeoutSeconds", 1)
    return in_time and (port is None or not open_ports or port in open_ports)


_runs_volume_controllers = runs_controllers(BINDER_CONTROLLER, ATTACH_CONTROLLER)


def _can_get_volume(plane: ControlPlane, namespace: str, volume: Mapping[str, Any]) -> bool:
    """Return whether a pod can expect to get this volume.

    That is false for an unbound claim once a user has deleted any StorageClass, and for any claim
    if a controller that binds or attaches volumes is not running.
    """
    source = volume.get("persistentVolumeClaim")
    if source and has_volume_binder(plane) and not _runs_volume_controllers(plane):
        return False
    claim = source and plane.object("PersistentVolumeClaim", f"{namespace}/{source['claimName']}")
    return (
        not claim
        or claim.status.phase == "Bound"
        or all(
            plane.stored_object(each.kind, key_of(each)) is not None
            for each in plane.config.objects
            if each.kind == "StorageClass"
        )
    )
