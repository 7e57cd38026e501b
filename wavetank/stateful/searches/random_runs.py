"""The random runs: the one search in which Hypothesis drives the machine.

The case of a failure has the choices that Hypothesis would store, and the slice and the kind of
run that give them their meaning. Hypothesis itself only gets a database in memory.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import suppress
from itertools import product
from typing import Any

import hypothesis
from hypothesis import Phase, settings
from hypothesis.database import InMemoryExampleDatabase
from hypothesis.errors import DidNotReproduce, Unsatisfiable
from hypothesis.stateful import run_state_machine_as_test

from wavetank.core.interrupts.deadlines import ExternalTimeout
from wavetank.core.output.brief import detail
from wavetank.engine.cpu_limit import OutOfTime
from wavetank.search.reduction.reads import OutsideSlice
from wavetank.stateful.calls.failure_kinds import is_test_failure
from wavetank.stateful.context.case_failures import SearchFailure
from wavetank.stateful.context.current_test import running
from wavetank.stateful.context.machine_test import MachineTest
from wavetank.stateful.execution.rule_sequences import RUNS_PER_SEQUENCE, has_sequences
from wavetank.stateful.hypothesis_api.overhead import without_statistics

MIN_RUNS = 5
"""Fewest random runs in a large cluster."""

SHORT_BATCHES = (1, 3, 12)
"""The first batches of runs with a fixed seed. They have the test's own step count."""

LONG_BATCHES = (15, 100)
"""The later batches. Their runs have at least the default step count."""

_BYTES_AS_TEXT = "latin-1"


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


def failure_in_random_runs(test: MachineTest, wanted: settings) -> SearchFailure | None:
    """Run Hypothesis with the test's own settings and seed, and then with a fixed seed."""
    if test.has_blob:
        return _failure_in_blob(test, wanted)
    if not test.may_generate(wanted) or not test.has_fixed_runs:
        return _run_as_planned(test, wanted)
    fixed = test.run_phase(wanted, test.for_fixed_runs)
    return _run_as_planned(test, wanted) or failure_in_fixed_runs(fixed, wanted)


def failure_in_fixed_runs(fixed: MachineTest, wanted: settings) -> SearchFailure | None:
    """Make runs with a fixed seed, until all that the timelines have left out has taken effect."""
    with running(fixed), without_statistics():
        for batch in _fixed_batches(wanted, fixed.options.default_rules):
            if not fixed.totals.needs_more_runs:
                break
            if failure := _run_as_planned(fixed, batch, seed=batch.max_examples):
                return failure
    return None


def _fixed_batches(wanted: settings, default_steps: int) -> Iterator[settings]:
    longer = settings(wanted, stateful_step_count=max(wanted.stateful_step_count, default_steps))
    yield from (settings(wanted, max_examples=runs) for runs in SHORT_BATCHES)
    yield from (settings(longer, max_examples=runs) for runs in LONG_BATCHES)
    if wanted.max_examples > LONG_BATCHES[-1]:
        yield longer


def _run_as_planned(
    test: MachineTest, wanted: settings, seed: int | None = None
) -> SearchFailure | None:
    """Run on the slice that has passed, if any.

    There are fewer runs in a large cluster, and by default once timelines have covered the claims.
    """
    plan = test.random_runs
    is_default = wanted.max_examples == test.options.default_examples
    share = plan.share_of_default(wanted.max_examples) if is_default else 1
    if plan.slice:
        try:
            failure = _run_share(test, wanted, share, seed)
        except OutsideSlice:
            plan.leave_slice(test.totals)
        else:
            test.totals.add_slice_lines([detail("the random runs were on that slice too")])
            return failure
    return _run_share(test, wanted, min(share, plan.whole_cluster_share), seed)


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


def _run_share(
    test: MachineTest, wanted: settings, share: float, seed: int | None
) -> SearchFailure | None:
    """Make that share of the runs. Begin with the sequences of the user's rules."""
    runs = min(max(round(share * wanted.max_examples), MIN_RUNS), wanted.max_examples)
    sequences = runs // RUNS_PER_SEQUENCE if has_sequences(test.machine) else 0
    if sequences:
        with test.random_runs.making(test.random_runs.slice, sequences=True):
            failure = _run_hypothesis(test, settings(wanted, max_examples=sequences), seed=seed)
        # An assume() may need a fault, which no sequence has.
        if failure is not None and not isinstance(failure.error, Unsatisfiable):
            return failure
    return _run_hypothesis(test, settings(wanted, max_examples=runs - sequences), seed=seed)


def _run_hypothesis(
    test: MachineTest, wanted: settings, stored: Iterable[str] = (), seed: int | None = None
) -> SearchFailure | None:
    database = _ChoiceDatabase(stored)
    if wanted.database is not None:
        wanted = settings(wanted, database=database)
    factory: Any = test.machine
    if seed is not None:  # the class keeps the user's seed
        factory = hypothesis.seed(seed)(lambda: test.factory())
    try:
        run_state_machine_as_test(factory, settings=wanted)
    except BaseException as error:
        if not isinstance(error, Exception | BaseExceptionGroup) and not is_test_failure(error):
            raise
        # Hypothesis mistakes a case that was stopped early for a flaky strategy.
        if isinstance(
            error.__context__, OutOfTime | KeyboardInterrupt | ExternalTimeout | OutsideSlice
        ):
            raise error.__context__ from None
        case = {
            "slice": test.random_runs.slice,
            "is_sequence": test.random_runs.wants_sequences,
            "choices": database.failing_choices(),
        }
        return SearchFailure(error, case, test.failures.take_from(error))
    return None
