"""Each guarantee of the workload controllers catches a bug, and holds on the clean model."""

import pytest
from attrs import evolve

from benchmarks.scripted_bugs import judge_script
from tests.core.defects.upstream import apps_support as apps
from tests.core.defects.upstream import batch_support as batch
from wavetank.core.defects.bank import all_defects, put_back
from wavetank.core.defects.source_edit import SourceEdit
from wavetank.core.extensions import invariants_for
from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Level
from wavetank.model.api.json_mapping import freeze
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.users import RollOut

pytestmark = pytest.mark.slow

SCRIPTED_BUGS = {
    "U6992": "replicaset_deletes_pending_pods_first",
    "U43963": "recreate_deployment_waits_for_old_pods_to_terminate",
    "U44439": "deployment_respects_max_unavailable",
    "U48189": "daemonset_deletes_no_up_to_date_pod",
    "U73401": "daemonset_deletes_unscheduled_pods_of_deleted_nodes",
    "U119317": "daemonset_creates_one_pod_per_eligible_node",
    "U123233": "daemonset_respects_max_unavailable",
    "U84984": "deleted_owner_adopts_no_orphans",
    "U109694": "workload_status_converges",
    "U122499": "statefulset_does_not_own_claims_of_other_controllers",
    "U39204": "cronjob_active_list_drops_finished_and_deleted_jobs",
    "U120649": "cronjob_forbid_policy_prevents_concurrent_jobs",
    "U122025": "cronjob_records_last_successful_time",
    "U119434": "job_backs_off_before_replacing_failed_pod",
}


def guarantee(name):
    (found,) = (each for each in invariants_for(KUBE) if each.name == name)
    assert found.level is Level.GUARANTEE
    return found


def defect(name):
    return next(each for each in all_defects() if each.id == name)


@pytest.mark.costly
@pytest.mark.parametrize(
    "bug",
    [pytest.param(bug, marks=[pytest.mark.slow] * (bug == "U73401")) for bug in SCRIPTED_BUGS],
)
def test_scripted_bug_violates_its_guarantee(bug):
    name = SCRIPTED_BUGS[bug]
    with put_back(defect(bug)):
        verdict, findings = judge_script(bug, [guarantee(name)])
    assert (verdict, [each.invariant.name for each in findings]) == ("violated", [name])
    assert judge_script(bug, [guarantee(name)]) == ("held", ())


def deployment():
    return apps.Cluster(apps.DEPLOYMENTS, apps.deployment(2)), RollOut(apps.WEB, "web:2")


def daemon_set():
    cluster = apps.Cluster(apps.DAEMON_SETS, apps.daemon_set(), nodes=2)
    return cluster, RollOut("DaemonSet default/web", "web:2")


def stateful_set():
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    claim = freeze({"metadata": {"name": "data"}, "spec": spec})
    return (
        apps.Cluster(apps.STATEFUL_SETS, apps.stateful_set(1, volume_claim_templates=(claim,))),
    )


def job(**spec):
    controllers = ("job-controller", "scheduler")
    return lambda: (batch.Run(batch.job(**spec), nodes=1, controllers=controllers),)


MUTANTS = {
    "surge-ignored": (
        "deployment_respects_max_surge",
        deployment,
        (
            "deployment_scaling",
            "new_replica_set_replicas",
            "strategy.most - total",
            "strategy.most",
        ),
    ),
    "all-daemon-pods-replaced-at-once": (
        "daemonset_respects_max_unavailable",
        daemon_set,
        (
            "daemon_set.planning",
            "_plan_update_without_surge",
            "max(0, max_unavailable",
            "max(9, max_unavailable",
        ),
    ),
    "second-daemon-pod": (
        "daemonset_creates_one_pod_per_eligible_node",
        daemon_set,
        ("daemon_set.planning", "plan_pod_placement", "name in pods)", "False)"),
    ),
    "claim-not-mounted": (
        "statefulset_creates_pods_with_their_claims",
        stateful_set,
        ("stateful_set.claims", "build_pod_volumes", "(*claimed, *others)", "(*others,)"),
    ),
    "success-counted-twice": (
        "job_counts_do_not_exceed_finished_pods",
        job(completions=2),
        ("job.controller", "_add_uncounted_pods", "else [uid]", "else [uid, uid + 'x']"),
    ),
    "completes-early": (
        "job_finishes_only_when_its_criteria_are_met",
        job(completions=2, parallelism=1),
        ("job.conditions", "completions_met_condition", "not enough or active", "not of.succeeded"),
    ),
    "backoff-limit-off-by-one": (
        "job_finishes_only_when_its_criteria_are_met",
        job(exit_codes="1", backoffLimit=1),
        ("job.conditions", "past_backoff_limit", "of.failed >", "of.failed >="),
    ),
    "deadline-early": (
        "job_finishes_only_when_its_criteria_are_met",
        job(activeDeadlineSeconds=600),
        ("job.conditions", "seconds_to_active_deadline", "since + deadline", "since"),
    ),
}


def violations(name, scenario):
    """Run three fair rounds before and after the scenario's user operations."""
    cluster, *operations = scenario()
    run = Run(KUBE, cluster.plane.config, Checker.of(KUBE, [guarantee(name)]))
    for actions in ((), operations):
        for action in actions if not run.findings else ():
            run.step(action)
        for _ in range(3):
            if not run.findings:
                run.follow(KUBE.recovery(run.state))
    return [each.invariant.name for each in run.findings]


@pytest.mark.parametrize(("name", "scenario", "edit"), MUTANTS.values(), ids=MUTANTS)
def test_mutant_violates_its_guarantee(name, scenario, edit):
    module, *change = edit
    edits = (SourceEdit(f"wavetank.model.controllers.{module}", *change),)
    with put_back(evolve(defect("U6992"), id="mutant", edits=edits)):
        assert violations(name, scenario) == [name]
    assert violations(name, scenario) == []
