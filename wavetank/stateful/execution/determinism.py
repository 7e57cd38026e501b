"""Checks that a procedure makes the same calls whenever the same has happened to it.

The search lists the places of one run, and injects at them in later runs. It never reaches the
place of a call with a random name, or of one that only the first run makes.

Calls are compared by their line and by the name of their place.
"""

from __future__ import annotations

from collections.abc import Hashable
from typing import TYPE_CHECKING, Any

from wavetank.core.secrets.secret_texts import hide_in_message
from wavetank.model.interface import Action
from wavetank.stateful.execution.scripts import RuleInvocation, RuleLog
from wavetank.stateful.pass_warnings import Undecided
from wavetank.stateful.user_code.call_sites import method_of

if TYPE_CHECKING:
    from wavetank.stateful.execution.execution import Execution

UNREPEATABLE = "unrepeatable "
"""Followed by a procedure's name, the key of its gap."""

MAX_HISTORIES = 100_000
"""Bounds the memory. The first runs are those that the later ones repeat."""


class DeterminismCheck:
    """Compares the runs of one test. ``differences`` has the first one of each procedure."""

    def __init__(self) -> None:
        self._next_calls: dict[int, str] = {}
        self.differences: dict[str, str] = {}

    def compare(self, execution: Execution[Any], name: str, log: RuleLog) -> None:
        """Compare the call of a procedure that has just ended with those of earlier runs."""
        if name not in self.differences and (found := self._first_difference(execution, log)):
            self.differences[name] = hide_in_message(
                f"the procedure {name} does not repeat itself, so the search misses places in it: "
                f"{found}; use no random names or real time, and create lists and dicts in __init__"
            )
        if name in self.differences:
            execution.gaps[UNREPEATABLE + name] = Undecided(self.differences[name])

    def _first_difference(self, execution: Execution[Any], log: RuleLog) -> str:
        config = execution.setup.start.config
        start = execution.machine._wavetank_factory, config, execution.fair_time
        entries = [each.entry for each in execution.spans]
        injected = tuple(each.inside for each in entries[:-1] if isinstance(each, RuleInvocation))
        has_clients = log.clients is not None  # such a run names its calls in another way
        try:
            history = hash((start, has_clients, injected, *map(_entry_key, entries)))
        except Exception:  # the user's arguments cannot be compared, so they may differ
            return ""
        for number, call in enumerate(log.records, 1):
            history = hash((history, call.second, call.steps, *call.injected))
            if call.is_interruption:
                continue
            name = method_of(call.name) if has_clients else call.name
            text = f"{name} on line {call.site[-1].number}" if call.site else name
            if found := self._compare_call(history, number, text):
                return found
            history = hash((history, bool(call.error)))
        if log.seconds is None:  # it was cut short
            return ""
        history = hash((history, log.seconds, len(execution.run.actions)))
        return self._compare_call(history, len(log.records) + 1, "not made")

    def _compare_call(self, history: int, number: int, text: str) -> str:
        earlier = self._next_calls.get(history, text)
        if len(self._next_calls) < MAX_HISTORIES:
            self._next_calls[history] = earlier
        if earlier == text:
            return ""
        return f"after the same events, call {number} was {earlier}, and in another run {text}"


def _entry_key(entry: Action | RuleInvocation) -> Hashable:
    if not isinstance(entry, RuleInvocation):
        return entry
    return entry.rule, repr(entry.arguments)
