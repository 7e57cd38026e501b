"""Lists the places that a rule passes, and what could be injected at each.

A fault can come before each call. In a wait it can come at the start, after each change of the
cluster, and in the last second. The seconds in between would differ only in the clock.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from wavetank.core.traces.places import Injection, Interruption, Place, When
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.invariants.deadlines.timers import has_cluster_changed
from wavetank.model.evolve import evolve
from wavetank.model.interface import Action
from wavetank.search.timelines.disturbances import disturbance_rules, possible_disturbances
from wavetank.search.timelines.playback import control_plane_roles
from wavetank.stateful.execution.scripts import copy_containers
from wavetank.stateful.options.definitions import MachineKind
from wavetank.stateful.support.snapshots import is_same_snapshot

if TYPE_CHECKING:
    from wavetank.stateful.execution.execution import Execution


class PlaceList:
    """The places of one call of a rule. ``found`` has the events that are possible at each."""

    def __init__(self, execution: Execution[Any]) -> None:
        self._execution = execution
        self._rows = [row for row in disturbance_rules(execution.setup.start) if row.fault]
        self._is_cluster = execution.definitions.kind is MachineKind.CLUSTER
        self._faults: tuple[Any, list[Action]] = None, []
        self._last_wait: tuple[Place, Any] | None = None
        self._state_before_call: Any = None
        self._last_kill = self._snapshot()
        self.found: dict[Place, list[Action | Interruption]] = {}

    def injections(self) -> list[list[Injection]]:
        """Return the injections of each place that has any. Those of waits are first."""
        places = sorted(self.found, key=lambda place: place.when is not When.DURING)
        found = ([Injection(place, each) for each in self.found[place]] for place in places)
        return [each for each in found if each]

    def note(self, place: Place, *, may_kill: bool, may_lose_reply: bool = False) -> None:
        """Record the present place, unless nothing has changed since the last one of its wait."""
        state = self._execution.run.state
        if place.when is When.DURING and not self._is_new_in_wait(place, state):
            return
        if place.when is When.BEFORE:
            self._state_before_call = state
        events = self.found.setdefault(place, [])
        if may_kill and self._is_new_kill():
            events.append(Interruption.KILL)
        if may_lose_reply:
            events.append(Interruption.LOST_REPLY)
        if place.when is not When.AFTER:  # the place before the next call is the same
            events += self._faults_in(state)

    def note_end_of_call(self, seconds: int) -> None:
        """Add the last second of a call that has waited that long."""
        if self._last_wait is not None and seconds:
            place, state = self._last_wait
            self.found.setdefault(evolve(place, second=seconds - 1), [*self._faults_in(state)])
        self._last_wait = None

    def _is_new_in_wait(self, place: Place, state: Any) -> bool:
        last_wait = self._last_wait
        self._last_wait = place, state
        if last_wait is not None:
            return self._has_changed(last_wait[1], state)
        before = evolve(place, when=When.BEFORE, second=0)
        if state is self._state_before_call and before in self.found:  # it only waits
            self.found[before] = [e for e in self.found[before] if isinstance(e, Interruption)]
        return True

    def _has_changed(self, before: Any, after: Any) -> bool:
        if (raft := self._execution.raft_schedule) is not None:
            return raft.idle_view(before) != raft.idle_view(after)
        old, new = map(control_plane_of, (before, after))
        return control_plane_roles(old) != control_plane_roles(new) or has_cluster_changed(old, new)

    def _snapshot(self) -> tuple[Any, Any]:
        return self._execution.run.state, copy_containers(self._execution.users_attributes())

    def _is_new_kill(self) -> bool:
        """What follows a kill depends only on the cluster and on the machine's attributes."""
        old_state, old_attributes = self._last_kill
        state, attributes = self._last_kill = self._snapshot()
        return state is not old_state or not is_same_snapshot(old_attributes, attributes)

    def _faults_in(self, state: Any) -> list[Action]:
        if self._faults[0] is not state:
            self._faults = state, self._list_faults(state)
        return self._faults[1]

    def _list_faults(self, state: Any) -> list[Action]:
        if not self._is_cluster:
            return [each for row in self._rows if row.allowed(state) for each in row.enabled(state)]
        faults = possible_disturbances(self._rows, state)
        select = self._execution.setup.select
        return faults if select is None else select(faults)
