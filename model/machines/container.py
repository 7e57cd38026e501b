"""One container on its machine: whether it runs, and how it has ended.

Rules of this file: what a container does by itself is its own affair, not the kubelet's. One that
runs to its end does so with the exit code that its pod declares in the annotation
:data:`EXIT_CODES`, 0 unless it says otherwise, and 1 when its image is a bad one.
"""

from __future__ import annotations

from attrs import frozen

from wavetank.model.api.pod import Container, Pod
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.behaviour import Behaviour
from wavetank.model.sorts import Count, Mark, Moment, Revision

EXIT_CODES = "wavetank.dev/exit-codes"
"""An annotation of pods: ``1 1 0`` for containers that fail twice and then end well. The last code
stands for all later runs. :data:`HANGS` for one that never comes to its end."""

HANGS = "never"

IN_ITS_HOOK, UNPROBED = "postStart", "startupProbe"


@frozen
class ContainerRun:
    """A container of a pod, as it is on its machine.

    ``name``: which. ``stage``: init (it runs to its end before the main ones), sidecar or main.
    ``state``: waiting, running or ended. ``ready``: it runs, and its readiness
    probe succeeds. ``restarts``: how often it was started again. ``started_at``: when it began to
    run, in seconds on the node's clock, None before that. ``exit_code``, ``finished_at``: how and
    when it has ended, this time or the last, None while it never has. ``ends_with``: the exit code
    with which this run ends by itself, None for one that runs until it is told to stop.

    Of one whose image has a ``behaviour`` more is known. ``answers``: when this run begins to
    answer, ceases to, begins again and so on. ``ends_at``: when it ends, None where the drivers
    choose; ``ends_for``: why then, OOMKilled say. ``stopped_for``: the probe for whose sake the
    kubelet stops it, "" for none. ``held_up_by``: why it is not started, as its status tells it.
    ``given``: the versions of the objects whose values are in its environment, by kind and key.
    ``starting``: what it runs for and does not count as started yet, :data:`IN_ITS_HOOK` or
    :data:`UNPROBED`, "" for neither. ``ended_for``: why it has ended last, where more is known than
    the code.
    """

    name: str
    stage: str = "main"
    state: str = "waiting"
    ready: bool = False
    restarts: Count = 0
    started_at: Mark | None = None
    exit_code: int | None = None
    finished_at: Moment | None = None
    ends_with: int | None = None
    behaviour: Behaviour | None = None
    answers: tuple[Moment, ...] = ()
    ends_at: Moment | None = None
    ends_for: str = ""
    stopped_for: str = ""
    held_up_by: str = ""
    given: FrozenMap[str, Revision] = FrozenMap()
    starting: str = ""
    ended_for: str = ""


def stage_of(container: Container, *, is_init: bool) -> str:
    """``init``, ``sidecar`` (an init container that goes on running) or ``main``."""
    if not is_init:
        return "main"
    return "sidecar" if container.restart_policy == "Always" else "init"


def declared_exit_code(pod: Pod, run: int) -> int:
    """With which code the run of this number, from 0, of the pod's containers ends."""
    said = pod.metadata.annotations.get(EXIT_CODES, "").replace(",", " ").split()
    codes = [int(each) for each in said if each.isdecimal() and len(each) <= 3]
    return codes[min(run, len(codes) - 1)] if codes else 0


def started(
    run: ContainerRun, pod: Pod, now: int, *, healthy: bool = True, probed: bool = False
) -> ContainerRun:
    """The container as it begins to run, the first time or again.

    ``healthy``: its image works; ``probed``: it is ready only once its readiness probe says so.
    """
    ends = run.stage == "init" or (run.stage == "main" and pod.spec.restart_policy != "Always")
    restarts = run.restarts + (run.exit_code is not None)
    code = declared_exit_code(pod, restarts) if healthy else 1
    return evolve(
        run,
        state="running",
        ready=healthy and not probed and run.stage != "init",
        restarts=restarts,
        started_at=now,
        ends_with=code if ends else None,
    )


def ended(run: ContainerRun, code: int, now: int, why: str = "") -> ContainerRun:
    """The container after it has ended with this exit code; ``why``: OOMKilled, say."""
    over = evolve(run, state="ended", ready=False, exit_code=code, finished_at=now, ends_with=None)
    return evolve(over, answers=(), ends_at=None, starting="", ended_for=why)
