"""Every run of a container in one run of a test, also after its pod has been deleted.

A step only notes that the nodes have changed. The runs are derived from those steps on demand.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from copy import copy
from typing import Any, NamedTuple

from attrs import evolve, field, frozen

from wavetank.core.runs.run import Run
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.model.api.container_status import Terminated
from wavetank.model.api.meta import key_of, split_namespace_key
from wavetank.model.api.pod import Pod, is_terminal
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.delivery import is_powered_off
from wavetank.model.interface import Action, Model
from wavetank.model.kubelet.durations import workload_keys
from wavetank.model.kubelet.starting import LOST_CONTAINER_EXIT_CODE
from wavetank.model.kubelet.status import EVICTED_REASON, terminated_sandbox
from wavetank.model.machines.container import ContainerRun
from wavetank.model.machines.container_timeline import SIGKILL_EXIT_CODE
from wavetank.model.machines.machine import Sandbox

MAX_PENDING_STEPS = 2000
"""Most steps whose states are kept. The runs are then derived, which frees the states."""


@frozen
class RunOfContainer:
    """One run of a container, from its start to its exit, as ``container_runs`` returns it.

    - ``pod``, ``namespace``, ``uid``: its pod. A later pod with the same name has another UID.
    - ``container``, ``image``, ``node``: its name, what it has run, and where.
    - ``started_at``, ``finished_at``: in seconds, like ``state.clock``.
    - ``exit_code``: like ``finished_at``, it is None while the container runs.
    - ``reason``: ``Completed``, ``Error``, ``OOMKilled``, ``Evicted``, or ``NodeLost`` with the
      exit code 255. It is "" while the container runs.
    - ``workloads``: the names of the pod's owners, such as its Job and that Job's CronJob.
    """

    pod: str
    namespace: str = field(repr=False)
    uid: str = field(repr=False)
    container: str
    image: str = field(repr=False)
    node: str = field(repr=False)
    started_at: int
    finished_at: int | None = None
    exit_code: int | None = None
    reason: str = ""
    workloads: tuple[str, ...] = field(default=(), repr=False)


def is_named(run: RunOfContainer, name: str) -> bool:
    """Return whether ``name`` is a run's image, or its pod or workload, or the key of one."""
    names = (run.pod, *run.workloads)
    return name in (run.image, *names, *(f"{run.namespace}/{each}" for each in names))


class _Step(NamedTuple):
    """The ``number``-th ``action`` of a run, and the states around it."""

    number: int
    before: Any
    action: Action
    after: Any


class _Runs:
    """The runs that a sequence of states shows, in the order of their starts."""

    def __init__(self, plane: ControlPlane) -> None:
        self.runs: list[RunOfContainer] = []
        self._latest: dict[tuple[str, str], tuple[int, int]] = {}
        """By pod and container, the index of its latest run, and the restart count of that."""
        self._machines = plane.machines
        for pod in filter(is_terminal, plane.objects(Pod)):
            for name, image, restarts, ended in _exits_in_status(pod):
                run = ContainerRun(
                    name, restarts=restarts, started_at=ended.started_at, image=image
                )
                sandbox = Sandbox(key_of(pod), pod.metadata.uid)
                self._begin(plane, pod.spec.node_name, sandbox, run)
                self._end(sandbox, name, ended)
        for node, machine in plane.machines.items():
            for sandbox in machine.pods.values():
                self._observe(plane, node, sandbox)

    def copy(self) -> _Runs:
        """Return runs that later steps can extend without a change of these."""
        other = copy(self)
        other.runs = list(self.runs)
        other._latest = dict(self._latest)
        return other

    def add_step(self, model: Model[Any], step: _Step) -> None:
        """Add the starts and the exits of a step."""
        plane = control_plane_of(step.after)
        for node, machine in plane.machines.items():
            known = self._machines.get(node)
            if known is None or known.pods is not machine.pods:
                for uid, sandbox in machine.pods.items():
                    if known is None or known.pods.get(uid) is not sandbox:
                        self._observe(plane, node, sandbox)
        for node, known in self._machines.items():
            present = plane.machines[node].pods if node in plane.machines else {}
            if present is not known.pods:
                for uid, sandbox in known.pods.items():
                    if uid not in present or not present[uid].containers:
                        self._end_removed(model, step, node, sandbox)
        self._machines = plane.machines

    def _observe(self, plane: ControlPlane, node: str, sandbox: Sandbox) -> None:
        now = plane.node_time(node)
        if sandbox.state == "stopped":
            sandbox = terminated_sandbox(sandbox, now)
        for run in sandbox.containers:
            if run.started_at is None:
                continue
            latest = self._latest.get((sandbox.uid, run.name))
            is_new = latest is None or (run.state == "running" and not self._is_same(latest, run))
            ended = Terminated(run.exit_code or 0, run.ended_for, finished_at=run.finished_at)
            if is_new:
                self._end(sandbox, run.name, ended)  # a restart keeps the previous exit
                self._begin(plane, node, sandbox, run)
            if run.state != "running":
                self._end(sandbox, run.name, ended)

    def _is_same(self, latest: tuple[int, int], run: ContainerRun) -> bool:
        index, restarts = latest
        known = self.runs[index]
        is_open = known.exit_code is None
        return is_open and (restarts, known.started_at) == (run.restarts, run.started_at)

    def _begin(self, plane: ControlPlane, node: str, sandbox: Sandbox, run: ContainerRun) -> None:
        namespace, name = split_namespace_key(sandbox.key)
        pod = plane.object(Pod, sandbox.key)
        owners = workload_keys(pod) if pod and pod.metadata.owner_references else ()
        self._latest[sandbox.uid, run.name] = len(self.runs), run.restarts
        self.runs.append(
            RunOfContainer(
                pod=name,
                namespace=namespace,
                uid=sandbox.uid,
                container=run.name,
                image=run.image,
                node=node,
                started_at=run.started_at or 0,
                workloads=tuple(dict.fromkeys(split_namespace_key(each)[1] for each in owners)),
            )
        )

    def _open_run(self, sandbox: Sandbox, name: str) -> int | None:
        """Return the index of a container's run that has not ended."""
        latest = self._latest.get((sandbox.uid, name))
        return latest[0] if latest and self.runs[latest[0]].exit_code is None else None

    def _end(self, sandbox: Sandbox, name: str, ended: Terminated) -> None:
        if (index := self._open_run(sandbox, name)) is None:
            return
        reason = ended.reason or ("Error" if ended.exit_code else "Completed")
        if sandbox.evicted and reason == "Error":
            reason = EVICTED_REASON
        self.runs[index] = evolve(
            self.runs[index],
            finished_at=ended.finished_at,
            exit_code=ended.exit_code,
            reason=reason,
        )

    def _end_removed(self, model: Model[Any], step: _Step, node: str, sandbox: Sandbox) -> None:
        """End the containers that still ran when their sandbox was removed."""
        names = [e.name for e in sandbox.containers if self._open_run(sandbox, e.name) is not None]
        if not names:
            return
        plane = control_plane_of(step.after)
        if node not in plane.machines or is_powered_off(plane, node):
            ended = Terminated(LOST_CONTAINER_EXIT_CODE, "NodeLost", finished_at=plane.clock)
            reported = {}
        else:
            ended = Terminated(SIGKILL_EXIT_CODE, finished_at=plane.node_time(node))
            reported = _reported_exits(model, step, sandbox)
        for name in names:
            self._end(sandbox, name, reported.get(name, ended))


