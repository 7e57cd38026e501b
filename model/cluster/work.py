"""The ordinary work of the processes, as actions: receive, reconcile, send, catch up, pass time.

Rules of this file: one class an action, its guard and its step beside it. A process is named as
in ``ControlPlane.names``, an informer as in ``ControlPlane.streams``. A kubelet whose node is cut
off goes on working from what it knows, but neither sends nor receives.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Sequence
from functools import cache, partial

from attrs import frozen

from wavetank.model.client.controller import Controller
from wavetank.model.client.process import free_keys, why_not_reconcile
from wavetank.model.cluster.cast import Cast
from wavetank.model.cluster.clock import clock_rules
from wavetank.model.cluster.cluster import ControlPlane, process_and_stream
from wavetank.model.cluster.handling import send
from wavetank.model.cluster.informers import receive, relist
from wavetank.model.cluster.leadership import Campaign, leadership_rules, why_not_campaign
from wavetank.model.cluster.processes import hear, reconcile, start_process
from wavetank.model.cluster.programs import OfProgram, Programs, request_of
from wavetank.model.cluster.servers import follow_etcd, may_follow
from wavetank.model.domains import OpenDomain
from wavetank.model.scheduler.memory import Memory as SchedulerMemory
from wavetank.model.sorts import NodeName, ProcessName
from wavetank.model.world import Action, Row, Rule, Schedule, Steps, Transition

Moved = Transition[ControlPlane]
Domains = tuple[Sequence[object], ...]

CATCH_UP_MOST = 24
"""Reconciles of one :class:`CatchUp` at most."""


@frozen
class CatchUp(Action):
    """A process receives all that is under way to it, works through its queue, sends its writes.

    A sequence of smaller steps that often comes without anything in between.

    ``process``: its name.
    """

    process: ProcessName

    def sentence(self) -> str:
        return f"{self.process} catches up"


@frozen
class Receive(Action):
    """An informer receives its next event.

    ``informer``: ``process/stream``.
    """

    informer: str

    def sentence(self) -> str:
        process, _, stream = self.informer.rpartition("/")
        return f"{process} receives its next {stream.partition('@')[0]} event"


@frozen
class Relist(Action):
    """An informer whose watch was closed lists again.

    ``informer``: ``process/stream``.
    """

    informer: str

    def sentence(self) -> str:
        process, _, stream = self.informer.rpartition("/")
        return f"{process} lists the {stream.partition('@')[0]} objects again"


@frozen
class Reconcile(Action):
    """A process takes a key of its work queue, looks and decides.

    ``process``: its name. ``key``: which, in words, ``default/web``; "" for the oldest that it
    does not work on.
    """

    process: ProcessName
    key: str = ""

    def sentence(self) -> str:
        return f"{self.process} works on {self.key or 'the next key of its queue'}"


@frozen
class Send(OfProgram):
    """The API server handles the request of a process's program."""

    def sentence(self) -> str:
        return f"the API server handles {request_of(self.process, self.key)}"


@frozen
class ReceiveAnswer(OfProgram):
    """A late answer reaches the program that waits for it."""

    def sentence(self) -> str:
        return f"the answer to {request_of(self.process, self.key)} arrives"


@frozen
class Restart(Action):
    """A process that is down starts again, and lists everything.

    ``process``: its name.
    """

    process: ProcessName

    def sentence(self) -> str:
        return f"{self.process} starts again"


def is_cut(plane: ControlPlane, process: ProcessName) -> bool:
    """True for what runs on a node that the API server cannot reach."""
    return bool(plane.cut) and _node_of(process) in plane.cut


def _node_of(process: ProcessName) -> NodeName:
    """The node that the process runs on; the name of the process for those that run on none."""
    return NodeName(process.removeprefix("kubelet-").removeprefix("kube-proxy-"))


def _processes(plane: ControlPlane) -> Domains:
    return (plane.names,)


def _names_there(plane: ControlPlane, process: ProcessName) -> tuple[str, ...]:
    """The names of the keys in the queue of a process, "" for the oldest that can be taken."""
    queue = plane.processes[process].queue
    if len(queue) < 2:
        return ("",)
    if isinstance(plane.processes[process].memory, SchedulerMemory):
        return ("",)  # its queue has an order of its own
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
        return "its API server has nothing for it"
    return "its node is cut off" if is_cut(plane, name) else None


