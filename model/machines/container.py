"""The runtime state of one container: whether it is running, and how it exited.

A container's own behaviour is independent of the kubelet. A container that runs to completion exits
with the code that its pod declares in the annotation :data:`EXIT_CODES_ANNOTATION`, which defaults
to 0, or with 1 if its image is bad.
"""

from __future__ import annotations

from typing import Final, Literal, TypeAlias

from attrs import field

from wavetank.model.api.pod import Container, Pod, PodSpec
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.behaviour import Behaviour
from wavetank.model.semantic_types import Count, Mark, Moment, ObjectKey, Revision
from wavetank.model.type_structure import UNDIGESTED_STATE
from wavetank.model.values import frozen

EXIT_CODES_ANNOTATION = "wavetank.dev/exit-codes"
"""The pod annotation that lists the exit codes of successive runs.

``1 1 0`` fails twice and then succeeds. The last code applies to all later runs. The value
:data:`NEVER_EXITS` declares a container that never exits.
"""

NEVER_EXITS = "never"

IN_POST_START_HOOK: Final = "postStart"
AWAITING_STARTUP_PROBE = "startupProbe"

StopReason: TypeAlias = Literal["", "startup", "liveness", "postStart", "image"]
"""Why a kubelet stops one container: a failed probe or hook, or a new image. "" for none."""

IMAGE_CHANGED: Final = "image"


