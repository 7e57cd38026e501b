"""Each kind of cause: its words, its place among the others, and its line in the manifest."""

from pathlib import Path

import pytest
import yaml

from tests.report.explanation.scenarios import (
    PROBE,
    budget,
    explain,
    line_of,
    node,
    requests,
    resource,
    service,
    serving,
    start,
    template,
    workload,
)
from wavetank import Behaviour, FrozenMap
from wavetank.report.explanation.causes import CauseKind
from wavetank.report.explanation.history import History
from wavetank.report.explanation.workloads import explain_workload

MI = 1 << 20
COLD = {"start_converged": False}
LIMIT = {"resources": {"limits": {"memory": "128Mi"}}}


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def explain_outage(cluster, below=1, within=400):
    assert cluster.run_until(lambda state: len(serving(state)) < below, within=within)
    found = explain(cluster, serving)
    assert len(found.lines()) <= 5
    return found


def kinds(found):
    return [each.kind for each in found.causes]


@pytest.mark.slow
def test_oom_kill_points_at_the_limit(tank_simulation):
    leak = {"web:v1": Behaviour(memory=64 * MI, leaks=MI)}
    cluster = start(tank_simulation, workload("web", 2, LIMIT), behaviours=leak)
    found = explain_outage(cluster)
    headline, line = found.lines()
    assert headline == "no pod of Deployment web (2 replicas) serves"
    assert "was OOMKilled at its limit of 128Mi: it grows from 64Mi by 1Mi a second" in line
    assert "(app.yaml:" in line and "likewise web-" in line
    assert found.causes[0].workload == "Deployment default/web"
    assert found.causes[0].field == "spec.template.spec.containers[0].resources.limits.memory"
    assert line_of(found.causes[0]) == "memory: 128Mi"
    without_history = explain_workload(History.of_state(cluster.state), "Deployment default/web")
    assert {each.kind for each in without_history} == {CauseKind.OOM_KILLED}


@pytest.mark.slow
@pytest.mark.parametrize("from_file", [False, True])
def test_location_is_that_of_the_version_with_the_value(tank_simulation, from_file):
    needs = {"web:v1": Behaviour(memory=64 * MI)}
    cluster = start(tank_simulation, workload("web", 1, LIMIT), behaviours=needs)
    smaller = workload("web", 1, {"resources": {"limits": {"memory": "32Mi"}}})
    Path("new.yaml").write_text(yaml.safe_dump(smaller))
    cluster.kubectl.apply("new.yaml" if from_file else smaller)
    found = explain_outage(cluster)
    cause = found.causes[0]
    assert "OOMKilled at its limit of 32Mi: it needs 64Mi" in cause.text
    assert (cause.location and line_of(cause)) == ("memory: 32Mi" if from_file else None)
    assert found.lines()[-1].startswith("triggered by: a user applies Deployment default/web")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("container", "behaviour", "kind", "text"),
    [
        ({}, Behaviour(ends_after=5, exit_code=3), CauseKind.EXITED, "exited with code 3"),
        (
            {"livenessProbe": PROBE},
            Behaviour(opens_after=60),
            CauseKind.LIVENESS_PROBE,
            "needs 60 s to listen, too long for initialDelaySeconds 0, periodSeconds 10, "
            "failureThreshold 3",
        ),
        (
            {"livenessProbe": PROBE},
            Behaviour(answers_in=2),
            CauseKind.LIVENESS_PROBE,
            "it answers in 2 s, but timeoutSeconds is 1",
        ),
        (
            {"startupProbe": PROBE | {"failureThreshold": 2}},
            Behaviour(opens_after=60),
            CauseKind.STARTUP_PROBE,
            "killed by its startup probe: it needs 60 s",
        ),
        (
            {"readinessProbe": PROBE},
            Behaviour(ports=(9000,)),
            CauseKind.READINESS_PROBE,
            "it listens on 9000, not on the probe's port",
        ),
        ({}, Behaviour(hangs_after=5), CauseKind.HUNG, "has no liveness probe to restart it"),
        ({}, Behaviour(opens_after=500), CauseKind.NO_READINESS_PROBE, "Ready before it listens"),
        ({"readinessProbe": PROBE}, Behaviour(opens_after=500), CauseKind.STARTING, "needs 500 s"),
    ],
)
def test_container_that_does_not_serve(tank_simulation, container, behaviour, kind, text):
    web = workload("web", 1, container)
    cluster = start(tank_simulation, web, behaviours={"web:v1": behaviour}, options=COLD)
    cluster.run_for(50)
    cause = explain_outage(cluster).causes[0]
    assert cause.kind is kind and text in cause.text


