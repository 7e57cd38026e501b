"""Stores a run's Events and default roles when a library asks for them, as ``serve`` does."""

from __future__ import annotations

from typing import Any
from weakref import WeakKeyDictionary

from wavetank.http_api.event_recorder import EventRecorder
from wavetank.http_api.on_demand import OnDemandObjects, Send, reads_events
from wavetank.model.cluster.clients import Call
from wavetank.report.kubectl.event_log import TimedEvent
from wavetank.stateful.execution.execution import Execution


class RunObjects:
    """The unstored objects of one run. Its Events are those that the test's state shows."""

    def __init__(self) -> None:
        self._objects = OnDemandObjects(EventRecorder(None, has_uids=True))
        self._recorded = 0

    def prepare(self, execution: Execution[Any], call: Call, send: Send) -> None:
        """Store the objects that a request may see or conflict with."""
        __tracebackhide__ = True
        if reads_events(call):
            self.store_events(execution, send)
        else:
            self._objects.store_defaults(call, send)

    def new_events(self, execution: Execution[Any]) -> list[TimedEvent]:
        """Return the Events that have occurred since the last attempt to store them."""
        return execution.watchers.events.occurrences(execution.run, self._recorded)

    def store_events(self, execution: Execution[Any], send: Send) -> None:
        """Store the Events so far. What the API server cannot take waits for the next attempt."""
        __tracebackhide__ = True
        for at, record in self.new_events(execution):
            self._objects.events.record(record, at)
            self._recorded += 1
        self._objects.store_events(send)


_objects_by_run: WeakKeyDictionary[Execution[Any], RunObjects] = WeakKeyDictionary()


def objects_of(execution: Execution[Any]) -> RunObjects:
    """Return the unstored objects of a run, which all of its procedures share."""
    if execution not in _objects_by_run:
        _objects_by_run[execution] = RunObjects()
    return _objects_by_run[execution]
