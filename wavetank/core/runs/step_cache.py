"""Cache of checked steps, since most Hypothesis test cases share a prefix with an earlier one.

States are keyed by identity. A cache hit returns the same state object as before, so a whole prefix
is found in the cache without hashing any state.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Sequence
from typing import Any

from wavetank.core.runs.enabled_actions import enabled_actions
from wavetank.core.runs.guards import Memo
from wavetank.core.runs.run import Run
from wavetank.core.runs.step_failures import small_steps_checked
from wavetank.model.interface import Action, Row

MAX_CACHE_ENTRIES = 4000
"""Number of entries above which the cache is cleared. Hypothesis mutates only recent cases."""


class StepCache:
    """The step cache for one checker. Each entry keeps alive the objects whose ids are its key."""

    def __init__(self) -> None:
        self._known: dict[tuple[Any, ...], tuple[Any, ...]] = {}
        self.executed = 0
        """The number of steps that were not in the cache."""
        self.replayed_steps = 0
        """The number of small steps that the cache has saved."""
        self.is_frozen = False
        """While this is set, no steps are added."""
        self._last_hit: tuple[Any, Memo | None] = None, None

    def __len__(self) -> int:
        return len(self._known)

    def derive[T](self, run: Run[Any], key: Hashable, make: Callable[[], T]) -> T:
        """Return ``make()``, which must follow from the run's state and ``key``.

        The same objects are returned each time, so that the steps after them are found again.
        """
        cache_key = id(run.state), id(run.readings), None, key
        if entry := self._known.get(cache_key):
            self.replayed_steps += entry[2]
        else:
            first = small_steps_checked()
            entry = (run.state, run.readings), make(), small_steps_checked() - first
        if not self.is_frozen:
            self._known[cache_key] = entry
        derived: T = entry[1]
        return derived

    def enabled(self, row: Row[Any], state: Any) -> Sequence[Action]:
        """Return the rule's enabled actions in this state."""
        key = id(state), id(row)
        if key not in self._known:
            self._known[key] = state, enabled_actions(row, state)
        actions: Sequence[Action] = self._known[key][1]
        return actions

    def take(self, run: Run[Any], row: Row[Any], action: Action) -> None:
        """Take a step like :meth:`Run.take`. A step that violates an invariant is never cached."""
        before = run.state, run.readings
        key = id(run.state), id(run.readings), action
        if entry := self._known.get(key):
            run.append(action, entry[1], entry[2], entry[3])
            self.replayed_steps += entry[4]
            self._last_hit = entry[1], entry[5]
            return
        self.executed += 1
        first = small_steps_checked()
        if not run.take(row, action) and not self.is_frozen:
            steps = small_steps_checked() - first
            self._known[key] = before, run.state, run.readings, run.observed, steps, {}

    def memo_of(self, state: Any) -> Memo | None:
        """Return the memo of the state after the last cached step. Other states have none."""
        return self._last_hit[1] if state is self._last_hit[0] else None

    def make_room(self) -> None:
        """Clear the cache if it is over its limit. Call this between test cases."""
        if len(self._known) > MAX_CACHE_ENTRIES:
            self._known.clear()
