"""Benchmark harness: runs one measurement in several checkouts and compares the results.

A benchmark is a function that measures once and returns its figures by name. :func:`main` runs it
in a fresh process for each checkout, in alternating rounds (A B A B), so that background load
affects all checkouts alike. Times are CPU times, and the best round counts.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[1]
ROUNDS = 3

if "--once" not in sys.argv:  # otherwise the checkout under test is already on the path
    sys.path.insert(0, str(ROOT))


class SmallSteps:
    """A ``count`` of the small steps that invariants have checked since this object was created."""

    def __init__(self) -> None:
        from wavetank.invariants.checker import Checker

        self.count, read = 0, Checker.read

        def counting(*arguments: Any) -> Any:
            self.count += 1
            return read(*arguments)

        Checker.read = counting  # type: ignore[method-assign]


def main(
    measure: Callable[[], Mapping[str, float]],
    unit: str,
    *,
    more_is_better: bool,
    derived: Callable[[Mapping[str, float]], Mapping[str, float]] = lambda _: {},
) -> None:
    """Print this checkout's figures next to those of the checkouts named on the command line.

    ``measure`` runs in each checkout, and ``unit`` applies to all its figures. The ratio is this
    checkout's figure divided by the other's, so below 1 is an improvement (above 1 with
    ``more_is_better``). ``derived`` computes further figures from the best ones. (The best round of
    a ratio would only be the one with the most noise in its denominator.)
    """
    if sys.argv[1:] == ["--once"]:
        print(json.dumps(measure()))
        return
    checkouts = [ROOT, *(Path(each).resolve() for each in sys.argv[1:])]
    best = max if more_is_better else min
    found: list[dict[str, list[float]]] = [{} for _ in checkouts]
    for _ in range(ROUNDS):
        for checkout, figures in zip(checkouts, found, strict=True):
            for name, value in _once(checkout).items():
                figures.setdefault(name, []).append(value)
    ours = found[0]
    for name in ours:
        line = f"{name}: {best(ours[name]):,.4g} {unit}"
        for checkout, figures in zip(checkouts[1:], found[1:], strict=True):
            if name in figures:
                ratio = best(ours[name]) / best(figures[name])
                line += f", {checkout.name} {best(figures[name]):,.4g}: {ratio:.2f}"
        print(line, flush=True)
    for checkout, figures in zip(checkouts, found, strict=True):
        for name, value in derived({name: best(each) for name, each in figures.items()}).items():
            print(f"{name}, {checkout.name}: {value:.2f}")


def _once(checkout: Path) -> dict[str, float]:
    """Run this script once against a checkout's code and return its figures."""
    done = subprocess.run(
        [sys.executable, str(Path(sys.argv[0]).resolve()), "--once"],
        env={**os.environ, "PYTHONPATH": str(checkout), "PYTHONHASHSEED": "0"},
        cwd=checkout,
        stdout=subprocess.PIPE,
        text=True,
        check=True,
    )
    figures: dict[str, float] = json.loads(done.stdout.splitlines()[-1])
    return figures