@pytest.mark.slow
def test_rollout_without_a_readiness_probe(tank_simulation):
    slow = {"web:v2": Behaviour(opens_after=30)}
    cluster = start(tank_simulation, workload("web", 2), behaviours=slow)
    cluster.kubectl.set_image("web", "web:v2")
    found = explain_outage(cluster)
    assert kinds(found)[0] is CauseKind.NO_READINESS_PROBE
    assert (
        found.lines()[-1] == "triggered by: a user rolls out image web:v2 to Deployment default/web"
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("strategy", "kind", "line"),
    [
        ({"type": "Recreate"}, CauseKind.RECREATE, "type: Recreate"),
        (
            {"rollingUpdate": {"maxUnavailable": "100%"}},
            CauseKind.MAX_UNAVAILABLE,
            "maxUnavailable: 100%",
        ),
    ],
)
def test_rollout_strategy(tank_simulation, strategy, kind, line):
    web = workload("web", 2, {"readinessProbe": PROBE}, strategy=strategy)
    cluster = start(tank_simulation, web, behaviours={"web:v2": Behaviour(opens_after=30)})
    cluster.kubectl.set_image("web", "web:v2")
    cause = explain_outage(cluster).causes[0]
    assert (cause.kind, line_of(cause)) == (kind, line)


@pytest.mark.slow
def test_crashed_node_had_all_replicas(tank_simulation):
    cluster = start(tank_simulation, node("n1"), workload("web", 2))
    cluster.kubectl.add_node()
    cluster.run_for(30)
    cluster.inject("crash_node", "n1")
    found = explain_outage(cluster)
    assert kinds(found) == [CauseKind.NODE_DOWN, CauseKind.NODE_DOWN, CauseKind.COLOCATED]
    assert found.lines()[2].startswith("all 2 replicas were on node n1: no topologySpread")


@pytest.mark.slow
def test_lost_zone_had_all_replicas(tank_simulation):
    zone = {"topology.kubernetes.io/zone": "a"}
    cluster = start(tank_simulation, node("n1", **zone), node("n2", **zone), workload("web", 2))
    cluster.inject("lose_zone", "a")
    assert explain_outage(cluster).lines()[3].startswith("all 2 replicas were in zone a")


@pytest.mark.slow
def test_drain_timeout_shuts_the_node_down(tank_simulation):
    cluster = start(tank_simulation, node("n1"), workload("web", 1), budget("a", minAvailable=1))
    cluster.kubectl.replace_node("n1", drain_timeout=30, wait=False)
    lines = explain_outage(cluster).lines()
    assert lines[1].endswith("ran on node n1, which was shut down")
    assert lines[-1].startswith("triggered by: a user replaces node n1 (drain timeout 30 s")


@pytest.mark.slow
def test_failed_job(tank_simulation):
    pod = template("report", restartPolicy="Never")
    job = resource("batch/v1", "Job", "report", spec={"backoffLimit": 0, "template": pod})
    fails = {"report:v1": Behaviour(ends_after=50, exit_code=2)}
    cluster = start(tank_simulation, job, behaviours=fails)
    cluster.run_for(100)
    failed, exited = explain(cluster, lambda state: state.get("Job", "report")).causes
    assert "exited with code 2" in exited.text and line_of(failed) == "backoffLimit: 0"


