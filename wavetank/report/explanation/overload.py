"""Why a pod is overloaded, and which of its probes lack a Service."""

from __future__ import annotations

from attrs import evolve

from wavetank.model.api.pod import Pod, Probe
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.load import server_of
from wavetank.model.machines.container import ContainerRun
from wavetank.model.machines.container_timeline import unmet_needs_at
from wavetank.model.machines.machine import CpuShortage
from wavetank.model.semantic_types import Moment, ObjectKey
from wavetank.report.explanation.causes import MORE_NODES, Cause, CauseKind, pod_cause


def overload_cause(plane: ControlPlane, pod: Pod, shortage: CpuShortage) -> Cause:
    """Return the cause for a pod that has this shortage."""
    field = "requests" if shortage.is_node_bound else "limits"
    path = f"spec.containers[{pod.spec.containers.index(server_of(pod))}].resources.{field}.cpu"
    cause = pod_cause(CauseKind.OVERLOADED, plane, pod, f"was overloaded: it {shortage}", path)
    advice = MORE_NODES if shortage.is_node_bound else ""
    return evolve(cause, shortage=shortage, advice=advice)


def last_probe_window(probe: Probe, now: Moment) -> range:
    """Return the seconds, latest first, in which a failure keeps a probe from passing by now."""
    timeout = probe.rest.get("timeoutSeconds") or 1
    return range(now, now - probe.period_seconds * probe.success_threshold - timeout - 1, -1)


def service_lacked(run: ContainerRun, name: str, seconds: range) -> ObjectKey:
    """Return the Service for want of which this probe failed in one of the seconds, or ""."""
    return next(filter(None, (unmet_needs_at(run, at).get(name) for at in seconds)), "")


def slowest_response(run: ContainerRun, seconds: range) -> int:
    """Return the longest response time of a scripted container in these seconds."""
    earlier = (each for until, each in run.answered_in if until > seconds[-1])
    return max((run.behaviour.answers_in if run.behaviour else 0, *earlier))
