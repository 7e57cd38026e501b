"""Mutation testing oracles: the invariants, recordings of real components, and the tests.

An oracle is called a *judge* in the code. The calling process never imports the model. A trial
kills a mutant only if it passes on the unmodified model.
"""

from __future__ import annotations

import gc
import pickle
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from importlib import import_module
from pathlib import Path

from attrs import evolve

from wavetank.mutants.forks import forked
from wavetank.mutants.looks import Case, Verdict
from wavetank.mutants.mutations import Mutation
from wavetank.mutants.put_in import put_in
from wavetank.mutants.schemata import switch_on, with_switches
from wavetank.mutants.survey import Seen, forget, load, module_of, survey, trials_for
from wavetank.support.errors import BadInput

Told = Iterator[tuple[str, Verdict] | str]
"""A stream of (mutant id, verdict) pairs, interleaved with progress messages."""

LEFT_OUT = "left out, for it fails without any mistake: "
"""Message prefix for a trial that is skipped because it fails on the unmodified model."""

PATIENCE = 12
"""CPU seconds beyond the budget after which a trial counts as non-terminating."""


def judge(case: Case) -> Told:
    """Test all mutants of a request with its oracle."""
    if case.judge == "tests":
        yield from _by_tests(case)
        return
    surveyed: list[Seen] = []
    for record in forked(partial(survey, case)):
        if not surveyed or record.source != surveyed[-1].source:
            yield f"the model as it is: {record.source}"
        # anomaly traces are expected to fail
        if record.alarm and not record.source.endswith(" traces"):
            yield f"{LEFT_OUT}{record.source}: {record.alarm}"
        surveyed.append(evolve(record, infected=frozenset(map(sys.intern, record.infected))))
    gc.freeze()
    yield from by_trials(case, surveyed)


def by_trials(case: Case, surveyed: Sequence[Seen]) -> Told:
    """Test each mutant with the trials that it infects."""
    at_import = surveyed[0].infected

    def switched() -> Told:
        later = [each for each in case.mutations if each.id not in at_import]
        switch_on("")
        modules = load(case, later, with_switches)
        for warming in {each.source.partition(" ")[0]: each for each in surveyed[1:]}.values():
            pickle.loads(warming.trial)()
        forget(modules)
        gc.freeze()
        for each in later:
            trials = trials_for(each, surveyed, case.root)
            yield each.id, _verdict(case, partial(switch_on, each.id), trials)

    def imported(mutation: Mutation) -> None:
        load(case, [mutation], lambda _, text: mutation.applied_to(text))

    yield from forked(switched)
    for each in case.mutations:
        if each.id in at_import:
            trials = trials_for(each, surveyed, case.root)
            yield each.id, _verdict(case, partial(imported, each), trials)


def _verdict(case: Case, make: Callable[[], None], trials: list[Seen]) -> Verdict:
    """Run trials until one kills the mutant. ``make`` injects the mutant into a process."""
    spent, ran = 0.0, bool(trials)
    while trials and spent < case.seconds:
        passed, failure, seconds = _until_one_fails(make, trials, case.seconds - spent)
        spent += seconds
        if passed < 0:
            return Verdict(failure, loads=False)
        if not failure:
            break
        if not _until_one_fails(lambda: None, [trials[passed]], 0)[1]:
            return Verdict(failure, seconds=round(spent, 2))
        trials = trials[passed + 1 :]
    return Verdict("", ran, round(spent, 2))


def _until_one_fails(
    make: Callable[[], None], trials: Sequence[Seen], seconds: float
) -> tuple[int, str, float]:
    """Run trials in a fork until one fails.

    Returns the number that passed (-1 if ``make`` failed), the failure message, and the CPU seconds
    used.
    """

    def work() -> Iterator[tuple[str, float]]:
        try:
            make()
            yield "", (began := time.process_time())
            for each in trials:
                yield (failure := pickle.loads(each.trial)()), time.process_time()
                if failure or time.process_time() - began > seconds:
                    return
        except Exception as error:
            yield f"{type(error).__name__}: {error}", time.process_time()

    outcomes: list[tuple[str, float]] = []
    try:
        outcomes.extend(forked(work, seconds + PATIENCE))
    except ChildProcessError as error:
        outcomes.append((str(error), seconds + PATIENCE))
    return sum(not failure for failure, _ in outcomes) - 1, *outcomes[-1]


def files_that_test(file: str, folder: Path = Path("tests")) -> tuple[Path, ...]:
    """Return the test files that import this file, else those that import from its package."""
    module = module_of(file)
    texts = {path: path.read_text(encoding="utf-8") for path in sorted(folder.rglob("test_*.py"))}
    for name in (module, module.rpartition(".")[0] + "."):
        found = tuple(path for path, text in texts.items() if name in text)
        if found:
            return found
    return ()


def _by_tests(case: Case) -> Told:
    """Test each mutant with pytest. Raises ``BadInput`` if a test fails on the unmodified model."""
    baseline: dict[tuple[Path, ...], Verdict] = {}
    for each in case.mutations:
        files = case.tests or files_that_test(each.file)
        if files not in baseline:
            (baseline[files],) = forked(partial(_tested, case, files, None))
        if failing := baseline[files].noticed:
            raise BadInput(f"the model as it is does not pass {failing}, mend that first")
        try:
            limit = 3 * baseline[files].seconds + PATIENCE
            (verdict,) = forked(partial(_tested, case, files, each), limit)
        except ChildProcessError as error:
            verdict = Verdict(str(error))
        yield each.id, verdict


def _tested(case: Case, files: Sequence[Path], mutation: Mutation | None) -> Iterator[Verdict]:
    """Run the test files until a test fails."""
    if mutation is not None:
        put_in(mutation, case.root / mutation.file)
    import pytest

    class Failures:
        first = ""

        def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
            if report.failed and not self.first:
                self.first = report.nodeid

        def pytest_collectreport(self, report: pytest.CollectReport) -> None:
            if report.failed and not self.first:
                self.first = report.nodeid

    failures = Failures()
    try:
        if mutation is not None:  # import before pytest, which compiles plugin modules itself
            import_module(module_of(mutation.file))
        if files:
            pytest.main(["-x", "-q", "-p", "no:cacheprovider", *map(str, files)], [failures])
    except Exception as error:
        yield Verdict(f"{type(error).__name__}: {error}", loads=False)
    else:
        yield Verdict(failures.first, seconds=round(time.process_time(), 2))
