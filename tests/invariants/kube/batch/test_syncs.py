"""Faults planted in the Job, CronJob and TTL controllers, and races that they must survive."""

import pytest

from tests.invariants.kube.controllers.planted_faults import edit
from wavetank.core.defects.source_edit import apply_edits
from wavetank.core.extensions import lookup_invariant
from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.model.assembled.kube import KUBE
from wavetank.search.generation.clusters import build_cluster
from wavetank.search.scenarios.player import ScenarioPlayer

RUNNING = "hold finish_container; settle"
FAILS = f"{RUNNING}; container_crashes; settle"
SUSPENDED = f"{RUNNING}; patch_object suspend=true; settle"

JOB = {"subject": "job", "work.backoffLimit": 3}
PER_INDEX = {"subject": "indexed_job", "work.limitPerIndex": 2}
CRON = {"subject": "cron_job_history"}


def play(name, recipe, script):
    cluster = build_cluster(recipe)
    run = Run(KUBE, cluster.config, Checker.of(KUBE, [lookup_invariant(KUBE, name)]))
    player = ScenarioPlayer(run, cluster)
    for command in script.split("; "):
        player.play(command)
    return run


FAULTS = {
    "job_removes_pod_finalizer_once_recorded": (
        (PER_INDEX, FAILS),
        (
            "job.controller",
            "_can_remove_finalizer",
            " and pod not in pod_tally.replaced.values()",
            "",
        ),
    ),
    "job_counters_match_uncounted_terminated_pods": (
        (JOB, FAILS),
        (
            "job.controller",
            "_flush_uncounted_pods",
            "status.failed + len(uncounted.failed)",
            "len(failed)",
        ),
    ),
    "job_respects_parallelism_and_completions": (
        (JOB | {"work.parallelism": 2}, "settle"),
        ("job.pods", "desired_active_pods", "job.spec.completions - of.succeeded", "parallelism"),
    ),
    "job_deletes_exactly_surplus_pods": (
        (JOB, SUSPENDED),
        ("job.pods", "delete_surplus_pods", ", first=first", ""),
    ),
    "job_pod_metadata_matches_template": (
        (PER_INDEX, f"{FAILS}; wait 1"),
        ("job.pods", "new_pod", "counted += 1", "pass"),
    ),
    "job_ends_exactly_when_policy_requires": (
        (JOB | {"work.backoffLimit": 1}, FAILS),
        ("job.conditions", "past_backoff_limit", "of.failed >", "of.failed >="),
    ),
    "job_finishes_once_all_pods_terminated": (
        (JOB | {"work.deadline": 20}, f"{RUNNING}; wait 2"),
        ("job.controller", "_track_finished_pods", " and not managed.terminating", ""),
    ),
    "job_suspension_updates_condition_and_start_time": (
        (JOB, f"{SUSPENDED}; wait 1; patch_object suspend=false; settle"),
        ("job.controller", "_with_pod_counts", "suspended), start_time=now)", "suspended))"),
    ),
    "job_replaces_failed_pods_with_backoff": (
        (JOB, f"{FAILS}; wait 1; container_crashes; settle; wait 1"),
        ("job.memory", "update_backoff_record", "known.failures + len(failures)", "1"),
    ),
    "job_creates_missing_pods_after_backoff": (
        (JOB, FAILS),
        ("job.controller", "_scale_job_pods", "wait=wait)", "wait=2 * wait)"),
    ),
    "job_deleted_when_ttl_expires": (
        ({"subject": "finished_job"}, "settle"),
        ("job.ttl_after_finished", "remaining_ttl_seconds", "ttl - now", "ttl - now + 5"),
    ),
    "cronjob_creates_due_job_and_requeues": (
        (CRON, "settle"),
        ("cron_job.controller", "reconcile", "next_time - now", "next_time - now + 5"),
    ),
    "cronjob_sync_updates_status": (
        (CRON, "wait 1; delete_matching; settle"),
        (
            "cron_job.controller",
            "_sync_active_jobs",
            "continue\n            if not live.ok:",
            "pass\n            elif not live.ok:",
        ),
    ),
    "cronjob_prunes_jobs_to_history_limits": (
        (CRON | {"tick.completes": True, "tick.successes": 0}, "wait 1"),
        (
            "cron_job.controller",
            "jobs_over_history_limit",
            "len(group) - limit",
            "len(group) - limit - 1",
        ),
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", FAULTS)
def test_a_planted_fault_is_detected(name):
    scenario, fault = FAULTS[name]
    assert not play(name, *scenario).findings
    with apply_edits([edit(*fault)]):
        assert [each.invariant.name for each in play(name, *scenario).findings] == [name]


def test_a_pod_event_during_a_sync_does_not_cause_a_second_pod():
    script = (
        f"{RUNNING}; hold batch-garbage-collector; hold job-controller/Pod; delete_object Job; "
        "apply Job; at job-controller:Create:Pod; send; at job-controller:Update:Pod; delay; "
        "release job-controller/Pod; settle; release; settle"
    )
    run = play("job_respects_parallelism_and_completions", JOB | {"plane.staleReads": True}, script)
    assert not run.findings
    assert len(run.state.objects("Pod")) == 1


def test_pods_are_released_when_an_externally_managed_job_takes_the_name():
    recipe = {"subject": "job_adoption", "edit1": "work.managedBy=example.com/queue"}
    script = f"{RUNNING}; hold job-controller; delete_object Job; settle; edit 1; release; settle"
    assert not play("job_sync_skips_unmanaged_jobs_and_foreign_pods", recipe, script).state.objects(
        "Pod"
    )


def test_a_job_cannot_drop_the_indexes_of_its_success_policy():
    recipe = {"subject": "indexed_job", "work.successPolicy": "some"}
    run = play(
        "job_ends_exactly_when_policy_requires",
        recipe,
        f"{RUNNING}; patch_object completions=1; settle",
    )
    (job,) = run.state.objects("Job")
    assert (job.spec.completions, job.status.conditions) == (2, ())
