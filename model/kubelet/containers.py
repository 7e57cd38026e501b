"""Which containers of a pod are to be started now, and which have to wait.

Models ``computePodActions`` and ``doBackOff`` (pkg/kubelet/kuberuntime) and ``flowcontrol.Backoff``
of client-go. Rules of this file: init containers run to their end, one after the other; sidecars
are started on the way, are waited for, and go on; then the others run all at once. One that has
ended is started again as the restart policy says: at once the first time, then after 10 seconds,
20, 40, at most five minutes; after ten good minutes it begins anew.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from attrs import frozen

from wavetank.model.api.pod import Pod
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.container import IN_ITS_HOOK, ContainerRun
from wavetank.model.sorts import Moment, ObjectKey, Uid

FIRST_BACK_OFF = 10
LONGEST_BACK_OFF = 300
FORGIVEN_AFTER = 2 * LONGEST_BACK_OFF
"""Seconds between a container's last restart and its end after which it begins anew."""


@frozen
class BackOff:
    """A container was started again at ``since``; the next time it waits ``seconds``.

    ``since``: in seconds on the kubelet's clock.
    """

    seconds: int
    since: Moment


BackOffs = FrozenMap[str, BackOff]
"""What a kubelet remembers of containers that it has started again, by ``uid/name``."""


@frozen
class Memory:
    """What a kubelet remembers; gone with its process.

    ``back_offs``: of containers that it has started again. ``has_begun``: it has admitted the pods
    that were there when it started; ``refused``: by uid, why it will not run one of those.
    ``untold``: by key, pods that it has rejected, with the status whose write has failed.
    """

    back_offs: BackOffs = FrozenMap()
    has_begun: bool = False
    refused: FrozenMap[Uid, str] = FrozenMap()
    untold: FrozenMap[ObjectKey, Pod] = FrozenMap()


def _held_against(known: BackOff | None, finished_at: int) -> int:
    """Seconds that a container waits from its end on."""
    return 0 if known is None or finished_at - known.since > FORGIVEN_AFTER else known.seconds


def seconds_to_wait(known: BackOff | None, finished_at: int, now: int) -> int:
    """For how long a container that has ended is not started again."""
    return max(0, finished_at + _held_against(known, finished_at) - now)


def next_back_off(known: BackOff | None, finished_at: int, now: int) -> BackOff:
    """What is remembered of a container that is started again now."""
    twice = 2 * _held_against(known, finished_at)
    return BackOff(min(twice or FIRST_BACK_OFF, LONGEST_BACK_OFF), now)


def should_run_again(run: ContainerRun, restart_policy: str) -> bool:
    """Whether a container that has ended is started again at all.

    One that was stopped for the sake of a probe has failed, whatever its exit code.
    """
    if run.stage == "sidecar":
        return True
    if run.exit_code == 0 and not run.stopped_for:
        return run.stage == "main" and restart_policy == "Always"
    return restart_policy != "Never"


def is_due(pod: Pod, run: ContainerRun, earlier: Sequence[ContainerRun]) -> bool:
    """Whether the container should run and does not; ``earlier``: those before it in its pod."""
    if run.state == "running" or any(map(_holds_back, earlier)):
        return False
    return run.exit_code is None or should_run_again(run, pod.spec.restart_policy)


def _holds_back(run: ContainerRun) -> bool:
    if run.stage == "init":
        return run.exit_code != 0
    if run.stage == "sidecar":
        return run.state != "running" or bool(run.starting)
    return run.starting == IN_ITS_HOOK


def to_start(pod: Pod, containers: tuple[ContainerRun, ...]) -> Iterator[ContainerRun]:
    """The containers whose turn it is, whether or not they have to wait first."""
    return (run for place, run in enumerate(containers) if is_due(pod, run, containers[:place]))
