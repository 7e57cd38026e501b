"""The worlds of any layer as they are, each step made by the layer's own rules."""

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
    """A ``world``, and what the ``monitors`` and ``ghosts`` know there."""

    world: Any
    monitors: Values
    ghosts: Values

    @property
    def readings(self) -> Readings:
        """As the checker takes them. Which situations were reached decides nothing."""
        return Readings(self.monitors, (), self.ghosts)


def beginning(question: Question, checker: Checker[Any] | None = None) -> Place:
    """Where the search begins. Raises :class:`Broken`, ``BadInput`` if no run comes there."""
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
    """Slow, and right for every layer: a user's own needs nothing more than its rules."""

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
        """The initial world."""
        return beginning(self.question, self.checker)

    def step(self, place: Place, rule: Rule[Any], action: Action) -> Place | None:
        """The place after an enabled action, None beyond the bounds; raises :class:`Broken`."""
        began(action)
        try:
            moved = rule.step(place.world, action)
            if any(bound.of(moved.world) > bound.most for bound in self.question.at_most):
                return None
            readings, findings = self.checker.read(place.readings, place.world, action, moved)
        except BROKEN_OFF:  # the run that is made of it tells who throws what
            raise Broken(action) from None
        finally:
            ended()
        if findings:
            raise Broken(action)
        self.taken.add(rule.name)
        return Place(moved.world, readings.monitors, readings.ghosts)

    def steps(self, place: Place) -> Iterator[tuple[Action, Place]]:
        """Every enabled small step, in the order of the table."""
        for rule in self.rules:
            for action in rule.enabled(place.world):
                then = self.step(place, rule, action)
                if then is not None:
                    yield action, then

    def after(self, places: Sequence[Place]) -> list[list[Place]]:
        """One step on."""
        found = super().after(places)
        for place in places:
            if self.renamings is not None and self.renamings.is_due():
                hold_against_twins(self, place, self.twins(place))
        return found

    def look_again(self, place: Place) -> None:
        """At what a symmetry takes off a world."""
        if self.renamings is not None:
            hold_against_tidied(self, place, lambda then: self.twins(then)[0])

    def twins(self, place: Place) -> list[Place]:
        """The place under each renaming."""
        ways = self.renamings
        assert ways is not None
        return [
            Place(way(place.world), ways.known(way, place.monitors), ways.known(way, place.ghosts))
            for way in ways.all
        ]

    def fingerprints(self, places: Sequence[Place]) -> list[int]:
        """Of each place, or the least of its twins'."""
        if self.renamings is None:
            return [self._fingerprint(place) for place in places]
        return [min(map(self._fingerprint, self.twins(place))) for place in places]
