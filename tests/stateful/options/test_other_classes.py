"""An option that does not suit its machine's class gets an error that names the right class."""

import pytest

from wavetank import FullConfig
from wavetank.core.errors import BadInput
from wavetank.stateful import EtcdMachine, KubeMachine, RaftMachine, RunbookMachine
from wavetank.stateful.options.setup import load_machine_setup


@pytest.mark.parametrize(
    ("base", "options", "advice"),
    [
        (KubeMachine, {"model": "etcd"}, "use EtcdMachine"),
        (RunbookMachine, {"model": "raft"}, "use RaftMachine"),
        (KubeMachine, {"config": FullConfig()}, "use FullMachine"),
        (RaftMachine, {"max_user_operations": 1}, "KubeMachine"),
        (KubeMachine, {"defect": "E25"}, "use EtcdMachine"),
    ],
)
@pytest.mark.slow
def test_error_names_the_class(tank_simulation, base, options, advice):
    with pytest.raises(BadInput, match=advice):
        tank_simulation(machine=base, **options)
    with pytest.raises(BadInput, match=advice):
        load_machine_setup(type("Mine", (base,), {"__module__": __name__, **options}))


@pytest.mark.parametrize(
    ("base", "name", "owner"),
    [
        (KubeMachine, "vary_config", "RaftMachine and EtcdMachine"),
        (EtcdMachine, "margins", "KubeMachine"),
        (RaftMachine, "max_disturbances", "KubeMachine"),
    ],
)
def test_option_of_another_class(tank_simulation, base, name, owner):
    with pytest.raises(BadInput, match=f"{name} is an option of {owner}"):
        tank_simulation(machine=base, **{name: True})


@pytest.mark.costly
def test_option_of_another_class_in_the_class_body_is_an_error():
    class Mine(RaftMachine):
        confirm_with_z3 = True

    with pytest.raises(BadInput, match="is an option of KubeMachine"):
        load_machine_setup(Mine)
