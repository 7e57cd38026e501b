"""Correct behaviour of real components, which the model's components lack, raises no alarm."""

import pytest

from tests.support.real_programs import control_plane
from wavetank.scenarios.seed_corpus import Scenario
from wavetank.worlds import model_named

pytest.importorskip("h11", reason="pip install h11")

from wavetank.real.invariants import real_checker
from wavetank.real.releases import find_release
from wavetank.real.trials import Trial, play

CASES = {
    "a patch stores the default labels of a Job": (
        {"subject": "cron_job_history", "tick.completes": True},
        "settle; wait 1; delete_with CronJob Orphan",
        ("cronjob-controller", "batch-garbage-collector"),
    ),
    "a dependent with an owner of an unknown kind blocks a foreground deletion": (
        {"subject": "owner_graph", "b.owners": "Au"},
        "settle; delete_matching 1 default/a",
        ("config-garbage-collector",),
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize(("recipe", "script", "components"), CASES.values(), ids=CASES)
def test_no_alarm(recipe, script, components):
    trial = Trial(Scenario(recipe, tuple(script.split("; "))), components)
    run = play(trial, real_checker(model_named("kube")), find_release(control_plane()))
    assert not run.findings
    assert set(run.requests_by_component()) == set(components)
