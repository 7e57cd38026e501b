"""Spares a large cluster's schedule the guards of processes that nothing has happened to.

Only the guard of a process's turn decides that the process is idle. This module does not know the
guard's conditions. It forgets the verdict as soon as anything that the guard can read has changed.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from operator import attrgetter, is_
from typing import Any

from attrs import fields_dict

from wavetank.model.apiserver.watch_cache import ALL_KINDS_STREAM
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action
from wavetank.model.semantic_types import ProcessName

MIN_PROCESSES = 40
"""Number of processes from which following the changes is cheaper than evaluating every guard."""

_FOLLOWED_FIELDS = {"processes", "informers", "servers"}
"""The fields of a state in which a change concerns only some processes."""

_FIELDS_FOR_WORK = {"store", "machines", "pods", "mint"}
"""The fields that a process reads only in its work, and sees otherwise through its informers."""

_shared_inputs = attrgetter(*fields_dict(ControlPlane).keys() - _FOLLOWED_FIELDS - _FIELDS_FOR_WORK)
"""All other fields, such as the clock. A change in one of them concerns every process."""

_NO_INFORMERS: FrozenMap[ProcessName, Any] = FrozenMap()


class IdleProcesses:
    """The processes of one run that are known to have no turn in the state ``current`` returns."""

    def __init__(
        self, current: Callable[[], Any], is_enabled: Callable[[Any, Action], object]
    ) -> None:
        self._current = current
        self._is_enabled = is_enabled
        self._plane: ControlPlane | None = None
        self._idle: set[ProcessName] = set()

    def without_their_turns(self, turns: Iterable[Any]) -> Iterable[Action]:
        """Leave out turns that are disabled when they are reached. The caller takes the others."""
        state = self._current()
        if type(state) is not ControlPlane or len(state.names) < MIN_PROCESSES:
            return turns
        return self._possible(turns)

    def _possible(self, turns: Iterable[Any]) -> Iterator[Action]:
        plane = self._follow()
        for turn in turns:
            if plane is not None and turn.process in self._idle:
                continue
            if plane is None or self._is_enabled(plane, turn):
                yield turn
                plane = self._follow()
                continue
            process = plane.processes[turn.process]
            if not (process.queue or process.running or process.candidacy):
                self._idle.add(turn.process)  # work that is held up may wait for anything

    def _follow(self) -> ControlPlane | None:
        """Advance to the present state and return it, unless an API server is behind etcd.

        Any process's turn lets its API server catch up, so no process is idle until then.
        """
        before = self._plane
        after: ControlPlane = self._current()
        if any(map(after.is_behind, after.servers)):
            return None
        if before is not None and before is not after:
            self._idle.difference_update(_concerned_processes(before, after))
        self._plane = after
        return after


def _concerned_processes(before: ControlPlane, after: ControlPlane) -> Iterator[ProcessName]:
    """Yield the processes that have changed, or whose informers or watched streams have."""
    if not all(map(is_, _shared_inputs(before), _shared_inputs(after), strict=False)):
        yield from before.names
        return
    yield from _changed_keys(before.processes, after.processes)
    for stream in _changed_keys(before.informers, after.informers):
        watching = after.informers.get(stream, _NO_INFORMERS)
        yield from _changed_keys(before.informers.get(stream, _NO_INFORMERS), watching)
    for _, old, new in after.servers.changes_from(before.servers):
        if not (old and old.cache and new and new.cache):
            yield from before.names
            return
        for stream in (ALL_KINDS_STREAM, *_changed_keys(old.cache.windows, new.cache.windows)):
            yield from after.informers.get(stream, _NO_INFORMERS)


def _changed_keys(before: FrozenMap[Any, Any], after: FrozenMap[Any, Any]) -> list[Any]:
    return [] if before is after else [key for key, _, _ in after.changes_from(before)]
