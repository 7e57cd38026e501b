"""The subresource ``pods/log``: the API server's checks, and the stream from the kubelet.

Models ``LogREST`` and ``LogLocation`` (pkg/registry/core/pod), ``ValidatePodLogOptions``
(pkg/apis/core/validation) and ``ReadLogs`` (cri-client/pkg/logs). Reading a log changes no state.
"""

from __future__ import annotations

from collections.abc import Mapping

from wavetank.model.api.causes import FORBIDDEN, INVALID, Cause
from wavetank.model.api.container_status import Terminated
from wavetank.model.api.meta import key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.api.times import format_time, parse_time
from wavetank.model.apiserver.options import bool_query_param, int_query_param
from wavetank.model.apiserver.rendering import HttpError, failure_response
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.delivery import is_powered_off
from wavetank.model.evolve import evolve
from wavetank.model.kubelet.kubelet import kubelet_process_name
from wavetank.model.kubelet.logs import LoggedRun, container_on, find_logged_run, log_lines
from wavetank.model.machines.container_timeline import SIGKILL_EXIT_CODE
from wavetank.model.values import frozen

KUBELET_PORT = 10250

SILENT_KUBELET_SECONDS = 45
"""The time in which the API server's HTTP/2 health check closes the connection to a silent kubelet
(``readIdleTimeoutSeconds`` and ``pingTimeoutSeconds`` in apimachinery/pkg/util/net/http.go).
"""


@frozen
class LogOptions:
    """The parameters of a request, as in ``PodLogOptions``.

    They are ``container``, ``follow``, ``previous``, ``timestamps``, ``tail_lines``,
    ``limit_bytes``, ``since_seconds`` and ``since_time``.
    """

    container: str
    follow: bool
    previous: bool
    timestamps: bool
    tail_lines: int | None
    limit_bytes: int | None
    since_seconds: int | None
    since_time: int | None


def parse_log_options(query: Mapping[str, str], name: str) -> LogOptions:
    """Return the options of a request for the pod ``name``. Raises ``HttpError``."""
    since_time = None
    if text := query.get("sinceTime"):
        since_time = parse_time(text)
        if since_time is None:
            message = f'parsing time "{text[:40]}" as "2006-01-02T15:04:05Z07:00": cannot parse it'
            raise HttpError(failure_response(400, message))
    try:
        options = LogOptions(
            container=query.get("container", ""),
            follow=bool_query_param(query, "follow"),
            previous=bool_query_param(query, "previous"),
            timestamps=bool_query_param(query, "timestamps"),
            tail_lines=int_query_param(query, "tailLines"),
            limit_bytes=int_query_param(query, "limitBytes"),
            since_seconds=int_query_param(query, "sinceSeconds"),
            since_time=since_time,
        )
    except ValueError as error:
        raise HttpError(failure_response(400, str(error))) from None
    causes = _invalid_options(options)
    if "stream" in query:  # its feature gate is off by default
        causes.append(Cause("stream", FORBIDDEN, "Forbidden: may not be specified"))
    if causes:
        texts = [f"{each.field}: {each.message}" for each in causes]
        listed = f"[{', '.join(texts)}]" if texts[1:] else texts[0]
        message = f'PodLogOptions "{name}" is invalid: {listed}'
        details = {"name": name, "kind": "PodLogOptions"}
        raise HttpError(failure_response(422, message, "Invalid", details, causes))
    return options


def _invalid_options(options: LogOptions) -> list[Cause]:
    def invalid(field: str, value: int, bound: str) -> Cause:
        return Cause(field, INVALID, f"Invalid value: {value}: must be {bound}")

    causes = []
    if options.tail_lines is not None and options.tail_lines < 0:
        causes.append(invalid("tailLines", options.tail_lines, "greater than or equal to 0"))
    if options.limit_bytes is not None and options.limit_bytes < 1:
        causes.append(invalid("limitBytes", options.limit_bytes, "greater than 0"))
    if options.since_seconds is not None and options.since_time is not None:
        message = "Forbidden: at most one of `sinceTime` or `sinceSeconds` may be specified"
        causes.append(Cause("[]", FORBIDDEN, message))
    elif options.since_seconds is not None and options.since_seconds < 1:
        causes.append(invalid("sinceSeconds", options.since_seconds, "greater than 0"))
    return causes


