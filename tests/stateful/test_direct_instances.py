"""A machine that plain code instantiates obeys its options, or says why it cannot."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from wavetank import defect_named, put_back
from wavetank.core.defects.bank import is_in_effect
from wavetank.core.errors import BadInput
from wavetank.stateful import KubeMachine, RaftMachine, ReadOptions

pytestmark = pytest.mark.slow

CONFIG_MAP = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "settings"}}


class Buggy(RaftMachine):
    __test__ = False
    defect = "R3"


def test_a_defect_that_nothing_has_injected_is_an_error():
    expected = r"instances.py:\d+: Buggy: defect has no .*\(machine=Buggy\), or in `with"
    with put_back(defect_named("R3")):
        assert Buggy().state.members
    with pytest.raises(BadInput, match=expected):
        Buggy()
    with put_back(defect_named("R1")), pytest.raises(BadInput, match=expected):
        Buggy()


def test_the_fixture_injects_the_defect(tank_simulation):
    tank_simulation(machine=Buggy)
    assert is_in_effect(defect_named("R3"))


def test_an_instance_in_a_given_test_has_the_defect_until_its_example_ends():
    @settings(database=None, max_examples=1, deadline=None)
    @given(st.none())
    def construct(_):
        Buggy()
        assert is_in_effect(defect_named("R3"))

    construct()
    assert not is_in_effect(defect_named("R3"))


def test_confirm_with_z3_is_an_error():
    class Confirmed(KubeMachine):
        confirm_with_z3 = True

    with pytest.raises(BadInput, match="confirm_with_z3 has no effect in a direct call"):
        Confirmed()


def test_applied_manifests_are_read_with_the_options_of_each_machine():
    for namespace in ("kube-public", "kube-system"):

        class Namespaced(KubeMachine):
            start_converged = True
            read_options = ReadOptions(namespace=namespace)

        machine = Namespaced()
        machine.kubectl.apply(CONFIG_MAP)
        assert machine.state.object("ConfigMap", f"{namespace}/settings") is not None


def test_a_call_of_teardown_makes_its_assertions():
    class Final(RaftMachine):
        def teardown(self):
            assert not self.state.members, "it has members"

    with pytest.raises(AssertionError, match="it has members"):
        Final().teardown()
