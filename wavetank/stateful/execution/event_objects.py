"""The Event objects of a run. They are derived from its steps, once a test reads them."""

from __future__ import annotations

from functools import lru_cache
from typing import Any

from wavetank.core.runs.run import Run
from wavetank.core.variants.restrictions import cluster_config, with_cluster_config
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.model.api.codec import decode
from wavetank.model.api.event import Event
from wavetank.model.api.meta import with_resource_version
from wavetank.model.api.times import format_time
from wavetank.model.cluster.events import EventRecord, event_json, event_name
from wavetank.model.grouping import group_pairs
from wavetank.model.identity_cache import memoize_last_call
from wavetank.model.interface import Action, Model
from wavetank.report.kubectl.event_log import TimedEvent, events_of_transitions


class EventLog:
    """The Events of one run, from the start of its cluster."""

    def __init__(self) -> None:
        self._events: list[TimedEvent] = []
        self._counts: list[int] = []  # of the Events before the first step, and after each

    def note_step(self, before: Any, run: Run[Any]) -> None:
        """Add the Events of the run's last step, if those of all earlier ones are known."""
        if len(self._counts) == len(run.actions):
            _step(run.model, before, run.actions[-1], self._events)
            self._counts.append(len(self._events))

    def note_steps_without_events(self, start: int, count: int) -> None:
        """Add ``count`` steps that follow the first ``start``, if the Events of those are known."""
        if len(self._counts) == start + 1:
            self._counts += [len(self._events)] * count

    def occurrences(self, run: Run[Any], skipped: int) -> list[TimedEvent]:
        """Return each occurrence of an Event so far, except the first ``skipped``."""
        self._cover(run, len(run.actions))
        return self._events[skipped : self._counts[len(run.actions)]]

    def objects(self, run: Run[Any], steps: int) -> tuple[Event, ...]:
        """Return the Events after this many steps. Repeats are one object with a count."""
        self._cover(run, steps)
        has_uid = control_plane_of(run.state).config.realistic
        times = group_pairs((record, at) for at, record in self._events[: self._counts[steps]])
        return tuple(
            _event_object(record, number, at[0], at[-1], len(at), has_uid)
            for number, (record, at) in enumerate(times.items(), 1)
        )

    def _cover(self, run: Run[Any], steps: int) -> None:
        """Repeat the run, unless the Events of this many steps are known."""
        if len(self._counts) <= steps:
            state, earlier = _warm_up(run.model, run.config)
            self._events = list(earlier)
            self._counts = [len(earlier)]
            for action in run.actions:
                state = _step(run.model, state, action, self._events)
                self._counts.append(len(self._events))


def _step(model: Model[Any], state: Any, action: Action, events: list[TimedEvent]) -> Any:
    """Return the state after an action, and append its Events."""
    transitions = [each for _, each in model.transitions(state, action)]
    events += events_of_transitions(state, transitions)
    return transitions[-1].state if transitions else state


@memoize_last_call
def _warm_up(model: Model[Any], config: Any) -> tuple[Any, list[TimedEvent]]:
    """Return the state in which a run starts, and the Events that have led to it."""
    cluster = cluster_config(config)
    assert cluster is not None
    state = model.start(with_cluster_config(config, warm_up=0))
    events: list[TimedEvent] = []
    for _ in range(cluster.warm_up):
        for action in model.recovery(state):
            if model.why_not(state, action) is None:
                state = _step(model, state, action, events)
    return model.start(config), events


@lru_cache(maxsize=4096)
def _event_object(
    record: EventRecord, number: int, first: int, last: int, count: int, has_uid: bool
) -> Event:
    data = event_json(record, event_name(record, number), first, has_uid=has_uid)
    event: Event = decode(Event, data | {"count": count, "lastTimestamp": format_time(last)})
    return with_resource_version(event, count)  # no etcd stores it, and only a repeat changes it