@pytest.mark.slow
def test_partitioned_node_explains_ready_pods(tank_simulation):
    cluster = start(tank_simulation, node("n1"), workload("web", 1))
    cluster.inject("cut_node", "n1")
    cluster.run_for(90)
    assert explain(cluster, serving) is None
    found = explain(cluster, lambda state: state.ready_pods("web"))
    assert kinds(found) == [CauseKind.NODE_UNREACHABLE, CauseKind.SINGLE_REPLICA]
    assert "partitioned" in found.lines()[-1]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("budgets", "kind"),
    [((), CauseKind.NO_BUDGET), ((budget("web", maxUnavailable=2),), CauseKind.WEAK_BUDGET)],
)
def test_drain_that_no_budget_stops(tank_simulation, budgets, kind):
    cluster = start(tank_simulation, node("n1"), workload("web", 2), *budgets)
    cluster.kubectl.drain("n1")
    found = explain_outage(cluster)
    assert "was evicted by the drain of n1" in found.lines()[1]
    assert kind in kinds(found)
    assert "stale" not in "".join(found.lines())


@pytest.mark.slow
def test_eviction_that_beats_the_update_of_its_budget(tank_simulation):
    cluster = start(tank_simulation, node("n1"), workload("web", 3), budget("web", minAvailable=2))
    first, second, _ = (each.metadata.name for each in cluster.state.ready_pods("web"))
    assert cluster.inject("crash_process", "disruption-controller")
    assert cluster.kubectl.delete(f"pod/{first}")
    assert cluster.kubectl.evict(second)
    assert (
        "PodDisruptionBudget web allowed that because its status was stale: "
        "minAvailable=2 keeps 2 of 3 pods Ready, but only 1 remained"
    ) in "".join(explain_outage(cluster, below=2).lines())


@pytest.mark.slow
@pytest.mark.parametrize(
    ("budgets", "text"),
    [
        ((budget("a", minAvailable=1),), "PodDisruptionBudget a refuses the eviction of web-"),
        ((budget("a", maxUnavailable=1), budget("b", maxUnavailable=1)), "both select it"),
    ],
)
def test_refused_eviction(tank_simulation, budgets, text):
    cluster = start(tank_simulation, node("n1"), workload("web", 1), *budgets)
    cluster.kubectl.drain("n1")
    cluster.run_for(20)
    headline, line, _ = explain(cluster, lambda state: state.pods_on_node("n1")).lines()
    assert headline == "node n1 still has 1 pod" and text in line


@pytest.mark.slow
def test_preemption_names_both_priorities(tank_simulation):
    high = resource("scheduling.k8s.io/v1", "PriorityClass", "high", value=100, globalDefault=True)
    low = resource("scheduling.k8s.io/v1", "PriorityClass", "low", value=1)
    web = workload("web", 1, requests(cpu="1500m"), pod={"priorityClassName": "low"})
    cluster = start(tank_simulation, node("n1"), high, low, web)
    cluster.kubectl.apply(workload("tenant", 1, requests(cpu="1")))
    cause = explain_outage(cluster).causes[0]
    assert cause.text.endswith(
        "was preempted by a pod of Deployment tenant, whose priority 100 (class high, the "
        "globalDefault) is above its 1 (class low)"
    )
    assert line_of(cause) == "priorityClassName: low"
    assert "applies Deployment default/tenant" in cause.trigger.sentence()


@pytest.mark.slow
def test_node_pressure_names_the_largest_user(tank_simulation):
    behaviours = {"web:v1": Behaviour(memory=200 * MI), "hog:v1": Behaviour(leaks=10 * MI)}
    hog = workload("hog", 1, requests(memory="900Mi"))
    cluster = start(tank_simulation, node("n1"), workload("web", 1), hog, behaviours=behaviours)
    evicted, largest = explain_outage(cluster).causes[:2]
    assert "low on resource: memory; it used 200Mi and requested none" in evicted.text
    assert largest.about == "Deployment default/hog" and largest.text.endswith("has no limit")


