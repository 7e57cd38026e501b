"""Fast Hypothesis driver: draws one byte string and decodes a few bytes per step.

Hypothesis then spends microseconds per step instead of a hundred or more, and still shrinks,
replays from its database and reports. A zero byte is a no-op, so its shrinker, which deletes and
zeroes blocks, can remove steps without changing the others. wavetank's shrinker then minimizes the
result. The byte string has a fixed size, because Hypothesis otherwise draws mostly short ones, and
a few steps reach nothing of interest.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from hypothesis import given
from hypothesis import strategies as st

from wavetank.drivers.decode import STEP_BYTES, ActionTable, split_into_steps
from wavetank.drivers.scripted_machine import violation_of
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Invariant, InvariantViolation
from wavetank.model.world import Model
from wavetank.runs.run import Run
from wavetank.runs.shrink import shrink


def run_bytes(run: Run[Any], menu: ActionTable[Any], data: bytes) -> Run[Any]:
    """Take the steps that ``data`` encodes, skipping disabled actions."""
    for chunk in split_into_steps(data):
        chosen = menu.pick(run.world, chunk)
        if chosen is None or chosen[0].why_not(run.world, chosen[1]) is not None:
            continue
        if run.take(*chosen):
            break
    return run


def binary_test(
    layer: Model[Any],
    config: Any,
    invariants: Sequence[Invariant],
    *,
    steps: int = 100,
    calm: bool = True,
    on_run: Callable[[Run[Any]], None] = lambda run: None,
) -> Callable[[], None]:
    """Return an ordinary Hypothesis test of the model, with at most ``steps`` steps per run.

    A failure raises the invariant's exception with the run attached; :func:`run_binary` makes that
    run 1-minimal. ``on_run`` is called with each finished run.
    """
    checker = Checker.of(layer, invariants)
    start = layer.start(config)
    menu = ActionTable.of(
        layer, {rule.name: rule.weight for rule in layer.rules if rule.allowed(start)}
    )

    size = steps * STEP_BYTES

    @given(st.binary(min_size=size, max_size=size))
    def hunt_by_bytes(data: bytes) -> None:
        run = run_bytes(Run(layer, config, checker), menu, data)
        if not run.findings and calm:
            run.settle()
        on_run(run)
        if run.findings:
            raise violation_of(run)

    return hunt_by_bytes


def run_binary(test: Callable[[], None]) -> None:
    """Run a test from :func:`binary_test`. On failure, shrink the run until it is 1-minimal."""
    try:
        test()
    except InvariantViolation as violation:
        violation.trace = shrink(violation.trace, canonical=True).run
        raise
