"""Is there a way through a rolling update on which every state has a placement?

It begins when all that waits is placed. A new pod may come while there are fewer than replicas plus
``maxSurge``; an old one may go while more than replicas less ``maxUnavailable`` have a node. Each
rollout is taken by itself.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import chain, islice

from attrs import evolve, frozen

from wavetank.invariants.feasibility.answers import (
    NO_TIME,
    Answer,
    Feasible,
    Infeasible,
    Outcome,
    Step,
    Undecided,
)
from wavetank.invariants.feasibility.changes import after, leaves, unaided
from wavetank.invariants.feasibility.check import Placing
from wavetank.invariants.feasibility.course import Course, Move
from wavetank.invariants.feasibility.deadline import Left, OutOfTime, go_on, share, within
from wavetank.invariants.feasibility.problem import PodGroup, Problem
from wavetank.invariants.feasibility.solve import feasible
from wavetank.invariants.feasibility.words import some
from wavetank.invariants.selection import selects
from wavetank.model.api.selectors import LabelSelector


@frozen
class Rollout:
    """The pods that ``selector`` selects give way to those of ``new``, whose count is the replicas.

    ``max_surge``, ``max_unavailable``: in pods. ``keeps``: what each new pod has of the one that it
    replaces, one at a time: "claims" in a StatefulSet, "node" in a DaemonSet, else "".
    """

    name: str
    selector: LabelSelector | None
    new: PodGroup
    max_surge: int
    max_unavailable: int
    keeps: str = ""

    def replaces(self, group: PodGroup) -> bool:
        """Whether these are old pods of it."""
        is_there = group.namespace == self.new.namespace and not group.stopping
        return is_there and selects(self.selector, group.labels)

    def sentence(self) -> str:
        """As a reason."""
        return (
            f"{self.name} is rolled out with maxSurge {self.max_surge} and maxUnavailable "
            f"{self.max_unavailable}"
        )


def during_rollouts(
    problem: Problem, rollouts: Sequence[Rollout], left: Left | None = None
) -> Outcome:
    """The first rollout that has no way to its end, or that each has; of a single one, its steps.

    ``left``: 20 seconds unless given.
    """
    left = left or within(20)
    start = answer = feasible(problem, left=share(left, 0.7))
    if not isinstance(start, Feasible):
        return Outcome(start, "before any rollout")
    when = f"while rolling out {some([each.name for each in rollouts])}"
    states, open_case = 0, None
    try:
        placing = Placing(after(problem, start.steps), left)
        for rollout in rollouts:
            steps = None
            with suppress(OutOfTime):
                steps = _Rolling(placing, rollout, (), (), left, turns_back=False).search()
            if steps is None:
                answer = _decide(problem, rollout, share(left, 0.7 if rollouts[1:] else 1))
            else:
                answer = Feasible(steps=steps if rollouts[1:] else start.steps + steps, by="search")
            if isinstance(answer, Infeasible):
                return Outcome(answer, f"while rolling out {rollout.name}", cases=states)
            if isinstance(answer, Undecided):
                open_case = open_case or Outcome(answer, f"while rolling out {rollout.name}")
                go_on(left)
            else:
                states += len(answer.steps)
    except OutOfTime:
        open_case = open_case or Outcome(Undecided(NO_TIME), when)
    return evolve(open_case or Outcome(start if rollouts[1:] else answer, when), cases=states)


def _decide(problem: Problem, rollout: Rollout, left: Left) -> Answer:
    """States that no way avoids are solved, to refute or to lead; then all ways are tried."""
    hints: tuple[Step, ...] = ()
    try:
        go_on(left)
        for words, state in () if rollout.keeps else _unavoidable(problem, rollout):
            answer = feasible(state, left=share(left, 0.4))
            if isinstance(answer, Infeasible):
                return evolve(answer, reasons=(words, *answer.reasons))
            if isinstance(answer, Feasible):
                hints = answer.steps
                placed = [step for step in hints if step.group in problem.groups]
                steps = _from(problem, placed, rollout, hints, left)
                if steps is not None:
                    return Feasible(steps=(*placed, *steps), by="search")
        if rollout.keeps and (refuted := _no_successor(problem, rollout, left)):
            return refuted
        rolling = _Rolling(Placing(problem, left), rollout, problem.groups, hints, left)
        steps = rolling.search()
    except OutOfTime:
        return Undecided(NO_TIME)
    if steps is None:
        return rolling.dead_end(rollout.sentence(), left)
    return Feasible(steps=steps, by="search")


def _from(
    problem: Problem, placed: list[Step], rollout: Rollout, hints: Sequence[Step], left: Left
) -> tuple[Step, ...] | None:
    """The straight way from this placement of what waits, if it is one and there is one."""
    if sum(step.count for step in placed) != problem.pods or Placing(problem).take(placed, left):
        return None
    placing = Placing(after(problem, placed), left)
    return _Rolling(placing, rollout, (), hints, left, turns_back=False).search()


def _old(problem: Problem, rollout: Rollout) -> list[Step]:
    rooms = problem.nodes
    return [
        leaves(p, room.name) for room in rooms for p in room.running if rollout.replaces(p.group)
    ]


def _unavoidable(problem: Problem, rollout: Rollout) -> Iterator[tuple[str, Problem]]:
    """The end; and the first new pod beside all old ones, where none of them may go before."""
    old, new = _old(problem, rollout), rollout.new
    waiting = [group for group in problem.groups if rollout.replaces(group)]
    others = [group for group in problem.groups if not rollout.replaces(group)]
    helpers = [*dict.fromkeys(step.group for step in old), *waiting]
    groups = [unaided(group, helpers) for group in (*others, new)]
    yield f"{rollout.name} ends with all old pods gone", after(problem, old, groups)
    if len(old) + sum(group.count for group in waiting) <= new.count - rollout.max_unavailable:
        first = evolve(problem, groups=(*problem.groups, evolve(new, count=1)))
        yield f"{rollout.sentence()}: no old pod goes before a new one has a node", first


def _successor(rollout: Rollout, old: Step) -> PodGroup:
    new = rollout.new
    if rollout.keeps == "node":
        return evolve(new, count=1, spec=evolve(new.spec, node_name=old.node))
    return evolve(new, count=1, claims=old.group.claims)


def _no_successor(problem: Problem, rollout: Rollout, left: Left) -> Infeasible | None:
    """Whether the successors have no room even when all old pods are gone."""
    old = _old(problem, rollout)
    helpers = [*dict.fromkeys(step.group for step in old), *problem.groups]
    new = Counter(_successor(rollout, step) for step in old).items()
    groups = [unaided(evolve(group, count=pods), helpers) for group, pods in new]
    answer = feasible(after(problem, old, groups), left=share(left, 0.4))
    return answer if isinstance(answer, Infeasible) else None


class _Rolling(Course):
    """Unless it ``turns_back`` it takes the first move each time, and failing proves nothing."""

    def __init__(
        self,
        placing: Placing,
        rollout: Rollout,
        waiting: Sequence[PodGroup],
        hints: Sequence[Step],
        left: Left,
        turns_back: bool = True,
    ) -> None:
        super().__init__(placing, waiting, hints, left)
        self.rollout, self.turns_back = rollout, turns_back
        self.before = self.waiting.total()
        self.old: Counter[Step] = Counter(
            leaves(pod, name)
            for pods in placing.selected(rollout.selector)
            if rollout.replaces(pods.group)
            for name in pods.where
            for pod in placing.rooms[name].running
            if pod.group.name == pods.group.name and pod.group == pods.group
        )
        self.olds, self.news = self.old.total(), 0
        self.order: list[Step] = []

    def moves(self) -> Iterator[Move]:
        if self.waiting:
            return super().moves()
        if len(self.path) == self.before:
            self.order = sorted(self.old.elements(), key=lambda s: (len(s.pod), s.pod, s.node))
        found = self._one_by_one() if self.rollout.keeps else self._within_bounds()
        return found if self.turns_back else islice(found, 1)

    def _within_bounds(self) -> Iterator[Move]:
        rollout, pods = self.rollout, self.olds + self.news
        if self.news < rollout.new.count and pods < rollout.new.count + rollout.max_surge:
            yield from self.arrivals(rollout.new)
        if pods > rollout.new.count - rollout.max_unavailable:
            for at in range(self.olds - 1, self.olds - 1 - len(self.order), -1):
                if self.old[self.order[at]]:
                    yield (self.order[at],)

    def _one_by_one(self) -> Iterator[Move]:
        """From the highest ordinal down; with a surge the new pod comes before the old one goes."""
        done, is_second = divmod(len(self.path) - self.before, 2)
        old = self.order[-1 - done]
        if bool(is_second) == bool(self.rollout.max_surge):
            yield (old,)
        else:
            new = _successor(self.rollout, old)
            others = () if new.spec.node_name else self.nodes_for(new)
            yield from self.arrivals(new, chain((old.node,), others))

    def note(self, step: Step, sign: int) -> None:
        if len(self.path) < self.before:
            self.wait(step.group, -sign)
            if self.rollout.replaces(step.group):
                self.old[evolve(step, count=-1)] += sign
                self.olds += sign
        elif step.count > 0:
            self.news += sign
        else:
            self.old[step] -= sign
            self.olds -= sign

    def is_done(self) -> bool:
        wanted = len(self.order) if self.rollout.keeps else self.rollout.new.count
        return not self.waiting and not self.olds and self.news == wanted
