"""Unoptimized state space: keeps whole states and runs the model's rules for every step."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from attrs import frozen

from wavetank.core.errors import errors_at
from wavetank.core.runs.run import Run
from wavetank.core.runs.step_failures import STEP_ERRORS, begin_step, end_step
from wavetank.invariants.checker import Checker, CheckerState
from wavetank.invariants.evaluation import NamedValues
from wavetank.model.interface import Action, NotEnabled, Rule
from wavetank.search.explore.fingerprints import Fingerprinter
from wavetank.search.explore.space import SAFETY_KINDS, SearchProblem, StateSpace, ViolationFound
from wavetank.search.explore.symmetry import (
    SymmetryPermutations,
    check_normalization_is_sound,
    check_symmetry,
)


@frozen(slots=False)
class SearchState:
    """A search state: the model ``state`` and the values of ``monitors`` and ``ghosts``."""

    state: Any
    monitors: NamedValues
    ghosts: NamedValues

    @property
    def readings(self) -> CheckerState:
        """The checker's view of this state. Coverage targets are omitted: they affect no result."""
        return CheckerState(self.monitors, (), self.ghosts)


def initial_search_state(
    question: SearchProblem, checker: Checker[Any] | None = None
) -> SearchState:
    """Return the state in which the search starts, after the actions in ``question.after``.

    Raises :class:`ViolationFound` on a violation, and ``BadInput`` if one of the actions is not
    enabled.
    """
    checker = checker or Checker.of(question.model, question.of_kind(*SAFETY_KINDS))
    run = Run(question.model, question.config, checker)
    for number, action in enumerate(question.after, 1):
        with errors_at(
            f"--after: step {number} exceeds these bounds, or needs the --defect that its "
            "trace was recorded with",
            NotEnabled,
            LookupError,
        ):
            if run.findings or run.step(action):
                break
    if run.findings:
        raise ViolationFound
    return SearchState(run.state, run.readings.monitors, run.readings.ghosts)


class UnoptimizedStateSpace(StateSpace):
    """Slow state space that works for every model: a user-defined model needs only its rules."""

    name = "world by world"
    batch = 4

    def __init__(
        self, question: SearchProblem, renamings: SymmetryPermutations | None = None
    ) -> None:
        super().__init__()
        self.question = question
        self.rules = question.rules
        self.checker: Checker[Any] = Checker.of(question.model, question.of_kind(*SAFETY_KINDS))
        self.renamings = renamings
        self._fingerprint = Fingerprinter()

    def first(self) -> SearchState:
        """Return the initial state."""
        return initial_search_state(self.question, self.checker)

    def step(self, place: SearchState, rule: Rule[Any], action: Action) -> SearchState | None:
        """Return the state after an enabled action, or None if it exceeds the bounds.

        Raises :class:`ViolationFound` on a violation.
        """
        begin_step(action)
        try:
            transition = rule.step(place.state, action)
            if any(bound.of(transition.state) > bound.most for bound in self.question.at_most):
                return None
            readings, findings = self.checker.read(place.readings, place.state, action, transition)
        except STEP_ERRORS:  # replaying the counterexample reports the exception
            raise ViolationFound(action) from None
        finally:
            end_step()
        if findings:
            raise ViolationFound(action)
        self.taken.add(rule.name)
        return SearchState(transition.state, readings.monitors, readings.ghosts)

    def steps(self, place: SearchState) -> Iterator[tuple[Action, SearchState]]:
        """Yield every enabled small step, in the order of the model's rules."""
        for rule in self.rules:
            for action in rule.enabled(place.state):
                successor = self.step(place, rule, action)
                if successor is not None:
                    yield action, successor

    def after(self, places: Sequence[SearchState]) -> list[list[SearchState]]:
        """Return the successors of each state, and check symmetry where a check is due."""
        successors = super().after(places)
        for place in places:
            if self.renamings is not None and self.renamings.is_due():
                check_symmetry(self, place, self.twins(place))
        return successors

    def look_again(self, place: SearchState) -> None:
        """Check that the data that a symmetry strips from a state has no effect."""
        if self.renamings is not None:
            check_normalization_is_sound(self, place, lambda successor: self.twins(successor)[0])

    def twins(self, place: SearchState) -> list[SearchState]:
        """Return the state under each renaming."""
        renamings = self.renamings
        assert renamings is not None
        return [
            SearchState(
                renaming(place.state),
                renamings.rename_values(renaming, place.monitors),
                renamings.rename_values(renaming, place.ghosts),
            )
            for renaming in renamings.all
        ]

    def fingerprints(self, places: Sequence[SearchState]) -> list[int]:
        """Return each state's fingerprint; with symmetry, the smallest over all renamings."""
        if self.renamings is None:
            return [self._fingerprint(place) for place in places]
        return [min(map(self._fingerprint, self.twins(place))) for place in places]
