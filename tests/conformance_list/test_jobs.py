"""Jobs and CronJobs."""

from tests.conformance_list.objects import (
    IMAGE,
    job,
    labels_patch,
    manifest,
    pod_spec,
    with_metadata,
)
from wavetank import Behaviour

JOB = "Job/work"


def start_cron_job(start, **spec):
    """Start a cluster with a CronJob that is due each minute, and whose Jobs take five."""
    cluster = start(durations={"run": 300})
    spec |= {"schedule": "* * * * *", "jobTemplate": {"spec": job()["spec"]}}
    cluster.apply(manifest("CronJob", "tick", "batch/v1", spec=spec))
    return cluster


def start_indexed_job(start, **spec):
    cluster = start(behaviours={IMAGE: Behaviour(ends_after=5)})
    cluster.apply(job(completionMode="Indexed", **{"parallelism": 2, **spec}))
    return cluster


def finish(cluster, failing=()):
    """Run the Job to its end, and return it. The pods of the ``failing`` indexes exit with 1."""
    for _ in range(120):
        cluster.run_for(1)
        for each in cluster.ready_pods():
            index = each["metadata.annotations"]["batch.kubernetes.io/job-completion-index"]
            if int(index) in failing:
                assert cluster.inject("container_crashes", f"default/{each.name}")
        found = cluster.get(JOB)
        if found.is_true("Complete") or found.is_true("Failed"):
            return found
    raise AssertionError(f"the Job has not finished: {found['status']}")


def assert_succeeded_by_policy(finished, indexes):
    assert finished.condition("SuccessCriteriaMet")["reason"] == "SuccessPolicy"
    assert finished.condition("Complete")["reason"] == "SuccessPolicy"
    assert finished["status.completedIndexes"] == indexes
    assert not finished["status.active"]
    assert finished["status.ready"] == 0
    assert finished["status.terminating"] == 0


def test_100_cronjob_suspend(start):
    """A suspended CronJob creates no Job."""
    cluster = start_cron_job(start, suspend=True)
    assert not cluster.run_until(lambda: cluster.list("Job"), within=130)
    assert not cluster.get("CronJob/tick")["status.active"]


def test_102_cronjob_replaceconcurrent(start):
    """With `Replace`, the next Job takes the place of the running one."""
    cluster = start_cron_job(start, concurrencyPolicy="Replace")
    cluster.wait(lambda: cluster.get("CronJob/tick")["status.active"], within=70)
    [first] = cluster.names("Job")
    cluster.run_for(70)
    [second] = cluster.names("Job")
    assert second != first
    assert [each["name"] for each in cluster.get("CronJob/tick")["status.active"]] == [second]


def test_103_cronjob_allowconcurrent(start):
    """With `Allow`, two Jobs run at once."""
    cluster = start_cron_job(start, concurrencyPolicy="Allow")
    cluster.wait(
        lambda: [each["status.active"] for each in cluster.list("Job")] == [1, 1], within=130
    )
    cluster.run_for(1)
    assert len(cluster.get("CronJob/tick")["status.active"]) == 2


def test_125_jobs_orphan_pods_re_adoption(start):
    """A Job adopts its orphaned pod, and releases it when its labels are removed."""
    cluster = start(durations={"run": 600})
    cluster.apply(job(parallelism=2, completions=4))
    chosen = f"Pod/{cluster.wait_for_ready(2)[0].name}"
    cluster.patch(chosen, {"metadata": {"ownerReferences": None}})
    cluster.wait(lambda: cluster.get(chosen).owners == ["work"])
    cluster.patch(chosen, {"metadata": {"labels": None}})
    cluster.wait(lambda: cluster.get(chosen).owners == [])


def test_126_pod_failure_policy_allows_to_ignore_failure(start):
    """Evictions do not count as failures if the policy ignores `DisruptionTarget`."""
    ignore = {"action": "Ignore", "onPodConditions": [{"type": "DisruptionTarget"}]}
    cluster = start_indexed_job(
        start, completions=2, backoffLimit=0, podFailurePolicy={"rules": [ignore]}
    )
    for each in cluster.wait_for_ready(2):
        assert cluster.kubectl.evict(each.name)
    finished = finish(cluster)
    assert finished.is_true("Complete")
    assert finished["status.succeeded"] == 2


def test_131_all_indexes_are_executed_for_an_indexed_job_with_backofflimitperindex(start):
    """Each failing index is retried once, and the others complete."""
    finished = finish(
        start_indexed_job(start, completions=4, backoffLimitPerIndex=1), failing=(1, 3)
    )
    assert finished.is_true("Failed")
    assert finished["status.failedIndexes"] == "1,3"
    assert finished["status.completedIndexes"] == "0,2"
    assert finished["status.failed"] == 4
    assert finished["status.succeeded"] == 2


def test_132_jobs_manage_lifecycle(cluster):
    """A suspended Job is patched, resumed, listed by label and deleted."""
    cluster.apply(job(completions=2, suspend=True))
    cluster.wait(lambda: cluster.get(JOB).is_true("Suspended"))
    cluster.patch(JOB, labels_patch(patched="yes"))
    cluster.apply(with_metadata(job(completions=2, suspend=False), annotations={"updated": "yes"}))
    [listed] = cluster.list("Job", patched="yes")
    assert listed["metadata.annotations.updated"] == "yes"
    cluster.wait(lambda: cluster.get(JOB).is_true("Complete"))
    cluster.delete(JOB)
    cluster.wait(lambda: not cluster.list("Job"))


