"""Which invariant sees each mistake of ``kube_mistakes.txt``.

``python benchmarks/kube_mistakes.py [SECONDS [NAME...]]``; seconds are of CPU time, 3 unless said,
as ``wavetank bench mutants`` counts them.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator
from pathlib import Path

from wavetank.mutants.campaign import MODEL_DIR, read_model_source, run_oracle_in_subprocess
from wavetank.mutants.mutations import Mutation
from wavetank.mutants.requests import MutationTestRequest


def mistakes() -> Iterator[Mutation]:
    """Each at the first place of its file where the right text stands."""
    for row in Path(__file__).with_suffix(".txt").read_text().splitlines()[2:]:
        name, module, right, wrong = row.split(" | ")
        text = read_model_source(file := f"model/{module}.py")
        start = text.index(right)
        line = text.count("\n", 0, start) + 1
        yield Mutation(file, name, line, right, start, start + len(right), wrong, name)


def main(seconds: str = "3", *names: str) -> None:
    """One line for each mistake."""
    chosen = tuple(each for each in mistakes() if each.id in names or not names)
    for told in run_oracle_in_subprocess(
        MutationTestRequest(
            "invariants", MODEL_DIR.parent, chosen, float(seconds), worlds=("kube",)
        )
    ):
        if not isinstance(told, str):
            name, verdict = told
            unseen = "survives" if verdict.ran else "survives, it never mattered"
            print(f"{name:22} {verdict.noticed.partition(':')[0] or unseen}", flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
