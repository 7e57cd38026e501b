"""The steps that led to a state, with their observations, for looking back from a failure."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from itertools import takewhile
from typing import Any, NamedTuple

from attrs import astuple, evolve, frozen

from wavetank.core.runs.run import Run, initial_state
from wavetank.core.runs.step_failures import STEP_ERRORS
from wavetank.core.traces.disturbances import is_disturbance
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.model.api.meta import key_of
from wavetank.model.cluster.cluster import KUBECTL, ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.interface import Action, Model, Observation


class Step(NamedTuple):
    """A small step. ``is_disturbance``: its ``action`` is a fault or a user operation."""

    action: Action
    before: ControlPlane
    after: ControlPlane
    observed: tuple[Observation, ...]
    is_disturbance: bool


@frozen
class History:
    """A state, ``plane``, and the ``steps`` that led to it. There may be none, as for a dump.

    ``elapsed`` is added to the age of each event, for a report that is written that much later.
    """

    plane: ControlPlane
    steps: tuple[Step, ...] = ()
    elapsed: int = 0

    @classmethod
    def of_state(cls, state: Any) -> History:
        """Return the history of a state whose past is unknown."""
        return cls(control_plane_of(state))

    @classmethod
    def of_run(cls, run: Run[Any]) -> History:
        """Repeat a run's actions without its invariants, up to its present state."""
        actions = (*run.actions, *(run.recovery.actions if run.recovery else ()))
        return cls.of_actions(
            run.model, run.config, actions, run.recovery.state if run.recovery else run.state
        )

    @classmethod
    def of_actions(
        cls, model: Model[Any], config: Any, actions: Iterable[Action], end: Any = None
    ) -> History:
        """Take the actions. With ``end``, the last one stops when it has reached that state."""
        state = initial_state(model, config)
        steps: list[Step] = []
        try:
            for action in actions:
                for small, transition in model.transitions(state, action):
                    planes = control_plane_of(state), control_plane_of(transition.state)
                    disturbs = is_disturbance(model, small)
                    steps.append(Step(small, *planes, transition.observed, disturbs))
                    state = transition.state
        except STEP_ERRORS:
            return cls.of_state(state if end is None else end)
        whole = cls(control_plane_of(state), tuple(steps))
        if end is None:
            return whole
        return whole.at(control_plane_of(end)) or cls.of_state(end)

    def at(self, plane: ControlPlane) -> History | None:
        """Return the history up to a state of the same run, or None if it has no such state."""

        def is_alike(other: ControlPlane) -> bool:
            is_same_store = other.store.revision == plane.store.revision
            return is_same_store and other.clock <= plane.clock and other.machines == plane.machines

        if is_alike(self.plane):
            return History(plane, self.steps)
        index = self.last_step(lambda step: is_alike(step.after))
        return None if index is None else History(plane, self.steps[: index + 1])

    def until(self, index: int) -> History:
        """Return the history up to and including a step."""
        return History(self.steps[index].after, self.steps[: index + 1], self.elapsed)

    def before(self, index: int) -> History:
        """Return the history up to a step, without that step."""
        return History(self.steps[index].before, self.steps[:index], self.elapsed)

    def seen_from(self, later: History) -> History:
        """Return this history with the ages of its events counted from the end of a later one."""
        return evolve(self, elapsed=later.elapsed + later.plane.clock - self.plane.clock)

    def observations[T](self, kind: type[T]) -> Iterator[tuple[int, T]]:
        """Yield the observations of a class, each with the index of its step, the latest first."""
        for index in range(len(self.steps) - 1, -1, -1):
            for seen in reversed(self.steps[index].observed):
                if isinstance(seen, kind):
                    yield index, seen

    def writes(self, kind: str, key: str) -> Iterator[tuple[int, ApiEvent]]:
        """Yield the writes of the objects with this kind and key, the latest first."""
        return ((i, e) for i, e in self.observations(ApiEvent) if e.key == key and e.kind == kind)

    def updates(self, obj: Any) -> Iterator[tuple[int, ApiEvent]]:
        """Yield the writes of an object after its latest creation, the latest first."""
        return takewhile(
            lambda each: each[1].before is not None, self.writes(obj.kind, key_of(obj))
        )

    def last_step(self, matches: Callable[[Step], object]) -> int | None:
        """Return the index of the latest step that matches, or None."""
        return next((i for i in range(len(self.steps) - 1, -1, -1) if matches(self.steps[i])), None)

    def last_disturbance(self, matches: Callable[[Action], object]) -> Action | None:
        """Return the latest fault or user operation that matches, or None."""
        index = self.last_step(lambda step: step.is_disturbance and matches(step.action))
        return None if index is None else self.steps[index].action

    def disturbance_that_changed(self, view: Callable[[ControlPlane], object]) -> Action | None:
        """Return the latest fault or user operation that changed a view of the state, or None."""
        index = self.last_step(
            lambda step: step.is_disturbance and view(step.before) != view(step.after)
        )
        return None if index is None else self.steps[index].action

    def periods(self, first: int = 0) -> Iterator[tuple[History, int]]:
        """Yield the history before each passing of time from step ``first`` on, and the seconds."""
        for index in range(first, len(self.steps)):
            step = self.steps[index]
            if seconds := step.after.clock - step.before.clock:
                yield self.before(index), seconds

    def operation_behind(self, index: int, write: ApiEvent) -> Action | None:
        """Return the user operation that made a write in this step, or None if none did."""
        if self.steps[index].is_disturbance:
            return self.steps[index].action
        if write.by != KUBECTL:
            return None
        return self.until(index).last_disturbance(lambda each: write.key in names_in(each))

    def ago(self, index: int) -> str:
        """Return `` 20 s ago`` for a step, or "" if no time has passed since."""
        seconds = self.plane.clock - self.steps[index].after.clock
        return f" {seconds + self.elapsed:,} s ago" if seconds > 0 else ""


def names_in(action: Any) -> set[str]:
    """Return the names and keys that are an action's arguments, also in ``Job default/a#2``."""
    texts = (each for each in astuple(action, recurse=False) if isinstance(each, str))
    return {each.rpartition(" ")[2].partition("#")[0] for each in texts}
