"""The delay with which a change to a pod or Service reaches EndpointSlices and their readers."""

from __future__ import annotations

from wavetank.invariants.kube.oracle.names import ENDPOINT_SLICE_CONTROLLER
from wavetank.invariants.kube.oracle.public_facts import has_received_all_events
from wavetank.model.api.service import EndpointSlice
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.semantic_types import ProcessName


def _is_catching_up(plane: ControlPlane, name: ProcessName) -> bool:
    process = plane.processes.get(name)
    if process is None or not process.up or process.candidacy is not None:
        return True
    has_work = process.queue or process.running or process.later
    return bool(has_work) or not has_received_all_events(plane, name)


def slices_may_lag(plane: ControlPlane, service: str | None = None) -> bool:
    """Return whether the EndpointSlice controller is down, behind its watches or has work left.

    It also lags while it waits for a relabelled slice of this Service, or of any (anomaly J20).
    """
    name = ProcessName(ENDPOINT_SLICE_CONTROLLER)
    return _is_catching_up(plane, name) or any(
        service in (None, key) for key, _ in plane.processes[name].memory or ()
    )


def routing_may_lag(plane: ControlPlane) -> bool:
    """Return whether the EndpointSlice controller or any reader of its slices is behind."""
    readers = plane.informers.get(EndpointSlice.kind, ())
    return slices_may_lag(plane) or any(_is_catching_up(plane, name) for name in readers)
