"""Simulator-only admission plugin: limits the number of pods that one workload may request.

Controllers run between requests, so a workload with a billion replicas would block all further
requests. Kubernetes has no such limit. A dry run creates no pods and is exempt.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.meta import key_of
from wavetank.model.apiserver.errors import forbidden
from wavetank.model.apiserver.requests import Response

MAX_PODS_PER_WORKLOAD = 2000
"""Maximum number of pods per workload."""


def check_workload_size(obj: Any, old: Any) -> Response | None:
    """Return a rejection if the workload grows beyond the limit. ``old`` is None on create."""
    wanted = _requested_pod_count(obj)
    if wanted <= max(MAX_PODS_PER_WORKLOAD, _requested_pod_count(old)):
        return None
    why = (
        f"it asks for {wanted} pods, and wavetank makes "
        f"at most {MAX_PODS_PER_WORKLOAD} of one workload"
    )
    return forbidden(obj.kind, key_of(obj), why)


def _requested_pod_count(obj: Any) -> int:
    spec = getattr(obj, "spec", None)
    spec = getattr(getattr(spec, "job_template", None), "spec", spec)
    counts = ("replicas", "min_replicas", "parallelism", "completions")
    return max(getattr(spec, name, None) or 0 for name in counts)