@pytest.mark.slow
def test_overlapping_jobs_take_the_capacity(tank_simulation):
    job = {"spec": {"template": template("sweep", requests(cpu="500m"), restartPolicy="Never")}}
    cron = resource(
        "batch/v1", "CronJob", "sweep", spec={"schedule": "* * * * *", "jobTemplate": job}
    )
    web, slow = workload("web", 1, requests(cpu="1")), {"sweep:v1": Behaviour(ends_after=999)}
    cluster = start(tank_simulation, node("n1"), web, cron, behaviours=slow)
    cluster.run_for(130)
    cluster.kubectl.set_image("web", "web:v2")
    cluster.run_for(5)
    web_pods = explain(cluster, lambda state: state.pods_of("web"))
    assert "is Pending: 0/1 nodes are available: 1 Insufficient cpu" in web_pods.lines()[1]
    jobs = explain(cluster, lambda state: state.objects("Job"))
    assert "2 of its Jobs are active at once" in jobs.lines()[1]


@pytest.mark.slow
def test_volume_in_the_zone_of_a_drained_node(tank_simulation):
    zone = "topology.kubernetes.io/zone"
    disks = resource("storage.k8s.io/v1", "StorageClass", "disk", provisioner="ebs.csi.aws.com")
    disks["volumeBindingMode"] = "WaitForFirstConsumer"
    claim = {
        "storageClassName": "disk",
        "accessModes": ["ReadWriteOnce"],
        **requests(storage="1Gi"),
    }
    claims = [{"metadata": {"name": "data"}, "spec": claim}]
    web = workload("web", 1, kind="StatefulSet", serviceName="web", volumeClaimTemplates=claims)
    cluster = start(
        tank_simulation, node("n1", **{zone: "a"}), node("n2", **{zone: "b"}), disks, web
    )
    host = serving(cluster.state)[0].spec.node_name
    cluster.kubectl.drain(host)
    cluster.run_for(60)
    lines = explain_outage(cluster).lines()
    assert "web-0 is Pending: 0/2 nodes are available" in lines[1]
    assert lines[2].startswith("the volume of claim data-web-0 needs a node with")
    assert lines[2].endswith(f"only {host} (cordoned)")


@pytest.mark.slow
def test_quota_rejects_the_replacement(tank_simulation):
    quota = resource("v1", "ResourceQuota", "small", spec={"hard": {"pods": "1"}})
    cluster = start(tank_simulation, workload("web", 1), quota)
    cluster.kubectl.scale("web", 2)
    cluster.run_for(10)
    cause = explain_outage(cluster, below=2).causes[0]
    assert "exceeded quota: small" in cause.text and cause.about == "ResourceQuota default/small"


@pytest.mark.slow
def test_webhook_that_guards_its_own_pods(tank_simulation):
    rule = {
        "apiGroups": [""],
        "apiVersions": ["v1"],
        "operations": ["CREATE"],
        "resources": ["pods"],
    }
    hook = {"name": "gate.example.com", "admissionReviewVersions": ["v1"], "sideEffects": "None"}
    hook |= {"failurePolicy": "Fail", "rules": [rule]}
    hook["clientConfig"] = {"service": {"name": "web", "namespace": "default", "port": 80}}
    gate = resource("admissionregistration.k8s.io/v1", "ValidatingWebhookConfiguration", "gate")
    gate["metadata"]["annotations"] = {"webhook.wavetank/gate.example.com": "in-cluster"}
    objects = workload("web", 1), service("web"), gate | {"webhooks": [hook]}
    cluster = start(tank_simulation, *objects, options=COLD)
    cluster.run_for(10)
    cause = explain_outage(cluster).causes[0]
    assert "webhook gate.example.com has failurePolicy Fail, and calling Service web" in cause.text
    assert line_of(cause) == "failurePolicy: Fail"


