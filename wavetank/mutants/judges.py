"""Who may notice a mistake: the invariants alone, what was recorded of the real thing, the tests.

Rules of this file: each judge looks at the model as this process has it, for so many seconds of
computing time at most, and says what it has noticed, "" when nothing.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from itertools import count
from random import Random
from typing import Any

from wavetank.drivers.random_walk import episodes
from wavetank.extensions import invariants_for
from wavetank.invariants.checker import Checker
from wavetank.mutants.looks import Case
from wavetank.mutants.mutations import Mutation
from wavetank.mutants.put_in import Ran
from wavetank.mutants.recorded import questions
from wavetank.runs.failure import watched
from wavetank.worlds import layer_named, variants_of

CALM_EVERY = 3
"""Every so many runs end with a calm phase, as in a hunt."""

IDLE_QUESTIONS = 50
"""Questions of a file, before it is left because the mistake never runs."""

SELDOM = ("model/api/", "model/apiserver/")
"""Where a mistake runs in few of the requests, so that all of them are asked."""

LOOKS = 1
"""Runs in each configuration, before those are preferred in which the mistake runs."""

WORLDS = {
    "model/raft/": ("raft", "etcd"),
    "model/network/": ("raft",),
    "model/etcd/": ("etcd",),
    "model/worlds/full": ("full",),
    "model/cluster/over_etcd.py": ("full",),
    "model/controllers/progress": ("served",),
    "model/controllers/resource_quota": ("served",),
    "model/controllers/deployment.py": ("kube", "served"),
    "model/controllers/hints.py": ("network",),
    "model/apiserver/": ("served", "kube"),
    "model/services/": ("network",),
    "model/machines/forwarding.py": ("network",),
}
"""Where to hunt for mistakes in which files; the longest beginning counts."""

ELSE = ("kube",)
"""Where to hunt for those in all other files."""


def by_invariants(case: Case, ran: Ran) -> str:
    """Hunt in the worlds that have this file, most where the mistake runs.

    Where nothing of its file has run in half the time, it will hardly do so in the other.
    """
    with watched():
        worlds = case.worlds or worlds_for(case.mutation)
        walks = [walk for name in worlds for walk in _walks(name, case.seed)]
        began = time.process_time()
        runs = [0] * len(walks)
        for place in _turns(len(walks), ran):
            runs[place] += 1
            run = next(walks[place])
            if not run.findings and runs[place] % CALM_EVERY == 0:
                run.settle()
            if run.findings:
                found = run.findings[0]
                return f"{found.invariant.name}: {found.evidence[0]}"
            gone = time.process_time() - began
            if gone > case.seconds or (gone > case.seconds / 2 and ran.never and not ran.near):
                break
    return ""


def worlds_for(mutation: Mutation | None) -> tuple[str, ...]:
    """Where to hunt for a mistake; all of them for none."""
    if mutation is None:
        return tuple(dict.fromkeys(name for names in (*WORLDS.values(), ELSE) for name in names))
    fitting = [each for each in WORLDS if mutation.file.startswith(each)]
    return WORLDS[max(fitting, key=len)] if fitting else ELSE


def _walks(name: str, seed: int) -> list[Iterator[Any]]:
    """Random runs of a world, in each of its configurations."""
    layer = layer_named(name)
    checker = Checker.of(layer, invariants_for(layer))
    configs = (layer.config(), *variants_of(name).values())
    return [episodes(layer, config, checker, Random(seed)) for config in configs]


def _turns(walks: int, ran: Ran) -> Iterator[int]:
    """Which of the walks is next: each at first, then those on which the mistake runs.

    While it has run on none, those on which its file does.
    """
    times, near = [0] * walks, [0] * walks
    for number in count():
        here = list(range(walks))
        if number >= LOOKS * walks:
            here = [at for at in here if times[at]] or [at for at in here if near[at]] or here
        place = here[number % len(here)]
        before = ran.times, ran.near
        yield place
        times[place] += ran.times - before[0]
        near[place] += ran.near - before[1]


def by_recordings(case: Case, ran: Ran) -> str:
    """Ask the model what was recorded, in a random order, until it answers otherwise.

    Each file has the whole time; one is left where the mistake does not run.
    """
    seldom = case.mutation is not None and case.mutation.file.startswith(SELDOM)
    for path in case.recordings:
        until, before = time.process_time() + case.seconds, ran.times
        asks = questions(path)
        Random(case.seed).shuffle(asks)
        for number, ask in enumerate(asks):
            idle = number == IDLE_QUESTIONS and ran.times == before and not ran.always
            if (idle and not seldom) or time.process_time() > until:
                break
            try:
                differs = ask()
            except Exception as error:  # whatever it is: the clean model answers
                differs = f"{path.name}: {type(error).__name__}: {error}"
            if differs:
                return differs
    return ""


def by_tests(case: Case, _: Ran) -> str:
    """Run the test files, until one fails."""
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
    if case.tests:
        arguments = ["-x", "-q", "-p", "no:cacheprovider", *map(str, case.tests)]
        pytest.main(arguments, [failures])
    return failures.first


JUDGES: dict[str, Callable[[Case, Ran], str]] = {
    "invariants": by_invariants,
    "recordings": by_recordings,
    "tests": by_tests,
}
"""All of them, by name."""
