"""Measures the same thing in several checkouts, in turn, and prints one beside the other.

A benchmark is a function that measures once and returns its figures by name; ``main`` runs it in
a fresh process for each checkout, round after round (A B A B), so that what else the machine does
meets all of them alike. Times are CPU times; of the rounds the least counts.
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

if "--once" not in sys.argv:  # else the checkout to measure is on the path already
    sys.path.insert(0, str(ROOT))


class SmallSteps:
    """From when it is made on, the ``count`` of the steps that the invariants are asked about."""

    def __init__(self) -> None:
        from wavetank.invariants.checker import Checker

        self.count, read = 0, Checker.read

        def counting(*asked: Any) -> Any:
            self.count += 1
            return read(*asked)

        Checker.read = counting  # type: ignore[method-assign]


def main(
    measure: Callable[[], Mapping[str, float]],
    unit: str,
    *,
    more_is_better: bool,
    derived: Callable[[Mapping[str, float]], Mapping[str, float]] = lambda _: {},
) -> None:
    """Print the figures of this checkout, and of those named on the command line beside them.

    ``measure`` runs in each of them; ``unit`` is that of all its figures. The ratio is ours to the
    other's, so that below 1 (above 1, where ``more_is_better``) we have become better.
    ``derived``: what follows from the best figures. (The best of a ratio would be that of the round
    in which its denominator was disturbed most.)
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
    """The figures of one run of this script with the code of a checkout."""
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
