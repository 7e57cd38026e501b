"""Guarantees accept changes that break no documented promise, and reference checks notice them."""

from itertools import islice

import pytest

from tests.invariants.harmless_changes import CHANGES, play_scenarios
from wavetank.core.defects.bank import put_back
from wavetank.core.defects.source_edit import SourceEdit, apply_edits, compile_edited_functions
from wavetank.invariants.invariant import Level

RUNS = 12


def violated_invariants(subjects, level=Level.GUARANTEE):
    outcomes = list(islice(play_scenarios(subjects, level), RUNS))
    assert len(outcomes) == RUNS
    return {found.invariant.name for each in outcomes for found in each.run.findings}


def test_every_change_quotes_the_model_and_has_subjects():
    for change in CHANGES.values():
        assert compile_edited_functions(change.defect.edits) and change.subjects


@pytest.mark.costly
@pytest.mark.parametrize(
    "name", ["create-a-pod-before-its-claims", "record-success-in-a-second-write", "slower-pod-gc"]
)
def test_a_harmless_change_violates_only_reference_checks(name):
    change = CHANGES[name]
    with put_back(change.defect):
        assert not violated_invariants(change.subjects)
        assert violated_invariants(change.subjects, Level.REFERENCE)


@pytest.mark.costly
@pytest.mark.parametrize(
    ("edit", "subject", "guarantee"),
    [
        (
            (
                "stateful_set.claims",
                "create_missing_claims",
                "build_pod_claims(owner, ordinal)",
                "()",
            ),
            "stateful_set_claims",
            "statefulset_eventually_creates_claims",
        ),
        (
            ("cron_job.controller", "_sync_active_jobs", ", last_successful_time=last", ""),
            "cron_job_history",
            "cronjob_last_successful_time_converges",
        ),
    ],
)
def test_a_write_that_may_come_later_must_still_come(edit, subject, guarantee):
    module, *change = edit
    with apply_edits([SourceEdit(f"wavetank.model.controllers.{module}", *change)]):
        assert guarantee in violated_invariants((subject,))
