"""The coarse situations that one call of a rule has shown. The engine favours new ones."""

from __future__ import annotations

from collections.abc import Hashable
from itertools import pairwise

from wavetank.stateful.calls.call_records import NOT_RETURNED, CallRecord
from wavetank.stateful.calls.rule_log import RuleLog
from wavetank.stateful.user_code.call_sites import method_of


def shown_calls(log: RuleLog) -> frozenset[Hashable]:
    """Return each two successive calls, by their client, their lines and the kind of result."""
    calls = (_coarse(each) for each in log.records if not each.is_interruption)
    return frozenset(pairwise((None, *calls, None)))


def _coarse(call: CallRecord) -> Hashable:
    lines = tuple((each.file, each.number) for each in call.stack)
    return call.client, lines, method_of(call.name), _kind_of_result(call)


def _kind_of_result(call: CallRecord) -> str:
    """Return a result without data such as revisions, which would make every run look new."""
    if call.error:
        return "failed"
    if call.result == NOT_RETURNED or call.result.startswith("raised "):
        return call.result
    return "False" if call.result.startswith("False") else ""
