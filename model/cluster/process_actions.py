"""Normal work of the processes, as actions: receive, reconcile, send, catch up, pass time.

Each action's class, guard and step function are defined here. Processes are named as in
``ControlPlane.names``, informers as in ``ControlPlane.streams``. A kubelet on a partitioned node
keeps working from its cache, but neither sends nor receives.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Sequence
from functools import lru_cache, partial
from itertools import filterfalse

from wavetank.model.client.controller import Controller
from wavetank.model.client.process import free_keys, why_not_reconcile
from wavetank.model.cluster.clock import clock_rules
from wavetank.model.cluster.cluster import ControlPlane, process_and_stream
from wavetank.model.cluster.controller_registry import Cast
from wavetank.model.cluster.heartbeats import awaits_heartbeat
from wavetank.model.cluster.informers import receive, relist
from wavetank.model.cluster.leadership import Campaign, leadership_rules, why_not_campaign
from wavetank.model.cluster.processes import hear, reconcile, start_process
from wavetank.model.cluster.programs import OfProgram, Programs, request_of
from wavetank.model.cluster.request_handling import send
from wavetank.model.cluster.servers import follow_etcd, may_follow
from wavetank.model.domains import OpenDomain
from wavetank.model.interface import Action, Row, Rule, Schedule, Steps, Transition
from wavetank.model.scheduler.memory import Memory as SchedulerMemory
from wavetank.model.semantic_types import NodeName, ProcessName
from wavetank.model.values import frozen

Moved = Transition[ControlPlane]
Domains = tuple[Sequence[object], ...]

CATCH_UP_MOST = 24
"""Maximum number of reconciles in one :class:`CatchUp`."""


@frozen
class CatchUp(Action):
    """A process receives all pending events, works through its queue and sends its writes.

    This bundles primitive steps that often occur without interleaving. ``process``: the process's
    name.
    """

    process: ProcessName

    def sentence(self) -> str:
        return f"{self.process} processes its pending events and work queue"


@frozen
class Receive(Action):
    """An informer receives its next event.

    ``informer``: the informer's name, as ``process/stream``.
    """

    informer: str

    def sentence(self) -> str:
        process, _, stream = self.informer.rpartition("/")
        return f"{process} receives its next {stream.partition('@')[0]} event"


@frozen
class Relist(Action):
    """An informer whose watch was closed relists.

    ``informer``: the informer's name, as ``process/stream``.
    """

    informer: str

    def sentence(self) -> str:
        process, _, stream = self.informer.rpartition("/")
        return f"{process} relists {stream.partition('@')[0]} objects"


@frozen
class Reconcile(Action):
    """A process takes a key from its work queue and starts reconciling it.

    ``process``: the process's name. ``key``: the key as text, for example ``default/web``; "" for
    the oldest key that is not being processed.
    """

    process: ProcessName
    key: str = ""

    def sentence(self) -> str:
        return f"{self.process} reconciles {self.key or 'the next key in its work queue'}"


@frozen
class Send(OfProgram):
    """The API server handles the request of a process's program."""

    def sentence(self) -> str:
        return f"the API server handles {request_of(self.process, self.key)}"


@frozen
class ReceiveAnswer(OfProgram):
    """A delayed response reaches the program that is waiting for it."""

    def sentence(self) -> str:
        return f"the response to {request_of(self.process, self.key)} arrives"


@frozen
class Restart(Action):
    """A process that is down restarts and lists all of its streams.

    ``process``: the process's name.
    """

    process: ProcessName

    def sentence(self) -> str:
        return f"{self.process} restarts"


def is_cut(plane: ControlPlane, process: ProcessName) -> bool:
    """Return whether the process runs on a node that is partitioned from the API server."""
    return bool(plane.cut) and _node_of(process) in plane.cut


def _node_of(process: ProcessName) -> NodeName:
    """Return the node that the process runs on, or the process's own name if it has no node."""
    return process.removeprefix("kubelet-").removeprefix("kube-proxy-")


def _processes(plane: ControlPlane) -> Domains:
    return (plane.names,)


def _names_there(plane: ControlPlane, process: ProcessName) -> tuple[str, ...]:
    """Return the names of the keys in a process's queue, with "" for the oldest available one."""
    queue = plane.processes[process].queue
    if len(queue) < 2:
        return ("",)
    if isinstance(plane.processes[process].memory, SchedulerMemory):
        return ("",)  # the scheduler orders its own queue
    return ("", *map(str, free_keys(plane.processes[process])[1:]))


