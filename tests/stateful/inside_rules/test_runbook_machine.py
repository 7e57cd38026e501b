"""``RunbookMachine`` chooses its model, and disturbs nothing that a test does not list."""

import pytest

from tests.stateful.apps import run_test
from wavetank import ControlPlaneConfig, FullConfig, KubeConfig
from wavetank.core.errors import BadInput
from wavetank.stateful import RunbookMachine, procedure


@pytest.mark.parametrize(
    ("options", "model"),
    [
        ({}, "kube"),
        ({"config": KubeConfig()}, "kube"),
        ({"config": FullConfig()}, "full"),
        ({"control_plane": ControlPlaneConfig(hosts=3)}, "full"),
        ({"control_plane": ControlPlaneConfig(), "model": "kube"}, "kube"),
    ],
)
def test_the_cluster_decides_the_model(options, model):
    machine = type("Runbook", (RunbookMachine,), options)
    assert type("Derived", (machine,), {}).model == model


@pytest.mark.slow
def test_the_cluster_is_healthy_and_undisturbed():
    class Idle(RunbookMachine):
        vary = ()

        @procedure
        def close(self):
            assert self.kubectl.cordon("n1")
            assert len(self.state.serving_pods("web")) == 3

    assert "set check_model = True" in run_test(Idle)


@pytest.mark.slow
def test_etcdctl_needs_a_control_plane(tank_simulation):
    with pytest.raises(BadInput, match="set control_plane"):
        tank_simulation(machine=RunbookMachine).etcdctl.get()
