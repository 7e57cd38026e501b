"""One run: actions applied to a world one after the other, the invariants asked after each.

Every driver goes through a :class:`Run`, so that the same actions give the same verdict whoever
chose them.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any, Generic, TypeVar

from attrs import fields, frozen

from wavetank.invariants.asking import Finding
from wavetank.invariants.checker import Checker, Readings
from wavetank.invariants.invariant import Invariant
from wavetank.model.digest import digester
from wavetank.model.evolve import evolve
from wavetank.model.world import Action, Layer, NotEnabled, Observation, Row, Rule, Transition
from wavetank.runs.calm import CalmVerdict
from wavetank.runs.failure import (
    BROKEN_OFF,
    InvariantThrows,
    began,
    blame_invariant,
    ended,
    failure,
    stepping,
    went_on,
)
from wavetank.runs.loops import go_round

W = TypeVar("W")


@frozen
class _Begin(Action):
    """Nothing has happened yet: stands for an action while the first world is looked at."""


def first_readings(checker: Checker[W], world: W) -> tuple[Readings, tuple[Finding, ...]]:
    """What the invariants say of the first world; one that hangs or throws is told as that."""
    try:
        with stepping(_Begin()):
            return checker.start(world)
    except BROKEN_OFF as error:
        blame_invariant(error)


class Run(Generic[W]):
    """A run in progress: its world, what was done, and the first findings, if any.

    ``world``, ``readings`` and ``actions`` are where it stands; ``findings`` what the last step
    broke (empty while everything holds); ``calm`` the verdict of the calm phase once it was had;
    ``inherited`` how many of the actions were taken over from the run that this one goes on from;
    ``observed`` what its last small step has shown.
    """

    __slots__ = (
        "actions",
        "calm",
        "checker",
        "config",
        "findings",
        "inherited",
        "layer",
        "observed",
        "readings",
        "world",
    )

    def __init__(self, layer: Layer[W], config: Any, checker: Checker[W]) -> None:
        self.layer = layer
        self.config = config
        self.checker = checker
        rounds = 0
        try:
            self.world: W = layer.start(config)
        except Exception:
            # What throws while a world warms up is a finding, and needs its steps to be told.
            rounds = getattr(config, "warm_up", 0)
            if not rounds:
                raise
            self.config = evolve(config, warm_up=0)
            self.world = layer.start(self.config)
        self.actions: list[Action] = []
        self.readings: Readings
        self.findings: tuple[Finding, ...]
        self.readings, self.findings = first_readings(checker, self.world)
        self.calm: CalmVerdict[W] | None = None
        self.inherited = 0
        self.observed: tuple[Observation, ...] = ()
        while rounds and not self.findings:
            self.follow(layer.calm(self.world))
            rounds -= 1

    @classmethod
    def resume(cls, other: Run[W]) -> Run[W]:
        """A run that goes on from where another one stands; the other stays as it is."""
        run = cls.__new__(cls)
        run.layer, run.config, run.checker = other.layer, other.config, other.checker
        run.world, run.readings, run.findings = other.world, other.readings, other.findings
        run.actions = list(other.actions)
        run.calm, run.observed = None, ()
        run.inherited = len(run.actions)
        return run

    def step(self, action: Action) -> tuple[Finding, ...]:
        """Take one step. Raises ``NotEnabled`` and changes nothing when it is not possible."""
        why = self.layer.why_not(self.world, action)
        rule = self.layer.rule_of(action)
        if why is not None or rule is None:
            raise NotEnabled(action, why or "no such action")
        return self.take(rule, action)

    def take(self, row: Row[W], action: Action) -> tuple[Finding, ...]:
        """Take a step that is known to be enabled, by its row (the fast drivers' way).

        The invariants are asked after each small step of a schedule, and the first that breaks
        ends it. A step that throws is a finding too.
        """
        self.actions.append(action)
        began(action)
        try:
            if isinstance(row, Rule):
                self._read(action, row.step(self.world, action))
            else:
                steps = self.layer.transitions(self.world, action, is_enabled=True)
                for small, transition in steps:
                    if self._read(small, transition):
                        break
        except InvariantThrows:
            raise
        except BROKEN_OFF as error:
            self.findings = (failure(action, error),)
        finally:
            ended()
        return self.findings

    def _read(self, action: Action, transition: Transition[W]) -> tuple[Finding, ...]:
        """Ask the invariants about one small step, and go on to its world."""
        before, had = self.world, self.readings.ghosts
        went_on()
        try:
            self.readings, self.findings = self.checker.read(
                self.readings, before, action, transition
            )
            self.world, self.observed = transition.world, transition.observed
            if self.readings.unreached:
                self.readings = self.checker.reach(self.readings, self.world, before, had)
        except BROKEN_OFF as error:
            blame_invariant(error)
        return self.findings

    def doorsteps(
        self, world: W, readings: Readings
    ) -> Iterator[tuple[Run[W], tuple[Invariant, ...]]]:
        """Where in its last action the run has come to new situations: the run up to there, those.

        That may be in the middle of a schedule, and over at its end. ``world``, ``readings``: where
        it stood before that action.
        """
        cut = Run.resume(self)
        action = cut.actions.pop()
        cut.world, cut.readings = world, readings
        for small, transition in self.layer.transitions(world, action, is_enabled=True):
            before = cut.readings.unreached
            cut.actions.append(small)
            cut._read(small, transition)
            left = cut.readings.unreached
            if left is not before:
                yield cut, tuple(each for each in before if each not in left)
            if len(left) == len(self.readings.unreached):
                return

    def try_step(self, action: Action) -> bool:
        """Take the step if it is possible; say whether it was."""
        if refusal(self.layer, self.world, action) is not None:
            return False
        self.step(action)
        return True

    def follow(self, actions: Iterable[Action]) -> tuple[Finding, ...]:
        """Take those of the actions that are possible, until something breaks."""
        for action in actions:
            if self.try_step(action) and self.findings:
                break
        return self.findings

    def settle(self, loop: tuple[Action, ...] = ()) -> tuple[Finding, ...]:
        """End the faults, run the fair schedule, and ask what must come true eventually.

        Where another kind of invariant breaks on the way, the fair steps up to there become part
        of the run: it is a counterexample like any other. ``loop``: a fair one that is tried first.
        """
        calm = go_round(self.checker, self.readings, self.world, loop)
        self.findings = calm.findings
        if calm.verdict == "violated":
            self.actions.extend(calm.actions)
            self.world = calm.world
        else:
            self.calm = calm
        return self.findings


def refusal(layer: Layer[Any], world: Any, action: Action) -> str | None:
    """Why the action is not possible; None when it is.

    A file can name members and objects that were never there, and a shrunk run a node that it
    has not added.
    """
    try:
        return layer.why_not(world, action)
    except Exception:
        if (unknown := unknown_value(layer, world, action)) is None:
            raise
        return unknown


def unknown_value(layer: Layer[Any], world: Any, action: Action) -> str | None:
    rule = layer.rule_of(action)
    names = [f.name for f in fields(type(action))]  # type: ignore[arg-type]
    for name, domain in zip(names, () if rule is None else rule.domains(world), strict=False):
        value = getattr(action, name)
        if value not in domain:
            known = ", ".join(repr(each) for each in domain)
            return f"{name} {value!r} does not exist; there are: {known}"
    return None


def after_all_of(layer: Layer[Any], world: Any, action: Action) -> Any:
    """The world after the whole of an action, also where something breaks in the middle of it.

    That is the world of which a trace has the digest. A step that throws leaves the world as it
    is, and so does a schedule that yields what is not possible.
    """
    try:
        with stepping(action):
            return layer.step(world, action).world
    except BROKEN_OFF as error:
        if isinstance(error, NotEnabled) and error.action is action:
            raise
        return world


def digests_along(layer: Layer[Any], config: Any, actions: Iterable[Action]) -> tuple[str, ...]:
    """The digest of the initial world, then of the world after each action."""
    world, digest = layer.start(config), digester()
    digests = [digest(world)]
    for action in actions:
        world = after_all_of(layer, world, action)
        digests.append(digest(world))
    return tuple(digests)
