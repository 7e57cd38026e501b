"""The lines that say how a replay differs from the saved run."""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.core.traces.replay import ReplayResult
from wavetank.core.traces.trace import Trace
from wavetank.invariants.plurals import format_count

CORRECTED_TRACE_ADVICE = (
    "Other steps may still violate it: run the test or the hunt again, and delete this trace."
)

UNDECIDED_TRACE_ADVICE = (
    "This does not show that the failure is fixed: run the test or the hunt again, "
    "and delete the trace."
)


def describe_drift(trace: Trace, result: ReplayResult) -> Iterator[str]:
    """Yield a line each for changed states, skipped steps and added steps, if there are any."""
    if result.drifted is not None:
        line = (
            f"the model has changed: from step {result.drifted}, states differ from the saved ones"
        )
        if trace.earlier_release:
            line += f"; wavetank {trace.earlier_release} replays it exactly"
        if trace.machine is None and result.outcome == "same":
            line += " (`wavetank replay --rebase` updates the trace)"
        yield line
    if result.skipped:
        first = result.skipped[0]
        yield (
            f"skipped {format_count(len(result.skipped), 'step')} as no longer possible, "
            f"first step {first}: {trace.actions[first - 1].sentence()}"
        )
    if result.is_extended:
        yield "the violation now needs further steps without a fault, which the replay has added"
