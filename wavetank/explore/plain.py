"""Unoptimized state space: keeps whole states and runs the model's rules for every step."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from attrs import frozen

from wavetank.explore.fingerprints import Fingerprinter
from wavetank.explore.space import ASKED, Broken, Question, Space
from wavetank.explore.symmetry import Renamings, hold_against_tidied, hold_against_twins
from wavetank.invariants.asking import Values
from wavetank.invariants.checker import Checker, Readings
from wavetank.model.world import Action, NotEnabled, Rule
from wavetank.runs.failure import BROKEN_OFF, began, ended
from wavetank.runs.run import Run
from wavetank.support.errors import BadInput


@frozen(slots=False)
class Place:
    """A search state: the model state ``world`` and the values of ``monitors`` and ``ghosts``."""

    world: Any
    monitors: Values
    ghosts: Values

    @property
    def readings(self) -> Readings:
        """The checker's view of this state. Coverage targets are omitted: they affect no result."""
        return Readings(self.monitors, (), self.ghosts)


def beginning(question: Question, checker: Checker[Any] | None = None) -> Place:
    """Return the state in which the search starts, after the actions in ``question.after``.

    Raises :class:`Broken` on a violation, and ``BadInput`` if one of the actions is not enabled.
    """
    checker = checker or Checker.of(question.layer, question.of_kind(*ASKED))
    run = Run(question.layer, question.config, checker)
    for number, action in enumerate(question.after, 1):
        try:
            if run.findings or run.step(action):
                break
        except (NotEnabled, LookupError) as error:
            raise BadInput(
                f"--after: step {number} is beyond these bounds, or needs the --defect of its "
                f"trace: {error}"
            ) from None
    if run.findings:
        raise Broken
    return Place(run.world, run.readings.monitors, run.readings.ghosts)


class Plain(Space):
    """Slow state space that works for every model: a user-defined model needs only its rules."""

    name = "world by world"
    batch = 4

    def __init__(self, question: Question, renamings: Renamings | None = None) -> None:
        super().__init__()
        self.question = question
        self.rules = question.rules
        self.checker: Checker[Any] = Checker.of(question.layer, question.of_kind(*ASKED))
        self.renamings = renamings
        self._fingerprint = Fingerprinter()

    def first(self) -> Place:
        """Return the initial state."""
        return beginning(self.question, self.checker)

    def step(self, place: Place, rule: Rule[Any], action: Action) -> Place | None:
        """Return the state after an enabled action, or None if it exceeds the bounds.

        Raises :class:`Broken` on a violation.
        """
        began(action)
        try:
            moved = rule.step(place.world, action)
            if any(bound.of(moved.world) > bound.most for bound in self.question.at_most):
                return None
            readings, findings = self.checker.read(place.readings, place.world, action, moved)
        except BROKEN_OFF:  # replaying the counterexample reports the exception
            raise Broken(action) from None
        finally:
            ended()
        if findings:
            raise Broken(action)
        self.taken.add(rule.name)
        return Place(moved.world, readings.monitors, readings.ghosts)

    def steps(self, place: Place) -> Iterator[tuple[Action, Place]]:
        """Yield every enabled small step, in the order of the model's rules."""
        for rule in self.rules:
            for action in rule.enabled(place.world):
                successor = self.step(place, rule, action)
                if successor is not None:
                    yield action, successor

    def after(self, places: Sequence[Place]) -> list[list[Place]]:
        """Return the successors of each state, and check symmetry where a check is due."""
        successors = super().after(places)
        for place in places:
            if self.renamings is not None and self.renamings.is_due():
                hold_against_twins(self, place, self.twins(place))
        return successors

    def look_again(self, place: Place) -> None:
        """Check that the data that a symmetry strips from a state has no effect."""
        if self.renamings is not None:
            hold_against_tidied(self, place, lambda then: self.twins(then)[0])

    def twins(self, place: Place) -> list[Place]:
        """Return the state under each renaming."""
        renamings = self.renamings
        assert renamings is not None
        return [
            Place(
                renaming(place.world),
                renamings.known(renaming, place.monitors),
                renamings.known(renaming, place.ghosts),
            )
            for renaming in renamings.all
        ]

    def fingerprints(self, places: Sequence[Place]) -> list[int]:
        """Return each state's fingerprint; with symmetry, the smallest over all renamings."""
        if self.renamings is None:
            return [self._fingerprint(place) for place in places]
        return [min(map(self._fingerprint, self.twins(place))) for place in places]
