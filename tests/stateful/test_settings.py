"""A machine under the plain settings that a user of Hypothesis writes."""

from datetime import timedelta

import pytest
from hypothesis import HealthCheck, settings
from hypothesis._settings import local_settings
from hypothesis.stateful import invariant, run_state_machine_as_test

from wavetank.stateful import RaftMachine
from wavetank.stateful.passes.statistics import pop_totals

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("no_shipped_traces")]

SMALL = {"max_examples": 1, "stateful_step_count": 1, "database": None}


def as_attribute(machine, options):
    machine.TestCase.settings = settings(**options)
    machine.TestCase().runTest()


def as_decorator(machine, options):
    settings(**options)(machine).TestCase().runTest()


def as_argument(machine, options):
    run_state_machine_as_test(machine, settings=settings(**options))


def as_profile(machine, options):
    with local_settings(settings(**options)):
        machine.TestCase().runTest()


def settings_in_runs(give, **options):
    seen = []

    class Idle(RaftMachine):
        hunt_steps = 0

        @invariant()
        def note_settings(self):
            seen.append(settings.default)

    with local_settings(settings.get_profile("default")):
        give(Idle, SMALL | options)
    pop_totals()
    return seen[-1]


@pytest.mark.parametrize("give", [as_attribute, as_decorator, as_argument, as_profile])
def test_plain_settings_bring_back_no_deadline_or_health_check(give):
    active = settings_in_runs(give, suppress_health_check=[HealthCheck.too_slow])
    assert active.max_examples == 1
    assert active.deadline is None
    assert set(active.suppress_health_check) == set(HealthCheck)


@pytest.mark.parametrize("give", [as_attribute, as_decorator, as_argument])
def test_a_chosen_deadline_applies(give):
    assert settings_in_runs(give, deadline=600_000).deadline == timedelta(minutes=10)


def test_a_chosen_deadline_applies_although_it_equals_the_default(monkeypatch):
    started = []
    monkeypatch.setattr(
        "wavetank.stateful.unittest_case.run_machine_test", lambda *e: started.append(e)
    )

    class Idle(RaftMachine):
        pass

    as_attribute(Idle, {"deadline": 200})
    assert started[0][1].deadline == timedelta(milliseconds=200)


def test_a_profile_named_default_sets_the_number_of_runs():
    stock, active = settings.get_profile("default"), settings.default
    settings.register_profile("default", stock, max_examples=500)
    try:
        with local_settings(settings.get_profile("default")):

            class Idle(RaftMachine):
                pass

            assert Idle.TestCase.settings.max_examples == 500
    finally:
        settings.register_profile("default", stock)
    assert settings.default == active
