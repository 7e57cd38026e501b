"""Duration of container lifecycle hooks (postStart and preStop).

Models ``lifecycle`` (core/v1 ``types.go``) and ``pkg/kubelet/lifecycle``. A ``sleep`` action, or
the sleeps in an exec command, give the duration. For any other hook it comes from the container's
:class:`Behaviour`. Hooks never fail.
"""

from __future__ import annotations

import re

from wavetank.model.api.pod import Container
from wavetank.model.machines.behaviour import Behaviour

PRE_STOP, POST_START = "preStop", "postStart"

_SLEEP_COMMAND_RE = re.compile(r"\bsleep\s+[\"']?(\d{1,6}(?:\.\d+)?)([smh]?)\b")
_SECONDS_PER_UNIT = {"": 1, "s": 1, "m": 60, "h": 3600}
_SHELL_CONTROL_FLOW_RE = re.compile(r"\b(if|case|while|until|for)\b|\|\||(?<![&>])&(?![&>])")
"""Matches shell syntax with which a command may be skipped, repeated or run in the background."""


def hook_seconds(container: Container, hook: str, behaviour: Behaviour | None = None) -> int:
    """Return how many seconds the container's hook runs, or 0 if it has none."""
    handler = (container.rest.get("lifecycle") or {}).get(hook)
    if not handler:
        return 0
    if handler.get("sleep"):
        return int(handler["sleep"]["seconds"])
    command = " ".join(map(str, (handler.get("exec") or {}).get("command", ())))
    sleeps = _sleep_durations(command)
    if sleeps:
        return sleep_seconds(command) or sleeps[0]
    return (behaviour or Behaviour()).hook_takes


def sleep_seconds(command: str) -> int:
    """Return how long a command line certainly sleeps. A script with branches counts as 0."""
    return 0 if _SHELL_CONTROL_FLOW_RE.search(command) else sum(_sleep_durations(command))


def _sleep_durations(command: str) -> list[int]:
    return [
        int(float(number) * _SECONDS_PER_UNIT[unit])
        for number, unit in _SLEEP_COMMAND_RE.findall(command)
    ]
