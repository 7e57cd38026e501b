"""The former binary driver and Hypothesis backend still work, and run the one machine."""

import sys

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from wavetank import RAFT, InvariantViolation, invariants_for, machine_for
from wavetank.cli.options import parse_driver_name
from wavetank.compat.action_bytes import STEP_BYTES, ActionTable
from wavetank.compat.hypothesis_modes import binary_test, run_binary, run_bytes
from wavetank.core.defects.bank import defect_named, put_back
from wavetank.core.runs.run import Run
from wavetank.core.support.hypothesis_backend import register
from wavetank.invariants.checker import Checker
from wavetank.model.raft.group.rules import TimeOut
from wavetank.search.hunts.request import HuntRequest
from wavetank.stateful.any_model import run_machine

PLAIN = settings(
    deadline=None, derandomize=True, database=None, suppress_health_check=list(HealthCheck)
)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["backend", "binary"])
def test_a_former_driver_is_the_machine(name):
    (trace,) = HuntRequest.of(defect="R26", driver=name, budget="5000").carry_out().traces
    assert (parse_driver_name(name), trace.driver, trace.actions) == (
        "machine",
        "machine",
        (TimeOut(1),),
    )


@pytest.mark.slow
@pytest.mark.parametrize("calm", [True, False])
def test_a_binary_test_keeps_to_its_steps_and_reports_each_run(calm):
    runs = []
    invariants = invariants_for(RAFT)
    test = binary_test(RAFT, RAFT.config(), invariants, steps=7, calm=calm, on_run=runs.append)
    run_binary(settings(PLAIN, max_examples=3)(test))
    assert [(len(run.actions), bool(run.calm.actions)) for run in runs] == [(7, calm)] * 3


@pytest.mark.slow
def test_a_binary_test_finds_and_shrinks_a_bug():
    test = binary_test(RAFT, RAFT.config(), invariants_for(RAFT), calm=False)
    with put_back(defect_named("R3")), pytest.raises(InvariantViolation) as caught:
        run_binary(PLAIN(test))
    assert 0 < len(caught.value.trace.actions) <= 12


def test_bytes_still_decode_to_steps():
    run, table = Run(RAFT, RAFT.config(), Checker.of(RAFT, ())), ActionTable.of(RAFT)
    kind = 1 + [row.action for row in table.places].index(TimeOut)
    data = bytes(STEP_BYTES) + bytes([kind]).ljust(STEP_BYTES, b"\0")
    assert run_bytes(run, table, data).actions == [TimeOut(1)]


@pytest.mark.slow
def test_the_backend_setting_works_in_machines_and_in_plain_tests():
    chosen = settings(PLAIN, backend="wavetank")
    with put_back(defect_named("R3")), pytest.raises(InvariantViolation):
        run_machine(machine_for(RAFT, RAFT.config(), invariants_for(RAFT)), chosen)

    @chosen
    @given(st.integers(0, 99))
    def is_small(number):
        assert number < 50, f"{number} is large"

    with pytest.raises(AssertionError, match="50 is large"):
        is_small()


def test_registering_the_backend_survives_a_hypothesis_without_the_table(monkeypatch):
    providers = sys.modules["hypothesis.internal.conjecture.providers"]
    monkeypatch.delattr(providers, "AVAILABLE_PROVIDERS")
    register()
    assert not hasattr(providers, "AVAILABLE_PROVIDERS")


def test_a_reproduction_that_an_earlier_release_printed_still_fails():
    order = HuntRequest.of(defect="R26")
    with put_back(order.defect):
        state = machine_for(RAFT, order.config, order.asked)()
        assert state.is_enabled([row.action for row in RAFT.rules].index(TimeOut))
        with pytest.raises(InvariantViolation):
            state.time_out(action=TimeOut(member=1))
            state.teardown()
    assert not hasattr(state, "time_in")
