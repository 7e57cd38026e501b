"""Container start order, restart policy and crash loop backoff.

Models ``computePodActions`` and ``doBackOff`` (pkg/kubelet/kuberuntime) and client-go's
``flowcontrol.Backoff``. Init containers run to completion, one at a time. Sidecars start in the
same sequence; the next container waits until they have started, and they keep running. The regular
containers then start together.

An exited container is restarted according to its restart policy: immediately the first time, then
after 10, 20, 40 seconds and so on, up to five minutes. The backoff resets after it has run for ten
minutes, and with a new image (``GetBackoffKey``).
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from attrs import field

from wavetank.model.api.pod import Pod, restart_policy_of
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.container import IMAGE_CHANGED, IN_POST_START_HOOK, ContainerRun
from wavetank.model.semantic_types import Moment, ObjectKey, Revision, Since, Uid
from wavetank.model.values import frozen

INITIAL_BACKOFF_SECONDS = 10
MAX_BACKOFF_SECONDS = 300
BACKOFF_RESET_SECONDS = 2 * MAX_BACKOFF_SECONDS
"""Seconds from a container's last restart to its exit after which its backoff resets."""

MAX_RESTART_JITTER = 30
"""``completeWork`` (pkg/kubelet/pod_workers.go) syncs a pod again when its backoff ends, or else
after a minute. It adds up to half of that wait.
"""


@frozen
class BackOff:
    """A container's restart backoff.

    ``seconds``: the delay before the next restart. ``since``: the time of the last restart, in
    seconds on the kubelet's clock.
    """

    seconds: int
    since: Moment


BackOffs = FrozenMap[str, BackOff]
"""Backoff state of restarted containers, keyed by ``uid/name``."""


@frozen
class DelayedChange:
    """A change of a mounted ConfigMap or Secret that a pod's periodic syncs do not see yet.

    - ``source``: the object's kind and key.
    - ``revision``: that of the change.
    - ``previous``, ``previous_keys``: the object's revision and keys before it; 0 if it was absent.
    - ``pod``: the pod's UID.
    - ``due``: when it arrives, on the node's clock. None if the object was immutable.
    - ``awaits_retry``: the volume's refresh is in back-off, so no earlier sync sees it either.
    """

    source: str
    revision: Revision
    previous: Revision = 0
    previous_keys: tuple[str, ...] = ()
    pod: Uid = Uid("")
    due: Moment | None = None
    awaits_retry: bool = False


@frozen
class KubeletMemory:
    """A kubelet's in-memory state, lost on restart.

    - ``back_offs``: the backoff state of restarted containers, and of failed mounts and pulls.
    - ``has_begun``: whether it has run admission for the pods that existed at startup.
    - ``refused``: the rejection reasons from that admission, by pod UID.
    - ``untold``: rejected pods whose status write failed, with that status, by key.
    - ``unreported``: the keys of other pods whose latest sync could not store their status.
    - ``must_register``: whether its Node was missing at startup, and it has not yet created it.
    - ``delayed``: the changes of mounted objects that are on their way to pods, oldest first.
    - ``frozen_since``: by a pod's UID and a volume's name, since when that has lacked a source.
    """

    back_offs: BackOffs = FrozenMap()
    has_begun: bool = False
    refused: FrozenMap[Uid, str] = FrozenMap()
    untold: FrozenMap[ObjectKey, Pod] = FrozenMap()
    unreported: tuple[ObjectKey, ...] = ()
    must_register: bool = False
    delayed: tuple[DelayedChange, ...] = ()
    frozen_since: FrozenMap[Uid, FrozenMap[str, Since]] = field(
        default=FrozenMap(), metadata={"digest": False}
    )


def _backoff_delay(back_off: BackOff | None, finished_at: int) -> int:
    """Return the backoff delay in seconds, counted from the container's exit."""
    return (
        0
        if back_off is None or finished_at - back_off.since > BACKOFF_RESET_SECONDS
        else back_off.seconds
    )


def remaining_backoff_seconds(
    known: BackOff | None, finished_at: int, now: int, jitter: int = 0
) -> int:
    """Return the seconds of backoff left before an exited container can restart.

    ``known`` is the container's backoff state, or None before its first restart. The restart is
    up to ``jitter`` seconds late, but at most by half of the delay.
    """
    delay = _backoff_delay(known, finished_at)
    return max(0, finished_at + delay + min(jitter, delay // 2) - now)


def back_off_start(run: ContainerRun) -> Moment | None:
    """Return the exit from which a container's backoff counts, or None if it has no backoff.

    The sync that kills a container for a probe or a new image also restarts it, with a status
    from before the kill. So ``doBackOff`` sees only the exit before, until a later sync.
    """
    is_killed_by_sync = run.stopped_for not in ("", IN_POST_START_HOOK)
    is_in_killing_sync = run.is_precise and is_killed_by_sync and run.state == "ended"
    return run.exited_before if is_in_killing_sync else run.finished_at


def next_back_off(known: BackOff | None, finished_at: int, now: int) -> BackOff:
    """Return the backoff state to record for a container that restarts now."""
    twice = 2 * _backoff_delay(known, finished_at)
    return BackOff(min(twice or INITIAL_BACKOFF_SECONDS, MAX_BACKOFF_SECONDS), now)


def should_restart_container(run: ContainerRun, restart_policy: str) -> bool:
    """Return whether the restart policy restarts an exited container.

    A container that was stopped for a failed probe counts as failed, whatever its exit code. One
    that was stopped for a new image restarts under any policy.
    """
    if run.stage == "sidecar" or run.stopped_for == IMAGE_CHANGED:
        return True
    if run.exit_code == 0 and not run.stopped_for:
        return run.stage == "main" and restart_policy == "Always"
    return restart_policy != "Never"


def should_start_container(pod: Pod, run: ContainerRun, earlier: Sequence[ContainerRun]) -> bool:
    """Return whether the container should be started; ``earlier`` are those before it in the
    pod.
    """
    if run.state == "running" or any(map(_blocks_later_containers, earlier)):
        return False
    return run.exit_code is None or should_restart_container(
        run, restart_policy_of(pod.spec, run.name, run.exit_code)
    )


def _blocks_later_containers(run: ContainerRun) -> bool:
    if run.stage == "init":
        return run.exit_code != 0
    if run.stage == "sidecar":
        return run.state != "running" or bool(run.starting)
    return run.starting == IN_POST_START_HOOK


def containers_to_start(pod: Pod, containers: tuple[ContainerRun, ...]) -> Iterator[ContainerRun]:
    """Return the containers that are due to start, ignoring backoff."""
    return (
        run
        for index, run in enumerate(containers)
        if should_start_container(pod, run, containers[:index])
    )