@pytest.mark.slow
def test_ordered_members_wait_for_their_quorum(tank_simulation):
    web = workload("web", 3, {"readinessProbe": PROBE}, kind="StatefulSet", serviceName="web")
    cluster = start(tank_simulation, web, quorums=FrozenMap({"web:v1": 2}), options=COLD)
    cluster.run_for(10)
    assert kinds(explain_outage(cluster)) == [CauseKind.NO_QUORUM, CauseKind.ORDERED_READY]


@pytest.mark.slow
@pytest.mark.parametrize("corrected", ["web:v1", "web:v3"])
def test_a_stateful_set_keeps_its_unready_pod_after_a_correction(tank_simulation, corrected):
    web = workload("web", 2, {"readinessProbe": PROBE}, kind="StatefulSet", serviceName="web")
    broken = {"web:v2": Behaviour(opens_after=5, ends_after=1, exit_code=1)}
    cluster = start(tank_simulation, web, behaviours=broken)
    cluster.kubectl.set_image("web", "web:v2")
    cluster.run_for(20)
    assert CauseKind.ORDERED_READY not in kinds(explain(cluster, serving))
    cluster.kubectl.set_image("web", corrected)
    cluster.run_for(5)
    found = explain(cluster, serving)
    assert kinds(found) == [CauseKind.EXITED, CauseKind.ORDERED_READY]
    assert found.causes[1].text.startswith("web-1 still runs the superseded image web:v2")
    assert "triggered by: a user rolls out image web:v2" in found.lines()[-1]


@pytest.mark.slow
def test_scale_down_names_who_made_it(tank_simulation):
    cluster = start(tank_simulation, workload("web", 2))
    cluster.kubectl.scale("web", 0)
    lines = explain_outage(cluster).lines()
    assert lines[1] == "a user scaled Deployment web from 2 to 0" and len(lines) == 3


@pytest.mark.slow
def test_stopped_scheduler(tank_simulation):
    cluster = start(tank_simulation, workload("web", 1))
    cluster.inject("crash_process", "scheduler")
    cluster.kubectl.delete(serving(cluster.state)[0])
    cluster.run_for(20)
    assert explain_outage(cluster).lines()[1] == "scheduler is down"


def test_service_whose_selector_matches_nothing(tank_simulation):
    cluster = start(tank_simulation, workload("web", 1), service("web", selector={"app": "wbe"}))
    headline, line = explain(cluster, lambda state: state.ready_endpoints("web")).lines()
    assert headline == "Service web has 0 ready endpoints"
    assert line.startswith("the selector app=wbe of Service web matches no pod (app.yaml:")


@pytest.mark.slow
def test_outage_that_is_over_is_not_blamed(tank_simulation):
    cluster = start(tank_simulation, workload("web", 2))
    cluster.kubectl.delete(serving(cluster.state)[0])
    cluster.run_for(60)
    assert explain(cluster, serving) is None
    host = serving(cluster.state)[0].spec.node_name
    cluster.inject("crash_node", host)
    assert kinds(explain_outage(cluster, below=2)) == [CauseKind.NODE_DOWN]


@pytest.mark.slow
def test_finished_rollout_is_not_blamed(tank_simulation):
    cluster = start(tank_simulation, workload("web", 2))
    cluster.kubectl.set_image("web", "web:v2")
    cluster.run_for(60)
    assert explain(cluster, serving) is None


@pytest.mark.slow
def test_only_what_the_failing_assertion_read_is_explained(tank_simulation):
    cluster = start(tank_simulation, workload("web", 2), workload("api", 1))
    cluster.inject("container_crashes", f"default/{serving(cluster.state)[0].metadata.name}")

    def unrelated(state):
        assert state.serving_pods("web")
        return state.serving_pods("api")

    def collects(state):
        return [name for name in ("web", "api") if len(state.serving_pods(name)) < 2]

    assert explain(cluster, unrelated) is None
    assert kinds(explain(cluster, collects)) == [CauseKind.EXITED]