def _exits_in_status(pod: Pod) -> Iterator[tuple[str, str, int, Terminated]]:
    """Yield the name, image, restart count and exit of each container that has run and ended."""
    for each in (*pod.status.init_container_statuses, *pod.status.container_statuses):
        ended = each.state.terminated
        if ended is not None and ended.started_at is not None:
            yield each.name, each.image, each.restart_count, ended


def _reported_exits(model: Model[Any], step: _Step, sandbox: Sandbox) -> dict[str, Terminated]:
    # A kubelet can stop a pod, report that and delete the object in one step of a run.
    exits: dict[str, Terminated] = {}
    for _, transition in model.transitions(step.before, step.action):
        pod = control_plane_of(transition.state).object(Pod, sandbox.key)
        if pod is not None and pod.metadata.uid == sandbox.uid:
            exits |= {name: ended for name, _, _, ended in _exits_in_status(pod)}
    return exits


class ContainerHistory:
    """The runs of containers since ``start``, with those that its state still shows."""

    def __init__(self, start: Run[Any]) -> None:
        self._start = start
        self._base: _Runs | None = None
        self._steps: list[_Step] = []
        self._derived: tuple[_Runs, int] | None = None
        """The runs after that many of the steps."""

    def fork(self) -> ContainerHistory:
        """Return the history for a fork of the run."""
        fork = copy(self)
        fork._steps = list(self._steps)
        fork._derived = None
        return fork

    def note_step(self, before: Any, action: Action, run: Run[Any]) -> None:
        """Keep the step that the run has just taken from ``before``, if it has changed a node."""
        plane = control_plane_of(before)
        if isinstance(plane, ControlPlane):
            self._forget_steps_after(len(run.actions) - 1)
            if plane.machines is not control_plane_of(run.state).machines:
                if len(self._steps) >= MAX_PENDING_STEPS:
                    self._base = self._derive()
                    self._steps = []
                    self._derived = None
                self._steps.append(_Step(len(run.actions), before, action, run.state))

    def runs(self, run: Run[Any]) -> Iterable[RunOfContainer]:
        """Return the runs of containers up to the run's present state."""
        self._forget_steps_after(len(run.actions))
        return sorted(self._derive().runs, key=lambda each: each.started_at)

    def _forget_steps_after(self, number: int) -> None:
        # A run returns to an earlier state after its recovery phase.
        while self._steps and self._steps[-1].number > number:
            self._steps.pop()
            self._derived = None

    def _derive(self) -> _Runs:
        if self._base is None:
            self._base = _Runs(control_plane_of(self._start.state))
        runs, count = self._derived or (self._base.copy(), 0)
        for step in self._steps[count:]:
            runs.add_step(self._start.model, step)
        self._derived = runs, len(self._steps)
        return runs
