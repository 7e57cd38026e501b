"""A trace with an injection is a regression test, whatever has become of its place."""

import json

import pytest
from hypothesis.stateful import invariant, rule

from tests.stateful.apps import counterexample, play_again
from wavetank.core.errors import BadInput
from wavetank.core.output.brief import briefly
from wavetank.core.traces.trace_file import dump_trace, load_trace
from wavetank.report.terminal import format_counterexample
from wavetank.search.timelines.visits import SearchStage
from wavetank.stateful import atomic, procedure, within_seconds

pytestmark = pytest.mark.slow


@pytest.fixture
def shop(base):
    class Shop(base):
        faults = {"crash_node": 1}
        fewest = 1

        @invariant()
        @within_seconds(20)
        def one_serves(self):
            assert self.serving()

        def wait(self):
            self.run_for(60)

        def prepare(self):
            pass

        @procedure
        def shrink(self):
            self.prepare()
            if self.serving() == 3:
                self.kubectl.scale("web", self.fewest)
                self.wait()
                self.kubectl.scale("web", 3)
                self.run_for(0)

    return Shop


def test_a_saved_trace_repeats_the_injection(shop):
    trace = counterexample(shop)
    loaded = load_trace(dump_trace(trace), "trace.json", to_view=True)
    assert loaded.machine == trace.machine
    assert shop.replay_trace(loaded).outcome == "same"
    assert any("in shrink: node" in line for line in format_counterexample(loaded))

    data = json.loads(dump_trace(trace))
    data["machine"]["calls"][0]["inside"][0]["step"] = 10**6
    with pytest.raises(BadInput, match=r"calls\[0\].inside: step 1000000 is outside of its call"):
        load_trace(json.dumps(data), "trace.json", to_view=True)


@pytest.mark.costly
def test_the_claim_holds_only_if_the_place_is_still_there(shop):
    trace = counterexample(shop)
    shop.fewest = 2
    assert shop.replay_trace(trace).outcome == "holds"

    shop.wait = lambda self: self.run_until(lambda: False, within=60)
    result = shop.replay_trace(trace)
    assert result.outcome == "not_enabled"
    assert "shrink no longer has the place in run_for(60) at which node" in result.why
    assert "shrink no longer has the injection point in " in briefly([result.why])[0]


@pytest.mark.costly
@pytest.mark.parametrize(
    ("method", "edit"),
    [
        ("wait", lambda self: self.run_until(lambda: False, within=60)),
        ("prepare", lambda self: self.run_for(60)),
    ],
)
def test_a_procedure_that_is_still_unsafe_fails_at_another_place(shop, method, edit):
    trace = counterexample(shop)
    setattr(shop, method, edit)
    assert shop.replay_trace(trace).outcome == "same"


@pytest.mark.costly
def test_a_fault_between_rules_is_tried_inside_them(shop, monkeypatch):
    """At first, the procedure leaves one replica. After the edit, it has one only in its wait."""
    play_again(monkeypatch, SearchStage.PAIRS)

    class Lasting(shop):
        @atomic
        @rule()
        def shrink(self):
            self.kubectl.scale("web", 1)

    class Temporary(shop):
        def wait(self):
            self.run_for(60)
            self.kubectl.scale("web", 3)
            self.run_for(30)

    trace = counterexample(Lasting)
    assert not any(each.inside for each in trace.machine.calls)
    result = Temporary.replay_trace(trace)
    assert result.outcome == "same"
    assert any(each.inside for each in result.variant.machine.calls)

    Temporary.fewest = 2
    assert Temporary.replay_trace(trace).outcome == "holds"