@pytest.mark.slow
def test_routine_rollout_does_not_explain_a_claim_about_labels(tank_simulation):
    cluster = start(tank_simulation, workload("web", 2))
    cluster.kubectl.set_image("web", "web:v2")
    assert cluster.run_until(lambda state: len(state.pods_of("web")) == 3, within=10)
    assert explain(cluster, lambda state: state.objects("Pod")) is None


@pytest.mark.costly
def test_samples_are_explained_at_their_lowest_point(tank_simulation):
    cluster = start(tank_simulation, workload("web", 1, strategy={"type": "Recreate"}))
    cluster.kubectl.set_image("web", "web:v2")

    def samples(_):
        counts = []
        cluster.run_until(lambda state: counts.append(len(serving(state))), within=60)
        return min(counts)

    found = explain(cluster, samples)
    assert found.headline.startswith("at the lowest point, ")
    assert CauseKind.RECREATE in kinds(found)


def explain_requests(cluster):
    assert cluster.run_until(lambda state: state.failing_requests("web"), within=60)
    return explain(cluster, lambda state: state.failing_requests("web"))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "text"),
    [
        (["sleep 10"], 'its preStop command ["sleep 10"] ends at once'),
        (["sh", "-c", "until idle; do sleep 5; done"], "depends on idle, which cannot be read"),
    ],
)
def test_stale_route_says_why_a_hook_takes_no_time(tank_simulation, command, text):
    web = workload("web", 2, {"lifecycle": {"preStop": {"exec": {"command": command}}}})
    cluster = start(tank_simulation, web, service("web"), endpoint_lag=8)
    cluster.kubectl.set_image("web", "web:v2")
    assert text in explain_requests(cluster).causes[0].text


@pytest.mark.slow
@pytest.mark.parametrize(
    ("sleep", "grace", "text", "line"),
    [
        (0, 30, "it has no preStop hook", "- image: web:v1"),
        (2, 30, "its preStop hook waits only 2 s", "exec:"),
        (20, 2, "cuts its preStop hook short", "terminationGracePeriodSeconds: 2"),
    ],
)
def test_stale_route(tank_simulation, sleep, grace, text, line):
    hook = {"lifecycle": {"preStop": {"exec": {"command": ["sleep", str(sleep)]}}}} if sleep else {}
    web = workload("web", 2, hook, pod={"terminationGracePeriodSeconds": grace})
    cluster = start(tank_simulation, web, service("web"), endpoint_lag=8)
    cluster.kubectl.set_image("web", "web:v2")
    found = explain_requests(cluster)
    cause = found.causes[0]
    assert cause.kind is CauseKind.STALE_ROUTE and text in cause.text
    assert cause.text.endswith("endpoint changes take 8 s to arrive") and line_of(cause) == line
    assert "rolls out image web:v2" in found.lines()[-1]


@pytest.mark.slow
def test_hook_of_unknown_duration_is_named_as_an_assumption(tank_simulation):
    hook = {"lifecycle": {"preStop": {"exec": {"command": ["/bin/drain-connections"]}}}}
    cluster = start(tank_simulation, workload("web", 2, hook), service("web"), endpoint_lag=8)
    cluster.kubectl.set_image("web", "web:v2")
    assert "it is assumed to take no time" in explain_requests(cluster).causes[0].text


def test_request_to_a_crashed_node_blames_no_hook(tank_simulation):
    cluster = start(tank_simulation, workload("web", 2), service("web"), endpoint_lag=0)
    cluster.inject("crash_node", serving(cluster.state)[0].spec.node_name)
    found = explain_requests(cluster)
    assert kinds(found)[0] is CauseKind.NODE_DOWN and "preStop" not in "".join(found.lines())


def test_request_to_the_wrong_port(tank_simulation):
    listens = {"web:v1": Behaviour(ports=(8080,))}
    objects = workload("web", 1), service("web", target=9000)
    cluster = start(tank_simulation, *objects, behaviours=listens, endpoint_lag=0)
    assert explain_requests(cluster).causes[0].about == "Service default/web"