def _queues(plane: ControlPlane) -> Domains:
    return (plane.names, OpenDomain(partial(_names_there, plane)))


def _keys_there(plane: ControlPlane) -> Iterator[Action]:
    return (
        Reconcile(process, key)
        for process in plane.names
        if plane.processes[process].queue
        for key in _names_there(plane, process)
    )


def _informers(plane: ControlPlane) -> Domains:
    return (plane.streams,)


def _why_not_receive(plane: ControlPlane, action: Receive) -> str | None:
    name, stream = process_and_stream(action.informer)
    if plane.next_change(name, stream) is None:
        return "the watch has no pending events"
    return "the node is partitioned from the API server" if is_cut(plane, name) else None


def _why_not_relist(plane: ControlPlane, action: Relist) -> str | None:
    name, stream = process_and_stream(action.informer)
    if plane.is_watching(name, stream):
        return "the watch is still open"
    if not plane.processes[name].up:
        return "the process is down"
    why = _why_not_list(plane, name, stream)
    if why is not None:
        return why
    return "the node is partitioned from the API server" if is_cut(plane, name) else None


def _why_not_list(plane: ControlPlane, process: ProcessName, stream: str) -> str | None:
    """Return why a list is impossible. It must never be older than what the process has seen."""
    served = plane.cache_for(process)
    if served is None:
        return "the API server is down"
    position = plane.informers[stream][process].position
    return (
        "the API server's cache is older than the informer's"
        if served.revision < position
        else None
    )


def _why_not_reconcile(cast: Cast, plane: ControlPlane, action: Reconcile) -> str | None:
    return _why_not_work(cast[action.process], plane, action.key)


def _why_not_work(controller: Controller, plane: ControlPlane, key: str = "") -> str | None:
    """Return why the process cannot reconcile ``key`` (or any key). It must have listed first."""
    name, informers = controller.name, plane.informers
    why = why_not_reconcile(controller, plane.processes[name], key)
    for stream in () if why else plane.watched_by(controller):
        if not informers[stream][name].position:
            return "the informer caches have not synced yet"
    if why is None and plane.config.timely_heartbeats and awaits_heartbeat(controller, plane):
        return "it is waiting for the heartbeat of a healthy node"
    return why


def why_not_send(plane: ControlPlane, process: ProcessName, number: int) -> str | None:
    """Return why this program has no request to send to the API server, or None if it has one."""
    programs = plane.processes[process].running
    running = programs.get(number) if programs else None
    if running is None:
        return "the process has no request to send"
    if running.sent:
        return "the request has already been sent"
    if plane.cache_for(process) is None:
        return "the API server is down"
    return "the node is partitioned from the API server" if is_cut(plane, process) else None


def _why_not_answer(plane: ControlPlane, process: ProcessName, number: int) -> str | None:
    running = plane.processes[process].running.get(number)
    if running is None or running.answer is None:
        return "no response is in flight"
    return "the node is partitioned from the API server" if is_cut(plane, process) else None


ASKING = Programs(lambda *which: why_not_send(*which), "the process has no request to send")
"""The programs that have a request to send to the API server."""

ANSWERED = Programs(_why_not_answer, "no response is in flight")
"""The programs that have a response in flight."""


def _why_not_restart(plane: ControlPlane, action: Restart) -> str | None:
    if plane.processes[action.process].up:
        return "the process is already running"
    machine = plane.machines.get(_node_of(action.process))
    if machine is not None and machine.gone:
        return "the node has been removed"
    return "the node is partitioned from the API server" if is_cut(plane, action.process) else None


def _why_not_catch_up(cast: Cast, plane: ControlPlane, action: CatchUp) -> str | None:
    name = action.process
    if not plane.processes[name].up:
        return "the process is down"
    if not _has_work(cast[name], plane):
        return "the process has no pending work"
    return "the node is partitioned from the API server" if is_cut(plane, name) else None


