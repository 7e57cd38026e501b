"""Cost of checking etcd: monitors, refinement, recorded histories and a real server.

Usage: ``python benchmarks/etcd.py [FOLDER]``, where the folder holds Jepsen's ``etcd_*.log``
histories.
"""

from __future__ import annotations

import sys
from pathlib import Path
from time import process_time

from steps import STEPS, steps_a_second

from wavetank.core.extensions import invariants_for
from wavetank.core.histories.jepsen import read_history
from wavetank.core.models import model_named
from wavetank.invariants.histories.offline import check_linearizability
from wavetank.programs.etcd.server import find_binary
from wavetank.selftest.conformance.etcd.differential import (
    QUOTA_FLAG,
    run_random_sequences,
    start_etcd_with_client,
)
from wavetank.selftest.conformance.etcd.releases import emulate_release

PORCUPINE = 0.64 / 102
"""Porcupine's mean time in seconds on each of Jepsen's 102 histories, on a comparable machine."""


def monitors(name: str) -> None:
    """Time the same random walks with all invariants, and without the refinement invariants."""
    model = model_named(name)
    every = invariants_for(model)
    fewer = [each for each in every if not each.check.__module__.endswith("etcd.refinement")]
    rates = [steps_a_second(model, invariants, STEPS[name])[0] for invariants in (every, fewer) * 2]
    with_it, without = max(rates[::2]), max(rates[1::2])
    print(f"{name}: {with_it:,.0f} steps/s with all {len(every)} invariants")
    print(
        f"{name}: time ratio with/without refinement invariants: {without / with_it:.2f} (target: "
        "at most 2)"
    )


def histories(folder: Path) -> None:
    """Time only the linearizability search, as Porcupine's figure does."""
    read = [read_history(path) for path in sorted(folder.glob("etcd_*.log"))]
    began = process_time()
    for history in read:
        check_linearizability(history.operations, history.specification)
    spent = process_time() - began
    ratio = spent / (PORCUPINE * len(read))
    print(f"{len(read)} histories: {spent:.3f} s, {ratio:.2f} times Porcupine's time (target: 0.5)")


def real_server() -> None:
    """Time ``conform etcd`` by the wall clock, since much of the time is spent in the server."""
    with (
        start_etcd_with_client(find_binary(), QUOTA_FLAG) as (server, client),
        emulate_release(server.version),
    ):
        began = process_time()
        outcome = run_random_sequences(server, client, 2_000, 0)
    requests, cpu_seconds = outcome.asked.total(), process_time() - began
    print(
        f"conform etcd: {requests / outcome.seconds:,.0f} requests/s; "
        f"{requests / cpu_seconds:,.0f} requests per CPU second"
    )


if __name__ == "__main__":
    monitors("etcd")
    monitors("full")
    for given in sys.argv[1:]:
        histories(Path(given))
    real_server()
