"""Processes at work: take a key, run its program, ask, hear, go on.

Models the workers of a controller over client-go's work queue. Rules of this file: a process is a
value; each function here is one of its steps, and knows nothing of the world but what is
:class:`Around` it. A program that asks the process itself (what do you remember, what have you
received) is answered at once; one that asks the API server waits: whoever runs the world takes the
request from :attr:`Running.request`, hands it to an API server (``sent``), and brings the answer
back (:func:`hear`). A program that comes to its end says when its key is looked at again.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable
from typing import Any, get_args

from attrs import frozen

from wavetank.model.apiserver.requests import (
    Create,
    Request,
    Response,
    Update,
    UpdateStatus,
)
from wavetank.model.client.asks import (
    Elapsed,
    Enqueue,
    Look,
    Recall,
    Reconciled,
    Remember,
    Spawn,
    Stand,
    Tell,
    is_result,
    is_value,
    try_again,
)
from wavetank.model.client.candidacy import ELECTION, Candidacy
from wavetank.model.client.consistency import (
    NOTHING_WRITTEN,
    Written,
    not_shown,
    with_answer,
)
from wavetank.model.client.controller import Controller
from wavetank.model.client.observed import Answered, Asked, OfElection, ReconcileBegan, ReconcileRan
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.commands import Inspect, MachineCommand, perform
from wavetank.model.machines.machine import Machine
from wavetank.model.program import (
    Finished,
    NoProgram,
    Waiting,
    begin,
    place_of,
    place_of_start,
    resume,
)
from wavetank.model.sorts import Moment, ProcessName, Revision
from wavetank.model.world import Observation

ASKED_MOST = 10_000
"""Questions to its own process after which a program counts as one that never comes to an end."""

SKIPPED_FOR = 1
"""Seconds after which a key is looked at again whose own writes the caches do not show. (Its work
queue begins with milliseconds; an event that shows them brings the key back at once.)"""

REQUESTS = frozenset(get_args(Request))
"""All kinds of request to the API server."""

_ABOUT_AN_OBJECT = (Create, Update, UpdateStatus)

_OURS = "wavetank.model."
"""Where the programs are that the type checker has seen: what they remember is frozen."""

Step = Waiting[Any, Any, Reconciled | None] | Finished[Reconciled | None]


@frozen(slots=False)
class Running:
    """A program of a process, which waits for an answer.

    ``key``: of the work queue, that it works on; ``beside``: it runs beside the queue, so that the
    key may be worked on meanwhile; ``nth``: which of those that work for this key, from 1, kept
    while it runs. ``waiting``: the program and what it asks. ``sent``: an API
    server has its request. ``answer``: under way to it, None while there is none.
    """

    key: Hashable
    waiting: Waiting[Any, Any, Reconciled | None]
    beside: bool = False
    sent: bool = False
    answer: Response | None = None
    nth: int = 1

    @property
    def name(self) -> str:
        """How actions call it: the key that it works for, numbered if it is not the first."""
        return str(self.key) if self.nth == 1 else f"{self.key} #{self.nth}"

    @property
    def request(self) -> Request:
        """What it asks the API server for."""
        asked: Request = self.waiting.asked
        return asked


@frozen(slots=False)
class Process:
    """One process: up or down, with its memory, its work queue and its programs.

    ``name``: unique in the world. ``memory``: lost when it crashes. ``up``: whether it runs.
    ``skew``: seconds by which its clock is ahead. ``queue``: keys, each at most once, first come
    first served. ``later``: (when on its clock, key) for what it wants to look at again,
    ascending. ``running``: the programs that wait, by a number that each keeps while it runs, from
    0. ``written``: what it has written and waits to see in its caches, by key. ``candidacy``: how
    it stands in the election of a leader, None where none is elected.
    """

    name: ProcessName
    memory: Any = None
    up: bool = True
    skew: int = 0
    queue: tuple[Hashable, ...] = ()
    later: tuple[tuple[Moment, Hashable], ...] = ()
    running: FrozenMap[int, Running] = FrozenMap()
    written: Written = NOTHING_WRITTEN
    candidacy: Candidacy | None = None

    def works_on(self, key: Hashable) -> bool:
        """Whether one of its workers is busy with this key."""
        return any(each.key == key and not each.beside for each in self.running.values())

    def unsent(self) -> tuple[int, ...]:
        """The numbers of the programs whose request no API server has yet, ascending."""
        return tuple(number for number, each in self.running.items() if not each.sent)


@frozen(slots=False)
class Around:
    """What is around a process when it makes a step.

    ``view``: what its informers have received; ``machine``: what it runs on, None except for what
    runs on a node. ``synced``: up to which resourceVersion it knows each kind of the view; None for
    a process that does not wait for its own writes. ``tracks``: it waits for all of them.
    """

    view: View
    machine: Machine | None = None
    synced: tuple[Revision, ...] | None = None
    tracks: bool = False


@frozen(slots=False)
class Stepped:
    """What a step of a process has led to: the ``process``, its ``machine``, what was
    ``observed``."""

    process: Process
    machine: Machine | None
    observed: tuple[Observation, ...]


def free_keys(process: Process) -> tuple[Hashable, ...]:
    """The keys in its queue that none of its workers is busy with, the oldest first."""
    if not process.running:
        return process.queue
    return tuple(key for key in process.queue if not process.works_on(key))


def why_not_reconcile(controller: Controller, process: Process, name: str = "") -> str | None:
    """Why the process cannot take the key of this name from its queue, None when it can.

    ``""``: the oldest that it does not work on.
    """
    queue = process.queue
    if not queue:
        return "its queue is empty"
    if name and name not in map(str, queue):
        return f"{name!r} is not in its queue"
    if process.candidacy is not None and not process.candidacy.leads:
        return "it does not lead"
    if not process.running:
        return None
    busy = sum(not each.beside for each in process.running.values())
    if busy >= controller.workers:
        return "it waits for an answer"
    free = free_keys(process)
    if name:
        return None if any(str(key) == name for key in free) else "it works on that key"
    return None if free else "it works on that key"


def reconcile(controller: Controller, process: Process, around: Around, name: str = "") -> Stepped:
    """The process takes the key of this name from its queue, looks, and asks or decides.

    ``""``: the oldest that it does not work on.
    """
    free = free_keys(process)
    key = next(key for key in free if str(key) == name) if name else free[0]
    if controller.pop is not None and not name and len(free) > 1:
        key = controller.pop(process.memory, around.view, free)
    place = process.queue.index(key)
    queue = process.queue[:place] + process.queue[place + 1 :]
    process = evolve(process, queue=queue)
    if around.synced is not None and key in process.written:
        missing = not_shown(process.written, key, around.view.kinds, around.synced)
        if missing:
            late = Reconciled(SKIPPED_FOR, f"left alone, it does not see {missing}")
            process, ran = _finish(process, key, late, around.view.now)
            return Stepped(process, around.machine, (ran,))
        process = evolve(process, written=process.written.discard(key))
    began = ReconcileBegan(process.name, key, around.view, process.memory)
    return spawn(process, around, key, controller.reconcile, (around.view, key), (began,))


def spawn(
    process: Process,
    around: Around,
    key: Hashable,
    function: Any,
    arguments: tuple[Any, ...],
    observed: tuple[Observation, ...] = (),
    *,
    beside: bool = False,
) -> Stepped:
    """The process begins a program, on behalf of this key."""
    name = f"{function.__module__}:{function.__qualname__}"
    return _run(process, around, key, name, begin(function, *arguments), observed, beside=beside)


def changed(process: Process, number: int, **changes: Any) -> Process:
    """The process with some fields of one of its programs changed (sent, answer...)."""
    running = evolve(process.running[number], **changes)
    return evolve(process, running=process.running.set(number, running))


def hear(process: Process, around: Around, number: int, response: Response) -> Stepped:
    """A program gets its answer, and goes on until it asks again or has come to its end."""
    running = process.running[number]
    step: Step = resume(running.waiting, response)
    seen = (Answered(process.name, running.waiting.asked, response),)
    written = process.written
    if around.synced is not None:
        kinds, asked = around.view.kinds, running.waiting.asked
        written = with_answer(written, running.key, kinds, asked, response, around.tracks)
    process = evolve(process, running=process.running.discard(number), written=written)
    return _run(
        process,
        around,
        running.key,
        running.waiting.program,
        step,
        seen,
        beside=running.beside,
        number=number,
        nth=running.nth,
        response=response,
    )


def _run(
    process: Process,
    around: Around,
    key: Hashable,
    name: str,
    step: Step,
    observed: Iterable[Observation],
    *,
    beside: bool,
    number: int | None = None,
    nth: int | None = None,
    response: Response | None = None,
) -> Stepped:
    """Let a program run until it waits for somebody else; begin what it spawns."""
    seen = list(observed)
    machine, view = around.machine, around.view
    spawned: list[Spawn] = []
    count = 0
    while isinstance(step, Waiting):
        asked = step.asked
        if type(asked) in REQUESTS:
            if isinstance(asked, _ABOUT_AN_OBJECT) and not hasattr(asked.obj, "metadata"):
                raise NoProgram(
                    f"{place_of(step)}: yields {asked!r:.80}, which is about no API object; "
                    "write Create(ConfigMap(ObjectMeta(name=...))), say"
                )
            looked = _looked_at(step, view)
            first = number is None
            seen.append(Asked(process.name, key, asked, first, looked, process.memory))
            which = _free_nth(process, key) if nth is None else nth
            process = _waits(process, number, Running(key, step, beside, nth=which))
            break
        answer: Any = None
        match asked:
            case Recall():
                answer = process.memory
            case Remember(memory):
                if not step.program.startswith(_OURS) and not is_value(memory):
                    raise NoProgram(
                        f"{place_of(step)}: remembers {memory!r:.60}; a memory is a frozen value, "
                        "a tuple or a FrozenMap, say"
                    )
                process = evolve(process, memory=memory)
            case Look():
                answer = view
            case Elapsed():
                answer = view.now - process.skew
            case Stand(candidacy):
                process = evolve(process, candidacy=candidacy)
            case Tell(observation):
                seen.append(observation)
            case Enqueue(keys):
                process = evolve(process, queue=enqueue(process.queue, keys))
            case Spawn():
                spawned.append(asked)
            case _ if isinstance(asked, MachineCommand):
                if machine is None:
                    raise NoProgram(f"{place_of(step)}: {process.name} runs on no machine")
                machine, happened = perform(machine, asked)
                seen.extend(happened)
                answer = machine if isinstance(asked, Inspect) else None
            case _:
                raise NoProgram(
                    f"{place_of(step)}: yields {asked!r}, which is no request; "
                    "a reconcile yields Create(...), Update(...), Delete(...), Get(...)"
                )
        count += 1
        if count > ASKED_MOST:
            raise NoProgram(f"{place_of(step)}: asks its own process for ever")
        step = resume(step, answer)
    else:
        result = step.result
        if result is None and response is not None and not response.ok:
            result = try_again(f"{response.reason}: {response.message}")
        elif result is not None and not is_result(result):
            raise NoProgram(
                f"{place_of_start(name)}: {name.partition(':')[2]} returns {result!r}; "
                "it returns a Reconciled, or nothing; requeue_after: whole seconds, note: a text"
            )
        process, ran = _finish(process, key, result, view.now)
        seen.append(ran)
    stepped = Stepped(process, machine, tuple(map(OfElection, seen) if key == ELECTION else seen))
    for each in spawned:
        stepped = spawn(
            stepped.process,
            Around(view, stepped.machine),
            key,
            each.program,
            each.arguments,
            stepped.observed,
            beside=True,
        )
    return stepped


def _looked_at(step: Waiting[Any, Any, Any], view: View) -> View:
    """The view that the program was begun with; the one of now if it was begun without."""
    for argument in step.arguments[:1]:
        if isinstance(argument, View):
            return argument
    return view


def _free_nth(process: Process, key: Hashable) -> int:
    """The lowest number that no program which works for this key bears."""
    if not process.running:
        return 1
    taken = {each.nth for each in process.running.values() if each.key == key}
    return next(n for n in range(1, len(taken) + 2) if n not in taken)


def _waits(process: Process, number: int | None, running: Running) -> Process:
    """The process with one more program that waits, under its own number or the lowest free one."""
    if number is None:
        number = next(n for n in range(len(process.running) + 1) if n not in process.running)
    return evolve(process, running=process.running.set(number, running))


def _finish(
    process: Process, key: Hashable, result: Reconciled | None, now: int
) -> tuple[Process, ReconcileRan]:
    """The program has come to its end: when does its key come back?"""
    result = result or Reconciled()
    ran = ReconcileRan(process.name, key, result.note, result.requeue_after)
    again = result.requeue_after
    if again is None:
        return process, ran
    if again <= 0:
        return evolve(process, queue=enqueue(process.queue, (key,))), ran
    rest = (each for each in process.later if each[1] != key)
    later = sorted((*rest, (now + again, key)), key=_when)
    return evolve(process, later=tuple(later)), ran


def _when(due: tuple[int, Hashable]) -> tuple[int, str]:
    return due[0], str(due[1])


def enqueue(queue: tuple[Hashable, ...], keys: Iterable[Hashable]) -> tuple[Hashable, ...]:
    """The queue with the keys at its end; one that waits already keeps its place."""
    for key in keys:
        if key not in queue:
            queue = (*queue, key)
    return queue
