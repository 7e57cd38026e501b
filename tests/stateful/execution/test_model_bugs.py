"""A step of the model that raises is a counterexample only where the model is under test."""

from contextlib import suppress

import pytest

from tests.stateful.apps import run_test
from tests.stateful.concurrency.machines import machine_of
from tests.stateful.libraries.machines import Etcd
from wavetank.core.errors import InternalError
from wavetank.invariants.invariant import InvariantViolation
from wavetank.model.etcd import own_clients
from wavetank.stateful import EtcdMachine

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def broken_model(monkeypatch):
    monkeypatch.setattr(own_clients, "send_call_to_server", None)


@pytest.mark.costly
def test_it_is_an_internal_error_in_a_users_machine():
    def body(self):
        with suppress(Exception):
            self.put("a", "1")

    with pytest.raises(InternalError, match=r"in a step of the model: .* put a=1: TypeError"):
        run_test(machine_of(body, Etcd))


def test_it_is_an_internal_error_in_a_plain_test(tank_simulation):
    with pytest.raises(InternalError, match=r"own_clients\.py"):
        tank_simulation(machine=EtcdMachine).etcd_client().put("a", "1")


def test_it_violates_an_invariant_in_a_class_without_own_code():
    class OfModel(EtcdMachine):
        start_converged = True

    with pytest.raises(InvariantViolation, match="no_step_raises"):
        OfModel().etcd_client().put("a", "1")