def _why_not_relist(plane: ControlPlane, action: Relist) -> str | None:
    name, stream = process_and_stream(action.informer)
    if plane.is_watching(name, stream):
        return "its watch is open"
    if not plane.processes[name].up:
        return "the process is down"
    why = _why_not_list(plane, name, stream)
    if why is not None:
        return why
    return "its node is cut off" if is_cut(plane, name) else None


def _why_not_list(plane: ControlPlane, process: ProcessName, stream: str) -> str | None:
    """A list is never older than what the process has seen of the stream."""
    served = plane.cache_for(process)
    if served is None:
        return "its API server is down"
    position = plane.informers[stream][process].position
    return "its API server is behind what it has seen" if served.revision < position else None


def _why_not_reconcile(cast: Cast, plane: ControlPlane, action: Reconcile) -> str | None:
    return _why_not_work(cast[action.process], plane, action.key)


def _why_not_work(controller: Controller, plane: ControlPlane, key: str = "") -> str | None:
    """Why the process cannot begin with this key, or any; nobody works before all was listed."""
    name, informers = controller.name, plane.informers
    why = why_not_reconcile(controller, plane.processes[name], key)
    for stream in () if why else plane.watched_by(controller):
        if not informers[stream][name].position:
            return "it has not listed all that it watches"
    return why


def why_not_send(plane: ControlPlane, process: ProcessName, number: int) -> str | None:
    """Why this program of the process has nothing for the API server, None when it has."""
    programs = plane.processes[process].running
    running = programs.get(number) if programs else None
    if running is None:
        return "it asks for nothing"
    if running.sent:
        return "it waits for an answer"
    if plane.cache_for(process) is None:
        return "its API server is down"
    return "its node is cut off" if is_cut(plane, process) else None


def _why_not_answer(plane: ControlPlane, process: ProcessName, number: int) -> str | None:
    running = plane.processes[process].running.get(number)
    if running is None or running.answer is None:
        return "no answer is under way to it"
    return "its node is cut off" if is_cut(plane, process) else None


ASKING = Programs(lambda *which: why_not_send(*which), "it asks for nothing")
"""The programs that have something for the API server."""

ANSWERED = Programs(_why_not_answer, "no answer is under way to it")
"""The programs to which an answer is under way."""


def _why_not_restart(plane: ControlPlane, action: Restart) -> str | None:
    if plane.processes[action.process].up:
        return "it is up"
    machine = plane.machines.get(_node_of(action.process))
    if machine is not None and machine.gone:
        return "its machine is gone"
    return "its node is cut off" if is_cut(plane, action.process) else None


def _why_not_catch_up(cast: Cast, plane: ControlPlane, action: CatchUp) -> str | None:
    name = action.process
    if not plane.processes[name].up:
        return "it is down"
    if not _has_work(cast[name], plane):
        return "it has nothing to do"
    return "its node is cut off" if is_cut(plane, name) else None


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


@cache
def _first_program(name: ProcessName) -> tuple[ReceiveAnswer, Send]:
    return ReceiveAnswer(name), Send(name)


def _catch_up(cast: Cast, plane: ControlPlane, action: CatchUp) -> Steps[ControlPlane]:
    controller = cast[action.process]
    name = controller.name
    server = plane.connections[name]
    plane = yield from follow_etcd(plane, server)
    for stream in plane.watched_by(controller):
        while plane.next_change(name, stream) is not None:
            plane = yield Receive(f"{name}/{stream}")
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
        if _why_not_work(controller, plane) is not None:
            break
        untried = (key for key in free_keys(process) if key not in tried)
        key = next(untried, None)
        if key is not None and controller.pop is not None and len(process.queue) > 1:
            keys = tuple(sorted(free_keys(process), key=tried.__contains__))
            key = controller.pop(process.memory, plane.view(controller), keys)
        if key is None or key in tried:
            break
        tried.add(key)
        plane = yield Reconcile(name, str(key))


def work_rules(cast: Cast) -> tuple[Row[ControlPlane], ...]:
    """The rules of ordinary work."""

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
