"""Do the guarantees accept changes to the model that break no documented promise?

    python benchmarks/harmless_changes.py                      every change, for 4 CPU-seconds
    python benchmarks/harmless_changes.py slower-pod-gc        only this one
    python benchmarks/harmless_changes.py --level reference    against the reference checks

Each change in ``tests/invariants/harmless_changes.py`` is injected, and scenarios of its subjects
are played. The exit status is 1 if an invariant is violated or undecided.
"""

import argparse
import sys
from collections import Counter
from importlib import import_module
from pathlib import Path
from time import process_time

from wavetank.core.defects.bank import put_back
from wavetank.invariants.invariant import LEVELS_BY_SELECTOR

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))
harmless = import_module("tests.invariants.harmless_changes")


def hunt(change, options):
    """Return the number of runs, and the first evidence and scenario by invariant and verdict."""
    end, runs, alarms = process_time() + options.seconds, 0, {}
    with put_back(change.defect):
        for each in harmless.play_scenarios(
            change.subjects, LEVELS_BY_SELECTOR[options.level], options.seed
        ):
            runs += 1
            is_open = each.run.recovery is not None and each.run.recovery.verdict == "not_reached"
            for found in each.run.findings:
                key = "undecided" if is_open else "violated", found.invariant.name
                alarms.setdefault(key, (found.evidence[0], each.scenario.to_json()))
            if process_time() >= end:
                break
    return runs, alarms


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("changes", nargs="*")
    parser.add_argument("--level", choices=("guarantees", "reference"), default="guarantees")
    parser.add_argument("--seconds", type=float, default=4, help="CPU-seconds for each change")
    parser.add_argument("--seed", type=int, default=0)
    options = parser.parse_args()
    if unknown := set(options.changes) - set(harmless.CHANGES):
        parser.error(f"no change {', '.join(sorted(unknown))}")
    verdicts, total = Counter(), 0
    for name in options.changes or harmless.CHANGES:
        runs, alarms = hunt(harmless.CHANGES[name], options)
        verdict = max((verdict for verdict, _ in alarms), default="held")
        verdicts[verdict] += 1
        total += runs
        print(f"{name:48} {verdict:9} {runs:4} runs", flush=True)
        for (verdict, invariant), (evidence, scenario) in alarms.items():
            print(f"    {invariant} is {verdict}: {evidence}\n        {scenario}")
    counts = ", ".join(f"{verdicts[each]} {each}" for each in ("held", "undecided", "violated"))
    print(f"{counts} ({total:,} runs, seed {options.seed}).")
    return int(verdicts["held"] < verdicts.total())


if __name__ == "__main__":
    sys.exit(main())
