"""What it costs to check etcd: its monitors, refinement, recorded histories, a real server.

``python benchmarks/etcd.py [FOLDER]``; the folder has Jepsen's histories ``etcd_*.log``.
"""

from __future__ import annotations

import sys
from pathlib import Path
from time import process_time

from steps import STEPS, steps_a_second

from wavetank.conform.etcd.differential import (
    QUOTA_FLAG,
    run_random_sequences,
    start_etcd_with_client,
)
from wavetank.conform.etcd.releases import emulate_release
from wavetank.extensions import invariants_for
from wavetank.histories.jepsen import read_history
from wavetank.invariants.histories.offline import check_linearizability
from wavetank.real_etcd.server import find_binary
from wavetank.worlds import layer_named

PORCUPINE = 0.64 / 102
"""Seconds that Porcupine takes for one of Jepsen's 102 histories on a machine of this kind."""


def monitors(name: str) -> None:
    """The same random walks with all invariants, and without those of refinement."""
    layer = layer_named(name)
    every = invariants_for(layer)
    fewer = [each for each in every if not each.check.__module__.endswith("etcd.refinement")]
    rates = [steps_a_second(layer, asked, STEPS[name])[0] for asked in (every, fewer) * 2]
    with_it, without = max(rates[::2]), max(rates[1::2])
    print(f"{name}: {with_it:,.0f} steps/s with all {len(every)} invariants")
    print(f"{name}: time with refinement to without {without / with_it:.2f} (at most 2)")


def histories(folder: Path) -> None:
    """The search alone, as Porcupine's figure is."""
    read = [read_history(path) for path in sorted(folder.glob("etcd_*.log"))]
    began = process_time()
    for history in read:
        check_linearizability(history.operations, history.specification)
    spent = process_time() - began
    ratio = spent / (PORCUPINE * len(read))
    print(f"{len(read)} histories: {spent:.3f} s, {ratio:.2f} of Porcupine's time (goal 0.5)")


def real_server() -> None:
    """By the clock on the wall, for much of it is the server's."""
    with (
        start_etcd_with_client(find_binary(), QUOTA_FLAG) as (server, client),
        emulate_release(server.version),
    ):
        began = process_time()
        outcome = run_random_sequences(server, client, 2_000, 0)
    asked, own = outcome.asked.total(), process_time() - began
    print(
        f"conform etcd: {asked / outcome.seconds:,.0f} requests/s; {asked / own:,.0f} a CPU second"
    )


if __name__ == "__main__":
    monitors("etcd")
    monitors("full")
    for given in sys.argv[1:]:
        histories(Path(given))
    real_server()
