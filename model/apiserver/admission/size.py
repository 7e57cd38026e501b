"""The model's own plugin: no client asks for more pods than the model can make.

Rules of this file: controllers work between two requests, so with a billion replicas no further
one would ever be answered. Kubernetes has no such bound; a dry run, which makes nothing, passes.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.meta import key_of
from wavetank.model.apiserver.errors import forbidden
from wavetank.model.apiserver.requests import Response

MOST_PODS = 2000
"""Of one workload."""


def too_large(obj: Any, old: Any) -> Response | None:
    """The refusal of a workload that grows beyond the bound; ``old``: None for a new one."""
    wanted = _pods(obj)
    if wanted <= max(MOST_PODS, _pods(old)):
        return None
    why = f"it asks for {wanted} pods, and wavetank makes at most {MOST_PODS} of one workload"
    return forbidden(obj.kind, key_of(obj), why)


def _pods(obj: Any) -> int:
    spec = getattr(obj, "spec", None)
    spec = getattr(getattr(spec, "job_template", None), "spec", spec)
    counts = ("replicas", "min_replicas", "parallelism", "completions")
    return max(getattr(spec, name, None) or 0 for name in counts)
