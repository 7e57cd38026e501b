"""The random runs: the one search in which Hypothesis drives the machine.

The case of a failure has the choices that Hypothesis would store, and the slice and the kind of
run that give them their meaning. Hypothesis itself only gets a database in memory.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator
from contextlib import suppress
from functools import partial
from itertools import product
from math import inf
from typing import Any

import hypothesis
from hypothesis import Phase, settings
from hypothesis._settings import local_settings
from hypothesis.database import InMemoryExampleDatabase
from hypothesis.errors import DidNotReproduce, Unsatisfiable
from hypothesis.stateful import run_state_machine_as_test

from wavetank.core.interrupts.deadlines import ExternalTimeout
from wavetank.core.restarts import Restart, restarting
from wavetank.engine.cpu_limit import OutOfTime
from wavetank.engine.turns import HEAD_START, Offer, Played, Search
from wavetank.search.reduction.reads import ClaimReads, OutsideSlice
from wavetank.stateful.calls.failure_kinds import is_test_failure
from wavetank.stateful.context.case_failures import SearchFailure
from wavetank.stateful.context.current_test import running
from wavetank.stateful.context.machine_test import MachineTest
from wavetank.stateful.context.random_run_plan import SHARE_AFTER_CLIMB
from wavetank.stateful.execution.rule_sequences import RUNS_PER_SEQUENCE, has_sequences
from wavetank.stateful.hypothesis_api.contexts import outside_hypothesis_test
from wavetank.stateful.hypothesis_api.overhead import without_statistics
from wavetank.stateful.options.assumptions import runs_like_timelines
from wavetank.stateful.searches.timeline_client import has_timelines, varies_assumptions

MIN_RUNS = 5
"""Fewest random runs, as in a large cluster or in the first batch."""

SHARE = 1
RUN_WORK = 500
"""The engine's share for the random runs, and what it is charged for each."""

FIRST_BATCH_AFTER = 300
"""The head start of the other searches in a test without timelines."""

SHORT_BATCHES = (1, 3, 12)
"""The first batches of runs with a fixed seed. They have the test's own step count."""

LONG_BATCHES = (15, 100)
"""The later batches. Their runs have at least the default step count."""

_BYTES_AS_TEXT = "latin-1"
_TITLE = "random runs"


class _ChoiceDatabase(InMemoryExampleDatabase):
    """A database for one start of Hypothesis. It offers the ``stored`` choices under any key."""

    def __init__(self, stored: Iterable[str]) -> None:
        super().__init__()
        self._stored = [each.encode(_BYTES_AS_TEXT) for each in stored]

    def fetch(self, key: bytes) -> Iterable[bytes]:
        return self._stored

    def failing_choices(self) -> list[str]:
        """Return the saved failures. Hypothesis keeps its other cases under longer keys."""
        key = min(self.data, key=len, default=b"")
        return sorted(each.decode(_BYTES_AS_TEXT) for each in super().fetch(key))


def random_run_searches(test: MachineTest, wanted: settings) -> list[Search[SearchFailure]]:
    """Run Hypothesis with the test's own settings, and at the very end with a fixed seed."""
    if test.has_blob:  # it tries other set-ups
        blob = Offer(lambda: Played(_failure_in_blob(test, wanted)), is_core=True)
        return [Search(_TITLE, iter([blob]), begins_after=inf)]
    drawing = test.for_random_runs()
    ending = Offer(partial(_end_random_runs, test, wanted), is_core=True)
    begin = HEAD_START if has_timelines(test) else FIRST_BATCH_AFTER
    return [
        Search(_TITLE, _batches(test, drawing, wanted), SHARE, begin),
        Search(_TITLE, iter([ending]), begins_after=inf),
    ]


def _batches(
    test: MachineTest, drawing: MachineTest, wanted: settings
) -> Iterator[Offer[SearchFailure] | None]:
    """Offer the fewest runs that any plan has. The timelines decide how many more follow."""
    plan = test.random_runs
    first = wanted.max_examples
    if first > 2 * MIN_RUNS:
        first = max(round(SHARE_AFTER_CLIMB * min(first, test.options.default_examples)), MIN_RUNS)
    if not _has_draws(test):
        first = 1

    def batch(runs: int, *, has_own_seed: bool) -> Offer[SearchFailure]:
        seed = None if has_own_seed else _other_seed(test, wanted)

        def play() -> Played[SearchFailure]:
            with running(drawing):
                failure = _run_on_slice(drawing, settings(wanted, max_examples=runs), seed)
            # Their true work would let the seed decide what the other searches play.
            return Played(failure, runs * RUN_WORK, runs=runs)

        return Offer(play, is_core=True)

    while test.totals.reducible_pods and not plan.is_released:  # they stay on the slice that passes
        yield None
    is_brief = has_timelines(test) and runs_like_timelines(
        test.definitions, test.options, test.setup()
    )
    is_main = is_brief or first in (1, wanted.max_examples)
    yield batch(first, has_own_seed=is_main)
    while not plan.is_released:
        yield None
    if _has_draws(test) and (left := _planned_runs(test, wanted) - first) > 0:
        yield batch(left, has_own_seed=not is_main)


def _has_draws(test: MachineTest) -> bool:
    """Return False if all random runs would be equal: each calls the one procedure, and ends."""
    own = test.definitions
    if not own.has_procedure or test.options.built_in_rules or test.setup().generates is not None:
        return True
    has_order = len(own.rule_options) > 1 or len(own.initializers) > 1
    has_arguments = any(each.arguments for each in own.rules.values())
    space = test.setup().assumptions if varies_assumptions(test) else None
    return has_order or has_arguments or (space is not None and bool(space.drawable()))


