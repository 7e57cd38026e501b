"""What a search has injected inside the calls of the user's rules."""

from __future__ import annotations

from collections.abc import Hashable

from attrs import define, field, frozen

from wavetank.core.traces.places import Injection, Interruption, Place
from wavetank.core.variants.restrictions import USER_OPERATIONS
from wavetank.invariants.plurals import format_count
from wavetank.search.timelines.timeline import RuleChoice

FAULT = "fault"
USER_OPERATION = "user operation"

_PLURALS = {
    FAULT: "faults",
    USER_OPERATION: "user operations",
    Interruption.KILL.value: "kills",
    Interruption.LOST_REQUEST.value: "lost requests",
    Interruption.LOST_REPLY.value: "lost replies",
}


def kind_of(injection: Injection) -> str:
    """Return ``FAULT``, ``USER_OPERATION``, or the value of an interruption."""
    event = injection.event
    if isinstance(event, Interruption):
        return event.value
    return USER_OPERATION if event.kind() in USER_OPERATIONS.values() else FAULT


@frozen
class CallPlaces:
    """The places in one call of a rule.

    - ``path``: the calls that the rule made. Another path has other places.
    - ``choices``: for each place, the same call with each further injection that is possible there.
    - ``is_procedure``: whether the rule is one, and so does not count as a disturbance.
    - ``has_failed_call``: whether one of its calls has returned an error.
    """

    path: Hashable
    choices: list[list[RuleChoice]]
    is_procedure: bool = False
    has_failed_call: bool = False


@define
class InjectionCounts:
    """The ``places`` that got an injection, each with its rule, and the ``kinds`` of event."""

    places: set[tuple[str, Place]] = field(factory=set)
    kinds: set[str] = field(factory=set)

    def add(self, rule: str, injection: Injection) -> None:
        """Count an injection that was played."""
        self.places.add((rule, injection.place))
        self.kinds.add(kind_of(injection))

    def describe(self) -> str:
        """Return a phrase such as ``faults and kills at 18 places of reboot``."""
        if not self.places:
            return "injections"
        kinds = [plural for kind, plural in _PLURALS.items() if kind in self.kinds]
        events = " and ".join(filter(None, (", ".join(kinds[:-1]), kinds[-1])))
        rules = ", ".join(sorted({rule for rule, _ in self.places}))
        return f"{events} at {format_count(len(self.places), 'place')} of {rules}"
