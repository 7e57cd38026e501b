"""The order in which an operator hunt tries scenarios and faults.

Each scenario ends right after the operation that it tests, because a later operation can repair the
damage: deleting a resource erases a failed creation.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from itertools import chain, count, islice

from wavetank.core.support.round_robin import interleave
from wavetank.programs.operators.cluster import OperatorCluster
from wavetank.programs.operators.lifecycle import UPGRADE
from wavetank.programs.operators.oracle import Oracle
from wavetank.programs.operators.plan import OperatorPlan
from wavetank.programs.operators.screening import Screening
from wavetank.programs.operators.upgrades import upgrade_scenarios
from wavetank.programs.operators.user_operations import (
    GeneratedUser,
    Operations,
    Scenario,
    User,
    UserOperation,
)
from wavetank.programs.serve.fault_schedule import (
    FAILOVER,
    HISTORY,
    MAX_OCCURRENCES,
    OPENING_FAULTS,
    USER,
    WRITES,
    InjectedFault,
    enumerate_single_faults,
)
from wavetank.programs.serve.faults import absent_components

Attempt = tuple[OperatorPlan, tuple[InjectedFault, ...] | None]
"""A plan, and the faults to inject (None: random ones)."""

MAX_SKIPPED = 20
"""Number of useless random plans in a row after which no more are drawn."""


def aimed_stale_reads(tank: OperatorCluster) -> Iterator[InjectedFault]:
    """Yield the faults that show the operator, at the end of a run, a state that it once acted on.

    As in Sieve, the most promising are those in which it deleted an object that exists again.
    """
    counts = tank.fate.counts
    cached = {where: n for (_, where), n in counts.items() if where.endswith("resourceVersion=0")}
    names = ("elsewhere", "stale") if max(cached.values(), default=0) > 1 else ("elsewhere",)
    moments = [where for sort, where in counts if sort == HISTORY and cached]
    for where in sorted(moments, key=lambda each: not each.startswith("DELETE")):
        for number in range(1, min(counts[HISTORY, where], MAX_OCCURRENCES) + 1):
            yield from (InjectedFault(HISTORY, where, number, what) for what in names)


def _subject(operation: UserOperation) -> str:
    """Return what the operation tests, if a pass needs one of its kind, and otherwise ""."""
    if operation.method == "DELETE":
        return "a deleted child" if operation.is_guess else "a deletion"
    return {"PATCH": "an edit", UPGRADE.method: "the upgrade"}.get(operation.method, "")


class SearchOrder:
    """The runs of one hunt. ``screening`` decides whether user operations can test anything.

    - ``scenarios``: all scenarios, as far as they are known.
    - ``single_faults``: the faults to try in each scenario that has run without faults.
    """

    def __init__(
        self,
        user: User,
        oracle: Oracle,
        without: Collection[str],
        screening: Screening,
        *,
        has_upgrade: bool = False,
    ) -> None:
        self._user, self._oracle, self._without, self._screening = user, oracle, without, screening
        self._has_upgrade = has_upgrade
        self._tried: set[Attempt] = set()
        self.scenarios = self._all_scenarios()
        self.single_faults: dict[Operations, list[InjectedFault]] = {}

    def _all_scenarios(self) -> list[Scenario]:
        first, *others = self._user.scenarios()
        upgrades = upgrade_scenarios(first, others) if self._has_upgrade else ()
        return [first, *upgrades, *others]

    @property
    def operations(self) -> list[Operations]:
        """The user operations of each scenario."""
        return [each.operations for each in self.scenarios]

    def omissions(self) -> Iterator[str]:
        """Yield what a pass needs, and :meth:`attempts` has yet to reach."""
        untested = self._screening.untested.keys()
        usable = [each for each in self.operations if untested.isdisjoint(each)]
        needed = dict.fromkeys(_subject(step) for each in usable for step in each)
        done = {_subject(step) for each in usable if each in self.single_faults for step in each}
        yield from (each for each in needed if each and each not in done)
        tried = {fault.what for _, faults in self._tried for fault in faults or ()}
        if any(self.single_faults.values()) and not tried:
            yield "a fault"
        if self._has_failover and FAILOVER.what not in tried:
            yield "the failover"

    @property
    def _has_failover(self) -> bool:
        faults = self.single_faults.get(self.scenarios[0].operations, ())
        return any(each.what == FAILOVER.what for each in faults)

    def attempts(self, seed: int) -> Iterator[Attempt]:
        """Yield the first scenario, then its opening faults among the others, then all the rest."""
        first = self.scenarios[0]
        start = OperatorPlan(seed, first.operations)
        yield start, ()
        tank = self._oracle.fault_free(start).tank
        creations = sum(
            sort == WRITES and where.startswith("POST") and not where.endswith("/events")
            for sort, where in tank.fate.counts
        )
        faults = self._with_faults(seed, first)
        main = [each for each in self.scenarios[1:] if not each.is_minor]
        fault_free = (run for each in main for run in self._fault_free(seed, each))
        yield from islice(fault_free, int(self._has_upgrade))
        has_failover = self._has_failover
        opening = islice(faults, max(creations, has_failover) * OPENING_FAULTS + has_failover)
        yield from interleave((opening, fault_free, fault_free))
        yield from self._untried(self._new_crashes(seed, main))
        later = interleave(self._with_faults(seed, each) for each in main)
        minor = [each for each in self.scenarios if each.is_minor]
        rest = chain(
            (run for each in minor for run in self._fault_free(seed, each)),
            interleave(self._with_faults(seed, each) for each in minor),
        )
        yield from interleave((later, faults, rest, later, self._random(seed)))

    def note_fault_free(self, plan: OperatorPlan) -> None:
        """Learn a scenario's single faults from its run, and the children from the first."""
        scenario = next((each for each in self.scenarios if each.operations == plan.errands), None)
        if scenario is None or plan.errands in self.single_faults:
            return
        tank, tried = self._oracle.fault_free(plan).tank, None
        if not self.single_faults and isinstance(self._user, GeneratedUser):
            self._user.add_children(tank.children)
            self.scenarios = self._all_scenarios()
        if UPGRADE in plan.errands:
            tried = tank.counts_at_upgrade
        elif scenario.base:
            tried = self._oracle.fault_free(OperatorPlan(plan.seed, scenario.base)).tank.fate.counts
        others = enumerate_single_faults(tank.fate.counts, tried)
        aimed = [*aimed_stale_reads(tank)] if scenario.base or len(plan.errands) > 1 else []
        aimed = [] if UPGRADE in plan.errands else aimed
        urgent = [each for each in aimed if each.where in tank.undone_deletions]
        rest = (each for each in aimed if each not in urgent)
        faults = [*urgent, *interleave((others, others, others, rest))]
        effective = set(tank.crash_points)  # faults in writes that change nothing come last
        faults.sort(key=lambda f: f.sort == WRITES and (f.where, f.number) not in effective)
        if tank.leases and UPGRADE not in plan.errands:
            failover = InjectedFault(USER, "", len(plan.errands), FAILOVER.what)
            faults.insert(OPENING_FAULTS, failover)
        faults = [] if tank.is_wrong else faults
        without = {*self._without, *absent_components(tank.session.plane)}
        self.single_faults[plan.errands] = [f for f in faults if f.what not in without]

    def _fault_free(self, seed: int, scenario: Scenario) -> Iterator[Attempt]:
        """Yield a scenario without faults, then with the stale read that is most likely to harm."""
        plan = OperatorPlan(seed, scenario.operations)
        if self._screening.is_usable(plan, is_scenario=True):
            yield plan, ()
            yield from self._untried((plan, (each,)) for each in self._urgent(plan))

    def _urgent(self, plan: OperatorPlan) -> list[InjectedFault]:
        faults = self.single_faults.get(plan.errands, [])[:2]
        undone = self._oracle.fault_free(plan).tank.undone_deletions if faults else ()
        return [each for each in faults if each.sort == HISTORY and each.where in undone]

    def _with_faults(self, seed: int, scenario: Scenario) -> Iterator[Attempt]:
        """Yield a scenario with each single fault that its base does not have."""
        plan = OperatorPlan(seed, scenario.operations)
        faults = self.single_faults.get(plan.errands, ())
        yield from self._untried((plan, (each,)) for each in faults)

    def _new_crashes(self, seed: int, scenarios: Iterable[Scenario]) -> Iterator[Attempt]:
        """Yield a crash after each write that no earlier scenario makes, unless it is the last.

        These belong to procedures of several steps, such as a resize or a cleanup.
        """
        known: set[str] = set()
        for scenario in (self.scenarios[0], *(each for each in scenarios if each.base)):
            plan = OperatorPlan(seed, scenario.operations)
            faults = self.single_faults.get(plan.errands, ())
            crashes = {(f.where, f.number): f for f in faults if f.what == "killed"}
            for point in self._oracle.fault_free(plan).tank.crash_points[:-1] if crashes else ():
                if point in crashes and point[0] not in known:
                    known.add(point[0])
                    yield plan, (crashes[point],)

    def _untried(self, attempts: Iterable[Attempt]) -> Iterator[Attempt]:
        for each in attempts:
            if each not in self._tried:
                self._tried.add(each)
                yield each

    def _random(self, seed: int) -> Iterator[Attempt]:
        """Yield random user operations without faults if they are new, and then with faults."""
        seen = set(self.single_faults)
        skipped = 0
        for number in count(seed * 100_000):
            plan = OperatorPlan(number, self._user.random_operations(number))
            is_usable = self._screening.is_usable(plan, is_scenario=False)
            if is_usable and plan.errands not in seen:
                seen.add(plan.errands)
                yield plan, ()
            if is_usable and not self._oracle.fault_free(plan).tank.is_wrong:
                skipped = 0
                yield plan, None
            elif (skipped := skipped + 1) == MAX_SKIPPED:
                return
