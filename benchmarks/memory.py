"""Resident memory during a hunt of one million steps, which must stay flat."""

from __future__ import annotations

import resource
import sys
from random import Random

from wavetank.core.extensions import invariants_for
from wavetank.core.models import model_named
from wavetank.invariants.checker import Checker
from wavetank.search.walks.random_walk import generate_episodes

STEPS = 1_000_000


def resident_mib() -> float:
    """Return the process's peak resident memory in MiB (Linux reports KiB)."""
    return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024


def main(name: str = "raft") -> None:
    """Print the peak memory after each tenth of the steps, and its growth over the second half."""
    model = model_named(name)
    checker = Checker.of(model, invariants_for(model))
    done, marks = 0, []
    for run in generate_episodes(model, model.config(), checker, Random(0)):
        done += len(run.actions) - run.inherited
        while done >= (len(marks) + 1) * STEPS // 10:
            marks.append(resident_mib())
            print(f"{name}: {done:>9,} steps: {marks[-1]:.0f} MiB")
        if done >= STEPS:
            break
    growth = marks[-1] / marks[len(marks) // 2 - 1]
    print(f"{name}: memory growth factor over the second half: {growth:.3f}")


if __name__ == "__main__":
    main(*sys.argv[1:])
