"""Add-ons that restart pods when their ConfigMap or Secret changes."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from wavetank.model.api.go_regexp import matches_whole

_RELOADER = "reloader.stakater.com"
_WAVE_SWITCH = "wave.pusher.com/update-on-config-change"


def restarter_of(kind: str, name: str, source: Any, readers: Iterable[Any]) -> str:
    """Return the add-on that the annotations of a pod or its workloads ask for a restart, or "".

    ``source`` is the changed object of this kind and name, or None if it is gone.
    """
    marks = {} if source is None else source.metadata.annotations
    typed = f"{kind.lower()}.{_RELOADER}"
    exclusion = f"{kind.lower()}s.exclude.{_RELOADER}"
    switches = [f"{_RELOADER}/auto", f"{typed}/auto"]
    switches += [f"{_RELOADER}/search"] if marks.get(f"{_RELOADER}/match") == "true" else []
    for each in readers:
        annotations = each.metadata.annotations
        patterns, excluded = (
            [part.strip() for part in annotations.get(f"{prefix}/reload", "").split(",")]
            for prefix in (typed, exclusion)
        )
        is_asked = "true" in map(annotations.get, switches)
        is_asked |= any(matches_whole(pattern, name) for pattern in patterns if pattern)
        if is_asked and name not in excluded and marks.get(f"{_RELOADER}/ignore") != "true":
            return "Reloader"
        if each.kind != "Pod" and annotations.get(_WAVE_SWITCH) == "true":
            return "Wave"
    return ""
