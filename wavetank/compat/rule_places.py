"""The members with which 0.7.0 listed the places inside a rule, and injected events there."""

from __future__ import annotations

from collections.abc import Callable, Hashable
from typing import Any

from attrs import evolve

from wavetank.core.traces.places import Injection, Place, When
from wavetank.model.grouping import group_by
from wavetank.model.interface import Action
from wavetank.search.timelines.inside_rules import CallPlaces, InjectionGroup, LineEvent, Tier
from wavetank.search.timelines.timeline import RuleChoice
from wavetank.stateful.execution.execution import Execution
from wavetank.stateful.execution.rule_places import event_name
from wavetank.stateful.execution.scripts import RuleLog
from wavetank.stateful.options.rule_options import RuleOptions


def take_injected_fault(execution: Execution[Any], fault: Action) -> None:
    execution.advance_within_call(fault)


def init_place_list(present: Callable[..., None], places: Any, execution: Execution[Any]) -> None:
    present(places, execution, RuleOptions(), RuleLog())


found = property(lambda places: {each: places._events_at(each) for each in places._found})


def init_call_places(
    present: Callable[..., None],
    places: CallPlaces,
    path: Hashable,
    choices: list[list[RuleChoice]],
    is_procedure: bool = False,
) -> None:
    groups: list[InjectionGroup] = []
    call = None
    for choice in (each for place in choices for each in place):
        call = evolve(choice, inside=choice.inside[:-1])
        last = choice.inside[-1]
        line = LineEvent(choice.rule, (), last.place.call.partition("(")[0], event_name(last.event))
        groups.append(InjectionGroup(line, last.place, (last.event,), max(Tier), len(groups)))
    present(places, path, groups, [], is_procedure, call=call)


def _choices(places: CallPlaces) -> list[list[RuleChoice]]:
    """Return the call with each further injection, place by place. Those of waits are first."""
    call = places.call
    if call is None:
        return []
    path = places.path if isinstance(places.path, tuple) else ()
    indexes = {(name, path[: index + 1].count(name)): index for index, name in enumerate(path)}

    def order(place: Place) -> tuple[bool, int, bool, int]:
        index = indexes.get((place.call, place.number), 0)
        return place.when is not When.DURING, index, place.when is When.AFTER, place.second

    injections = (Injection(group.place, each) for group in places.groups for each in group.events)
    by_place = group_by(injections, lambda each: each.place)
    return [[*map(call.with_injection, by_place[each])] for each in sorted(by_place, key=order)]


choices = property(_choices)
