"""Reference simulation of a container's startup, liveness and readiness probes.

Sources: Kubernetes documentation (Liveness, Readiness, and Startup Probes; Configure Probes), and
``pkg/kubelet/prober/worker.go`` for the timing. Each probe runs period by period, as in the real
kubelet. No result is derived by formula.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from itertools import pairwise
from typing import Any

from wavetank.model.api.pod import Container
from wavetank.model.machines.container import ContainerRun
from wavetank.model.values import frozen

STARTUP, LIVENESS, READINESS = "startup", "liveness", "readiness"


@frozen
class ProbeSettings:
    """The settings of one probe.

    - ``delay``, ``period``: seconds before the first attempt and between attempts.
    - ``successes``, ``failures``: consecutive results needed to change the outcome.
    - ``grace``: the termination grace period after a failure; None for the pod's.
    - ``is_answered``: whether the probe succeeds against a responsive container. None if it cannot
      run because its named port does not exist.
    """

    delay: int
    period: int
    successes: int
    failures: int
    grace: int | None
    is_answered: bool | None


@frozen
class ProbeTimeline:
    """The results of the probes over one container run. Times are seconds on the node's clock.

    - ``turns``: (time, ready) for each change of the readiness result.
    - ``killed``: (time, probe name) of the failure that forces a restart; None for never.
    - ``grace``: the termination grace period after that failure.
    - ``up``: when the container counts as started; None for never.
    """

    turns: tuple[tuple[int, bool], ...] = ()
    killed: tuple[int, str] | None = None
    grace: int | None = None
    up: int | None = None

    def is_ready(self, now: int) -> bool:
        """Return whether the container is ready at ``now``."""
        so_far = [ready for when, ready in self.turns if when <= now]
        return bool(so_far) and so_far[-1]

    def is_over(self, now: int) -> bool:
        """Return whether a failed probe requires a restart by ``now``."""
        return self.killed is not None and self.killed[0] <= now

    def next_turn(self, now: int) -> int | None:
        """Return when the container next starts, changes readiness or is killed, or None."""
        turns = [when for when, _ in self.turns if self.is_ready(when) != self.is_ready(when - 1)]
        if self.killed is not None:
            turns.append(self.killed[0])
        if self.up is not None:
            turns.append(self.up)
        return min((when for when in turns if when > now), default=None)


def probes_of(container: Container, run: ContainerRun) -> Mapping[str, ProbeSettings]:
    """Return the container's probes by name."""
    found = {}
    startup = container.rest.get("startupProbe") if container.rest else None
    if startup:
        found[STARTUP] = _parse_probe(startup, startup, container, run)
    for name, probe in (
        (LIVENESS, container.liveness_probe),
        (READINESS, container.readiness_probe),
    ):
        if probe is not None:
            timing = {
                "initialDelaySeconds": probe.initial_delay_seconds,
                "periodSeconds": probe.period_seconds,
                "successThreshold": probe.success_threshold,
                "failureThreshold": probe.failure_threshold,
            }
            found[name] = _parse_probe(timing, probe.rest, container, run)
    return found


def _parse_probe(
    timing: Mapping[str, Any], rest: Mapping[str, Any], container: Container, run: ContainerRun
) -> ProbeSettings:
    return ProbeSettings(
        timing.get("initialDelaySeconds", 0),
        timing.get("periodSeconds", 10) or 10,
        timing.get("successThreshold", 1),
        timing.get("failureThreshold", 3),
        rest.get("terminationGracePeriodSeconds"),
        _probe_succeeds(rest, container, run),
    )


def _probe_succeeds(
    rest: Mapping[str, Any], container: Container, run: ContainerRun
) -> bool | None:
    """Return whether the container listens on the probe's port and responds within the timeout."""
    behaviour = run.behaviour
    assert behaviour is not None
    connects = rest.get("tcpSocket")
    handler = connects or rest.get("httpGet") or rest.get("grpc") or {}
    port = handler.get("port")
    if isinstance(port, str):
        names = {each.name: each.container_port for each in container.ports}
        port = names.get(port, int(port) if port.isdecimal() else None)
        if port is None:
            return None
    in_time = bool(connects) or behaviour.answers_in < (rest.get("timeoutSeconds") or 1)
    return in_time and (port is None or not behaviour.ports or port in behaviour.ports)


def hook_duration(container: Container, hook: str, run: ContainerRun) -> int:
    """Return the seconds that the container's ``preStop`` or ``postStart`` hook takes."""
    handler = (container.rest.get("lifecycle") or {}).get(hook) if container.rest else None
    if not handler:
        return 0
    if handler.get("sleep"):
        return int(handler["sleep"]["seconds"])
    command = " ".join((handler.get("exec") or {}).get("command") or ())
    words = re.findall(r"\|\||&&|>&|&>|&|[\w.]+", command)
    sleeps = [
        int(float(found[1]) * {"m": 60, "h": 3600}.get(found[2], 1))
        for word, after in pairwise(words)
        if word == "sleep" and (found := re.fullmatch(r"(\d{1,6}(?:\.\d+)?)([smh]?)", after))
    ]
    if not sleeps:
        return 0 if run.behaviour is None else run.behaviour.hook_takes
    has_branches = not {"if", "case", "while", "until", "for", "||", "&"}.isdisjoint(words)
    return sleeps[0] if has_branches else sum(sleeps)


def simulate_probes(container: Container, run: ContainerRun) -> ProbeTimeline:
    """Return the probe results of a container run that nothing else stops."""
    probes = probes_of(container, run)
    up = (run.started_at or 0) + hook_duration(container, "postStart", run)
    began = up
    if STARTUP in probes:
        first = next(_probe_transitions(probes[STARTUP], run, began, began), None)
        if first is None:
            return ProbeTimeline()
        up, is_good = first
        if not is_good:
            return ProbeTimeline((), (up, STARTUP), probes[STARTUP].grace)
    killed, grace = None, None
    if LIVENESS in probes:
        results = _probe_transitions(probes[LIVENESS], run, began, up)
        when = next((when for when, is_good in results if not is_good), None)
        killed, grace = None if when is None else (when, LIVENESS), probes[LIVENESS].grace
    if READINESS not in probes:
        return ProbeTimeline(((up, True),), killed, grace, up)
    return ProbeTimeline(
        tuple(_probe_transitions(probes[READINESS], run, up, up)), killed, grace, up
    )


def _probe_transitions(
    probe: ProbeSettings, run: ContainerRun, base: int, since: int
) -> Iterator[tuple[int, bool]]:
    """Yield (time, success) whenever the probe's result changes.

    The probe runs every period from ``base``, but not before ``since`` or its initial delay.
    """
    if probe.is_answered is None:
        return
    first = max(since, (run.started_at or 0) + probe.delay)
    settled = max((first, *run.answers))
    result, last, in_a_row = None, None, 0
    start = base if first <= base else first + (base - first) % probe.period
    for when in range(start, max(start, settled) + probe.period, probe.period):
        is_good = probe.is_answered and sum(each <= when for each in run.answers) % 2 == 1
        in_a_row = in_a_row + 1 if is_good is last else 1
        last = is_good
        missing = (probe.successes if is_good else probe.failures) - in_a_row
        if is_good is not result and (missing <= 0 or when >= settled):  # later probes agree
            result = is_good
            yield when + max(missing, 0) * probe.period, is_good
