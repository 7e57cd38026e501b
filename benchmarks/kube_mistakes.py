"""Reports which invariant detects each mutant in ``kube_mistakes.txt``.

Usage: ``python benchmarks/kube_mistakes.py [SECONDS [NAME...]]``. SECONDS is CPU time as
``wavetank bench mutants`` counts it (default 3).
"""

from __future__ import annotations

import sys
from collections.abc import Iterator
from pathlib import Path

from wavetank.selftest.mutants.campaign import (
    MODEL_DIR,
    read_model_source,
    run_oracle_in_subprocess,
)
from wavetank.selftest.mutants.mutations import Mutation
from wavetank.selftest.mutants.requests import MutationTestRequest


def mistakes() -> Iterator[Mutation]:
    """Yield each mutant, applied at the first occurrence of the original text in its file."""
    for row in Path(__file__).with_suffix(".txt").read_text().splitlines()[2:]:
        name, module, right, wrong = row.replace(r"\n", "\n").split(" | ")
        text = read_model_source(file := f"model/{module}.py")
        start = text.index(right)
        line = text.count("\n", 0, start) + 1
        yield Mutation(file, name, line, right, start, start + len(right), wrong, name)


def main(seconds: str = "3", *names: str) -> None:
    """Print one line per mutant."""
    chosen = tuple(each for each in mistakes() if each.id in names or not names)
    for result in run_oracle_in_subprocess(
        MutationTestRequest(
            "invariants", MODEL_DIR.parent, chosen, float(seconds), models=("kube",)
        )
    ):
        if not isinstance(result, str):
            name, verdict = result
            unseen = "survives" if verdict.ran else "survives, never triggered"
            print(f"{name:22} {verdict.noticed.partition(':')[0] or unseen}", flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
