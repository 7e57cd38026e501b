"""The model can make the steps that nodes of the real Raft library have made."""

from __future__ import annotations

import pytest

from tests.support.external_data import skip_unless_exists
from tests.support.paths import SHARED
from wavetank.selftest.conformance.raft_trace.read import read_trace
from wavetank.selftest.conformance.raft_trace.validate import validate_trace
from wavetank.selftest.conformance.raft_trace.verdict import TraceStatus, describe_result

RECORDED = SHARED / "conformance/raft_state_traces"


@pytest.mark.slow
@skip_unless_exists(RECORDED)
def test_recorded_traces_are_explained() -> None:
    """Each sixth; ``wavetank conform trace`` takes all of them in a few seconds."""
    for path in sorted(RECORDED.glob("*.ndjson"))[::6]:
        verdict = validate_trace(read_trace(str(path)), path.name)
        assert verdict.outcome is TraceStatus.EXPLAINED, "\n".join(describe_result(verdict))