@frozen
class ContainerRun:
    """The state of one of a pod's containers on its machine.

    - ``name``: the container's name.
    - ``stage``: init (runs to completion before the main containers), sidecar or main.
    - ``state``: waiting, running or ended.
    - ``ready``: it is running and its readiness probe succeeds.
    - ``restarts``: the restart count.
    - ``started_at``: the start time in seconds on the node's clock; None before the first start.
    - ``exit_code``, ``finished_at``: the code and time of the latest exit; None if it never exited.
    - ``ends_with``: the code with which this run will exit; None if it runs until it is stopped.
    - ``started_before``: the start time of the run before the latest one, for its log.
    - ``image``: the image of its latest run; "" if the machine knows of none.

    The remaining fields add detail for a container whose image has a scripted ``behaviour``.

    - ``answers``: the times at which this run alternately starts and stops responding.
    - ``ends_at``: when it will exit; None if the drivers choose.
    - ``ends_for``, ``ended_for``: the reason for the coming and the last exit, such as OOMKilled,
      or "" if only the code is known.
    - ``stopped_for``: why the kubelet is stopping it: the failed probe or hook, ``image``, or "".
    - ``held_up_by``: the reason why it is not started, as shown in its status.
    - ``given``: the revisions of the objects that its environment comes from, by kind and key.
    - ``mounted_at_start``: those of the pod's volumes when it started; None if it was imported.
    - ``differing_at_start``: the ``differing_volumes`` of its sandbox when it started.
    - ``starting``: why a running container does not count as started yet:
      :data:`IN_POST_START_HOOK`, :data:`AWAITING_STARTUP_PROBE`, or "" for neither.
    - ``answered_in``: (until, seconds) for each earlier value of ``behaviour.answers_in``.
    - ``signalled_at``: when this run gets SIGTERM; None until the kubelet begins to stop it.
    - ``hook_config``: the data of its ConfigMaps at its start, if what a hook does depends on it.
    - ``starts_at``: when the runtime will have created and started it; None if it is not doing so.
    - ``unmet_needs``: (from, needs) for each change in the Services that its probes need and that
      do not answer, by probe.
    - ``probed_from``: when its probes took over from the drivers (``cluster/responses.py``), or
      None. If that is after its start, it was ready then, and past its initial delays.
    - ``may_lose_readiness``: only a declaration or a probe's delay makes it scripted, so the faults
      that make another container unready apply to it too.
    - ``is_held_unready``: a fault or a missing quorum keeps it from answering, until the drivers
      release it. Its probes then decide again.
    - ``probe_failed_at``: the start of the fault that fails its readiness probe, and afterwards the
      end of that fault; None if there was none. Only later probes count.

    The last fields are set only under ``KubeConfig.precise_kubelet``, as ``is_precise`` records.

    - ``probe_timers``: by probe, a time at which its timer ticks. Without one, the periods count
      from the container's start, or for readiness from the end of its startup.
    - ``has_pre_stop``: whether its preStop hook takes time, which is known without the Pod object.
    - ``exited_before``: when the run before the latest one exited; None if there was none.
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
    stopped_for: StopReason = ""
    held_up_by: str = ""
    given: FrozenMap[str, Revision] = FrozenMap()
    starting: str = ""
    ended_for: str = ""
    answered_in: tuple[tuple[Moment, int], ...] = ()
    signalled_at: Moment | None = field(default=None, metadata={"digest": False})
    starts_at: Moment | None = None
    is_precise: bool = False
    probe_timers: FrozenMap[str, Moment] = FrozenMap()
    has_pre_stop: bool = False
    exited_before: Moment | None = None
    hook_config: FrozenMap[str, FrozenMap[str, str]] = FrozenMap()
    unmet_needs: tuple[tuple[Moment, FrozenMap[str, ObjectKey]], ...] = ()
    probed_from: Moment | None = None
    may_lose_readiness: bool = field(default=False, metadata={"digest": False})
    is_held_unready: bool = False
    probe_failed_at: Moment | None = None
    image: str = field(default="", metadata=UNDIGESTED_STATE)
    mounted_at_start: FrozenMap[str, Revision] | None = field(
        default=None, metadata=UNDIGESTED_STATE
    )
    differing_at_start: FrozenMap[str, FrozenMap[str, Revision]] = FrozenMap()
    started_before: Mark | None = field(default=None, metadata={"digest": False})


def container_type_of(container: Container, *, is_init: bool) -> str:
    """Return ``init``, ``sidecar`` (an init container that keeps running) or ``main``."""
    if not is_init:
        return "main"
    return "sidecar" if container.restart_policy == "Always" else "init"


def containers_and_sidecars(spec: PodSpec) -> tuple[Container, ...]:
    """Return the containers that run once a pod is initialized: the main ones, then sidecars."""
    sidecars = [each for each in spec.init_containers if each.restart_policy == "Always"]
    return (*spec.containers, *sidecars)


def declared_exit_code(pod: Pod, run: int) -> int:
    """Return the exit code that the pod declares for this run, counted from 0."""
    tokens = pod.metadata.annotations.get(EXIT_CODES_ANNOTATION, "").replace(",", " ").split()
    codes = [int(each) for each in tokens if each.isdecimal() and len(each) <= 3]
    return codes[min(run, len(codes) - 1)] if codes else 0


def mark_started(
    run: ContainerRun, pod: Pod, now: int, *, healthy: bool = True, probed: bool = False
) -> ContainerRun:
    """Return the container's state after a start or a restart.

    ``healthy``: its image works. ``probed``: it becomes ready only when its readiness probe passes.
    """
    runs_to_completion = run.stage == "init" or (
        run.stage == "main" and pod.spec.restart_policy != "Always"
    )
    restarts = run.restarts + (run.exit_code is not None)
    code = declared_exit_code(pod, restarts) if healthy else 1
    return evolve(
        run,
        state="running",
        ready=healthy and not probed and run.stage != "init",
        restarts=restarts,
        started_at=now,
        started_before=run.started_at,
        answered_in=(),
        unmet_needs=(),
        probe_failed_at=run.probe_failed_at if run.is_held_unready else None,
        signalled_at=None,
        starts_at=None,
        ends_with=code if runs_to_completion else None,
    )


def mark_exited(run: ContainerRun, code: int, now: int, why: str = "") -> ContainerRun:
    """Return the container's state after an exit. ``why`` is the reason, such as OOMKilled."""
    exited = evolve(
        run, state="ended", ready=False, exit_code=code, finished_at=now, ends_with=None
    )
    return evolve(exited, answers=(), ends_at=None, starting="", ended_for=why)