def _other_seed(test: MachineTest, wanted: settings) -> Hashable:
    """Return the seed of a second batch, which would otherwise repeat the runs of the first."""
    return None if test.seed is None and not wanted.derandomize else f"after {test.seed}"


def _end_random_runs(test: MachineTest, wanted: settings) -> Played[SearchFailure]:
    # What has taken effect is decided without the runs that depend on the test's seed.
    fixed = test.for_fixed_runs() if test.may_generate(wanted) and test.has_fixed_runs else None
    test.count_random_runs()
    test.totals.add_slice_lines(test.random_runs.describe())
    return Played(failure_in_fixed_runs(fixed, wanted) if fixed else None, runs=0)


def failure_in_fixed_runs(fixed: MachineTest, wanted: settings) -> SearchFailure | None:
    """Make runs with a fixed seed, until all that the timelines have left out has taken effect."""
    with running(fixed), without_statistics():
        for batch in _fixed_batches(wanted, fixed.options.default_rules):
            if not fixed.totals.needs_more_runs:
                break
            planned = settings(batch, max_examples=_planned_runs(fixed, batch))
            if failure := _run_on_slice(fixed, planned, seed=batch.max_examples):
                return failure
    return None


def _fixed_batches(wanted: settings, default_steps: int) -> Iterator[settings]:
    longer = settings(wanted, stateful_step_count=max(wanted.stateful_step_count, default_steps))
    yield from (settings(wanted, max_examples=runs) for runs in SHORT_BATCHES)
    yield from (settings(longer, max_examples=runs) for runs in LONG_BATCHES)
    if wanted.max_examples > LONG_BATCHES[-1]:
        yield longer


def _planned_runs(test: MachineTest, wanted: settings) -> int:
    """Return the number of runs: fewer in a large cluster, and by default after the timelines."""
    plan = test.random_runs
    is_default = wanted.max_examples == test.options.default_examples
    share = plan.share_of_default(wanted.max_examples) if is_default else 1
    if not plan.slice:
        share = min(share, plan.whole_cluster_share)
    return min(max(round(share * wanted.max_examples), MIN_RUNS), wanted.max_examples)


def _run_on_slice(test: MachineTest, wanted: settings, seed: Hashable) -> SearchFailure | None:
    plan = test.random_runs

    def run(beyond_slice: ClaimReads | None) -> SearchFailure | None:
        if beyond_slice is None:
            return _run_with_sequences(test, wanted, seed)
        plan.leave_slice()
        runs = max(round(plan.whole_cluster_share * wanted.max_examples), MIN_RUNS)
        fewer = settings(wanted, max_examples=min(runs, wanted.max_examples))
        return _run_with_sequences(test, fewer, seed)

    return restarting(ClaimReads, run)


def repeat_random_run(test: MachineTest, case: Any) -> SearchFailure | None:
    """Let Hypothesis replay the choices of a stored failure."""
    only_reuse = settings(phases=[Phase.reuse])
    with test.random_runs.making(case["slice"], sequences=case["is_sequence"]):
        return _run_hypothesis(test, only_reuse, case["choices"])


def _failure_in_blob(test: MachineTest, wanted: settings) -> SearchFailure | None:
    """Repeat ``@reproduce_failure``. A blob records neither its uses nor its slice, so try each."""
    failure = None
    slices = dict.fromkeys((test.random_runs.slice, ""))
    for allowed, part in product(test.uses.alternatives(), slices):
        test.cluster.allow(allowed)
        with test.random_runs.making(part), suppress(OutsideSlice):
            failure = _run_hypothesis(test, wanted)
        if failure is not None and not isinstance(failure.error, DidNotReproduce):
            break
    return failure


def _run_with_sequences(
    test: MachineTest, wanted: settings, seed: Hashable
) -> SearchFailure | None:
    """Make the random runs, of which the first are sequences of the user's rules."""
    runs = wanted.max_examples
    sequences = runs // RUNS_PER_SEQUENCE if has_sequences(test.machine) else 0
    if sequences:
        with test.random_runs.making(test.random_runs.slice, sequences=True):
            failure = _run_hypothesis(test, settings(wanted, max_examples=sequences), seed=seed)
        # An assume() may need a fault, which no sequence has.
        if failure is not None and not isinstance(failure.error, Unsatisfiable):
            return failure
    return _run_hypothesis(test, settings(wanted, max_examples=runs - sequences), seed=seed)


def _run_hypothesis(
    test: MachineTest, wanted: settings, stored: Iterable[str] = (), seed: Hashable = None
) -> SearchFailure | None:
    database = _ChoiceDatabase(stored)
    if wanted.database is not None:
        wanted = settings(wanted, database=database)
    factory: Any = test.machine
    if seed is not None:  # the class keeps the user's seed
        factory = hypothesis.seed(seed)(lambda: test.factory())
    try:
        with outside_hypothesis_test(), local_settings(wanted):
            run_state_machine_as_test(factory, settings=wanted)
    except BaseException as error:
        if not isinstance(error, Exception | BaseExceptionGroup) and not is_test_failure(error):
            raise
        # Hypothesis mistakes a case that was stopped early for a flaky strategy.
        if isinstance(error.__context__, OutOfTime | KeyboardInterrupt | ExternalTimeout | Restart):
            raise error.__context__ from None
        case = {
            "slice": test.random_runs.slice,
            "is_sequence": test.random_runs.wants_sequences,
            "choices": database.failing_choices(),
        }
        return SearchFailure(error, case, test.failures.take_from(error))
    return None
