"""How the kubelet stops a pod: hooks, SIGTERM, SIGKILL; sidecars last.

Models ``killPodWithSyncResult`` and ``terminationOrdering`` (pkg/kubelet/kuberuntime). Rules of
this file: the grace period begins when the deletion is asked for, and hooks are part of it. A
container is told to stop when its preStop hook has come to its end; a sidecar when, besides, those
that come after it have stopped. Where it is not known what containers do, all of a pod stop at
once. A pod's end is told, and its object goes, only when nothing of it runs.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.pod import Pod, is_terminal
from wavetank.model.apiserver.requests import Delete, Get, Response, UpdateStatus
from wavetank.model.client.asks import Ask, Reconciled
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.kubelet.hooks import PRE_STOP, hook_seconds
from wavetank.model.kubelet.probing import note_verdicts, until_probes_turn
from wavetank.model.kubelet.reporting import report
from wavetank.model.kubelet.starting import container_named, taken_on
from wavetank.model.kubelet.static_pods import told
from wavetank.model.kubelet.status import at_its_end, has_done_its_work, last_status, still_runs
from wavetank.model.machines.commands import Inspect, KillPod, Note, StopContainer, StopPod
from wavetank.model.machines.container import ContainerRun
from wavetank.model.machines.life import LEFT_AFTER_HOOK
from wavetank.model.machines.machine import Machine, Sandbox
from wavetank.model.program import Program


def terminate(view: View, pod: Pod, until: int) -> Program[Ask, Any, Reconciled | None]:
    """Graceful termination, which may last ``until`` then; afterwards the object goes.

    Who holds it with a finalizer is told first how it has ended.
    """
    uid, said = pod.metadata.uid, pod.metadata.deletion_grace_period_seconds
    grace = pod.spec.termination_grace_period_seconds if said is None else said
    machine: Machine = yield Inspect()
    sandbox = machine.pods.get(uid)
    is_owed = bool(pod.metadata.finalizers)
    if sandbox is not None and not sandbox.containers:  # it was refused, and that was told
        yield KillPod(uid)
        sandbox = None
    if sandbox is not None:
        stopped = yield from stop(pod, sandbox, until - grace, grace, view.now)
        if isinstance(stopped, Reconciled):
            return stopped
        sandbox = stopped
    elif is_owed:  # it may have told so already, and the cache is behind
        live: Response = yield Get(Pod.kind, key_of(pod))
        if not live.ok:
            return None
        is_owed = live.obj.metadata.uid == uid and not is_terminal(live.obj)
        pod = evolve(pod, status=live.obj.status)
    if is_owed:
        status = last_status(pod, sandbox or taken_on(machine, pod, view.now), view.now)
        yield UpdateStatus(evolve(pod, status=status))
    yield removal(pod)
    return None


def removal(pod: Pod) -> Delete:
    """Lets the object go, if it is still that of this pod."""
    return Delete(Pod.kind, key_of(pod), uid=pod.metadata.uid, grace_period_seconds=0)


def seconds_left(pod: Pod, sandbox: Sandbox, now: int) -> int | None:
    """Of the pod's ``activeDeadlineSeconds``, None where it has none."""
    most: int | None = pod.spec.rest.get("activeDeadlineSeconds")
    return None if most is None else sandbox.start_time + most - now


def with_its_end(pod: Pod, sandbox: Sandbox, now: int) -> Sandbox:
    """It stops from now on if only sidecars are left of it, or if its deadline has passed."""
    if has_done_its_work(pod, sandbox):
        if still_runs(sandbox):
            return evolve(sandbox, stops_since=now)
        runs = (  # a sidecar in its back-off waits no longer
            evolve(run, state="ended") if run.finished_at is not None else run
            for run in sandbox.containers
        )
        return evolve(sandbox, containers=tuple(runs))
    left = seconds_left(pod, sandbox, now)
    if left is None or left > 0:
        return sandbox
    since = now if sandbox.ready else sandbox.ready_since
    return evolve(sandbox, stops_since=now, overdue=True, ready_since=since)


def wind_down(
    pod: Pod, sandbox: Sandbox, since: int, now: int
) -> Program[Ask, Any, Reconciled | None]:
    """Stop a pod that nobody has deleted, and tell its end; that is noted for a stale cache."""
    stopped = yield from stop(pod, sandbox, since, pod.spec.termination_grace_period_seconds, now)
    if isinstance(stopped, Reconciled):
        return stopped
    yield Note(at_its_end(stopped, now))
    if not is_terminal(pod):  # a static pod comes here for ever
        yield UpdateStatus(told(evolve(pod, status=last_status(pod, stopped, now))))
    return None


def stop(
    pod: Pod, sandbox: Sandbox, since: int, grace: int, now: int
) -> Program[Ask, Any, Reconciled | Sandbox]:
    """Go on with a stop that has ``grace`` seconds from ``since`` on.

    Gives when to look again; in the end the pod as it was before it was cleared away.
    """
    uid, hook = sandbox.uid, min(longest_pre_stop(pod, sandbox), grace)
    deadline = since + (max(grace, hook + LEFT_AFTER_HOOK) if hook else grace)
    if now < deadline and sandbox.is_known:
        yield StopPod(uid)
        for _ in sandbox.containers:  # some stop at once, and it is the next one's turn
            for run in next_to_stop(sandbox):
                begins = since if run.stage == "sidecar" else now
                ends = min(begins + _pre_stop(pod, run), since + grace)
                yield StopContainer(uid, run.name, max(0, ends - now), deadline - now, now)
            sandbox = (yield Inspect()).pods[uid]
    if now >= deadline or sandbox.state == "stopped":
        yield KillPod(uid, "its grace period is over")
        return sandbox
    if now < since + hook:
        deadline = since + hook
    else:
        yield StopPod(uid)
    sandbox = yield from note_verdicts(pod, (yield Inspect()).pods[uid], now)
    is_probed = any(container_named(pod, run.name).readiness_probe for run in sandbox.containers)
    if is_probed or not (sandbox.is_known and is_deleting(pod)):  # only probes tell before the end
        yield from report(pod, sandbox)
    return Reconciled(min((deadline - now, *until_probes_turn(pod, sandbox, now))))


def _pre_stop(pod: Pod, run: ContainerRun) -> int:
    return hook_seconds(container_named(pod, run.name), PRE_STOP, run.behaviour)


def longest_pre_stop(pod: Pod, sandbox: Sandbox) -> int:
    """Seconds until the last preStop hook of its containers has come to its end."""
    return max(_pre_stop(pod, run) for run in sandbox.containers)


def next_to_stop(sandbox: Sandbox) -> list[ContainerRun]:
    """The containers that are told now: all but sidecars, then the sidecars, the last one first."""
    running = [run for run in sandbox.containers if run.state == "running"]
    return [run for run in running if run.stage != "sidecar"] or running[-1:]
