"""How a container whose behaviour is known lives: what it will do, and when it ends.

Rules of this file: what it does by itself is known when it starts, so time passes at once over all
in which nothing happens (:func:`next_end`, :func:`lived_until`).
"""

from __future__ import annotations

from wavetank.model.evolve import evolve
from wavetank.model.machines.behaviour import Behaviour
from wavetank.model.machines.container import ContainerRun, ended
from wavetank.model.machines.machine import Machine, Sandbox, with_containers

KILLED = 137
"""The exit code after SIGKILL."""

STOPPED = 143
"""The exit code after SIGTERM of a container that does nothing about it."""

OOM_KILLED = "OOMKilled"
"""Why a container has ended that came to its memory limit."""

LEFT_AFTER_HOOK = 2
"""Seconds that a container has at least between the end of its hook and SIGKILL
(``minimumGracePeriodInSeconds``, kuberuntime_container.go)."""


def living(run: ContainerRun, behaviour: Behaviour, limit: int | None, now: int) -> ContainerRun:
    """The container that has just been started, with all that it will do by itself.

    ``limit``: of its memory, in bytes, None for none.
    """
    answers = [now + behaviour.opens_after]
    if behaviour.hangs_after is not None:
        answers.append(now + max(behaviour.hangs_after, behaviour.opens_after))
    run = evolve(run, behaviour=behaviour, answers=tuple(answers), ends_at=None, ends_for="")
    after, code, reason = behaviour.ends_after, behaviour.exit_code, ""
    full = _seconds_to_limit(behaviour, limit)
    if full is not None and (after is None or full <= after):
        after, code, reason = full, KILLED, OOM_KILLED
    if after is None:
        return run
    return evolve(run, ends_at=now + max(after, 1), ends_with=code, ends_for=reason)


def _seconds_to_limit(behaviour: Behaviour, limit: int | None) -> int | None:
    """After how many seconds it uses more memory than it may, None: never."""
    if limit is None:
        return None
    if behaviour.memory > limit:
        return 0
    return (limit - behaviour.memory) // behaviour.leaks + 1 if behaviour.leaks > 0 else None


def memory_of(run: ContainerRun, now: int) -> int:
    """Bytes that the container uses, 0 where nothing is known of it."""
    behaviour = run.behaviour
    if behaviour is None or run.state != "running" or run.started_at is None:
        return 0
    return int(behaviour.memory + behaviour.leaks * max(0, now - run.started_at))


def disk_of(run: ContainerRun, now: int) -> int:
    """Bytes of the node's disk that the container uses, 0 where nothing is known of it."""
    behaviour = run.behaviour
    if behaviour is None or run.started_at is None:
        return 0
    until = now if run.state == "running" else run.finished_at or now
    return int(behaviour.disk + behaviour.writes * max(0, until - run.started_at))


def told_to_stop(run: ContainerRun, hook: int, grace: int, now: int) -> ContainerRun:
    """The container whose preStop hook begins now and takes so many seconds, then comes SIGTERM.

    ``grace``: seconds after which it is killed; what is left for SIGTERM is at least two.
    """
    behaviour = run.behaviour
    stops_in = 0 if behaviour is None else behaviour.stops_in
    hook = min(hook, grace)
    most = max(grace, hook + LEFT_AFTER_HOOK) if hook else grace
    by_itself = None if stops_in is None else hook + stops_in
    after, code = (most, KILLED) if by_itself is None or by_itself > most else (by_itself, 0)
    if run.ends_at is not None and run.ends_at <= now + after:
        return run
    return evolve(run, ends_at=now + after, ends_with=code, ends_for="")


def next_end(machine: Machine) -> int | None:
    """When a container on the machine ends next, as far as it is known; None: nothing is."""
    ends = [
        run.ends_at
        for sandbox in machine.pods.values()
        for run in sandbox.containers
        if run.ends_at is not None and run.state == "running"
    ]
    return min(ends, default=None)


def lived_until(machine: Machine, now: int) -> tuple[Machine, tuple[Sandbox, ...]]:
    """The machine after all containers have ended whose time has come, and their pods."""
    concerned = []
    for sandbox in machine.pods.values():
        over = tuple(_ended_by(run, now) for run in sandbox.containers)
        if over == sandbox.containers:
            continue
        sandbox = with_containers(sandbox, over, now)
        if sandbox.state == "stopping" and not any(run.state == "running" for run in over):
            sandbox = evolve(sandbox, state="stopped")
        machine = machine.with_pod(sandbox)
        concerned.append(sandbox)
    return machine, tuple(concerned)


def _ended_by(run: ContainerRun, now: int) -> ContainerRun:
    if run.ends_at is None or run.ends_at > now or run.state != "running":
        return run
    return ended(run, run.ends_with or 0, run.ends_at, run.ends_for)
