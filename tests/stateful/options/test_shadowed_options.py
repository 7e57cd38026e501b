"""A user's own attribute may have the name of an option that a later release has added."""

import pytest
from hypothesis.stateful import Bundle, invariant, rule

from tests.stateful.apps import deployment, run_test
from wavetank.core.support.errors import BadInput
from wavetank.stateful import RaftMachine


@pytest.mark.slow
def test_own_values_and_methods_keep_working(app):
    class Own(app(deployment(replicas=1))):
        max_disturbances = 1
        durations = {"short": 5, "long": 60}
        behaviours = ["steady", "bursty"]
        fix_seconds = {"disk": 5}
        quorums = Bundle("quorums")

        def margins(self):
            return self.durations["long"] - self.durations["short"]

        @rule(target=quorums)
        def vary(self):
            return len(self.behaviours) + self.fix_seconds["disk"]

        @invariant()
        def claim(self):
            assert self.margins() == 55

    summary = run_test(Own, examples=3, stateful_step_count=20)
    for name in ("behaviours", "durations", "fix_seconds", "margins", "quorums", "vary"):
        assert f"Own.{name} is taken as your own attribute" in summary
    assert "margin:" not in summary


@pytest.mark.slow
def test_attributes_of_an_instance_are_not_options(app):
    class Own(app(deployment(replicas=1))):
        def __init__(self):
            super().__init__()
            self.durations = self.vary = self.margins = self.quorums = self.behaviours = [1]

    summary = run_test(Own)
    assert "margin:" not in summary and "your own attribute" not in summary


def test_a_plain_test_keeps_an_own_method(tank_simulation, app):
    class Own(app(deployment(replicas=1))):
        def vary(self):
            return 3

        def behaviours(self):
            return 4

    cluster = tank_simulation(machine=Own)
    assert (cluster.vary(), cluster.behaviours()) == (3, 4)


@pytest.mark.slow
@pytest.mark.usefixtures("no_shipped_traces")
def test_a_machine_without_these_options_ignores_the_names():
    class Own(RaftMachine):
        behaviours = {"leader": 1}
        margins = True

    assert "margin" not in run_test(Own)


def test_a_mistake_in_an_option_that_is_also_read_is_reported(app):
    class Slow(app(deployment())):
        durations = {"wbe": {"startup": 5}}

        @invariant()
        def is_declared(self):
            assert self.durations

    with pytest.raises(BadInput, match="no workload is named 'wbe'"):
        run_test(Slow)


@pytest.mark.slow
def test_quorums_that_the_code_reads_are_its_own_unless_it_knows_the_options(app):
    class Own(app(deployment())):
        quorums = {"web": 2}

        @invariant()
        def enough_pods_serve(self):
            assert len(self.state.serving_pods("web")) >= self.quorums["web"]

    class WithOptions(Own):
        vary = ()

    assert not Own().state.config.quorums
    assert WithOptions().state.config.quorums
