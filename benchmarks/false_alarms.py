"""Hunts an unmodified model: ``python benchmarks/false_alarms.py WORLD FIRST_SEED LAST_SEED``.

Each hunt is ``wavetank hunt --world WORLD --seed SEED --budget 100000``, whose budget counts the
actions drawn. This script also prints the number of small steps checked, both within those actions
and in the calm phases. The exit code is that of the last hunt that failed.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator
from typing import Any

from side_by_side import SmallSteps

from wavetank.cli import main
from wavetank.runs.run import Run

SMALL = SmallSteps()
INTERRUPTED = 130


def uncounted(*about: Any, doorsteps: Any = Run.doorsteps) -> Iterator[Any]:
    """Do not count the steps that are repeated to find where an action reached a coverage
    target.
    """
    count = SMALL.count
    yield from doorsteps(*about)
    SMALL.count = count


if __name__ == "__main__":
    if len(sys.argv) != 4 or not all(map(str.isdecimal, sys.argv[2:])):
        sys.exit(__doc__)
    Run.doorsteps = uncounted  # type: ignore[method-assign]
    hunt, code = ["hunt", "--world", sys.argv[1], "--budget", "100000"], 0
    for seed in range(int(sys.argv[2]), int(sys.argv[3]) + 1):
        code = main([*hunt, "--seed", str(seed)]) or code
        print(f"{SMALL.count:,} small steps so far", flush=True)
        if code == INTERRUPTED:
            break
    sys.exit(code)
