"""Who can drive a hunt besides random walks: exhaustive searches, and Hypothesis in three ways.

Each looks until something breaks and gives that run; None when the budget ends before, or when
there is nothing more to look at.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from itertools import count, product
from typing import Any, Protocol

import attrs

from wavetank.hunts.budget import Budget
from wavetank.hunts.fault_choice import faults_of
from wavetank.invariants.checker import Checker
from wavetank.model.frozen_map import FrozenMap
from wavetank.runs.run import Run


class Meter(Protocol):
    """The budget of a hunt, as a driver sees it."""

    def count(self, run: Run[Any], more: int = 0) -> None:
        """A run was made, and so many steps besides."""

    def spent(self) -> bool:
        """Whether nothing is left."""

    def left(self) -> Budget:
        """What is."""


Driver = Callable[[Checker[Any], Any, int, Meter], Run[Any] | None]
"""Of checker, configuration, seed and budget."""

REQUESTS = ("proposals", "reads", "changes", "transfers", "snapshots", "forgets")
WISHES = ("requests", "watches", "wishes")
"""Fields of configurations that bound what is asked for: of Raft, and of the worlds above it."""

WORLDS = 2000
"""Of each search of the first size; those of each further size may have four times as many."""


def _within(config: Any, size: int, asked: int, fault: str) -> Any:
    """The configuration with ``size`` terms, so much ``asked`` for, and one kind of fault."""
    most = {"terms": size, "link_capacity": 2 + asked} | dict.fromkeys(REQUESTS + WISHES, asked)
    less: dict[str, Any] = {}
    for name, value in attrs.asdict(config, recurse=False).items():
        if name in most and type(value) is int:
            less[name] = min(value, most[name])
        elif name == "faults" and isinstance(value, FrozenMap):
            less[name] = FrozenMap({f: min(n, asked or 1) for f, n in value.items() if f == fault})
        elif hasattr(value, "faults"):
            less[name] = _within(value, size, asked, fault)
    if "spares" in vars(type(config)) and less.get("changes") == 0:
        less["spares"] = 0
    return attrs.evolve(config, **less)


def _growing(config: Any, size: int) -> Iterator[Any]:
    """The configurations up to a size, the smaller first; at last the whole of it."""
    faults = ("", *faults_of(config))
    for terms, asked, fault in product(range(1, size + 1), range(size + 1), faults):
        if terms + asked + bool(fault) <= size + 1:
            yield _within(config, terms, asked, fault)
    yield config


def searches(checker: Checker[Any], config: Any, _seed: int, meter: Meter) -> Run[Any] | None:
    """Breadth first within bounds that grow; a search that was cut is made again with more room."""
    from wavetank.explore.bounds import UNBOUNDED
    from wavetank.explore.explore import explore
    from wavetank.explore.search import Limits
    from wavetank.explore.space import ASKED, Question

    layer = checker.layer
    asked = tuple(inv for inv in checker.invariants if inv.kind in ASKED)
    complete: set[Any] = set()
    for size in count(1):
        for small in dict.fromkeys(_growing(config, size)):
            if meter.spent() or config in complete:
                return None
            if small in complete:
                continue
            room, left = WORLDS * 4 ** (size - 1), meter.left()
            limits = Limits(None, min(room, left.steps or room), left.seconds)
            explored = explore(
                Question(layer, small, asked, UNBOUNDED), limits=limits, how="spot checks"
            )
            run = Run(layer, small, checker)
            run.follow(() if explored.trace is None else explored.trace.actions)
            meter.count(run, explored.searched.distinct)
            if run.findings:
                return run
            if explored.searched.stopped == "interrupted":
                raise KeyboardInterrupt
            if explored.searched.is_complete:
                complete.add(small)
    return None


class _Over(BaseException):
    """Ends a test of Hypothesis without being a failure that it would look into."""


def _by_hypothesis(
    kind: str, checker: Checker[Any], config: Any, number: int, meter: Meter
) -> Run[Any] | None:
    from hypothesis import HealthCheck, Phase, Verbosity, seed, settings

    from wavetank.drivers.binary import binary_test
    from wavetank.drivers.entry_point import BACKEND
    from wavetank.drivers.machine import machine_for, run_machine

    def on_run(run: Run[Any]) -> None:
        meter.count(run)
        if run.findings or meter.spent():
            raise _Over(run)

    endless = settings(
        max_examples=10**9,
        deadline=None,
        database=None,
        phases=[Phase.generate],
        verbosity=Verbosity.quiet,
        suppress_health_check=list(HealthCheck),
        backend=BACKEND if kind == "backend" else "hypothesis",
    )
    given = (checker.layer, config, checker.invariants)
    try:
        if kind == "binary":
            seed(number)(endless(binary_test(*given, on_run=on_run)))()
        else:
            run_machine(seed(number)(machine_for(*given, on_run=on_run)), endless)
    except _Over as over:
        last: Run[Any] = over.args[0]
        return last if last.findings else None
    return None


DRIVERS: dict[str, Driver] = {
    "explore": searches,
    **{kind: partial(_by_hypothesis, kind) for kind in ("machine", "backend", "binary")},
}
"""By name."""
