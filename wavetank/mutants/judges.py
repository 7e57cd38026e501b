"""Who may notice a mistake: the invariants alone, what was recorded of the real thing, the tests.

Rules of this file: the process in which it is called never imports the model. A trial has noticed a
mistake only if it passes without it.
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
"""The id of each mistake with its verdict; in between, what is being done."""

LEFT_OUT = "left out, for it fails without any mistake: "
"""So it is told of such a trial."""

PATIENCE = 12
"""Seconds of computing time beyond the budget, after which a trial is one that never ends."""


def judge(case: Case) -> Told:
    """Look at all mistakes of the case."""
    if case.judge == "tests":
        yield from _by_tests(case)
        return
    surveyed: list[Seen] = []
    for seen in forked(partial(survey, case)):
        if not surveyed or seen.source != surveyed[-1].source:
            yield f"the model as it is: {seen.source}"
        if seen.alarm and not seen.source.endswith(" traces"):  # those of anomalies break by right
            yield f"{LEFT_OUT}{seen.source}: {seen.alarm}"
        surveyed.append(evolve(seen, infected=frozenset(map(sys.intern, seen.infected))))
    gc.freeze()
    yield from by_trials(case, surveyed)


def by_trials(case: Case, surveyed: Sequence[Seen]) -> Told:
    """Each mistake before the trials that it infects."""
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
    """``make`` puts the mistake into a process."""
    spent, ran = 0.0, bool(trials)
    while trials and spent < case.seconds:
        passed, said, seconds = _until_one_fails(make, trials, case.seconds - spent)
        spent += seconds
        if passed < 0:
            return Verdict(said, loads=False)
        if not said:
            break
        if not _until_one_fails(lambda: None, [trials[passed]], 0)[1]:
            return Verdict(said, seconds=round(spent, 2))
        trials = trials[passed + 1 :]
    return Verdict("", ran, round(spent, 2))


def _until_one_fails(
    make: Callable[[], None], trials: Sequence[Seen], seconds: float
) -> tuple[int, str, float]:
    """How many have passed (-1: ``make`` has failed), what the next has said, seconds so far."""

    def work() -> Iterator[tuple[str, float]]:
        try:
            make()
            yield "", (began := time.process_time())
            for each in trials:
                yield (said := pickle.loads(each.trial)()), time.process_time()
                if said or time.process_time() - began > seconds:
                    return
        except Exception as error:
            yield f"{type(error).__name__}: {error}", time.process_time()

    told: list[tuple[str, float]] = []
    try:
        told.extend(forked(work, seconds + PATIENCE))
    except ChildProcessError as error:
        told.append((str(error), seconds + PATIENCE))
    return sum(not said for said, _ in told) - 1, *told[-1]


def files_that_test(file: str, folder: Path = Path("tests")) -> tuple[Path, ...]:
    """The test files that import this file, else those that import others of its folder."""
    module = module_of(file)
    texts = {path: path.read_text(encoding="utf-8") for path in sorted(folder.rglob("test_*.py"))}
    for name in (module, module.rpartition(".")[0] + "."):
        found = tuple(path for path, text in texts.items() if name in text)
        if found:
            return found
    return ()


def _by_tests(case: Case) -> Told:
    """Raises ``BadInput`` where a test fails without any mistake."""
    clean: dict[tuple[Path, ...], Verdict] = {}
    for each in case.mutations:
        files = case.tests or files_that_test(each.file)
        if files not in clean:
            (clean[files],) = forked(partial(_tested, case, files, None))
        if failing := clean[files].noticed:
            raise BadInput(f"the model as it is does not pass {failing}, mend that first")
        try:
            limit = 3 * clean[files].seconds + PATIENCE
            (verdict,) = forked(partial(_tested, case, files, each), limit)
        except ChildProcessError as error:
            verdict = Verdict(str(error))
        yield each.id, verdict


def _tested(case: Case, files: Sequence[Path], mutation: Mutation | None) -> Iterator[Verdict]:
    """Run the test files, until one fails."""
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
        if mutation is not None:  # before pytest, which compiles the modules of plugins itself
            import_module(module_of(mutation.file))
        if files:
            pytest.main(["-x", "-q", "-p", "no:cacheprovider", *map(str, files)], [failures])
    except Exception as error:
        yield Verdict(f"{type(error).__name__}: {error}", loads=False)
    else:
        yield Verdict(failures.first, seconds=round(time.process_time(), 2))
