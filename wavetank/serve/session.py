"""A session: a modelled cluster that real clients use, and the trace of what they did.

Rules of this file: no I/O but the saving of traces; no clock. Whoever has the connections says what
comes in, and when the controllers and time move on. All that happens is an action of one run, and
the invariants are asked after each; what breaks is kept as a trace, once for each invariant, and
the session goes on.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

from attrs import asdict, evolve, field, frozen

from wavetank.extensions import invariants_for, loaded_extensions
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Kind
from wavetank.model.api.custom import CustomResourceDefinition
from wavetank.model.api.json_text import json_text
from wavetank.model.apiserver.rendering import HttpResponse, failure
from wavetank.model.apiserver.watch_cache import EVERYTHING, streams_of
from wavetank.model.apiserver.watching import WatchEvent
from wavetank.model.cluster.clients import (
    Bookmark,
    Call,
    Deliver,
    Delivered,
    HangUp,
    Responded,
    WatchOpened,
    has_events,
    watches_of,
)
from wavetank.model.cluster.clock import PassTime, PassUntilDue
from wavetank.model.cluster.cluster import CLIENTS, ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.containers import BecomeReady, FinishContainer, StopContainer
from wavetank.model.cluster.servers import Compact, ServerReceives
from wavetank.model.cluster.work import CatchUp, Relist
from wavetank.model.controllers.node_lifecycle import MONITOR
from wavetank.model.controllers.pod_garbage import SWEEP
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.kubelet.kubelet import HEARTBEAT
from wavetank.model.kubelet.probing import is_before_its_probes
from wavetank.model.machines.machine import Machine
from wavetank.model.sorts import NodeName, ProcessName
from wavetank.model.world import Action, Layer, NotEnabled, Observation, Row, Transition
from wavetank.runs.failure import EVERY_STEP_ENDS
from wavetank.runs.run import Run
from wavetank.serve.fate import Oddity
from wavetank.traces.keep import keep
from wavetank.traces.record import made_by, trace_of
from wavetank.traces.trace import Trace
from wavetank.worlds import is_extended, layer_named

if TYPE_CHECKING:
    from wavetank.model.worlds.full_world import FullConfig

ROUNDS_MOST = 100
"""Rounds in which all processes catch up, at most: two that undo each other never end."""


def lost_watches(plane: ControlPlane) -> tuple[str, ...]:
    """The informers that have to list again, for their watch is closed or too far behind."""
    caches = {name: plane.cache_for(name) for name in plane.names}
    found = []
    for stream, informers in plane.informers.items():
        for name, informer in informers.items():
            cache = caches[name]
            if cache is not None and (
                not informer.connected or cache.is_too_old(stream, informer.position)
            ):
                found.append(f"{name}/{stream}")
    return tuple(found)


def concerned(plane: ControlPlane, told: int) -> Iterable[ProcessName]:
    """The processes that may have something to do, if nobody had at the revision ``told``.

    Nothing but changes of the API has happened since; below 0: who knows what.
    """
    if told < 0 or plane.etcd is not None:
        return plane.names
    informers = plane.informers
    watching: set[ProcessName] = set()
    for event in plane.store.events_after(told):
        watching.update(informers.get(EVERYTHING, ()))
        for stream in streams_of(event.current.value):
            watching.update(informers.get(stream, ()))
    return [
        name
        for name, process in ((name, plane.processes[name]) for name in plane.names)
        if name in watching or process.queue or process.running or process.candidacy is not None
    ]


class _Seen(Run[ControlPlane]):
    """A run that keeps what could be ``seen`` of its last step.

    It reads on where something breaks, so that ghosts miss nothing; ``cut``: the run up to there.
    """

    __slots__ = ("cut", "seen")

    def __init__(self, layer: Layer[ControlPlane], config: Any, checker: Checker[Any]) -> None:
        self.seen: tuple[Observation, ...] = ()
        self.cut: Run[ControlPlane] | None = None
        super().__init__(layer, config, checker)

    def _read(self, action: Action, transition: Transition[ControlPlane]) -> Any:
        self.seen = (*self.seen, *transition.observed)
        if super()._read(action, transition) and self.cut is None:
            self.cut = Run.resume(self)
        return ()


@frozen
class Broken:
    """An invariant that was broken in a session.

    ``words``: its name and how it is broken; ``path``: of the trace, None if it was not saved;
    ``trace``: the session up to there.
    """

    words: str
    path: Path | None
    trace: Trace = field(repr=False)


class Session:
    """A cluster in use, whose etcd is one store.

    ``run`` is where it stands; ``broken`` what has been broken so far. ``seen``: what could be seen
    until the last client had its answer. ``on_broken`` is called with each at once.
    ``alter``: what becomes of a request on its way. ``lags``: whether spare API servers are behind.
    ``loses_leader``: whether etcd, if it has one, loses its leader during the next request.
    ``struck``: what has gone wrong so far, for the trace.
    """

    LAYER = "served"
    """The layer of its run."""

    def __init__(
        self,
        config: KubeConfig | FullConfig,
        *,
        folder: Path | None = None,
        on_broken: Callable[[Broken], None] = lambda broken: None,
    ) -> None:
        layer = layer_named(self.LAYER)
        asked = [each for each in invariants_for(layer) if each.kind is not Kind.SOMETIMES]
        self.run = _Seen(layer, config, Checker.of(layer, asked))
        self.broken: list[Broken] = []
        self.seen: tuple[Observation, ...] = ()
        self._machines: FrozenMap[NodeName, Machine] = FrozenMap()
        self._unprobed: set[NodeName] = set()
        self._folder, self._on_broken = folder, on_broken
        self.alter: Callable[[Call], Call] = lambda call: call
        self.lags = True
        self.loses_leader = False
        self.struck: Sequence[Oddity] = ()
        self._told = -1
        self._past: deque[tuple[int, int]] = deque()
        self._spare = tuple(self.plane.servers)[self.plane.config.api_servers :]

    @property
    def plane(self) -> ControlPlane:
        """The cluster as it is now."""
        return self.run.world

    @property
    def now(self) -> int:
        """The API servers' clock, in seconds since 1970."""
        return self.plane.clock

    @property
    def waits(self) -> bool:
        """Whether somebody waits for a time to come, for a deadline or to try again.

        Heartbeats and the looks at them come for ever; they do not count.
        """
        return bool(self._unprobed) or any(
            key not in (HEARTBEAT, MONITOR, SWEEP)
            for process in self.plane.processes.values()
            for _, key in process.later
        )

    def definitions(self) -> tuple[CustomResourceDefinition, ...]:
        """The custom kinds that are defined now."""
        return self.plane.objects(CustomResourceDefinition.kind)

    def call(self, call: Call) -> HttpResponse | str:
        """The answer to a client's request; for a watch its name, by which it goes on."""
        call = self.alter(call)
        if call.server in self._spare:
            self._follow_late(call.server)
        self.seen = tuple(self.answered(call))
        if call.method != "GET":
            self.catch_up(CLIENTS)  # whatever else stands still, the API server follows etcd
        for seen in self.seen:
            if isinstance(seen, Responded):
                return seen.response
            if isinstance(seen, WatchOpened):
                return seen.watch
        return failure(500, "the model has failed on this request", "InternalError")

    def answered(self, call: Call) -> Iterable[Observation]:
        """What can be seen until the answer is there."""
        return self.act(call)

    def has_events(self, watch: str) -> bool:
        """Whether something is there for a client on its watch."""
        return watch in watches_of(self.plane) and has_events(self.plane, watch)

    def deliver(self, watch: str, *, twice: bool = False) -> tuple[WatchEvent, ...]:
        """What a client receives now on its watch; ``twice``: each event two times."""
        if not self.has_events(watch):
            return ()
        seen = self.act(Deliver(watch, twice))
        return next((each.events for each in seen if isinstance(each, Delivered)), ())

    def bookmark(self, watch: str) -> tuple[WatchEvent, ...]:
        """A client that takes bookmarks is told how far it is."""
        action = Bookmark(watch)
        if self.run.layer.why_not(self.run.world, action) is not None:
            return ()
        return next((e.events for e in self.act(action) if isinstance(e, Delivered)), ())

    def is_over(self, watch: str) -> bool:
        """Whether nothing more comes on a watch."""
        found = watches_of(self.plane).get(watch)
        return found is None or found.watch.is_over

    def hang_up(self, watch: str) -> None:
        """A watch ends."""
        if watch in watches_of(self.plane):
            self.act(HangUp(watch))

    def settle(self) -> None:
        """Let everybody work until nobody has anything to do; no time passes."""
        told = self._told
        for _ in range(ROUNDS_MOST):
            plane = self.plane
            revision = plane.store.revision
            for name in concerned(plane, told):
                self.catch_up(name)
            if told < 0 or revision - told > plane.config.watch_window:
                for informer in lost_watches(self.plane):
                    self.take(Relist(informer))
            self._run_containers()
            if self.plane.store.revision == revision and self.plane.machines is plane.machines:
                self._told = revision
                break
            told = revision
        if len(self.plane.store.history) > HISTORY_MOST:
            self.take(Compact())

    def _run_containers(self) -> None:
        """Containers stop and become ready, on the machines where something has happened."""
        before, self._machines = self._machines, self.plane.machines
        for node, machine in self._machines.items():
            if machine is not before.get(node) or node in self._unprobed:
                self._unprobed.discard(node)
                for box in machine.pods.values():
                    self.take(StopContainer(box.key))
                    self.take(FinishContainer(box.key))
                    pod = self.plane.object("Pod", box.key)
                    if pod is not None and is_before_its_probes(pod, box, self.now):
                        self._unprobed.add(node)
                    else:
                        self.take(BecomeReady(box.key))

    def catch_up(self, process: ProcessName) -> None:
        """A process works until it has nothing to do; its API server receives all that there is."""
        self.take(CatchUp(process))

    def until_due(self) -> None:
        """Time passes until the next thing is due, and everybody works."""
        self.act(PassUntilDue())
        self.settle()

    def pass_time(self, seconds: int) -> None:
        """So many seconds pass, at once, and everybody works."""
        self.act(PassTime(seconds))
        self.settle()

    def trace(self) -> Trace:
        """The whole session, to be replayed and looked at although nothing was broken in it."""
        run = self.run
        trace = Trace(
            layer=run.layer.name,
            config=run.config,
            actions=tuple(run.actions),
            invariant=EVERY_STEP_ENDS.name,
            evidence=(),
            verdict="held",
            driver="serve",
            made_by=made_by(loaded_extensions() if is_extended(run.layer.name) else ()),
        )
        return self._signed(trace)

    def _signed(self, trace: Trace) -> Trace:
        """The trace with what has gone wrong, so that clients can be put through it again."""
        if not self.struck:
            return trace
        told = json_text([asdict(each) for each in self.struck])
        return evolve(trace, made_by={**trace.made_by, "faults": told})

    def take(self, action: Action) -> None:
        """Take a step if it is possible."""
        row = self.run.layer.rule_of(action)
        if row is not None and row.why_not(self.run.world, action) is None:
            self._step(row, action)

    def act(self, action: Action) -> tuple[Observation, ...]:
        """Take a step that is possible, and say what could be seen of it."""
        row = self.run.layer.rule_of(action)
        why = self.run.layer.why_not(self.run.world, action)
        if row is None or why is not None:
            raise NotEnabled(action, why or "no such action")
        return self._step(row, action)

    def _step(self, row: Row[Any], action: Action) -> tuple[Observation, ...]:
        run = self.run
        moment, revision = self.now, self.plane.store.revision
        if type(action) not in ORDINARY:
            self._told = -1
        run.seen = ()
        if run.take(row, action) or run.cut is not None:
            self._keep(run.cut or run)
            run.cut, run.findings = None, ()
        seen = run.seen
        if self._spare and self.now > moment:
            self._past.append((moment, revision))
            for server in {each.server for each in watches_of(self.plane).values()} - {""}:
                self._follow_late(server)
        return seen

    def _follow_late(self, server: str) -> None:
        """A spare API server receives what etcd has had for so many seconds.

        It does so when somebody asks it, or watches it; until then nobody can tell.
        """
        lag, past = LAGS[self._spare.index(server)], self._past
        while len(past) > 1 and past[1][0] <= self.now - max(LAGS):
            past.popleft()
        told = [revision for moment, revision in past if moment <= self.now - lag]
        latest = max(told, default=0) if self.lags else self.plane.store.revision
        while (cache := self.plane.servers[server].cache) and cache.revision < latest:
            self.act(ServerReceives(server))

    def rest(self) -> None:
        """Ask what must come true in the end, if from now on clients ask for nothing.

        Faults end, everybody works fairly, and time passes; the session itself stays where it is.
        """
        resting = Run.resume(self.run)
        if resting.settle():
            self._keep(resting)

    def _keep(self, run: Run[ControlPlane]) -> None:
        """Tell what a run has broken, once for each invariant."""
        if any(each.trace.invariant == run.findings[0].invariant.name for each in self.broken):
            return
        trace = trace_of(run, None, "serve", None, digested=False)  # clients wait meanwhile
        trace = self._signed(trace)
        evidence = "; ".join(trace.evidence)
        words = f"{trace.invariant} is broken: {evidence}"
        if run.calm is not None:
            words = f"in the end {trace.invariant} is not reached: {evidence}"
        broken = Broken(words, keep((trace,), self._folder).paths[0], trace)
        self.broken.append(broken)
        self._on_broken(broken)


ORDINARY = (Call, Deliver, Bookmark, HangUp, CatchUp)
"""Actions after which nobody has something to do but those whom a change of the API concerns."""

LAGS = (120, 600)
"""By how many seconds each of the spare API servers is behind."""

HISTORY_MOST = 5_000
"""Events that etcd keeps; then what is before the present revision is forgotten."""
