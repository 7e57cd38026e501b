"""An option with a value of the wrong type is an error that names it."""

from inspect import currentframe
from pathlib import Path

import pytest
from hypothesis.stateful import rule

from tests.stateful.apps import run_test
from wavetank import Behaviour, FrozenMap
from wavetank.core.errors import BadInput
from wavetank.stateful import EtcdMachine, KubeMachine, RaftMachine, RunbookMachine
from wavetank.stateful.options.machine_options import OPTION_NAMES, read_machine_options
from wavetank.stateful.options.mistakes import option_names


def own(base=KubeMachine, **options):
    return type("Own", (base,), {"__module__": __name__, **options})


def test_the_error_has_the_line_the_class_and_both_types():
    class Base(KubeMachine):
        margins = [1, 2]

    line = currentframe().f_lineno - 2

    class Shop(Base): ...

    with pytest.raises(BadInput) as error:
        run_test(Shop)
    assert str(error.value) == (
        f"test_option_types.py:{line}: Base: margins: expected True or False, found [1, 2]; "
        "if you do not mean the option, rename your attribute"
    )


@pytest.mark.parametrize("name", sorted(OPTION_NAMES - {"config"}))
def test_every_option_is_checked(name):
    base = KubeMachine if name in option_names(KubeMachine) else EtcdMachine
    for value in (object(), [object()], property(lambda self: None)):
        with pytest.raises(BadInput, match=f"Own: {name}: .*expected .*, found"):
            read_machine_options(own(base, **{name: value}))


@pytest.mark.parametrize("member", [lambda self: 1, rule()(lambda self: None)])
def test_a_method_cannot_have_the_name_of_an_option(member):
    with pytest.raises(BadInput, match=r"reduce: .*found a function; .*rename your attribute"):
        run_test(own(reduce=member))


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"start_converged": "no"}, "expected True or False, found 'no'"),
        ({"max_disturbances": True}, "expected a whole number, found True"),
        ({"kube_version": 1.30}, 'expected a string, as in "1.37", found 1.3'),
        ({"kube_version": "latest"}, "Own: kube_version: expected a version"),
        ({"quorums": {"db": "2"}}, "quorums: db: expected a whole number"),
        ({"faults": {1: 1}}, "faults: a key: expected a string"),
        ({"vary": {"durations": False}}, "vary: expected a list"),
        ({"default_examples": "5"}, "default_examples: expected a whole number"),
    ],
)
def test_wrong_values(options, message):
    with pytest.raises(BadInput, match=message):
        run_test(own(**options))


@pytest.mark.parametrize(
    "options",
    [
        {"manifests": Path("k8s"), "values": ["a.yaml", Path("b.yaml")], "api_versions": "a/v1"},
        {"vary": {"durations"}, "user_operations": "rollout,drain", "only_invariants": "etcd"},
        {"user_invariants": own, "fix_seconds": 3, "cpu_load": {"a": 1, "b": 0.5, "c": "1m"}},
        {"behaviours": FrozenMap({"a": Behaviour()}), "accepted_findings": "accept.yaml"},
    ],
)
def test_every_form_of_a_right_value_is_read(options):
    read = read_machine_options(own(RunbookMachine, **options))
    assert {name: getattr(read, name) for name in options} == options


def test_a_machine_without_an_option_leaves_its_name_free():
    assert read_machine_options(own(RaftMachine, margins=[1, 2])).margins is False


def test_a_plain_test_has_the_line_of_its_call(tank_simulation):
    with pytest.raises(BadInput) as error:
        tank_simulation(reduce="no")
    line = currentframe().f_lineno - 1
    assert str(error.value).startswith(f"test_option_types.py:{line}: tank_simulation: reduce: ")


def test_a_plain_test_checks_the_options_that_it_replaces(tank_simulation):
    with pytest.raises(BadInput, match=r"Own: vary: .*found a function"):
        tank_simulation(machine=own(vary=lambda self: 3))
