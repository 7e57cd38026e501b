"""Evaluation of one question: applies an operation, finds its problems and shrinks their steps."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Sequence
from itertools import cycle, islice
from typing import TypeAlias

from attrs import define, evolve, field

from wavetank.invariants.plurals import format_count
from wavetank.inventory.assumptions import MADE_BY_HAND
from wavetank.inventory.pod_index import Owner
from wavetank.whatif import events
from wavetank.whatif.answer import Answer, Problem, Ran, Step, some
from wavetank.whatif.cluster import ORDERS, Cluster
from wavetank.whatif.problems import goes_well, problems, stranded, unmanaged, warnings
from wavetank.whatif.recording import record
from wavetank.whatif.running import Running

Event: TypeAlias = Callable[[Cluster], None]

AGAIN_MOST = 3_000
"""The number of steps up to which an operation is retried in other orders and with more nodes."""

LONG = 300
"""The number of moved pods from which a simulation takes seconds."""

SHORTENED, MAX_PODS_TO_SHRINK = 10, 60
"""How many problems are shrunk, and up to how many pods each pod is tried for removal."""


def played(
    base: Cluster, event: Event, order: str = "", only: Collection[str] | None = None
) -> Cluster:
    """Return a fork of the cluster after the operation."""
    cluster = base.fork()
    cluster.order, cluster.only = order or base.order, only
    event(cluster)
    return cluster


@define
class Inquiry:
    """The evaluation of one question.

    - ``base``: the converged cluster before the operation.
    - ``answer``: the result so far.
    - ``force``: as in ``kubectl drain --force``.
    - ``left()``: returns the seconds remaining.
    - ``tell(words)``: reports progress.
    - ``runs``: whether drains are simulated in the model, and not only planned.
    - ``records``: whether a failure gets a trace.
    - ``announce(words)``: reports a provisional result when the verdict will take long.
    """

    base: Cluster
    answer: Answer
    force: bool = False
    left: Callable[[], float] = lambda: 60.0
    tell: Callable[[str], None] = lambda words: None
    runs: bool = True
    records: bool = False
    announce: Callable[[str], None] = lambda words: None
    _running: Running | None = field(default=None, init=False)

    def running(self) -> Cluster:
        """Return the initial simulated cluster, or ``base`` if only planning. Raises
        ``CannotRun``.
        """
        if self.runs and self._running is None:
            self.tell("taking the cluster over")
            self._running = Running(self.base, self._has_come)
        return self._running or self.base

    def _has_come(self, cluster: Running) -> None:
        """Record the simulation's progress in the result, until there is a verdict."""
        answer = self.answer
        if answer.verdict == "undecided":
            answer.run = Ran(cluster.driver.count, cluster.evictions, len(cluster.replaced))
            if not len(cluster.steps) % 32:
                self.tell(": ".join(filter(None, (answer.figures, str(answer.run)))))

    def run(self, event: Event, planned: Cluster) -> Cluster:
        """Simulate the operation, with pods in the ``planned`` order, and return the resulting
        cluster.
        """
        if not self.runs:
            return planned
        self.answer.plan = "works" if goes_well(self.base, planned) else "fails"
        if sum(each.verb == "evict" for each in planned.steps) > LONG:
            self.expect("looking ahead", planned)
        return played(self.running(), event, planned.order)

    def expect(self, grounds: str, after: Cluster) -> None:
        """Announce a provisional result: the cluster's first problem, if it has one."""
        found = next(problems(self.base, after), None)
        if found is None and not self.force:
            found = next(unmanaged(self.base.facts, after.steps), None)
        outcome = "works" if found is None else f"fails: {found.title} ({found.why})"
        self.answer.provisional = f"{grounds}, it {outcome}"
        self.announce(self.answer.provisional)

    def works(self, event: Event) -> bool:
        """Return whether the operation succeeds both as planned and when simulated."""
        base = self.base
        return goes_well(base, played(base, event)) and (
            not self.runs or goes_well(base, played(self.running(), event))
        )

    def has_run(self, after: Cluster) -> None:
        """Record the simulation that gave the verdict, and warn if the plan disagrees."""
        answer = self.answer
        if isinstance(after, Running):
            answer.run = Ran(after.driver.count, after.evictions, len(after.replaced))
            if answer.plan == ("fails" if goes_well(self.base, after) else "works"):
                answer.warnings.append(
                    f"it may hang on the order of events: looking ahead, it {answer.plan}"
                )

    def record(self, after: Cluster) -> None:
        """Add the trace of a failed simulation to the result."""
        if self.records and isinstance(after, Running) and not goes_well(self.base, after):
            self.tell("making the trace")
            record(self.base, after, self.answer)

    def play(self, event: Event, when: str = "", first: Cluster | None = None) -> Cluster:
        """Plan the operation in each pod order and return the best outcome. Warn if the order
        matters.
        """
        runs = [first or played(self.base, event)]
        if len(runs[0].steps) <= AGAIN_MOST:
            runs += [played(self.base, event, order) for order in list(ORDERS)[1:]]
        good = [each for each in runs if goes_well(self.base, each)]
        bad = [each for each in runs if each not in good]
        if good and bad:
            self.answer.warnings.append(
                f"room is tight{when}: it works if pods are scheduled {good[0].order}; "
                f"{bad[0].order}: {next(problems(self.base, bad[0])).title}"
            )
        return (good or runs)[0]

    def judge(self, before: Cluster, after: Cluster, event: Event, lead: str = "") -> None:
        """Add the problems that the operation caused. ``lead`` describes what preceded it."""
        found = self.answer.problems
        known, first = {each.about for each in found}, len(found)
        found.extend(each for each in problems(before, after) if each.about not in known)
        for at in range(first, min(len(found), SHORTENED)):
            steps = _shortest(before.plan(), after, event, found[at])
            found[at] = evolve(found[at], schedule=(Step("before", why=lead),) * bool(lead) + steps)

    def conclude(self, steps: Sequence[Step], outages: Iterable[Owner]) -> None:
        """Complete the result of an operation that ended after these steps."""
        answer, facts = self.answer, self.base.facts
        answer.schedule = list(steps)
        answer.warnings += warnings(facts, steps, outages)
        if not self.force:
            answer.problems += unmanaged(facts, steps)
        if bare := [
            s.pod for s in steps if s.verb == "vanish" and facts.owners[s.pod].kind == "Pod"
        ]:
            facts.assume(MADE_BY_HAND, *bare)
        placed = (each.pod for each in steps if each.verb in ("move", "bind"))
        unknown = some(key for key in placed if facts.pods[key].spec.rest.get("resourceClaims"))
        answer.undecided = unknown and f"not looked at: the resourceClaims of {unknown}"

    def with_more_nodes(self, after: Cluster, event: Event, likes: Sequence[str]) -> None:
        """Find how many more nodes, copied from ``likes`` in turn, make the operation succeed."""
        waiting = sum(map(len, stranded(self.base, after).values()))
        if not waiting or not likes or len(after.steps) > AGAIN_MOST:
            return

        def works(number: int, base: Cluster = self.base) -> bool:
            larger = base.fork()
            events.add(list(islice(cycle(likes), number)), larger)
            return goes_well(larger, played(larger, event))

        number = fewest(works, max(waiting + len(after.refused), len(likes)))
        if number is not None and (self._running is None or works(number, self._running)):
            self.answer.remedies.append(
                f"{format_count(number, 'more node')} like {some(likes[:number])}"
            )


