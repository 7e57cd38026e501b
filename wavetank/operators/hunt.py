"""Hunts for a run in which a real operator breaks an invariant, and makes it short.

Rules of this file: a run is its errands, its oddities and a seed, and nothing else. What must hold
is said by the invariants of the ``served`` world; what there should be in the end is found out in
two runs in which nothing goes wrong, which may differ only in what the time decides.
"""

from __future__ import annotations

import time
from collections.abc import Iterable, Iterator
from itertools import count
from typing import Any

from attrs import evolve, field, frozen

from wavetank.hunts.budget import Budget
from wavetank.invariants.kube.contents import ANY, differences
from wavetank.model.api.custom import CustomResource
from wavetank.model.api.json_text import json_text
from wavetank.model.cluster.clients import Call
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.operators import OPERATOR, LeaveAlone
from wavetank.model.world import Action
from wavetank.operators.errands import Errand, errands, resources_of, whole_lives
from wavetank.operators.life import Outcome, live
from wavetank.operators.plan import Plan, traced
from wavetank.operators.program import Program
from wavetank.serve.again import parting, requests_of
from wavetank.serve.fate import USER, WAYS, Fate, Oddity, one_by_one
from wavetank.support.errors import BadInput
from wavetank.traces.trace import Trace

SHRINKS_MOST = 60
"""Runs that shrinking may take."""


@frozen
class Found:
    """A run that breaks an invariant, as short as it became.

    ``plan``: what happens in it; ``outcome``: what came of it; ``trace``: the same as a trace.
    """

    plan: Plan
    outcome: Outcome = field(repr=False)
    trace: Trace = field(repr=False)


@frozen
class Hunted:
    """What a hunt has come to: what was ``found`` (None: nothing), in how many ``runs``, ``steps``
    and ``seconds``. ``differs``: how the operator behaved otherwise when one run was made again, ""
    if it did not. ``interrupted``: Ctrl-C came."""

    found: Found | None
    runs: int
    steps: int
    seconds: float
    differs: str = ""
    interrupted: bool = False


@frozen
class Again:
    """An operator was run again through what happened in a trace.

    ``outcome``: what came of it; ``requests``: how many it has sent; ``differs``: where they part
    from those of the trace, "" if nowhere. ``broken``: the first invariant that breaks, "" when all
    hold, and ``evidence`` for it.
    """

    outcome: Outcome = field(repr=False)
    requests: int
    differs: str
    broken: str = ""
    evidence: tuple[str, ...] = ()


def run_again(program: Program, trace: Trace, plan: Plan) -> Again:
    """Run it in the cluster of the trace, with the same errands and the same oddities."""
    outcome = live(program, trace.config, plan.errands, Fate(plan.seed, plan.oddities))
    last = trace.actions[-1]
    outcome.tank.judge(last.undisturbed if isinstance(last, LeaveAlone) else "")
    before, now = _requests(trace.actions), _requests(outcome.tank.session.run.actions)
    differs = parting(before, now)
    if not outcome.tank.broken:
        return Again(outcome, len(now), differs)
    name = outcome.tank.broken[0]
    return Again(outcome, len(now), differs, name, outcome.tank.evidence(name))


def _requests(actions: Iterable[Action]) -> list[Call]:
    return [each for each in requests_of(actions) if each.client == OPERATOR]


def first_difference(one: Outcome, two: Outcome) -> str:
    """Where two runs of one plan part; "" when they are the same."""
    for place, (before, after) in enumerate(zip(one.log, two.log, strict=False)):
        if before != after:
            number = 1 + sum(" -> " in line for line in one.log[:place])
            return (
                f"not deterministic at request {number}: {after[:200]}, and before {before[:200]}"
            )
    if len(one.log) != len(two.log):
        return f"not deterministic: {len(two.log)} requests and deliveries, before {len(one.log)}"
    return ""


