"""Detects a machine's trace that has lost some of its rule calls.

A replay would run none of their assertions, and pass. The steps do not always show the loss, since
a rule may take none. So ``made_by`` counts the calls and what was injected inside them.
"""

from __future__ import annotations

from collections.abc import Mapping

from wavetank.core.errors import BadInput
from wavetank.core.traces.trace import MachineRecord

DAMAGE_ADVICE = "restore the file, or delete it and run its test again"


def call_counts(record: MachineRecord) -> dict[str, str]:
    """Return the entries of ``made_by`` that count a record's calls and injections, if any."""
    return {key: str(count) for key, count in _counts(record).items() if count}


def require_all_calls(record: MachineRecord, made_by: Mapping[str, str], where: str) -> None:
    """Raise ``BadInput`` if a record has fewer calls or injections than it was saved with."""
    for key, count in _counts(record).items():
        saved = made_by.get(key, "")
        if saved.isdecimal() and count < float(saved):
            raise BadInput(
                f"{where}: $.machine.calls: the trace is damaged: it has {count} of its "
                f"{saved:.12} {key.replace('_', ' ')}; {DAMAGE_ADVICE}"
            )


def _counts(record: MachineRecord) -> dict[str, int]:
    injections = sum(len(call.inside) for call in record.calls)
    return {"rule_calls": len(record.calls), "injections": injections}
