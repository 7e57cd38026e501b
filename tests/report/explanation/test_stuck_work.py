"""Causes that an earlier or a more visible event can hide: stuck Jobs, restarts and surges."""

import pytest

from tests.report.explanation.scenarios import (
    PROBE,
    explain,
    line_of,
    node,
    requests,
    resource,
    serving,
    start,
    template,
    workload,
)
from wavetank import Behaviour
from wavetank.report.explanation.causes import CauseKind

pytestmark = pytest.mark.slow

NODES = node("n1"), node("n2")


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def cron_job(**job):
    job["template"] = template("sync", restartPolicy="Never")
    spec = {"schedule": "* * * * *", "concurrencyPolicy": "Forbid", "jobTemplate": {"spec": job}}
    return resource("batch/v1", "CronJob", "sync", spec=spec)


def jobs(state):
    return state.objects("Job")


def test_a_stuck_job_is_blamed_and_not_an_earlier_one(tank_simulation):
    behaviours = {"sync:v1": Behaviour(ends_after=20)}
    objects = (*NODES, cron_job(activeDeadlineSeconds=40))
    cluster = start(tank_simulation, *objects, behaviours=behaviours)
    cluster.run_until(lambda state: any(each.status.succeeded for each in jobs(state)), within=120)
    assert explain(cluster, jobs) is None
    cluster.run_until(lambda state: state.ready_pods("sync"), within=120)
    [pod] = cluster.state.ready_pods("sync")
    cluster.inject("crash_node", pod.spec.node_name)
    cluster.run_for(150)
    found = explain(cluster, jobs)
    assert line_of(found.causes[0]) == "concurrencyPolicy: Forbid"
    assert "past its deadline" in found.lines()[1]
    assert found.lines()[2].startswith(f"{pod.metadata.name} ran on node {pod.spec.node_name}")
    assert found.lines()[2].endswith("so it stays Terminating")
    assert "code 0" not in "".join(found.lines())


def test_forbid_is_blamed_only_once_a_run_is_missed(tank_simulation):
    behaviours = {"sync:v1": Behaviour(ends_after=1000)}
    cluster = start(tank_simulation, *NODES, cron_job(), behaviours=behaviours)
    cluster.run_until(lambda state: state.ready_pods("sync"), within=120)
    assert explain(cluster, jobs) is None
    cluster.run_for(70)
    assert "it has no activeDeadlineSeconds" in explain(cluster, jobs).lines()[1]


def never_restarted(state):
    pods = state.pods_of("web")
    return all(each.restart_count == 0 for pod in pods for each in pod.status.container_statuses)


@pytest.mark.parametrize("has_recovered", [False, True])
def test_a_restart_is_blamed_on_the_liveness_probe(tank_simulation, has_recovered):
    probes = {"readinessProbe": PROBE, "livenessProbe": PROBE | {"timeoutSeconds": 3}}
    web = workload("web", 1, probes)
    cluster = start(tank_simulation, *NODES, web, behaviours={"web:v1": Behaviour()})
    cluster.kubectl.set_behaviour("web:v1", answers_in=9)
    cluster.run_until(lambda state: not never_restarted(state), within=120)
    assert CauseKind.LIVENESS_PROBE in {each.kind for each in explain(cluster, serving).causes}
    if has_recovered:
        cluster.kubectl.set_behaviour("web:v1", answers_in=0)
        cluster.run_for(60)
        assert cluster.state.ready_pods("web")
    [cause] = explain(cluster, never_restarted).causes
    assert "killed by its liveness probe: it answers in 9 s, but timeoutSeconds is 3" in cause.text
    assert cause.field.endswith(".livenessProbe") and cause.location


@pytest.mark.parametrize(("cpu", "is_blamed"), [("1500m", True), ("3", False)])
def test_the_strategy_is_blamed_only_if_an_old_pod_would_make_room(tank_simulation, cpu, is_blamed):
    cluster = start(tank_simulation, *NODES, workload("web", 2, requests(cpu="1500m")))
    cluster.kubectl.apply(workload("web", 2, requests(cpu=cpu) | {"image": "web:v2"}))
    cluster.run_for(30)
    kinds = {each.kind for each in explain(cluster, lambda state: state.pods_of("web")).causes}
    assert CauseKind.UNSCHEDULABLE in kinds
    assert (CauseKind.BLOCKED_SURGE in kinds) == is_blamed


@pytest.mark.parametrize("container", [{}, requests(cpu="500m")])
def test_an_autoscaler_explains_a_count_that_it_has_not_changed(tank_simulation, container):
    def count(state):
        return len(state.serving_pods("web"))

    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
    spec = {"scaleTargetRef": target, "minReplicas": 2, "maxReplicas": 5}
    scaler = resource("autoscaling/v2", "HorizontalPodAutoscaler", "web", spec=spec)
    cluster = start(tank_simulation, *NODES, workload("web", 2, container), scaler)
    cluster.run_for(60)
    assert not container or explain(cluster, count) is None  # it has no metrics yet
    cluster.kubectl.set_load("web", cpu="500m")
    cluster.run_for(120)
    found = explain(cluster, count)
    steady = "keeps that count, within its range of 2 to 5: cpu is at 50% of the requests"
    assert (steady if container else "has no cpu request") in found.lines()[1]

    def status(state):
        return state.get("HorizontalPodAutoscaler", "web").status.current_replicas

    assert explain(cluster, status).causes == found.causes