@frozen
class _Calm:
    """A run in which nothing goes wrong: its ``outcome``, and what there is at its ``end``."""

    outcome: Outcome
    end: Any


class Hunt:
    """A hunt for the bugs of one operator.

    ``program``: the operator; ``config``: the cluster, with the custom resources that users make.
    ``without``: names of ways (``fate.WAYS``) in which nothing goes wrong.
    """

    def __init__(self, program: Program, config: KubeConfig, without: tuple[str, ...] = ()) -> None:
        self.program, self.full, self.without = program, config, without
        resources_of(config)
        there = tuple(obj for obj in config.objects if not isinstance(obj, CustomResource))
        self.config = evolve(config, objects=there)
        self.runs = self.steps = 0
        self._calms: dict[tuple[Errand, ...], _Calm] = {}
        self._common: dict[tuple[Errand, ...], Any] = {}
        nodes = config.nodes
        if nodes == KubeConfig().nodes:  # nobody has asked for any: one is quicker than three
            self.config = evolve(self.config, nodes=nodes[:1])

    def run(self, plan: Plan, given: tuple[Oddity, ...] | None) -> Outcome:
        """The operator in the cluster, with the errands of ``plan``."""
        outcome = live(
            self.program, self.config, plan.errands, Fate(plan.seed, given, without=self.without)
        )
        self.runs += 1
        self.steps += len(outcome.tank.session.run.actions)
        return outcome

    def judged(self, plan: Plan, given: tuple[Oddity, ...] | None) -> Outcome:
        """The same, held at its end against what there is when nothing goes wrong."""
        calm = self._calm(plan)
        if given == ():
            return calm.outcome
        outcome, undisturbed = self.run(plan, given), calm.end
        if any(differences(undisturbed, outcome.tank.present())):
            undisturbed = self._common_end_of(plan)
        outcome.tank.judge(json_text(undisturbed))
        return outcome

    def _calm(self, plan: Plan) -> _Calm:
        """The run of these errands in which nothing goes wrong."""
        if plan.errands not in self._calms:
            outcome = self.run(plan, ())
            if not self._calms:
                self._refuse_what_does_nothing(outcome)
            end = outcome.tank.present()
            outcome.tank.judge(json_text(end))
            self._calms[plan.errands] = _Calm(outcome, end)
        return self._calms[plan.errands]

    def _common_end_of(self, plan: Plan) -> Any:
        """Its end, but for what differs when users come a little sooner: the time decides it."""
        if plan.errands not in self._common:
            sooner = tuple(
                Oddity(USER, "", number + 1, "soon", 65) for number in range(len(plan.errands))
            )
            other = self.run(plan, sooner).tank.present()
            self._common[plan.errands] = _agreed(self._calm(plan).end, other)
        return self._common[plan.errands]

    def _refuse_what_does_nothing(self, outcome: Outcome) -> None:
        """Raise ``BadInput`` for one that dies, or changes nothing, though all goes well."""
        name, said = self.program.name, "; ".join(outcome.said[-1:])
        if outcome.ended:
            raise BadInput(f"{name}: ended by itself though nothing went wrong: {outcome.ended[0]}")
        if not outcome.tank.writes:
            because = f"; it says: {said}" if said else ""
            raise BadInput(f"{name}: changed nothing, whatever users did{because}")

    def go(self, budget: Budget, seed: int) -> Hunted:
        """Run after run until an invariant breaks or the budget is spent."""
        began = time.perf_counter()
        last: tuple[Plan, Outcome] | None = None
        found, differs, interrupted = None, "", False
        try:
            for plan, given in self._plans(seed):
                if last is not None and self._is_spent(budget, began):
                    break
                outcome = self.judged(plan, given)
                last = evolve(plan, oddities=outcome.oddities), outcome
                if outcome.tank.broken:
                    break
        except KeyboardInterrupt:
            interrupted = True
        if last is not None and last[1].tank.broken:
            last = self._shrunk(*last)
            trace = last[1].tank.trace(last[1].tank.broken[0])
            found = Found(*last, traced(trace, last[0], self.program.name))
        if last is not None and not interrupted:
            differs = first_difference(last[1], self.run(last[0], last[0].oddities))
        seconds = time.perf_counter() - began
        return Hunted(found, self.runs, self.steps, seconds, differs, interrupted)

    def _plans(self, seed: int) -> Iterator[tuple[Plan, tuple[Oddity, ...] | None]]:
        """First a run in which all goes well, then one for each single thing that can go wrong in
        it, then whatever the seed brings."""
        plan = Plan(seed, whole_lives(self.full))
        yield plan, ()
        for each in one_by_one(self._calm(plan).outcome.tank.fate.counts):
            if each.what not in self.without:
                yield plan, (each,)
        for number in count(seed * 100_000):
            yield Plan(number, errands(self.full, number)), None

    def _is_spent(self, budget: Budget, began: float) -> bool:
        late = budget.seconds is not None and time.perf_counter() - began > budget.seconds
        return late or (budget.steps is not None and self.steps > budget.steps)

    # -- Shrinking --------------------------------------------------------------------------------

    def _shrunk(self, plan: Plan, outcome: Outcome) -> tuple[Plan, Outcome]:
        """Fewer oddities, then fewer errands, then plainer oddities, as long as it breaks.

        An interrupt ends it, and what it has come to is kept.
        """
        name, ends = outcome.tank.broken[0], self.runs + SHRINKS_MOST
        tried = {plan}
        is_shorter = True
        try:
            while is_shorter:
                is_shorter = False
                for simpler in _simpler(plan):
                    if self.runs >= ends:
                        break
                    if simpler in tried:
                        continue
                    tried.add(simpler)
                    shorter = self.judged(simpler, simpler.oddities)
                    if shorter.tank.broken[:1] == (name,):
                        plan, outcome = evolve(simpler, oddities=shorter.oddities), shorter
                        is_shorter = True
                        break
        except KeyboardInterrupt:
            pass
        return plan, outcome


