"""A session: a simulated cluster that real clients use, and the trace of their requests.

It has no clock and does no I/O except to save traces. The caller owns the connections and decides
when the controllers run and time advances. Every event is an action in one run, and the invariants
are checked after each. The first violation of each invariant is kept as a trace, and the session
continues.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Sequence
from functools import lru_cache
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING, Any

from attrs import asdict, evolve, field, frozen

from wavetank.core.errors import InvariantRaised
from wavetank.core.extensions import invariants_for, loaded_extensions
from wavetank.core.models import has_user_extensions, model_named
from wavetank.core.runs.run import Run
from wavetank.core.runs.step_failures import NO_STEP_RAISES
from wavetank.core.traces.record import build_trace, describe_provenance
from wavetank.core.traces.saving import save_traces
from wavetank.core.traces.secrets import redact_trace
from wavetank.core.traces.trace import Trace
from wavetank.invariants.applicability import applicable_invariants
from wavetank.invariants.checker import Checker
from wavetank.invariants.evaluation import Finding
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.model.api.custom_resources import CustomResourceDefinition
from wavetank.model.api.json_text import to_canonical_json
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.rendering import HttpResponse, failure_response
from wavetank.model.apiserver.watch_cache import ALL_KINDS_STREAM, streams_for_object
from wavetank.model.apiserver.watching import WatchEvent
from wavetank.model.cluster.clients import (
    Bookmark,
    Call,
    Deliver,
    HangUp,
    Responded,
    WatchEventsDelivered,
    WatchOpened,
    has_pending_watch_events,
    open_client_watches,
)
from wavetank.model.cluster.clock import PassTime, PassUntilDue, pending_timer_delays
from wavetank.model.cluster.cluster import CLIENTS_PROCESS, ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.containers import BecomeReady, FinishContainer, StopContainer
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.cluster.process_actions import CatchUp, Relist
from wavetank.model.cluster.servers import Compact, ServerReceives
from wavetank.model.controllers.job.ttl_after_finished import TTL_AFTER_FINISHED_CONTROLLER
from wavetank.model.controllers.node_lifecycle import MONITOR_QUEUE_KEY
from wavetank.model.controllers.pod_gc import GC_QUEUE_KEY
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.identity_cache import IdentityKey
from wavetank.model.interface import Action, Model, NotEnabled, Observation, Row, Transition
from wavetank.model.kubelet.kubelet import HEARTBEAT_QUEUE_KEY
from wavetank.model.kubelet.probe_manager import is_in_initial_delay
from wavetank.model.machines.machine import Machine, Sandbox
from wavetank.model.semantic_types import NodeName, ProcessName, Uid
from wavetank.programs.serve.action_log import BATCH_SIZE, ActionLog
from wavetank.programs.serve.fault_schedule import InjectedFault
from wavetank.programs.serve.idle_controllers import SKIPPABLE_CONTROLLERS, controllers_idle_for_pod
from wavetank.programs.serve.on_demand import OnDemandWriter

if TYPE_CHECKING:
    from wavetank.model.assembled.full_state import FullConfig

DEFAULT_SHUTDOWN_S = 3
"""Seconds from SIGTERM until containers exit, so that clients can see a pod terminate."""

MAX_SETTLE_ROUNDS = 100
"""Maximum number of catch-up rounds. Two controllers that undo each other never settle."""


def informers_to_relist(plane: ControlPlane) -> tuple[str, ...]:
    """Return the informers that must relist because their watch is closed or too far behind."""
    caches = {name: plane.cache_for(name) for name in plane.names}
    lost = []
    for stream, informers in plane.informers.items():
        for name, informer in informers.items():
            cache = caches[name]
            if cache is not None and (
                not informer.connected or cache.is_too_old(stream, informer.position)
            ):
                lost.append(f"{name}/{stream}")
    return tuple(lost)


def affected_processes(plane: ControlPlane, announced: int) -> Iterable[ProcessName]:
    """Return the processes that may have work, if all were idle at revision ``announced``.

    Only API writes may have happened since then. A negative ``announced`` means that anything may
    have changed.
    """
    if announced < 0 or plane.etcd is not None:
        return plane.names
    informers = plane.informers
    watching: set[ProcessName] = set()
    for event in plane.store.events_after(announced):
        obj = event.current.value
        idle = (
            controllers_idle_for_pod(obj, plane.cache_for(CLIENTS_PROCESS))
            if isinstance(obj, Pod)
            else None
        )
        watching.update(informers.get(ALL_KINDS_STREAM, ()))
        for stream in streams_for_object(obj):
            watchers = informers.get(stream, ())
            watching.update(set(watchers) - idle if idle else watchers)
    return [
        name
        for name, process in ((name, plane.processes[name]) for name in plane.names)
        if name in watching or process.queue or process.running or process.candidacy is not None
    ]


@lru_cache(maxsize=2)
def _checker_for(
    model: IdentityKey[Model[Any]], config: IdentityKey[Any], invariants: tuple[Invariant, ...]
) -> Checker[Any]:
    """Return the same checker for each run of an operator, so that its indexes are built once."""
    return Checker.of(model.it, applicable_invariants(invariants, config.it))


class _ObservedRun(Run[ControlPlane]):
    """A run that keeps the observations of its last step in ``seen``.

    It keeps processing a step after a violation, so that ghost variables miss nothing. ``cuts``
    holds a copy of the run for each small step that violated an invariant for the first time.

    With ``on_error``, an invariant's exception goes there and into ``error``, and the run continues
    unchecked: the monitors and ghost variables have missed that step.
    """

    __slots__ = ("_on_error", "_violated", "cuts", "error", "seen")

    def __init__(
        self,
        model: Model[ControlPlane],
        config: Any,
        checker: Checker[Any],
        on_error: Callable[[InvariantRaised], None] | None,
    ) -> None:
        self.error: InvariantRaised | None = None
        self._on_error = on_error
        self.seen: tuple[Observation, ...] = ()
        self.cuts: list[Run[ControlPlane]] = []
        self._violated: set[str] = set()
        super().__init__(model, config, checker)

    def _read(self, action: Action, transition: Transition[ControlPlane]) -> Any:
        self.seen = (*self.seen, *transition.observed)
        try:
            findings = super()._read(action, transition)
        except InvariantRaised as error:
            if self._on_error is None:
                raise
            self.error = error
            self._on_error(error)
            self.narrow(Checker.of(self.model, ()))
            findings = super()._read(action, transition)
        names = {each.invariant.name for each in findings}
        if not names <= self._violated:
            self._violated |= names
            self.cuts.append(Run.resume(self))
        return ()


@frozen
class SessionViolation:
    """An invariant violation in a session.

    - ``words``: the invariant's name and the evidence.
    - ``path``: the saved trace file, or None if it was not saved.
    - ``trace``: the session up to the violation.
    """

    words: str
    path: Path | None
    trace: Trace = field(repr=False)


class Session:
    """A served cluster whose etcd is a single store.

    - ``run``: the underlying run, with the current state.
    - ``broken``: the violations so far. ``on_broken`` is called with each as it occurs.
    - ``unchecked``: the invariants that are left out because a component is switched off.
    - ``seen``: the observations made while the last request was handled.
    - ``alter``: a hook that may modify each request before it reaches the API server.
    - ``lags``: whether the spare API servers lag behind etcd.
    - ``frozen``: for a spare API server, the revision at which it stays instead of its usual lag.
    - ``loses_leader``: whether a replicated etcd loses its leader during the next request.
    - ``struck``, ``fault_client``: the faults so far and their only client, for the trace.
    - ``earlier``: if set, it takes the older actions over from ``run``.

    An invariant's exception ends the step in which it occurs. With ``on_invariant_error``, it is
    passed there instead, no later step is checked, and :meth:`raise_invariant_error` raises it.
    """

    MODEL = "served"
    """The name of the model that the session runs."""

    def __init__(
        self,
        config: KubeConfig | FullConfig,
        *,
        folder: Path | None = None,
        on_broken: Callable[[SessionViolation], None] = lambda broken: None,
        on_invariant_error: Callable[[InvariantRaised], None] | None = None,
    ) -> None:
        model = model_named(self.MODEL)
        known = tuple(each for each in invariants_for(model) if each.kind is not Kind.SOMETIMES)
        checker = _checker_for(IdentityKey(model), IdentityKey(config), known)
        checked = set(checker.invariants)
        self.unchecked = tuple(each.name for each in known if each not in checked)
        self.run = _ObservedRun(model, config, checker, on_invariant_error)
        self.broken: list[SessionViolation] = []
        self.seen: tuple[Observation, ...] = ()
        self._machines: FrozenMap[NodeName, Machine] = FrozenMap()
        self._waiting_nodes: set[NodeName] = set()
        self._exit_times: dict[Uid, int] = {}
        self._folder = folder
        self._on_broken = on_broken
        self.alter: Callable[[Call], Call] = lambda call: call
        self.lags = True
        self.frozen: dict[str, int] = {}
        self.loses_leader = False
        self.struck: Sequence[InjectedFault] = ()
        self.fault_client = ""
        self.earlier: ActionLog | None = None
        self._idle_revision = -1
        self._revision_history: deque[tuple[int, int]] = deque()
        self._holds_jobs = False
        is_complete = self.plane.config.complete
        self._on_demand = OnDemandWriter(self.plane, self._system_call) if is_complete else None
        self._spare_servers = tuple(self.plane.servers)[self.plane.config.api_servers :]

    @property
    def plane(self) -> ControlPlane:
        """The current control plane state."""
        return self.run.state

    @property
    def now(self) -> int:
        """The API servers' clock, in seconds since the Unix epoch."""
        return self.plane.clock

    @property
    def steps(self) -> int:
        """The number of actions so far."""
        return len(self.earlier or ()) + len(self.run.actions)

    def actions(self) -> Iterable[Action]:
        """Return all actions so far."""
        return chain(self.earlier or (), self.run.actions)

    @property
    def waits(self) -> bool:
        """Whether a component is waiting on a timer, such as a deadline or a retry.

        Heartbeats and the periodic checks on them recur forever and do not count.
        """
        return bool(self._waiting_nodes) or any(
            key not in (HEARTBEAT_QUEUE_KEY, MONITOR_QUEUE_KEY, GC_QUEUE_KEY)
            for process in self.plane.processes.values()
            for _, key in process.later
        )

    @property
    def terminating(self) -> frozenset[Uid]:
        """The pods whose containers have got SIGTERM, and have yet to exit."""
        return frozenset(self._exit_times)

    def timer_delays(self) -> list[int]:
        """Return the seconds until each timer is due or a terminating pod exits, in order."""
        exits = (when - self.now for when in self._exit_times.values() if when > self.now)
        return sorted((*pending_timer_delays(self.plane), *exits))

    @property
    def notices(self) -> tuple[str, ...]:
        """What the cluster has stored but does not enforce, and what it has assumed."""
        return () if self._on_demand is None else tuple(self._on_demand.notices)

    @property
    def has_created_expiring_job(self) -> bool:
        """Whether the last request created a Job with ``ttlSecondsAfterFinished``."""
        return self._on_demand is not None and any(
            isinstance(each, ApiEvent)
            and (each.kind, each.verb) == ("Job", "created")
            and each.obj.spec.ttl_seconds_after_finished is not None
            for each in self.seen
        )

    def hold_jobs(self) -> None:
        """Pause the controller that deletes finished Jobs."""
        self._holds_jobs = True

    def release_jobs(self) -> None:
        """Resume the controller that deletes finished Jobs."""
        self._holds_jobs = False
        self._idle_revision = -1

    def definitions(self) -> tuple[CustomResourceDefinition, ...]:
        """Return the CustomResourceDefinitions that currently exist."""
        return self.plane.objects(CustomResourceDefinition.kind)

    def call(self, call: Call) -> HttpResponse | str:
        """Handle a client's request. Return the response or, for a watch, the watch's name."""
        if self._on_demand is not None:
            self._on_demand.prepare(call)
        call = self.alter(call)
        if call.server in self._spare_servers:
            self._advance_lagging_server(call.server)
        self.seen = tuple(self.answered(call))
        if call.method != "GET":
            # The API server follows etcd even when nothing else runs.
            self.catch_up(CLIENTS_PROCESS)
        for observation in self.seen:
            if isinstance(observation, Responded):
                if self._on_demand is None or call.method == "GET":
                    return observation.response
                return self._on_demand.with_notices(observation.response, self.seen)
            if isinstance(observation, WatchOpened):
                return observation.watch
        return failure_response(500, "internal error in the simulated API server", "InternalError")

    def _system_call(self, call: Call) -> int:
        """Perform a write of the cluster's own, without faults, and return its status code."""
        loses_leader = self.loses_leader
        self.loses_leader = False
        codes = [each.response.code for each in self.answered(call) if isinstance(each, Responded)]
        self.catch_up(CLIENTS_PROCESS)
        self.loses_leader = loses_leader
        return codes[0] if codes else 500

    def answered(self, call: Call) -> Iterable[Observation]:
        """Run a request to completion and return the observations."""
        return self.act(call)

    def has_events(self, watch: str) -> bool:
        """Return whether a watch has events to deliver."""
        return watch in open_client_watches(self.plane) and has_pending_watch_events(
            self.plane, watch
        )

    def deliver(self, watch: str, *, twice: bool = False) -> tuple[WatchEvent, ...]:
        """Deliver and return a watch's pending events. With ``twice``, each is duplicated."""
        if not self.has_events(watch):
            return ()
        observations = self.act(Deliver(watch, twice))
        return next(
            (each.events for each in observations if isinstance(each, WatchEventsDelivered)), ()
        )

    def bookmark(self, watch: str) -> tuple[WatchEvent, ...]:
        """Return a bookmark event for the watch, or nothing if it cannot be sent one."""
        action = Bookmark(watch)
        if self.run.model.why_not(self.run.state, action) is not None:
            return ()
        return next((e.events for e in self.act(action) if isinstance(e, WatchEventsDelivered)), ())

    def is_over(self, watch: str) -> bool:
        """Return whether a watch has ended."""
        found = open_client_watches(self.plane).get(watch)
        return found is None or found.watch.is_over

    def hang_up(self, watch: str) -> None:
        """Close a watch if it is open."""
        if watch in open_client_watches(self.plane):
            self.act(HangUp(watch))

    def settle(self) -> None:
        """Run all components until they are idle, without advancing time."""
        idle_at = self._idle_revision
        for _ in range(MAX_SETTLE_ROUNDS):
            plane = self.plane
            revision = plane.store.revision
            for name in affected_processes(plane, idle_at):
                if name in SKIPPABLE_CONTROLLERS and not self.plane.is_watching(name, Pod.kind):
                    self.take(Relist(f"{name}/{Pod.kind}"))
                if not (self._holds_jobs and name == TTL_AFTER_FINISHED_CONTROLLER.name):
                    self.catch_up(name)
            if idle_at < 0 or revision - idle_at > plane.config.watch_window:
                for informer in informers_to_relist(self.plane):
                    self.take(Relist(informer))
            self._run_containers()
            if self._on_demand is not None and self.plane.store.revision == revision:
                self._on_demand.follow_up(self.plane)
            if self.plane.store.revision == revision and self.plane.machines is plane.machines:
                self._idle_revision = revision
                break
            idle_at = revision
        self.compact()

    def compact(self) -> None:
        """Compact etcd's history if it has become long."""
        if len(self.plane.store.history) > MAX_HISTORY_EVENTS:
            self.take(Compact())

    def _run_containers(self) -> None:
        """Let containers stop, finish and become ready on the nodes that have changed."""
        before = self._machines
        self._machines = self.plane.machines
        for node, machine in self._machines.items():
            if machine is not before.get(node) or node in self._waiting_nodes:
                self._waiting_nodes.discard(node)
                for sandbox in machine.pods.values():
                    if self._is_shutting_down(sandbox):
                        self._waiting_nodes.add(node)
                        continue
                    self.take(StopContainer(sandbox.key))
                    self.take(FinishContainer(sandbox.key))
                    pod = self.plane.object("Pod", sandbox.key)
                    if pod is not None and is_in_initial_delay(pod, sandbox, self.now):
                        self._waiting_nodes.add(node)
                    else:
                        self.take(BecomeReady(sandbox.key))
        self._exit_times = {uid: when for uid, when in self._exit_times.items() if when > self.now}

    def _is_shutting_down(self, sandbox: Sandbox) -> bool:
        """Return whether a pod got SIGTERM less than ``shutdown_seconds`` ago.

        If its grace period ends sooner, the kubelet kills it.
        """
        if sandbox.state != "stopping" or sandbox.is_known:
            return False
        exit_time = self.now + self.plane.config.shutdown_seconds
        return self._exit_times.setdefault(sandbox.uid, exit_time) > self.now

    def catch_up(self, process: ProcessName) -> None:
        """Run a process until it is idle, with its API server up to date."""
        self.take(CatchUp(process))

    def until_due(self) -> None:
        """Advance time to the next timer, then settle."""
        self.act(PassTime(self.timer_delays()[0]) if self._exit_times else PassUntilDue())
        self.settle()

    def pass_time(self, seconds: int) -> None:
        """Advance time by ``seconds`` in one step, then settle."""
        self.act(PassTime(seconds))
        self.settle()

    def trace(self) -> Trace:
        """Return the whole session as a trace that can be replayed and shown without a
        violation.
        """
        run = self.run
        trace = Trace(
            model=run.model.name,
            config=run.config,
            actions=tuple(self.actions()),
            invariant=NO_STEP_RAISES.name,
            evidence=(),
            verdict="held",
            driver="serve",
            made_by=describe_provenance(
                loaded_extensions() if has_user_extensions(run.model.name) else ()
            ),
        )
        return self._redact_and_add_faults(trace)

    def _redact_and_add_faults(self, trace: Trace) -> Trace:
        """Remove Secret values, and add the injected faults so that clients can be rerun."""
        trace = redact_trace(trace)
        if not self.struck:
            return trace
        faults = to_canonical_json([asdict(each) for each in self.struck])
        client = {"fault_client": self.fault_client} if self.fault_client else {}
        return evolve(trace, made_by={**trace.made_by, "faults": faults, **client})

    def take(self, action: Action) -> None:
        """Perform an action if it is enabled."""
        rule = self.run.model.rule_of(action)
        if rule is not None and rule.why_not(self.run.state, action) is None:
            self._step(rule, action)

    def act(self, action: Action) -> tuple[Observation, ...]:
        """Perform an action and return its observations. Raises ``NotEnabled`` if it is
        disabled.
        """
        rule = self.run.model.rule_of(action)
        reason = self.run.model.why_not(self.run.state, action)
        if rule is None or reason is not None:
            raise NotEnabled(action, reason or "no such action")
        return self._step(rule, action)

    def _step(self, row: Row[Any], action: Action) -> tuple[Observation, ...]:
        run = self.run
        moment = self.now
        revision = self.plane.store.revision
        if type(action) not in API_ONLY_ACTIONS:
            self._idle_revision = -1
        run.seen = ()
        if run.take(row, action) or run.cuts:
            for each in (*run.cuts, run):  # only the run itself has the finding for an exception
                self._report_new_violations(each)
            run.cuts = []
            run.set_outcome((), run.recovery)
        if (
            len(run.actions) >= BATCH_SIZE
            and self.earlier is not None
            and self.earlier.add(run.actions)
        ):
            run.roll_back(run.state, run.readings, 0)
        observations = run.seen
        if self._on_demand is not None:
            self._on_demand.observe(observations, self.plane)
        if self._spare_servers and self.now > moment:
            self._revision_history.append((moment, revision))
            for server in {each.server for each in open_client_watches(self.plane).values()} - {""}:
                self._advance_lagging_server(server)
        return observations

    def _advance_lagging_server(self, server: str) -> None:
        """Advance a spare API server's cache to etcd's state as of its lag.

        This is done lazily, on a request to the server or a watch on it, since the lag is not
        observable otherwise.
        """
        lag = SPARE_SERVER_LAGS[self._spare_servers.index(server)]
        past = self._revision_history
        while len(past) > 1 and past[1][0] <= self.now - max(SPARE_SERVER_LAGS):
            past.popleft()
        visible = [revision for moment, revision in past if moment <= self.now - lag]
        lagging = self.frozen.get(server, max(visible, default=0))
        latest = lagging if self.lags else self.plane.store.revision
        while (cache := self.plane.servers[server].cache) and cache.revision < latest:
            self.act(ServerReceives(server))

    def rest(self) -> None:
        """Check the ``eventually`` invariants, assuming that clients send no more requests.

        The recovery phase runs on a copy, so the session's state does not change.
        """
        self.raise_invariant_error()
        recovery_run = Run.resume(self.run)
        if recovery_run.settle():
            self._report_new_violations(recovery_run)

    def raise_invariant_error(self) -> None:
        """Raise ``InvariantRaised`` if an invariant's exception has ended the checks."""
        if self.run.error is not None:
            raise self.run.error

    def _report_new_violations(self, run: Run[ControlPlane]) -> None:
        """Save and report each of a run's violations, once per invariant."""
        for finding in run.findings:
            if all(each.trace.invariant != finding.invariant.name for each in self.broken):
                self._report(run, finding)

    def _report(self, run: Run[ControlPlane], finding: Finding) -> None:
        single_finding = Run.resume(run)
        single_finding.prepend(self.earlier or ())
        single_finding.set_outcome((finding,), run.recovery)
        # Skip the digests, because clients are waiting.
        trace = build_trace(single_finding, None, "serve", None, digested=False)
        trace = self._redact_and_add_faults(trace)
        evidence = "; ".join(trace.evidence)
        message = f"{trace.invariant} is violated: {evidence}"
        if run.recovery is not None:
            message = f"{trace.invariant} is not satisfied after the recovery phase: {evidence}"
        violation = SessionViolation(message, save_traces((trace,), self._folder).paths[0], trace)
        self.broken.append(violation)
        self._on_broken(violation)


API_ONLY_ACTIONS = (Call, Deliver, Bookmark, HangUp, CatchUp)
"""Actions that can create work only for processes affected by an API change."""

SPARE_SERVER_LAGS = (120, 600)
"""The lag of each spare API server, in seconds."""

MAX_HISTORY_EVENTS = 5_000
"""Maximum number of events that etcd keeps before compacting to the current revision."""
