"""The truth value of a condition is an error, wherever a user's code takes it."""

import pytest
from hypothesis.stateful import invariant, rule

from tests.stateful.apps import run_test
from wavetank import Condition, KubeConfig, always, condition, is_condition_true
from wavetank.model import program
from wavetank.stateful import KubeMachine, procedure, within_seconds

UNKNOWN = Condition("Ready", "Unknown")
ADVICE = r"has no truth value; .*is_condition_true"


@pytest.mark.parametrize("status", ["True", "False", "Unknown"])
def test_only_the_explicit_forms_work(status):
    found = condition([Condition("Ready", status)], "Ready")
    assert is_condition_true([found], "Ready") == (found.status == "True") == (status == "True")
    with pytest.raises(TypeError, match=f"condition Ready {ADVICE}.*is not None"):
        bool(found)
    with pytest.raises(TypeError, match=f'"{status}", {ADVICE}'):
        bool(found.status)


def take_truth_value():
    bool(UNKNOWN)


class Quiet(KubeMachine):
    config = KubeConfig()
    start_converged = True
    check_model = False
    faults = {}
    user_operations = []
    vary = ()
    max_disturbances = 1


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "declare"),
    [
        ("check", invariant()),
        ("check", lambda check: invariant()(within_seconds(600)(check))),
        ("act", rule()),
        ("act", procedure()),
        ("teardown", lambda method: method),
    ],
)
def test_it_fails_a_machine(name, declare):
    def method(self):
        take_truth_value()

    method.__name__ = name
    with pytest.raises(TypeError, match=ADVICE):
        run_test(type("Own", (Quiet,), {name: declare(method), "__module__": __name__}))


@pytest.mark.slow
def test_it_fails_a_declared_invariant():
    @always("kube")
    def takes_it(state):
        take_truth_value()
        assert state.nodes

    with pytest.raises(Exception, match=ADVICE):
        run_test(Quiet)


@pytest.mark.slow
def test_it_does_not_discard_the_run_of_a_rule_after_an_injection():
    class Own(Quiet):
        faults = {"crash_node": 1}
        max_disturbances = 2

        @rule()
        def wait(self):
            before = {each.status.ready for each in self.state.objects("Node")}
            is_fresh = not self.current_run.actions
            self.run_for(60)
            for node in self.state.objects("Node"):
                if is_fresh and node.status.ready not in before:
                    assert not node.status.ready

    with pytest.raises(TypeError, match=ADVICE):
        run_test(Own)


def test_it_fails_a_controller():
    def reconcile():
        take_truth_value()
        yield "request"

    with pytest.raises(program.ProgramError, match=ADVICE):
        program._advance_generator("reconcile", (), (), reconcile(), None)


@pytest.mark.slow
def test_it_fails_the_condition_of_a_wait(tank_simulation):
    cluster = tank_simulation()
    with pytest.raises(TypeError, match=ADVICE):
        cluster.run_until(take_truth_value, within=1)
    assert cluster.run_until(lambda: True, within=1)