def _simpler(plan: Plan) -> Iterator[Plan]:
    """Plans with less in them, the much shorter ones first."""
    odd = plan.oddities
    first = tuple(each if each.sort == USER else evolve(each, number=1) for each in odd)
    for length in range(1, len(plan.errands)):
        yield evolve(plan, errands=plan.errands[:length], oddities=first)
    size = len(odd)
    while size:
        for start in range(0, len(odd), size):
            yield evolve(plan, oddities=odd[:start] + odd[start + size :])
        size //= 2
    for place in reversed(range(len(plan.errands))):
        left = plan.errands[:place] + plan.errands[place + 1 :]
        if left:
            yield evolve(plan, errands=left, oddities=tuple(_moved(odd, place + 1)))
    for place, each in enumerate(odd):
        way = next(way for way in WAYS[each.sort] if way.what == each.what)
        for seconds in way.seconds[: way.seconds.index(each.seconds)]:
            changed = evolve(each, seconds=seconds)
            yield evolve(plan, oddities=(*odd[:place], changed, *odd[place + 1 :]))


def _moved(oddities: tuple[Oddity, ...], gone: int) -> Iterator[Oddity]:
    """The oddities when the user's step of that number is left out."""
    for each in oddities:
        if each.sort != USER or each.number < gone:
            yield each
        elif each.number > gone:
            yield evolve(each, number=each.number - 1)


def _agreed(one: Any, two: Any) -> Any:
    """What two runs have in common; what differs may be anything."""
    if isinstance(one, dict) and isinstance(two, dict):
        return {name: _agreed(one.get(name), two.get(name)) for name in sorted({*one, *two})}
    if isinstance(one, list) and isinstance(two, list) and len(one) == len(two):
        return [_agreed(first, second) for first, second in zip(one, two, strict=True)]
    return one if one == two else ANY
