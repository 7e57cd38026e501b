"""Why a HorizontalPodAutoscaler does not scale its workload."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import product
from typing import Any

from wavetank.manifests.inventory.workloads import kind_and_key_of, scale_target_of
from wavetank.model.api.meta import condition
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.controllers.autoscaling.metrics import resource_requests_by_pod
from wavetank.report.explanation.causes import Cause, CauseKind, display_name, object_cause


def autoscaler_of(plane: ControlPlane, workload: str) -> Any:
    """Return the autoscaler of a workload such as ``Deployment default/web``, or None."""
    for each in plane.stored_objects("HorizontalPodAutoscaler"):
        if scale_target_of(each) == workload:
            return each
    return None


def explain_inactive_autoscaler(plane: ControlPlane, workload: Any) -> Iterator[Cause]:
    """Yield the containers that keep the autoscaler from computing a utilization.

    An autoscaler is also inactive while the test has set no load, which is no fault of a manifest.
    """
    scaler = autoscaler_of(plane, kind_and_key_of(workload))
    active = scaler and condition(scaler.status.conditions, "ScalingActive")
    if active is None or active.status != "False":
        return
    title = display_name(kind_and_key_of(scaler))
    sources = (each.get("resource") or {} for each in scaler.spec.metrics)
    resources = [e["name"] for e in sources if (e.get("target") or {}).get("averageUtilization")]
    for pod, resource in product(plane.pods_of(workload)[:1], resources):
        if resource_requests_by_pod((pod,), resource, "") is not None:
            continue
        for index, container in enumerate(pod.spec.containers):
            if resource not in container.requests:
                text = f"{title} cannot scale: container {container.name} has no {resource} request"
                field = f"spec.template.spec.containers[{index}].resources"
                yield object_cause(
                    CauseKind.INACTIVE_AUTOSCALER,
                    plane,
                    workload,
                    text,
                    field,
                    advice=f"resources.requests.{resource} for every container",
                )


def explain_steady_autoscaler(plane: ControlPlane, workload: Any) -> Iterator[Cause]:
    """Yield the metrics and the limits from which an autoscaler gets the present replica count."""
    name = kind_and_key_of(workload)
    scaler = autoscaler_of(plane, name)
    active = scaler and condition(scaler.status.conditions, "ScalingActive")
    if active is None or active.status != "True":
        return
    sources = filter(None, (each.get("resource") for each in scaler.status.current_metrics))
    facts = [
        f"{each['name']} is at {each['current']['averageUtilization']}% of the requests"
        for each in sources
        if "averageUtilization" in each["current"]
    ]
    facts += (each.message for each in scaler.status.conditions if each.type == "AbleToScale")
    text = (
        f"{display_name(kind_and_key_of(scaler))} keeps that count, within its range of "
        f"{scaler.spec.min_replicas} to {scaler.spec.max_replicas}: {'; '.join(facts)}"
    )
    kind = CauseKind.STEADY_AUTOSCALER
    yield object_cause(kind, plane, scaler, text, "spec.metrics", workload=name)