@frozen
class LogStream:
    """A reader's position in the log of one ``run`` of a container of the ``pod``.

    - ``options``: those of the request.
    - ``since``: the time of the earliest line that it gets, on the node's clock.
    - ``position``, ``sent``: the lines that lie behind it, and the bytes that it has got.
    - ``expected_exit``: how the run was due to end at the last read. The pod may be gone by then.
    - ``next_line_at``: the time of the next line, on the node's clock.
    - ``silent_since``: since when the node has not answered, on the cluster's clock.
    - ``is_over``: whether the response has ended.
    """

    pod: Pod
    run: LoggedRun
    options: LogOptions
    since: int = 0
    position: int = 0
    sent: int = 0
    expected_exit: Terminated | None = None
    next_line_at: int | None = None
    silent_since: int | None = None
    is_over: bool = False

    @property
    def node(self) -> str:
        """The name of the pod's node."""
        return self.pod.spec.node_name


def open_log(plane: ControlPlane, pod: Pod, options: LogOptions) -> LogStream | None:
    """Return the start of a pod's log, or None if it has no node. Raises ``HttpError``."""
    name = _validated_container(pod, options.container)
    node = pod.spec.node_name
    if not node:
        return None
    if plane.object(Node, node) is None:  # upstream names the node, but the resource of the request
        details = {"name": node, "kind": "pods"}
        raise HttpError(failure_response(404, f'pods "{node}" not found', details=details))
    if problem := _dial_error(plane, node):
        host = plane.machines[node].address if node in plane.machines else ""
        address = f"{host or node}:{KUBELET_PORT}"
        url = f"https://{address}/containerLogs/{key_of(pod)}/{name}"
        url += "?follow=true" if options.follow else ""
        raise HttpError(failure_response(500, f'Get "{url}": dial tcp {address}: {problem}', ""))
    machine = plane.machines[node]
    if pod.status.start_time is None and pod.metadata.uid not in machine.pods:
        message = (
            f"the server could not find the requested resource ( pods/log {pod.metadata.name})"
        )
        details = {"name": pod.metadata.name, "kind": "pods/log"}
        raise HttpError(failure_response(404, message, details=details))
    run = find_logged_run(machine, pod, name, previous=options.previous)
    if isinstance(run, str):
        raise HttpError(failure_response(400, run))
    now = plane.node_time(node)
    since = options.since_time or 0
    if options.since_seconds is not None:
        since = now - options.since_seconds
    printed = sum(at <= now for at, _ in log_lines(machine.behaviours, pod, run))
    position = 0 if options.tail_lines is None else max(printed - options.tail_lines, 0)
    return LogStream(pod, run, options, since, position)


def _validated_container(pod: Pod, name: str) -> str:
    """Return the container to read, as ``validateContainer`` (registry/core/pod/strategy.go)."""
    names = [each.name for each in (*pod.spec.init_containers, *pod.spec.containers)]
    if name in names:
        return name
    if name:
        message = f"container {name} is not valid for pod {pod.metadata.name}"
    elif len(pod.spec.containers) == 1:
        return pod.spec.containers[0].name
    else:
        message = (
            f"a container name must be specified for pod {pod.metadata.name}, "
            f"choose one of: [{' '.join(names)}]"
        )
    raise HttpError(failure_response(400, message))


def _is_silent(plane: ControlPlane, node: str) -> bool:
    return node not in plane.machines or node in plane.cut or is_powered_off(plane, node)


def _dial_error(plane: ControlPlane, node: str) -> str:
    """Return why the API server cannot connect to a node's kubelet, or ""."""
    if _is_silent(plane, node):
        return "i/o timeout" if node in plane.cut else "connect: no route to host"
    return "" if plane.processes[kubelet_process_name(node)].up else "connect: connection refused"


