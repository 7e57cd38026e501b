"""Lists the places that a rule passes, and what could be injected at each.

A fault can come before each call. In a wait it can come at the start, after each change of the
cluster, and in the last second. The seconds in between would differ only in the clock. The same
places take a user operation, or the early end of a fault.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Any

from wavetank.core.traces.places import Injection, InjectionRecord, Interruption, Place, When
from wavetank.core.variants.restrictions import ETCD_OPERATIONS
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.invariants.deadlines.timers import has_cluster_changed
from wavetank.model.evolve import evolve
from wavetank.model.interface import Action
from wavetank.search.timelines.disturbances import disturbance_rules, possible_disturbances
from wavetank.search.timelines.playback import control_plane_roles
from wavetank.stateful.execution.scripts import copy_containers
from wavetank.stateful.options.definitions import MachineKind
from wavetank.stateful.options.rule_options import RuleOptions
from wavetank.stateful.support.snapshots import is_same_snapshot

if TYPE_CHECKING:
    from wavetank.stateful.execution.execution import Execution


def early_repairs(
    execution: Execution[Any], options: RuleOptions, injected: Iterable[InjectionRecord]
) -> list[Action]:
    """Return the repairs of the search's faults; in a plain rule, of those with a duration."""
    if execution.definitions.kind is not MachineKind.CLUSTER:
        return []
    outages = execution.schedule.outages
    repairs = outages.held if options.is_procedure else outages.ends_in(0)
    if not repairs:
        return []
    faults = [execution.run.actions[each.step] for each in injected if each.interruption is None]
    faults += (span.entry for span in execution.spans if isinstance(span.entry, Action))
    return [each for each in repairs if outages.held[each] in faults]


class PlaceList:
    """The places of one call of a rule. ``found`` has the events that are possible at each."""

    def __init__(
        self, execution: Execution[Any], options: RuleOptions, repairs: Callable[[], list[Action]]
    ) -> None:
        self._execution = execution
        has_users = options.is_procedure and getattr(execution.machine, "user_operations", None)
        self._rows = [e for e in disturbance_rules(execution.setup.start) if e.fault or has_users]
        self._repairs = repairs
        self._repair_places: list[Place] = []
        self._places_before_failure = 0
        self._is_cluster = execution.definitions.kind is MachineKind.CLUSTER
        self._faults: tuple[Any, list[Action]] = None, []
        self._last_wait: tuple[Place, Any] | None = None
        self._state_before_call: Any = None
        self._last_kill = self._snapshot()
        self.found: dict[Place, list[Action | Interruption]] = {}

    def injections(self) -> list[list[Injection]]:
        """Return the injections of each place that has any. Those of waits are first.

        The early repairs follow as one list, which begins after the first call that has failed.
        """
        places = sorted(self.found, key=lambda place: place.when is not When.DURING)
        found = ([Injection(place, each) for each in self.found[place]] for place in places)
        first = self._places_before_failure
        ends = dict.fromkeys((*self._repair_places[first:], *self._repair_places[:first]))
        repairs = [Injection(place, Interruption.REPAIR) for place in ends]
        return [each for each in (*found, repairs) if each]

    def note_failed_call(self) -> None:
        """Record that the present call has failed. A repair now lets the next one succeed."""
        self._places_before_failure = self._places_before_failure or len(self._repair_places)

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
            events += self._actions_at(place, state)
            self._note_repair(place)

    def note_end_of_call(self, seconds: int) -> None:
        """Add the last second of a call that has waited that long."""
        if self._last_wait is not None and seconds:
            place, state = self._last_wait
            place = evolve(place, second=seconds - 1)
            self.found.setdefault(place, [*self._actions_at(place, state)])
            self._note_repair(place)
        self._last_wait = None

    def _note_repair(self, place: Place) -> None:
        if self._repairs():
            self._repair_places.append(place)

    def _is_new_in_wait(self, place: Place, state: Any) -> bool:
        last_wait = self._last_wait
        self._last_wait = place, state
        if last_wait is not None:
            return self._has_changed(last_wait[1], state)
        before = evolve(place, when=When.BEFORE, second=0)
        if state is self._state_before_call and before in self.found:  # it only waits
            self.found[before] = [e for e in self.found[before] if isinstance(e, Interruption)]
            self._repair_places = [each for each in self._repair_places if each != before]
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

    def _actions_at(self, place: Place, state: Any) -> list[Action]:
        """The model has one client of etcdctl, so another user's command would take its answer."""
        if self._faults[0] is not state:
            self._faults = state, self._list_faults(state)
        if place.call.startswith("etcdctl.") and place.when is When.DURING:
            return [e for e in self._faults[1] if e.kind() not in ETCD_OPERATIONS.values()]
        return self._faults[1]

    def _list_faults(self, state: Any) -> list[Action]:
        if not self._is_cluster:
            return [each for row in self._rows if row.allowed(state) for each in row.enabled(state)]
        faults = possible_disturbances(self._rows, state)
        select = self._execution.setup.select
        return faults if select is None else select(faults)
