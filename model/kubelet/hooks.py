"""Duration of container lifecycle hooks (postStart and preStop).

Models ``lifecycle`` (core/v1 ``types.go``) and ``pkg/kubelet/lifecycle``. A ``sleep`` action, or a
sleep in an exec command, gives the duration. For any other hook it comes from the container's
:class:`Behaviour`. Hooks never fail.
"""

from __future__ import annotations

import re

from wavetank.model.api.pod import Container
from wavetank.model.machines.behaviour import Behaviour

PRE_STOP, POST_START = "preStop", "postStart"

_SLEEP = re.compile(r"\bsleep\s+(\d{1,6})s?\b")


def hook_seconds(container: Container, hook: str, behaviour: Behaviour | None = None) -> int:
    """Return how many seconds the container's hook runs, or 0 if it has none."""
    handler = (container.rest.get("lifecycle") or {}).get(hook)
    if not handler:
        return 0
    if handler.get("sleep"):
        return int(handler["sleep"]["seconds"])
    sleep = _SLEEP.search(" ".join(map(str, (handler.get("exec") or {}).get("command", ()))))
    if sleep is not None:
        return int(sleep[1])
    return (behaviour or Behaviour()).hook_takes
