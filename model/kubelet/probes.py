"""Probes: what the kubelet finds out by asking a container, and when.

Models the workers of ``pkg/kubelet/prober`` (worker.go). Rules of this file: a container whose
behaviour is known answers in stretches, and does not in between; so the moment at which a threshold
is reached is computed, and nobody asks every ten seconds. Before its startup probe has succeeded no
other is asked. Probes are asked from the start of the container on, readiness from its startup on.
What is left out: retries of one probe, what an HTTP answer says, a kubelet that begins anew.
"""

from __future__ import annotations

from collections.abc import Iterator

from attrs import frozen

from wavetank.model.api.pod import Container, Probe
from wavetank.model.api.wire import NOTHING, Rest
from wavetank.model.kubelet.hooks import POST_START, hook_seconds
from wavetank.model.machines.container import ContainerRun
from wavetank.model.sorts import Moment

STARTUP, LIVENESS = "startup", "liveness"


@frozen
class Verdict:
    """What the probes of a container have led to by now.

    ``ready``: it may be sent requests. ``failed``: the probe for which it has to be started again,
    startup or liveness, "" for none. ``next_change``: when either is another, None: never.
    """

    ready: bool
    failed: str = ""
    next_change: Moment | None = None


def verdict(container: Container, run: ContainerRun, now: int) -> Verdict:
    """What is known at this time of a container that runs, and when that changes."""
    began = (run.started_at or 0) + hook_seconds(container, POST_START, run.behaviour)
    changes: list[int] = [began]
    startup = startup_probe(container)
    up: int | None = began
    ends: list[tuple[int, str]] = []
    if startup is not None:
        up = None
        for when, good in _first_turn(startup, container, run, began, began):
            if good:
                up = when
            else:
                ends.append((when, STARTUP))
    ready_turns: list[tuple[int, bool]] = []
    if up is not None:
        changes.append(up)
        if container.liveness_probe is not None:
            turns = turns_of(container.liveness_probe, container, run, began, up)
            ends += [(when, LIVENESS) for when, good in turns if not good][:1]
        if container.readiness_probe is None:
            ready_turns = [(up, True)]
        else:
            ready_turns = list(turns_of(container.readiness_probe, container, run, up, up))
    changes += [when for when, _ in (*ready_turns, *ends)]
    past = [good for when, good in ready_turns if when <= now]
    failed = next((name for when, name in ends if when <= now), "")
    later = min((when for when in changes if when > now), default=None)
    return Verdict(bool(past) and past[-1] and not failed, failed, later)


def startup_probe(container: Container) -> Probe | None:
    """The probe that holds back the others, None when it has none."""
    said = container.rest.get("startupProbe") if container.rest else None
    if not said:
        return None
    return Probe(
        said.get("initialDelaySeconds", 0),
        said.get("periodSeconds", 10),
        said.get("successThreshold", 1),
        said.get("failureThreshold", 3),
        rest=said,
    )


def probe_named(container: Container, name: str) -> Probe | None:
    """The container's startup or liveness probe."""
    return startup_probe(container) if name == STARTUP else container.liveness_probe


def _first_turn(
    probe: Probe, container: Container, run: ContainerRun, base: int, since: int
) -> Iterator[tuple[int, bool]]:
    yield from list(turns_of(probe, container, run, base, since))[:1]


def turns_of(
    probe: Probe, container: Container, run: ContainerRun, base: int, since: int
) -> Iterator[tuple[int, bool]]:
    """(when, well or not): each time that as many equal answers have come in a row as it takes.

    It is asked every period from ``base`` on, not before ``since`` nor in its initial delay. One
    that names a port which the container does not list is an error each time, and has no result.
    """
    if port_of(probe.rest.get("tcpSocket") or probe.rest.get("httpGet") or NOTHING, container) == 0:
        return
    period = max(1, probe.period_seconds)
    first = max(since, (run.started_at or 0) + probe.initial_delay_seconds)
    asked = base + _periods(first - base, period) * period
    said, in_a_row, known = False, 0, None
    answers = run.answers if is_answered(probe, container, run) else ()
    for good, until in _stretches(answers):
        times = None if until is None else max(0, _periods(until - asked, period))
        if times == 0:
            continue
        in_a_row = in_a_row if good == said else 0
        said = good
        needed = (probe.success_threshold if good else probe.failure_threshold) - in_a_row
        if good != known and needed >= 1 and (times is None or needed <= times):
            known = good
            yield asked + (needed - 1) * period, good
        if times is None:
            return
        in_a_row += times
        asked += times * period


def _periods(seconds: int, period: int) -> int:
    """In how many periods so many seconds are over."""
    return max(0, -(-seconds // period))


def _stretches(answers: tuple[int, ...]) -> Iterator[tuple[bool, int | None]]:
    """(whether it answers, until when), from its start on."""
    good = False
    for until in answers:
        yield good, until
        good = not good
    yield good, None


def is_answered(probe: Probe, container: Container, run: ContainerRun) -> bool:
    """Whether the container, while it answers at all, answers this probe well and in time."""
    behaviour = run.behaviour
    if behaviour is None:
        return True
    connects = probe.rest.get("tcpSocket")
    asks: Rest = connects or probe.rest.get("httpGet") or probe.rest.get("grpc") or NOTHING
    if not connects and behaviour.answers_in >= _timeout(probe):
        return False
    port = port_of(asks, container)
    return port is None or not behaviour.ports or port in behaviour.ports


def _timeout(probe: Probe) -> int:
    return int(probe.rest.get("timeoutSeconds") or 1)


def port_of(asks: Rest, container: Container) -> int | None:
    """The number of the port that a probe asks, 0 for a name that no port bears; None: of none."""
    port = asks.get("port")
    if port is None or isinstance(port, int):
        return port
    named = (each.container_port for each in container.ports if each.name == port)
    return next(named, int(port) if str(port).isdecimal() else 0)
