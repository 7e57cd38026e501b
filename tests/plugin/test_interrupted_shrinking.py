"""Shrinking returns its best run after an interrupt, and its callers still stop."""

import pytest

from tests.support.apart import run_pytest_in_fork
from tests.support.shipped_traces import TRACES
from wavetank.core.runs.shrink import ShrinkResult
from wavetank.core.traces.replay import rebase_trace
from wavetank.core.traces.trace_file import read_trace

pytestmark = pytest.mark.slow

TESTS = '''
from hypothesis import settings

from wavetank import always
from wavetank.core.extensions import user_invariants_for
from wavetank.core.models import model_named
from wavetank.stateful.any_model import machine_for

@always("raft")
def member_2_has_no_term(group):
    """Member 2 takes no part in elections."""
    if (node := group.node(2)) and node.term:
        yield "member 2 has a term"

RAFT = model_named("raft")
TestRaft = machine_for(RAFT, RAFT.config(), user_invariants_for(RAFT)).TestCase
TestRaft.settings = settings(deadline=None, derandomize=True)

def test_next():
    pass
'''


def interrupted(run, **_options):
    return ShrinkResult(run, 0, interrupted=True)


@pytest.mark.costly
def test_a_generated_machine_saves_its_failure_and_ends_the_session(tmp_path, monkeypatch):
    monkeypatch.setattr("wavetank.stateful.explanation.shrinking.shrink", interrupted)
    (tmp_path / "test_terms.py").write_text(TESTS)
    run_pytest_in_fork(tmp_path).assert_outcomes(failed=1, passed=0)
    assert list(tmp_path.glob("traces/raft-member_2_has_no_term-*.json"))


def test_rebasing_stops(monkeypatch):
    monkeypatch.setattr("wavetank.core.traces.replay.shrink", interrupted)
    with pytest.raises(KeyboardInterrupt):
        rebase_trace(read_trace(next(TRACES.glob("raft-R3-*.json"))))
