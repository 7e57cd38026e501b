"""A timeout or an interrupt ends a machine's test, and is never taken for a failed check."""

import signal
import weakref

import pytest
from hypothesis.stateful import invariant

from tests.stateful.apps import deployment, run_test
from tests.support.clock import HANG_SECONDS, compute_forever
from wavetank.stateful import RaftMachine, procedure, within_seconds
from wavetank.stateful.calls.processes import signals

pytestmark = [pytest.mark.slow, pytest.mark.timeout(HANG_SECONDS, method="signal")]


def time_out():
    signal.raise_signal(signal.SIGALRM)


@pytest.mark.parametrize("has_timelines", [True, False])
def test_a_timeout_is_not_repeated_or_shrunk(app, has_timelines):
    calls = []

    class Slow(app(deployment(replicas=1)) if has_timelines else RaftMachine):
        @invariant()
        def slow(self):
            calls.append(self.state)
            time_out()

    with pytest.raises(pytest.fail.Exception, match="Timeout"):
        run_test(Slow)
    assert len(calls) == 1


@pytest.mark.costly
def test_a_deadline_in_a_plain_test_does_not_absorb_a_timeout(app):
    class Slow(app(deployment(replicas=1))):
        @invariant()
        @within_seconds(60)
        def slow(self):
            assert self.state.pods_of("web")
            time_out()

    with pytest.raises(pytest.fail.Exception, match="Timeout"):
        Slow().check_invariants()


def test_an_interrupt_in_a_finalizer_is_not_lost(app):
    class Collecting(app(deployment(replicas=1))):
        @procedure
        def collect(self):
            from_outside = signals._FUNCTIONS["raise_signal"].real
            weakref.finalize(set(), from_outside, signal.SIGTERM)
            self.run_for(1)
            assert self.state.pods_of("web")

    with pytest.raises(KeyboardInterrupt):
        run_test(Collecting)


def test_the_report_after_an_interrupt_has_a_time_limit(app, monkeypatch, clock):
    class Failing(app(deployment(replicas=1))):
        @invariant()
        def is_empty(self):
            assert not self.state.pods_of("web")

    def interrupt(*_arguments):
        raise KeyboardInterrupt

    monkeypatch.setattr("wavetank.stateful.runner.shrink_failure", interrupt)
    monkeypatch.setattr(
        "wavetank.stateful.runner.attach_counterexample", lambda *_: compute_forever()
    )
    with pytest.raises(AssertionError, match="before its report was ready"):
        run_test(Failing)
