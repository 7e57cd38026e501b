"""Startup, liveness and readiness probes: their results and when those change.

Models the workers of ``pkg/kubelet/prober`` (worker.go). A container with a known behaviour
alternates between intervals in which it responds and intervals in which it does not. The time at
which a threshold is reached is therefore computed, instead of simulating a probe every ten seconds.
No other probe runs until the startup probe has succeeded. Probe periods count from the container's
start, or for readiness from the end of its startup.

Not modelled: retries within one probe, the content of HTTP responses, and kubelet restarts.
"""

from __future__ import annotations

from collections.abc import Iterator
from math import ceil

from wavetank.model.api.codec import decode
from wavetank.model.api.json_mapping import NO_UNTYPED_FIELDS, UntypedFields, thaw
from wavetank.model.api.pod import Container, Probe
from wavetank.model.kubelet.hooks import POST_START, hook_seconds
from wavetank.model.machines.behaviour import Behaviour
from wavetank.model.machines.container import (
    AWAITING_STARTUP_PROBE,
    IN_POST_START_HOOK,
    ContainerRun,
)
from wavetank.model.machines.listening import is_responsive
from wavetank.model.semantic_types import Moment
from wavetank.model.values import frozen

STARTUP, LIVENESS = "startup", "liveness"


@frozen
class ProbeResult:
    """The current result of a container's probes.

    - ``ready``: whether the container is ready to receive traffic.
    - ``failed``: the failed probe that requires a restart ("startup" or "liveness"), or "".
    - ``next_change``: when the result next changes, or None if it never does.
    - ``starting``: as in :class:`ContainerRun`.
    """

    ready: bool
    failed: str = ""
    next_change: Moment | None = None
    starting: str = ""


def evaluate_probes(container: Container, run: ContainerRun, now: int) -> ProbeResult:
    """Return the probe result of a running container at time ``now``."""
    began = (run.started_at or 0) + hook_seconds(
        container, POST_START, run.behaviour, run.hook_config
    )
    if now < began:
        return ProbeResult(False, "", began, IN_POST_START_HOOK)
    started_up, startup = began, startup_probe(container)
    if startup is not None:
        when, succeeded = next(
            probe_transitions(startup, container, run, began, began), (None, None)
        )
        if when is None or now < when:
            return ProbeResult(False, "", when, AWAITING_STARTUP_PROBE)
        if not succeeded:
            return ProbeResult(False, STARTUP, None, AWAITING_STARTUP_PROBE)
        started_up = when
    liveness_failures, readiness_changes = [], [(started_up, True)]
    if container.liveness_probe is not None:
        liveness_changes = probe_transitions(
            container.liveness_probe, container, run, began, started_up
        )
        liveness_failures = [when for when, succeeded in liveness_changes if not succeeded]
    if container.readiness_probe is not None:
        readiness_changes = [
            (started_up, False),
            *probe_transitions(container.readiness_probe, container, run, started_up, started_up),
        ]
    ready = [succeeded for when, succeeded in readiness_changes if when <= now][-1]
    next_change = min(
        (when for when in (*liveness_failures, *dict(readiness_changes)) if when > now),
        default=None,
    )
    return ProbeResult(
        ready, LIVENESS if any(when <= now for when in liveness_failures) else "", next_change
    )


def startup_probe(container: Container) -> Probe | None:
    """Return the container's startup probe, or None."""
    spec = container.rest.get("startupProbe")
    return decode(Probe, thaw(spec)) if spec else None


def probe_named(container: Container, name: str) -> Probe | None:
    """Return the container's startup or liveness probe, according to ``name``."""
    return startup_probe(container) if name == STARTUP else container.liveness_probe


def probe_transitions(
    probe: Probe, container: Container, run: ContainerRun, base: int, since: int
) -> Iterator[tuple[int, bool]]:
    """Yield (time, success) whenever the probe's result changes by reaching a threshold.

    The probe runs every period from ``base``, but not before ``since`` or during its initial delay.
    A probe that names a port that the container does not declare always errors and has no result.
    """
    if (
        resolve_probe_port(
            probe.rest.get("tcpSocket") or probe.rest.get("httpGet") or NO_UNTYPED_FIELDS, container
        )
        == 0
    ):
        return
    period = probe.period_seconds or Probe().period_seconds
    earliest = max(since, (run.started_at or 0) + probe.initial_delay_seconds)
    next_probe = base + ceil((earliest - base) / period) * period
    streak_outcome = result = None
    toggle_times = _success_toggle_times(probe, container, run)
    for success, until in _responsiveness_intervals(toggle_times):
        if until is not None and until <= next_probe:
            continue
        if success != streak_outcome:
            needed = probe.success_threshold if success else probe.failure_threshold
            streak_outcome, threshold_at = success, next_probe + (needed - 1) * period
        if success != result and (until is None or threshold_at < until):
            result = success
            yield threshold_at, success
        if until is not None:
            next_probe += ceil((until - next_probe) / period) * period


def _success_toggle_times(probe: Probe, container: Container, run: ContainerRun) -> tuple[int, ...]:
    """Return the times at which the probe alternately starts and stops succeeding."""
    if not run.answered_in:
        return run.answers if probe_succeeds(probe, container, run) else ()
    toggle_times: list[int] = []
    for when in sorted({*run.answers, *(until for until, _ in run.answered_in)}):
        seconds = next((each for until, each in run.answered_in if when < until), None)
        succeeds = is_responsive(run, when) and probe_succeeds(probe, container, run, seconds)
        if succeeds != len(toggle_times) % 2:
            toggle_times.append(when)
    return tuple(toggle_times)


def _responsiveness_intervals(toggle_times: tuple[int, ...]) -> Iterator[tuple[bool, int | None]]:
    """Yield (whether the container responds, end time) for each interval since its start.

    The container does not respond at first, and that flips at each of ``toggle_times``.
    """
    responds = False
    for until in toggle_times:
        yield responds, until
        responds = not responds
    yield responds, None


def probe_succeeds(
    probe: Probe, container: Container, run: ContainerRun, answers_in: int | None = None
) -> bool:
    """Return whether this probe succeeds within its timeout while the container is responsive.

    ``answers_in`` is the response time, if it is not the present one.
    """
    behaviour = run.behaviour or Behaviour()
    answers_in = behaviour.answers_in if answers_in is None else answers_in
    if not probe.rest.get("tcpSocket") and answers_in >= (probe.rest.get("timeoutSeconds") or 1):
        return False
    port = probe_port(probe, container)
    return port is None or not behaviour.ports or port in behaviour.ports


def probe_port(probe: Probe, container: Container) -> int | None:
    """Return the port that a probe connects to, as ``resolve_probe_port`` does."""
    handlers = (probe.rest.get(name) for name in ("tcpSocket", "httpGet", "grpc"))
    return resolve_probe_port(next(filter(None, handlers), NO_UNTYPED_FIELDS), container)


def resolve_probe_port(asks: UntypedFields, container: Container) -> int | None:
    """Return the port number of the probe handler ``asks``, such as its ``httpGet``.

    Return 0 for an unknown port name, and None if the handler has no port.
    """
    port = asks.get("port")
    if port is None:
        return None
    named = (each.container_port for each in container.ports if each.name == port)
    return next(named, int(port) if str(port).isdecimal() else 0)