def _has_work(controller: Controller, plane: ControlPlane) -> bool:
    name = controller.name
    process = plane.processes[name]
    if process.running and ASKING.refuse(plane, Send(name)) is None:
        return True
    if process.queue and _why_not_work(controller, plane) is None:
        return True
    if process.candidacy is not None and why_not_campaign(plane, Campaign(name)) is None:
        return True
    if plane.has_news(controller):
        return True
    if process.running and any(each.answer is not None for each in process.running.values()):
        return True
    return may_follow(plane, plane.connections[name])


@lru_cache(4096)
def _first_program(name: ProcessName) -> tuple[ReceiveAnswer, Send]:
    return ReceiveAnswer(name), Send(name)


@lru_cache(4096)
def _receiving(name: ProcessName, stream: str) -> Receive:
    return Receive(f"{name}/{stream}")


_reconciling = lru_cache(4096)(Reconcile)


def _catch_up(cast: Cast, plane: ControlPlane, action: CatchUp) -> Steps[ControlPlane]:
    controller = cast[action.process]
    name = controller.name
    server = plane.connections[name]
    plane = yield from follow_etcd(plane, server)
    for stream in plane.watched_by(controller):
        while plane.next_change(name, stream) is not None:
            plane = yield _receiving(name, stream)
    if plane.processes[name].candidacy is not None:
        campaign = Campaign(name)
        if why_not_campaign(plane, campaign) is None:
            plane = yield campaign
    tried: set[Hashable] = set()
    for _ in range(CATCH_UP_MOST):
        while plane.processes[name].running:
            hearing, sending = _first_program(name)
            if ANSWERED.refuse(plane, hearing) is None:
                plane = yield hearing
            elif ASKING.refuse(plane, sending) is None:
                plane = yield sending
            else:
                break
        process = plane.processes[name]
        if not process.queue or _why_not_work(controller, plane) is not None:
            break
        key = next(filterfalse(tried.__contains__, free_keys(process)), None)
        if key is not None and controller.pop is not None and len(process.queue) > 1:
            keys = tuple(sorted(free_keys(process), key=tried.__contains__))
            key = controller.pop(process.memory, plane.view(controller), keys)
        if key is None or key in tried:
            break
        tried.add(key)
        plane = yield _reconciling(name, str(key))


def work_rules(cast: Cast) -> tuple[Row[ControlPlane], ...]:
    """Return the rules for the normal work of processes."""

    def on_informer(plane: ControlPlane, action: Receive) -> Moved:
        name, stream = process_and_stream(action.informer)
        return receive(plane, cast[name], stream)

    def on_relist(plane: ControlPlane, action: Relist) -> Moved:
        name, stream = process_and_stream(action.informer)
        return relist(plane, cast[name], stream)

    def on_answer(plane: ControlPlane, action: ReceiveAnswer) -> Moved:
        number = ANSWERED.number(plane, action)
        assert number is not None
        late = plane.processes[action.process].running[number].answer
        assert late is not None
        return hear(plane, cast[action.process], number, late)

    def on_send(plane: ControlPlane, action: Send) -> Moved:
        number = ASKING.number(plane, action)
        assert number is not None
        return send(plane, cast[action.process], number, True)

    def on_restart(plane: ControlPlane, action: Restart) -> Moved:
        return Transition(start_process(plane, cast[action.process]))

    return (
        Schedule(
            CatchUp,
            lambda plane, action: _catch_up(cast, plane, action),
            _processes,
            lambda plane, action: _why_not_catch_up(cast, plane, action),
            weight=24,
            sure=True,
        ),
        Rule(Receive, on_informer, _informers, _why_not_receive, weight=12),
        Rule(
            Reconcile,
            lambda plane, action: reconcile(plane, cast[action.process], action.key),
            _queues,
            lambda plane, action: _why_not_reconcile(cast, plane, action),
            weight=8,
            candidates=_keys_there,
        ),
        Rule(
            Send,
            on_send,
            ASKING.domains,
            ASKING.refuse,
            weight=8,
            candidates=ASKING.candidates(Send),
        ),
        Rule(
            ReceiveAnswer,
            on_answer,
            ANSWERED.domains,
            ANSWERED.refuse,
            weight=2,
            candidates=ANSWERED.candidates(ReceiveAnswer),
        ),
        Rule(Relist, on_relist, _informers, _why_not_relist, weight=2),
        Rule(Restart, on_restart, _processes, _why_not_restart, weight=2),
        *clock_rules(cast),
        *leadership_rules(cast),
    )
