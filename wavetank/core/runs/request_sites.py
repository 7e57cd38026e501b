"""Names the place in a component's code that sends a request, so that faults can aim at each."""

from __future__ import annotations

from typing import Any

from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.controller_registry import KUBELET_PREFIX
from wavetank.model.cluster.process_actions import PROGRAMS_WITH_REQUEST, Send
from wavetank.model.stored_names import stored_name


def request_site_of(plane: ControlPlane, send: Send) -> str:
    """Return the site of the request that ``send`` would handle: ``PROCESS:VERB:KIND``."""
    number = PROGRAMS_WITH_REQUEST.number(plane, send)
    assert number is not None
    request: Any = plane.processes[send.process].running[number].request
    kind = getattr(request, "kind", None) or getattr(getattr(request, "obj", None), "kind", "Pod")
    actor = "kubelet" if send.process.startswith(KUBELET_PREFIX) else send.process
    return f"{actor}:{stored_name(type(request))}:{kind}"
