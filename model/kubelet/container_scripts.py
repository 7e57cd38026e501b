"""The faults of a container's inline shell scripts that hold in every image.

The runtime sends SIGTERM to a container's first process only. As PID 1, a shell ignores a signal
for which it has no handler (pid_namespaces(7)). An exec probe has only the exit status of its
command (pkg/probe/exec). Under ``KubeConfig.precise_kubelet``, containers behave accordingly.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from wavetank.model.api.pod import Container, PodSpec
from wavetank.model.kubelet.hooks import PRE_STOP, read_hook
from wavetank.model.machines.shell_scripts import lost_exit_status, read_script, unsignalled_server


def arguments_of(container: Container) -> tuple[str, ...]:
    """Return the container's ``command`` and ``args``."""
    fields = container.rest
    return tuple(map(str, (*(fields.get("command") or ()), *(fields.get("args") or ()))))


def probe_command(probe: Mapping[str, Any]) -> tuple[str, ...]:
    """Return the arguments of an exec probe, or () for any other."""
    return tuple(map(str, (probe.get("exec") or {}).get("command") or ()))


def depends_on_sigterm(spec: PodSpec, container: Container) -> bool:
    """Return whether the container is a server with its own PID 1, and no hook may stop it."""
    is_shared = spec.rest.get("shareProcessNamespace") or spec.rest.get("hostPID")
    is_server = container.restart_policy == "Always" or (
        spec.restart_policy == "Always" and container not in spec.init_containers
    )
    return is_server and not is_shared and not read_hook(container, PRE_STOP).unread


def ignores_sigterm(spec: PodSpec, container: Container) -> bool:
    """Return whether the container's command is a shell that keeps SIGTERM from its server."""
    script = read_script(arguments_of(container)) if container.rest.get("command") else None
    if script is None or unsignalled_server(script)[1] != script.shells:
        return False
    return depends_on_sigterm(spec, container)


def ignores_failure(probe: Mapping[str, Any]) -> bool:
    """Return whether the probe is a script that succeeds although its check fails."""
    script = read_script(probe_command(probe)) if "exec" in probe else None
    return script is not None and lost_exit_status(script) is not None
