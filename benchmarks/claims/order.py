"""Counts the steps to the first failure, with the lineage search alone or the enumeration alone.

    python benchmarks/claims/order.py lineage|pairs DISTURBANCES [PATTERN]

Both use the shortest durations and the whole cluster. ``PATTERN`` is a regex for MODULE.CLASS.
"""

import re
import sys
from importlib import import_module
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from claims import SUBJECTS
from claims.witness import CLAIMS
from wavetank.engine.lineage import SHARE_OF_TRIPLES
from wavetank.engine.timelines import TimelinePlayer, new_timeline_search, play_search
from wavetank.engine.turns import Search
from wavetank.search.lineage.search import LineageSearch
from wavetank.stateful.context.current_test import running
from wavetank.stateful.context.machine_test import MachineTest
from wavetank.stateful.execution.script_replay import new_machine_of_class
from wavetank.stateful.searches.timeline_client import MachineClient


def measure(claim, order):
    machine = new_machine_of_class(claim.machine)
    machine._wavetank.clean_up()
    client = MachineClient(machine, claim.machine.TestCase.settings)
    if order == "lineage":
        player = TimelinePlayer(client)
        outcome = player.play([Search(order, player.guided(LineageSearch(3)), SHARE_OF_TRIPLES)])
    else:
        outcome = play_search(client, new_timeline_search(client))
    is_refuted = outcome.failure is not None and claim.is_refuted_by(outcome.failure.error)
    steps = machine._wavetank_test.totals.counts.steps
    print(claim.name, "refuted" if is_refuted else "passed", steps, flush=True)


def main(order, disturbances, pattern=""):
    for subject in SUBJECTS:
        import_module(f"claims.{subject}")
    for claim in CLAIMS:
        name = f"{claim.machine.__module__}.{claim.name}"
        if claim.disturbances == int(disturbances) and re.search(pattern, name):
            with running(MachineTest(claim.machine)) as test:
                test.run_phase(claim.machine.TestCase.settings, measure, claim, order)


if __name__ == "__main__":
    main(*sys.argv[1:])
