"""Whether the pods of a workload can run at all: what excuses one that never gets ready."""

from __future__ import annotations

from typing import Any

from wavetank.invariants.kube.pods import has_ended
from wavetank.invariants.kube.scheduling import nodes_for
from wavetank.invariants.kube.wellness import stay_well
from wavetank.model.cluster.cluster import ControlPlane


def can_be_ready(plane: ControlPlane, workload: Any) -> bool:
    """Its containers stay well, and none of its pods waits for room or for a node that is gone."""
    if _is_tied_by_a_claim(plane, workload):
        return False
    if not stay_well(plane, workload.spec.template.spec, workload.metadata.namespace):
        return False
    for pod in plane.objects("Pod"):
        if pod.metadata.namespace != workload.metadata.namespace or has_ended(pod):
            continue
        if not pod.spec.node_name and not nodes_for(plane, pod):
            return False
        if pod.spec.node_name and plane.object("Node", pod.spec.node_name) is None:
            return False
    return True


def _is_tied_by_a_claim(plane: ControlPlane, workload: Any) -> bool:
    """Whether all its pods want one volume that is not for several nodes, or is gone."""
    if not any(machine.attaches for machine in plane.machines.values()):
        return False
    for volume in workload.spec.template.spec.rest.get("volumes") or ():
        name = (volume.get("persistentVolumeClaim") or {}).get("claimName")
        claim = plane.object("PersistentVolumeClaim", f"{workload.metadata.namespace}/{name}")
        modes = () if claim is None else claim.spec.rest.get("accessModes") or ()
        if name and not any(mode.endswith("Many") for mode in modes):
            return True
    return False
