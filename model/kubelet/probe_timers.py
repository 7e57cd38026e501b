"""The phase of each probe's timer, which decides at which seconds the probe runs.

Models ``worker.run`` (pkg/kubelet/prober/worker.go). A timer starts with the pod's worker, before
any container does, and keeps running through restarts. After a start of the kubelet its phase is
random. The initial delay only skips probes. A readiness probe is also triggered whenever the status
of a started, unready container is generated, which restarts its timer (``UpdatePodStatus`` in
prober_manager.go).
"""

from __future__ import annotations

from wavetank.model.api.pod import Container, Probe
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.kubelet.durations import startup_limits
from wavetank.model.kubelet.probes import (
    LIVENESS,
    READINESS,
    STARTUP,
    post_start_end,
    seconds_until_success,
    startup_probe,
)
from wavetank.model.machines.behaviour import LATE_PHASE, USUAL_PHASE, Durations
from wavetank.model.machines.container import ContainerRun
from wavetank.model.semantic_types import Moment


def probe_timers(
    container: Container, run: ContainerRun, durations: Durations, pod_started: Moment
) -> FrozenMap[str, Moment]:
    """Return the ``probe_timers`` of a container that has just started."""
    is_warming_up = (run.started_at or 0) < durations.startup_from
    if run.behaviour is None:
        return FrozenMap()
    if durations.probe_phase == USUAL_PHASE:
        # A warm-up skips the creation, but not its effect on the timers.
        since = pod_started - (durations.creation if is_warming_up else 0)
        return FrozenMap({STARTUP: since, LIVENESS: since})
    if durations.probe_phase == LATE_PHASE:
        return FrozenMap(_late_timers(container, run, is_warming_up))
    return FrozenMap()


def _late_timers(container: Container, run: ContainerRun, is_warming_up: bool) -> dict[str, int]:
    """Return timers that tick one second before the change that each probe is there to notice.

    Each probe then notices its change as late as it can. A later rule overrides an earlier one.
    """
    behaviour = run.behaviour
    started = run.started_at or 0
    began = post_start_end(container, run)
    assert behaviour is not None
    startup = startup_probe(container)
    readiness = container.readiness_probe

    def first_success(probe: Probe) -> int:
        seconds = max(seconds_until_success(probe, behaviour), probe.initial_delay_seconds)
        return max(began, started + seconds)

    # The liveness and readiness probes just miss the moment at which the container stops serving.
    ends = [n for n in (behaviour.hangs_after, behaviour.closes_after) if n is not None]
    timers = dict.fromkeys((LIVENESS, READINESS), started + min(ends) - 1) if ends else {}
    if startup is not None:
        # The startup probe just misses the end of the start-up. Its success triggers readiness.
        timers[STARTUP] = first_success(startup) - 1
        timers.pop(READINESS, None)
    elif readiness is not None and not ends and first_success(readiness) > began:
        # The readiness probe just misses that end instead, unless it passes at once.
        timers[READINESS] = first_success(readiness) - 1
    if (guard := startup or container.liveness_probe) is not None:
        needed = seconds_until_success(guard, behaviour)
        if needed > min(startup_limits(container)):
            # The most failed probes fit into this start-up, so it restarts if it does in any phase.
            # A warm-up stands for pods that have come up, so its first probe is as late as can be.
            missed = guard.initial_delay_seconds if is_warming_up else needed
            timers[LIVENESS if startup is None else STARTUP] = started + missed - 1
    return timers