def fewest(works: Callable[[int], bool], most: int) -> int | None:
    """Return a number up to ``most`` that works while its predecessor does not, or None."""
    low, high = 0, 1
    while not works(high):
        if high >= most:
            return None
        low, high = high, min(2 * high, most)
    while high - low > 1:
        middle = (low + high) // 2
        low, high = (low, middle) if works(middle) else (middle, high)
    return high


def _shortest(before: Cluster, after: Cluster, event: Event, problem: Problem) -> tuple[Step, ...]:
    """Return the operation's steps without the pods that are not needed to reproduce the
    problem.
    """
    shown = [after, problem]

    def shows(keys: Collection[str]) -> bool:
        again = played(before, event, after.order, frozenset(keys))
        for each in problems(before, again):
            if (each.about, each.why) == (problem.about, problem.why):
                shown[:] = again, each
                return True
        return False

    owners = after.facts.owners
    keys = list(
        dict.fromkeys(
            (*(each.pod for each in after.steps if each.pod), *after.refused, *problem.pods)
        )
    )
    siblings = [key for key in keys if owners.get(key) == owners[problem.pods[0]]]
    keys = next((fewer for fewer in ([problem.pods[0]], siblings) if shows(fewer)), keys)
    for key in reversed(keys) if 1 < len(keys) <= MAX_PODS_TO_SHRINK else ():
        fewer = [each for each in keys if each != key]
        keys = fewer if shows(fewer) else keys
    cluster, ending = shown
    assert isinstance(cluster, Cluster) and isinstance(ending, Problem)
    return (*(each for each in cluster.steps if each.verb != "drain"), *ending.schedule)
