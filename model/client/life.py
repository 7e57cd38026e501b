"""What happens to a process from outside: events, the passing of time, its end and its start.

Rules of this file: none of it lets the process do anything but note what there is to do.
"""

from __future__ import annotations

from collections.abc import Iterable

from wavetank.model.client.candidacy import started_again
from wavetank.model.client.controller import Controller, WatchEvent
from wavetank.model.client.process import Process, enqueue
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve


def notice(
    controller: Controller, process: Process, view: View, events: Iterable[WatchEvent]
) -> Process:
    """The handlers run: memory observes each event, and the keys concerned join the queue."""
    memory, queue = process.memory, process.queue
    for event in events:
        memory = controller.observe(memory, event)
        queue = enqueue(queue, controller.keys(view, event))
        if controller.wakes is not None:
            queue = enqueue(queue, controller.wakes(memory, view, event))
    if memory is process.memory and queue is process.queue:
        return process
    return evolve(process, memory=memory, queue=queue)


def due(process: Process, now: int) -> Process:
    """Keys whose time has come, on the process's clock, join its queue."""
    later = process.later
    if not later or later[0][0] > now:
        return process
    keys = tuple(key for when, key in later if when <= now)
    return evolve(process, queue=enqueue(process.queue, keys), later=later[len(keys) :])


def crashed(controller: Controller, process: Process) -> Process:
    """The process ends: its queue, its programs and its memory are gone."""
    candidacy = process.candidacy and started_again(process.candidacy)
    return Process(process.name, controller.start, up=False, skew=process.skew, candidacy=candidacy)


def started(controller: Controller, process: Process) -> Process:
    """The process runs again, with what it always has to do in its queue."""
    return evolve(process, up=True, queue=enqueue(process.queue, controller.first_keys))
