"""Prints the result of ``wavetank explore``, with or without ``--delays``."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any

from wavetank.cli.counterexamples import print_counterexample
from wavetank.cli.options import warn_if_unsaved
from wavetank.cli.terminal import print_line, print_lines, print_result
from wavetank.core.defects.defect import Defect
from wavetank.core.secrets.secret_texts import format_json
from wavetank.core.traces.saving import save_traces
from wavetank.core.traces.trace import Trace


def report_exploration(
    trace: Trace | None,
    defect: Defect | None,
    folder: Path | None,
    result: dict[str, Any] | Sequence[str],
    notes: Iterable[str] = (),
) -> None:
    """Save any counterexample, and print the result: JSON data, or lines that end in a verdict."""
    kept = save_traces([trace] if trace else [], folder)
    if isinstance(result, dict):
        print(format_json({**result, "saved": list(map(str, kept.saved))}, indent=2))
    else:
        if trace is not None:
            print_counterexample(trace, kept.paths[0], notes, with_loop=True)
        elif defect is not None:
            print_line(
                f"Injected bug {defect.id} was not found within these bounds. "
                f"It needs: {defect.faults}"
            )
        print_lines(result[:-1])
        print_result(result[-1])
    warn_if_unsaved(kept)
