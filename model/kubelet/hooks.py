"""How long the hooks of a container take.

Models ``lifecycle`` (core/v1 ``types.go``) and ``pkg/kubelet/lifecycle``. Rules of this file: a
hook that sleeps says for how long, be it as ``sleep`` or in its command; of any other the
container's behaviour does. Hooks never fail.
"""

from __future__ import annotations

import re

from wavetank.model.api.pod import Container
from wavetank.model.machines.behaviour import Behaviour

PRE_STOP, POST_START = "preStop", "postStart"

_SLEEP = re.compile(r"\bsleep\s+(\d{1,6})s?\b")


def hook_seconds(container: Container, hook: str, behaviour: Behaviour | None = None) -> int:
    """For how many seconds the container's hook runs, 0 when it has none."""
    said = (container.rest.get("lifecycle") or {}).get(hook)
    if not said:
        return 0
    if said.get("sleep"):
        return int(said["sleep"]["seconds"])
    found = _SLEEP.search(" ".join(map(str, (said.get("exec") or {}).get("command", ()))))
    if found is not None:
        return int(found[1])
    return (behaviour or Behaviour()).hook_takes
