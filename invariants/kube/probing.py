"""What the probes of a container have led to, told anew for the invariants.

Sources: Kubernetes documentation (Liveness, Readiness, and Startup Probes; Configure Probes), and
``pkg/kubelet/prober/worker.go`` for when they are asked. Rules of this file: probes are asked one
by one, period after period, as a kubelet does it, and nothing is computed ahead.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from itertools import pairwise
from typing import Any

from attrs import frozen

from wavetank.model.api.pod import Container, Pod
from wavetank.model.machines.container import ContainerRun

STARTUP, LIVENESS, READINESS = "startup", "liveness", "readiness"


@frozen
class Asks:
    """A probe: ``delay`` before the first time, ``period`` between two, in seconds.

    ``successes``, ``failures``: how many in a row count. ``grace``: what its failure leaves the
    container to stop, None for what the pod says. ``is_answered``: by a container that answers;
    None where it cannot be asked at all, for no port has the name that it says.
    """

    delay: int
    period: int
    successes: int
    failures: int
    grace: int | None
    is_answered: bool | None


@frozen
class Life:
    """What the probes of a run have led to, as far as its container's behaviour is known.

    ``turns``: (when, ready or not), in seconds on the node's clock; ``killed``: when and for which
    probe it has to be started again, None for never; ``grace``: what it is given then.
    ``up``: from when on it counts as started, None for never.
    """

    turns: tuple[tuple[int, bool], ...] = ()
    killed: tuple[int, str] | None = None
    grace: int | None = None
    up: int | None = None

    def is_ready(self, now: int) -> bool:
        """Whether it may be sent requests."""
        so_far = [ready for when, ready in self.turns if when <= now]
        return bool(so_far) and so_far[-1]

    def is_over(self, now: int) -> bool:
        """Whether it has to be started again."""
        return self.killed is not None and self.killed[0] <= now

    def next_turn(self, now: int) -> int | None:
        """When it gets ready or ceases to be, or has to be started again; None for never."""
        turns = [when for when, _ in self.turns if self.is_ready(when) != self.is_ready(when - 1)]
        if self.killed is not None:
            turns.append(self.killed[0])
        if self.up is not None:
            turns.append(self.up)
        return min((when for when in turns if when > now), default=None)


def container_of(pod: Pod, name: str) -> Container | None:
    """The pod's container of this name."""
    both = (*pod.spec.init_containers, *pod.spec.containers)
    return next((each for each in both if each.name == name), None)


def probes_of(container: Container, run: ContainerRun) -> Mapping[str, Asks]:
    """The probes that it has, by name."""
    found = {}
    startup = container.rest.get("startupProbe") if container.rest else None
    if startup:
        found[STARTUP] = _asks(startup, startup, container, run)
    for name, probe in (
        (LIVENESS, container.liveness_probe),
        (READINESS, container.readiness_probe),
    ):
        if probe is not None:
            said = {
                "initialDelaySeconds": probe.initial_delay_seconds,
                "periodSeconds": probe.period_seconds,
                "successThreshold": probe.success_threshold,
                "failureThreshold": probe.failure_threshold,
            }
            found[name] = _asks(said, probe.rest, container, run)
    return found


def _asks(
    said: Mapping[str, Any], rest: Mapping[str, Any], container: Container, run: ContainerRun
) -> Asks:
    return Asks(
        said.get("initialDelaySeconds", 0),
        said.get("periodSeconds", 10) or 10,
        said.get("successThreshold", 1),
        said.get("failureThreshold", 3),
        rest.get("terminationGracePeriodSeconds"),
        _is_answered(rest, container, run),
    )


def _is_answered(rest: Mapping[str, Any], container: Container, run: ContainerRun) -> bool | None:
    """Whether the port is one that the container opens, and its answers come in time."""
    does = run.behaviour
    assert does is not None
    connects = rest.get("tcpSocket")
    how = connects or rest.get("httpGet") or rest.get("grpc") or {}
    port = how.get("port")
    if isinstance(port, str):
        names = {each.name: each.container_port for each in container.ports}
        port = names.get(port, int(port) if port.isdecimal() else None)
        if port is None:
            return None
    in_time = bool(connects) or does.answers_in < (rest.get("timeoutSeconds") or 1)
    return in_time and (port is None or not does.ports or port in does.ports)


def hook_takes(container: Container, hook: str, run: ContainerRun) -> int:
    """Seconds that a hook of the container takes (``preStop``, ``postStart``)."""
    said = (container.rest.get("lifecycle") or {}).get(hook) if container.rest else None
    if not said:
        return 0
    if said.get("sleep"):
        return int(said["sleep"]["seconds"])
    words = " ".join((said.get("exec") or {}).get("command") or ()).split()
    for word, after in pairwise(words):
        if word == "sleep" and after.isdecimal():
            return int(after)
    return 0 if run.behaviour is None else run.behaviour.hook_takes


def life_of(container: Container, run: ContainerRun) -> Life:
    """What the probes lead to in this run, if nobody stops it."""
    probes = probes_of(container, run)
    up = (run.started_at or 0) + hook_takes(container, "postStart", run)
    began = up
    if STARTUP in probes:
        first = next(_results(probes[STARTUP], run, began, began), None)
        if first is None:
            return Life()
        up, is_good = first
        if not is_good:
            return Life((), (up, STARTUP), probes[STARTUP].grace)
    killed, grace = None, None
    if LIVENESS in probes:
        results = _results(probes[LIVENESS], run, began, up)
        when = next((when for when, is_good in results if not is_good), None)
        killed, grace = None if when is None else (when, LIVENESS), probes[LIVENESS].grace
    if READINESS not in probes:
        return Life(((up, True),), killed, grace, up)
    return Life(tuple(_results(probes[READINESS], run, up, up)), killed, grace, up)


def _results(asks: Asks, run: ContainerRun, base: int, since: int) -> Iterator[tuple[int, bool]]:
    """(when, well or not): each time that the result of a probe becomes another.

    It is asked every period from ``base`` on, but not before ``since``, nor in its delay.
    """
    if asks.is_answered is None:
        return
    first = max(since, (run.started_at or 0) + asks.delay)
    enough = max(asks.successes, asks.failures) + 1
    settled = max(first, *run.answers) + enough * asks.period
    result, last, in_a_row = None, None, 0
    for when in range(base, settled + 1, asks.period):
        if when < first:
            continue
        is_good = asks.is_answered and sum(each <= when for each in run.answers) % 2 == 1
        in_a_row = in_a_row + 1 if is_good is last else 1
        last = is_good
        if in_a_row >= (asks.successes if is_good else asks.failures) and is_good is not result:
            result = is_good
            yield when, is_good
