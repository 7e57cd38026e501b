"""Probes: what the kubelet finds out by asking a container, and when.

Models the workers of ``pkg/kubelet/prober`` (worker.go). Rules of this file: a container whose
behaviour is known answers in stretches, and does not in between; so the moment at which a threshold
is reached is computed, and nobody asks every ten seconds. Before its startup probe has succeeded no
other is asked. Probes are asked from the start of the container on, readiness from its startup on.
What is left out: retries of one probe, what an HTTP answer says, a kubelet that begins anew.
"""

from __future__ import annotations

from collections.abc import Iterator
from math import ceil

from attrs import frozen

from wavetank.model.api.codec import decode
from wavetank.model.api.pod import Container, Probe
from wavetank.model.api.wire import NOTHING, Rest, thaw
from wavetank.model.kubelet.hooks import POST_START, hook_seconds
from wavetank.model.machines.behaviour import Behaviour
from wavetank.model.machines.container import IN_ITS_HOOK, UNPROBED, ContainerRun
from wavetank.model.sorts import Moment

STARTUP, LIVENESS = "startup", "liveness"


@frozen
class Verdict:
    """What the probes of a container have led to by now.

    ``ready``: it may be sent requests. ``failed``: the probe for which it has to be started again,
    startup or liveness, "" for none. ``next_change``: when any is another, None: never.
    ``starting``: as of a :class:`ContainerRun`.
    """

    ready: bool
    failed: str = ""
    next_change: Moment | None = None
    starting: str = ""


def verdict(container: Container, run: ContainerRun, now: int) -> Verdict:
    """What is known at this time of a container that runs, and when that changes."""
    began = (run.started_at or 0) + hook_seconds(container, POST_START, run.behaviour)
    if now < began:
        return Verdict(False, "", began, IN_ITS_HOOK)
    up, startup = began, startup_probe(container)
    if startup is not None:
        when, good = next(turns_of(startup, container, run, began, began), (None, None))
        if when is None or now < when:
            return Verdict(False, "", when, UNPROBED)
        if not good:
            return Verdict(False, STARTUP, None, UNPROBED)
        up = when
    ends, turns = [], [(up, True)]
    if container.liveness_probe is not None:
        lives = turns_of(container.liveness_probe, container, run, began, up)
        ends = [when for when, good in lives if not good]
    if container.readiness_probe is not None:
        turns = [(up, False), *turns_of(container.readiness_probe, container, run, up, up)]
    ready = [good for when, good in turns if when <= now][-1]
    later = min((when for when in (*ends, *dict(turns)) if when > now), default=None)
    return Verdict(ready, LIVENESS if any(when <= now for when in ends) else "", later)


def startup_probe(container: Container) -> Probe | None:
    """The probe that holds back the others, None when it has none."""
    said = container.rest.get("startupProbe")
    return decode(Probe, thaw(said)) if said else None


def probe_named(container: Container, name: str) -> Probe | None:
    """The container's startup or liveness probe."""
    return startup_probe(container) if name == STARTUP else container.liveness_probe


def turns_of(
    probe: Probe, container: Container, run: ContainerRun, base: int, since: int
) -> Iterator[tuple[int, bool]]:
    """(when, well or not): each time that as many equal answers have come in a row as it takes.

    It is asked every period from ``base`` on, not before ``since`` nor in its initial delay. One
    that names a port which the container does not list is an error each time, and has no result.
    """
    if port_of(probe.rest.get("tcpSocket") or probe.rest.get("httpGet") or NOTHING, container) == 0:
        return
    period = probe.period_seconds or Probe().period_seconds
    first = max(since, (run.started_at or 0) + probe.initial_delay_seconds)
    asked = base + ceil((first - base) / period) * period
    said = known = None
    answers = run.answers if is_answered(probe, container, run) else ()
    for good, until in _stretches(answers):
        if until is not None and until <= asked:
            continue
        if good != said:
            needed = probe.success_threshold if good else probe.failure_threshold
            said, enough_at = good, asked + (needed - 1) * period
        if good != known and (until is None or enough_at < until):
            known = good
            yield enough_at, good
        if until is not None:
            asked += ceil((until - asked) / period) * period


def _stretches(answers: tuple[int, ...]) -> Iterator[tuple[bool, int | None]]:
    """(whether it answers, until when), from its start on."""
    good = False
    for until in answers:
        yield good, until
        good = not good
    yield good, None


def is_answered(probe: Probe, container: Container, run: ContainerRun) -> bool:
    """Whether the container, while it answers at all, answers this probe well and in time."""
    behaviour = run.behaviour or Behaviour()
    connects = probe.rest.get("tcpSocket")
    asks: Rest = connects or probe.rest.get("httpGet") or probe.rest.get("grpc") or NOTHING
    if not connects and behaviour.answers_in >= (probe.rest.get("timeoutSeconds") or 1):
        return False
    port = port_of(asks, container)
    return port is None or not behaviour.ports or port in behaviour.ports


def port_of(asks: Rest, container: Container) -> int | None:
    """The number of the port that a probe asks, 0 for a name that no port bears; None: of none."""
    port = asks.get("port")
    if port is None:
        return None
    named = (each.container_port for each in container.ports if each.name == port)
    return next(named, int(port) if str(port).isdecimal() else 0)
