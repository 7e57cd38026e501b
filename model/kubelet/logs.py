"""What a container has printed, and which of its runs a request for its log gets.

Models ``validateContainerLogStatus`` (pkg/kubelet/kubelet_pods.go). A log is not stored. It follows
from the container's ``Behaviour``, its start and its exit.
"""

from __future__ import annotations

from collections.abc import Mapping

from wavetank.model.api.container_status import ContainerStatus, Terminated
from wavetank.model.api.pod import Pod, is_terminal
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.kubelet.declarations import declared_fields
from wavetank.model.kubelet.starting import container_named
from wavetank.model.kubelet.status import generate_api_pod_status
from wavetank.model.machines.behaviour import Behaviour
from wavetank.model.machines.container import ContainerRun, declared_exit_code
from wavetank.model.machines.container_timeline import OOM_KILLED
from wavetank.model.machines.environment import container_environment, expand_references
from wavetank.model.machines.machine import Machine
from wavetank.model.machines.shell_words import UNKNOWN
from wavetank.model.values import frozen

_WAITING_TEXTS = {
    "ErrImagePull": "image can't be pulled",
    "ImagePullBackOff": "trying and failing to pull image",
}


@frozen
class LoggedRun:
    """One run of the container ``name``, after that many ``restarts``.

    ``started_at`` is on its node's clock. ``exit`` is None while it runs.
    """

    name: str
    restarts: int
    started_at: int
    exit: Terminated | None = None


def container_on(machine: Machine, pod: Pod, name: str) -> ContainerRun | None:
    """Return a container of the pod, unless the machine has removed it."""
    sandbox = machine.pods.get(pod.metadata.uid)
    containers = () if sandbox is None else sandbox.containers
    return next((each for each in containers if each.name == name), None)


def _status_at_kubelet(machine: Machine, pod: Pod, name: str) -> ContainerStatus | None:
    status = pod.status
    if not is_terminal(pod) and container_on(machine, pod, name) is not None:
        status = generate_api_pod_status(pod, machine.pods[pod.metadata.uid])
    statuses = (*status.container_statuses, *status.init_container_statuses)
    return next((each for each in statuses if each.name == name), None)


def find_logged_run(machine: Machine, pod: Pod, name: str, *, previous: bool) -> LoggedRun | str:
    """Return the run whose log the kubelet serves, or else the message of its error."""
    subject = f'container "{name}" in pod "{pod.metadata.name}"'
    status = _status_at_kubelet(machine, pod, name)
    if status is None:
        return f"{subject} is not available"
    state = status.state
    if state.running is not None and not previous:
        return LoggedRun(name, status.restart_count, state.running.started_at or 0)
    if state.terminated is not None and not previous:
        if state.terminated.started_at is None:
            return f"{subject} is terminated"
        return LoggedRun(name, status.restart_count, state.terminated.started_at, state.terminated)
    if (last := status.last_state.terminated) is not None:
        run = container_on(machine, pod, name)
        has_restarted = run is not None and run.state == "running"
        started_at = last.started_at
        if run is not None:
            started_at = run.started_before if has_restarted else run.started_at
        if started_at is None:
            started_at = last.finished_at or 0
        return LoggedRun(name, status.restart_count - has_restarted, started_at, last)
    if previous:
        return f"previous terminated {subject} not found"
    if state.waiting is None:
        return f"{subject} is waiting to start - no logs yet"
    reason = state.waiting.reason
    return f"{subject} is waiting to start: {_WAITING_TEXTS.get(reason, reason)}"


def log_lines(
    behaviours: Mapping[str, Behaviour], pod: Pod, run: LoggedRun
) -> list[tuple[int, str]]:
    """Return a run's lines with their times. If it has not exited, some may lie in the future."""
    container = container_named(pod, run.name)
    declared = declared_fields(behaviours, pod, container)
    timed = declared.get("logs")
    last = declared.get("logs_at_exit", ())
    if timed is None:
        timed = () if last else ((0, f"container {run.name} of pod $(HOSTNAME) has started"),)
    lines = [(run.started_at + seconds, text) for seconds, text in timed]
    if run.exit is not None:
        end = run.exit.finished_at or run.started_at
        lines = [(at, text) for at, text in lines if at <= end]
        own_code = declared.get("exit_code", declared_exit_code(pod, run.restarts))
        if run.exit.exit_code == own_code and run.exit.reason != OOM_KILLED:
            lines += [(end, text) for text in last]
    environment = container_environment(container, FrozenMap())
    known = {name: value for name, value in environment.items() if UNKNOWN not in value}
    variables = {"HOSTNAME": pod.metadata.name} | known
    return [
        (at, line) for at, text in lines for line in expand_references(text, variables).split("\n")
    ]