def test_133_mark_indexes_as_failed_when_the_failindex_action_is_matched_in_podfailurepolicy(start):
    """`FailIndex` fails an index without a retry."""
    rule = {"action": "FailIndex", "onExitCodes": {"operator": "In", "values": [1]}}
    cluster = start_indexed_job(
        start, completions=2, backoffLimitPerIndex=1, podFailurePolicy={"rules": [rule]}
    )
    finished = finish(cluster, failing=(1,))
    assert finished.is_true("Failed")
    assert finished["status.failedIndexes"] == "1"
    assert finished["status.completedIndexes"] == "0"
    assert finished["status.failed"] == 1


def test_135_terminate_job_execution_when_the_maxfailedindexes_is_exceeded(start):
    """A Job stops at the first failed index beyond `maxFailedIndexes`."""
    cluster = start_indexed_job(
        start, completions=4, parallelism=1, backoffLimitPerIndex=0, maxFailedIndexes=0
    )
    finished = finish(cluster, failing=range(4))
    assert finished.condition("Failed")["reason"] == "MaxFailedIndexesExceeded"
    assert finished["status.failedIndexes"] == "0"
    assert finished["status.failed"] == 1


def test_136_job_with_successpolicy_succeeded_when_all_indexes_succeeded(start):
    """A success policy that needs every index gives the reason of the completion."""
    cluster = start_indexed_job(
        start, completions=2, successPolicy={"rules": [{"succeededCount": 2}]}
    )
    assert_succeeded_by_policy(finish(cluster), "0,1")


def test_137_job_with_successpolicy_succeededcount_rule(start):
    """`succeededCount` completes a Job that has unfinished indexes."""
    cluster = start_indexed_job(
        start, completions=5, successPolicy={"rules": [{"succeededCount": 1}]}
    )
    assert_succeeded_by_policy(finish(cluster, failing=(1, 3)), "0")


def test_138_job_with_successpolicy_succeededindexes_rule(start):
    """`succeededIndexes` completes a Job that has unfinished indexes."""
    cluster = start_indexed_job(
        start, completions=5, successPolicy={"rules": [{"succeededIndexes": "0"}]}
    )
    assert_succeeded_by_policy(finish(cluster, failing=(1, 3)), "0")


def test_101_cronjob_forbid_concurrent(start):
    """With Forbid, a CronJob starts no Job while the previous one runs."""
    cluster = start(behaviours={IMAGE: Behaviour(ends_after=600)})
    spec = {
        "schedule": "*/1 * * * ?",
        "concurrencyPolicy": "Forbid",
        "jobTemplate": {"spec": job()["spec"]},
    }
    cluster.apply(manifest("CronJob", "tick", "batch/v1", spec=spec))
    cluster.wait(lambda: cluster.get("CronJob/tick")["status.active"], within=90)
    [first] = cluster.names("Job")
    cluster.run_for(180)
    assert cluster.names("Job") == [first]
    assert [each["name"] for each in cluster.get("CronJob/tick")["status.active"]] == [first]


def test_127_job_pod_failure_policy_fail_job(start):
    """One exit code that matches a FailJob rule fails the Job before its backoff limit."""
    cluster = start(behaviours={IMAGE: Behaviour(ends_after=30)})
    rule = {"action": "FailJob", "onExitCodes": {"operator": "In", "values": [1]}}
    cluster.apply(job(parallelism=2, completions=4, podFailurePolicy={"rules": [rule]}))
    assert cluster.inject("container_crashes", f"default/{cluster.wait_for_ready(2)[0].name}")
    cluster.wait(lambda: cluster.get("Job/work").is_true("Failed"))
    assert cluster.get("Job/work").condition("Failed")["reason"] == "PodFailurePolicy"


def test_129_job_indexed_completion(cluster):
    """Each pod of an Indexed Job has its index in an annotation, a variable and its hostname."""
    cluster.apply(job(parallelism=2, completions=4, completionMode="Indexed"))
    cluster.wait(lambda: cluster.get("Job/work").is_true("Complete"))
    key = "batch.kubernetes.io/job-completion-index"
    pods = {each["metadata.annotations"][key]: each for each in cluster.list("Pod")}
    assert sorted(pods) == ["0", "1", "2", "3"]
    for index, each in pods.items():
        assert each["status.phase"] == "Succeeded"
        assert each["spec.hostname"] == f"work-{index}"
        assert each["spec.containers.0.env.0.name"] == "JOB_COMPLETION_INDEX"


def test_130_job_delete(start):
    """A Job runs as many pods as its parallelism, and they go when it is deleted."""
    cluster = start(behaviours={IMAGE: Behaviour(ends_after=600)})
    cluster.apply(job(parallelism=2, completions=4))
    cluster.wait_for_ready(2)
    cluster.wait_for("Job/work", "status.active", 2)
    cluster.delete("Job/work")
    cluster.wait(lambda: not cluster.list("Pod"))
    assert not cluster.get("Job/work")


def test_134_job_completion_after_local_restarts(start):
    """With OnFailure, containers that fail once restart in their pods, and the Job completes."""
    cluster = start(behaviours={IMAGE: Behaviour(ends_after=10)})
    cluster.apply(job(pods=pod_spec(restartPolicy="OnFailure"), parallelism=2, completions=2))
    for each in cluster.wait_for_ready(2):
        assert cluster.inject("container_crashes", f"default/{each.name}")
    cluster.wait(lambda: cluster.get("Job/work").is_true("Complete"))
    assert cluster.get("Job/work")["status.succeeded"] == 2
    assert [p["status.containerStatuses.0.restartCount"] for p in cluster.list("Pod")] == [1, 1]
