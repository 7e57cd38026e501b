"""What Hypothesis has drawn for a random run before its first rule."""

from __future__ import annotations

from typing import TYPE_CHECKING

from attrs import define

from wavetank.model.interface import Action

if TYPE_CHECKING:
    from wavetank.stateful.context.case_failures import SearchFailure
    from wavetank.stateful.execution.rule_sequences import RuleSequence


@define
class RandomCase:
    """The test case of a run. Any other run has an empty one.

    - ``sequence``: what chooses its rules, if it is a sequence of the user's rules.
    - ``known_failure``: what the searches have found, if no runner is there to report it.
    - ``waits``: how often the built-in rules have let time pass.
    """

    _first_actions: tuple[Action, ...] = ()
    sequence: RuleSequence | None = None
    known_failure: SearchFailure | None = None
    waits: int = 0

    def add_first_actions(self, actions: tuple[Action, ...]) -> None:
        """Plan actions that come before the first built-in rule."""
        self._first_actions += actions

    def pop_first_actions(self) -> tuple[Action, ...]:
        """Return the planned actions, only once."""
        actions = self._first_actions
        self._first_actions = ()
        return actions

    def note_wait(self) -> None:
        """Record that a built-in rule lets time pass."""
        self.waits += 1
