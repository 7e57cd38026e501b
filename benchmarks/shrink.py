"""Time from an injected bug to a 1-minimal counterexample, for three drivers.

The drivers are the binary driver, the Hypothesis state machine and the random walk.
"""

from __future__ import annotations

import time
from collections.abc import Callable

from hypothesis import settings

from wavetank.defects.bank import defect_named, put_back
from wavetank.drivers.binary import binary_test, run_binary
from wavetank.drivers.machine import machine_for, run_machine
from wavetank.extensions import invariants_for
from wavetank.hunts.budget import Budget
from wavetank.hunts.hunt import hunt
from wavetank.invariants import InvariantViolation
from wavetank.worlds import layer_named

SETTINGS = settings(max_examples=2000, stateful_step_count=50, deadline=None, database=None)
DEFECT = "R3"


def timed(what: str, go: Callable[[], int]) -> None:
    """Call ``go``, and print its duration and the length of the shrunk counterexample."""
    before = time.perf_counter()
    length = go()
    print(f"{what}: {time.perf_counter() - before:.2f} s, {length} steps")


def length_of(go: Callable[[], None]) -> int:
    """Return the number of steps in the violation that ``go`` raises."""
    try:
        go()
    except InvariantViolation as violation:
        return len(violation.trace.actions)
    raise SystemExit("the injected bug was not found")


def main() -> None:
    """Find and shrink the same injected bug (five steps) with each driver."""
    defect = defect_named(DEFECT)
    layer = layer_named(defect.layer)
    config, invariants = layer.config(), invariants_for(layer)
    with put_back(defect):
        test = SETTINGS(binary_test(layer, config, invariants))
        timed(
            "binary driver, then wavetank's shrinker", lambda: length_of(lambda: run_binary(test))
        )
        machine = machine_for(layer, config, invariants)
        timed("rule machine", lambda: length_of(lambda: run_machine(machine, SETTINGS)))
    timed(
        "random walk, wavetank's shrinker",
        lambda: len(
            hunt(layer, config, invariants, budget=Budget(seconds=60), seed=0, defect=defect)
            .traces[0]
            .actions
        ),
    )


if __name__ == "__main__":
    main()
