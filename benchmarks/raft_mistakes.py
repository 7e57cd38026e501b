"""Measures how soon the invariants alone detect each mutant in ``raft_mistakes.txt``.

Usage: ``python benchmarks/raft_mistakes.py [SECONDS [NAME...]]``. SECONDS is CPU time (default 20).
Each mutant is hunted in a suitable variant, in a forked process that imports the mutated model.
"""

from __future__ import annotations

import os
import sys
from pathlib import Path
from random import Random
from time import process_time

from wavetank.selftest.mutants.import_hook import inject_mutation
from wavetank.selftest.mutants.mutations import Mutation

HERE = Path(__file__).parent


def seen_by(model_name: str, variant: str, seconds: float) -> str:
    """Return the time to the first violation and the invariant's name, or "survives"."""
    from wavetank.core.defects.bank import defect_named
    from wavetank.core.extensions import invariants_for
    from wavetank.core.models import model_named, variants_of
    from wavetank.invariants.checker import Checker
    from wavetank.search.walks.random_walk import generate_episodes

    model = model_named(model_name)
    checker = Checker.of(model, invariants_for(model))
    config = variants_of(model_name).get(variant) or defect_named(variant).config or model.config()
    began = process_time()
    for number, run in enumerate(generate_episodes(model, config, checker, Random(0))):
        if run.findings or (number % (3 if number < 120 else 23) == 0 and run.settle()):
            return f"{process_time() - began:5.1f} s  {run.findings[0].invariant.name}"
        if process_time() - began > seconds:
            break
    return "survives"


def main(seconds: str = "20", *names: str) -> None:
    """Print one line per mutant."""
    for line in (HERE / "raft_mistakes.txt").read_text().splitlines()[2:]:
        name, variant, file, right, wrong = line.split(" | ")
        if names and name not in names:
            continue
        path = (HERE.parent / "model" / "raft" / f"{file}.py").resolve()
        state = "etcd" if path.parent.name == "etcd" else "raft"
        if os.fork():
            os.wait()
            continue
        start = path.read_text().index(right)
        inject_mutation(
            Mutation(file, name, 1, right, start, start + len(right), wrong, name), path
        )
        print(f"{name:5} {variant:20} {seen_by(state, variant, float(seconds))}", flush=True)
        os._exit(0)


if __name__ == "__main__":
    if not all(seconds.isdecimal() for seconds in sys.argv[1:2]):
        sys.exit(__doc__)
    main(*sys.argv[1:])