def _exit_of(plane: ControlPlane, stream: LogStream) -> Terminated | None:
    """Return how the stream's run has ended, or None if it goes on."""
    logged = stream.run
    if logged.exit is not None:
        return logged.exit
    machine = plane.machines[stream.node]
    now = plane.node_time(stream.node)
    killed = Terminated(SIGKILL_EXIT_CODE, finished_at=now)
    if (run := container_on(machine, stream.pod, logged.name)) is not None:
        is_same = (run.restarts, run.started_at) == (logged.restarts, logged.started_at)
        if is_same and run.state == "running":
            return killed if machine.pods[stream.pod.metadata.uid].state == "stopped" else None
        if run.exit_code is not None and (is_same or run.started_before == logged.started_at):
            return Terminated(run.exit_code, run.ended_for, finished_at=run.finished_at)
    pod = plane.object(Pod, key_of(stream.pod))
    if pod is not None and pod.metadata.uid == stream.pod.metadata.uid:
        found = find_logged_run(machine, pod, logged.name, previous=False)
        if isinstance(found, LoggedRun) and found.started_at == logged.started_at:
            return found.exit or killed
        return killed
    expected = stream.expected_exit
    return expected if expected is not None and (expected.finished_at or 0) <= now else killed


def read_log(plane: ControlPlane, stream: LogStream) -> tuple[list[bytes], LogStream]:
    """Return the lines that are new to a reader, and its position after them."""
    if _is_silent(plane, stream.node):
        since = plane.clock if stream.silent_since is None else stream.silent_since
        is_over = plane.clock >= since + SILENT_KUBELET_SECONDS
        return [], evolve(stream, silent_since=since, is_over=is_over)
    if _dial_error(plane, stream.node):
        return [], evolve(stream, is_over=True)
    machine = plane.machines[stream.node]
    now = plane.node_time(stream.node)
    run = evolve(stream.run, exit=_exit_of(plane, stream))
    lines = log_lines(machine.behaviours, stream.pod, run)
    printed = len(lines) if run.exit else sum(at <= now for at, _ in lines)
    limit = stream.options.limit_bytes
    sent = stream.sent
    new = []
    for index in range(stream.position, printed):
        at, text = lines[index]
        if at >= stream.since and sent != limit:
            line = _encoded_line(at, index, text, stream.options)
            new.append(line if limit is None else line[: limit - sent])
            sent += len(new[-1])
    expected = None
    container = container_on(machine, stream.pod, run.name)
    if container is not None and container.ends_at is not None:
        expected = Terminated(container.ends_with or 0, container.ends_for, None, container.ends_at)
    return new, evolve(
        stream,
        position=max(printed, stream.position),
        sent=sent,
        expected_exit=expected,
        next_line_at=lines[printed][0] if lines[printed:] else None,
        silent_since=None,
        is_over=run.exit is not None or sent == limit or not stream.options.follow,
    )


def _encoded_line(at: int, index: int, text: str, options: LogOptions) -> bytes:
    # Lines of one second differ in their microseconds, so a client can distinguish them.
    stamp = f"{format_time(at).removesuffix('Z')}.{index:06}000Z " if options.timestamps else ""
    return f"{stamp}{text}\n".encode(errors="replace")


def has_log_changed(plane: ControlPlane, stream: LogStream) -> bool:
    """Return whether the run has ended, or its kubelet has stopped or resumed answering."""
    is_silent = _is_silent(plane, stream.node)
    if is_silent or stream.silent_since is not None:
        return is_silent == (stream.silent_since is None)
    return bool(_dial_error(plane, stream.node)) or _exit_of(plane, stream) is not None


def seconds_until_log_changes(plane: ControlPlane, stream: LogStream) -> int | None:
    """Return the time until the next line, or until a silent stream ends; None without either."""
    if stream.silent_since is not None:
        return max(stream.silent_since + SILENT_KUBELET_SECONDS - plane.clock, 0)
    if stream.next_line_at is None:
        return None
    return max(stream.next_line_at - plane.node_time(stream.node), 0)
