"""Our backend keeps Hypothesis's contract, and goes on from where a test has seldom been."""

import pytest
from hypothesis import HealthCheck, Phase, event, given, settings
from hypothesis import strategies as st
from hypothesis.internal.conjecture.provider_conformance import run_conformance_test

from wavetank.defects.bank import put_back
from wavetank.drivers.backend import CoverageGuidedProvider
from wavetank.drivers.corpus import corpus_key, encode_actions, write_corpus
from wavetank.drivers.machine import machine_for, run_machine
from wavetank.hunts.request import HuntRequest
from wavetank.invariants import InvariantViolation
from wavetank.model.raft.group.rules import Deliver, Sync, TimeOut

PLAIN = settings(
    deadline=None,
    derandomize=True,
    database=None,
    phases=[Phase.generate],
    suppress_health_check=list(HealthCheck),
)


def test_it_conforms() -> None:
    run_conformance_test(
        CoverageGuidedProvider,
        settings=settings(PLAIN, max_examples=5, stateful_step_count=20),
        check_findability=False,
    )


def test_events_lead_through_a_lock_that_chance_does_not_open() -> None:
    @settings(PLAIN, backend="wavetank", max_examples=2000)
    @given(st.data())
    def lock(data: st.DataObject) -> None:
        for place, digit in enumerate("1323121332"):
            if data.draw(st.sampled_from("0123")) != digit:
                return
            event("right up to", place)
        raise PermissionError

    with pytest.raises(PermissionError):
        lock()


def test_a_machine_draws_from_the_corpus_and_an_ordinary_one_does_not(tmp_path) -> None:
    order = HuntRequest.of(defect="R3")
    way = encode_actions(order.layer, [TimeOut(1), Sync(1), Deliver(1, 2), Sync(2), Deliver(2, 1)])
    write_corpus(tmp_path, {corpus_key(order.layer, order.config): {"elected": [way]}})
    machine = machine_for(
        order.layer,
        order.config,
        [i for i in order.asked if i.kind.value == "always"],
        corpus=tmp_path,
    )
    short = settings(PLAIN, max_examples=3, stateful_step_count=2)
    with put_back(order.defect):
        run_machine(machine, short)
        with pytest.raises(InvariantViolation):
            run_machine(machine, settings(short, backend="wavetank"))
