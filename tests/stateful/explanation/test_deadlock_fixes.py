"""Fixes for rollouts, drains and schedules that never go on. Each printed diff is applied."""

from pathlib import Path

import pytest
import yaml
from hypothesis.stateful import rule

from tests.report.explanation.scenarios import PROBE, budget, node, resource, template, workload
from tests.stateful.explanation.test_fixes import applied_fix, fix_of
from wavetank import Behaviour
from wavetank.stateful import KubeMachine

pytestmark = pytest.mark.usefixtures("whole_search")


@pytest.fixture(autouse=True)
def in_project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def machine(scenario, *objects, **options):
    Path("app.yaml").write_text(yaml.safe_dump_all([node("n1"), node("n2"), *objects]))

    class App(KubeMachine):
        manifests, start_converged = str(Path("app.yaml").resolve()), True
        faults, user_operations, vary = {}, [], ()
        fix_seconds, max_disturbances = 3600, 1
        check_model = False

    return type("App", (App,), {"scenario": rule()(scenario), **options})


def release(self):
    self.kubectl.set_image("web", "web:v2")
    self.run_for(90)
    assert {pod.spec.containers[0].image for pod in self.state.pods_of("web")} == {"web:v2"}


APART = {"labelSelector": {"matchLabels": {"app": "web"}}, "topologyKey": "kubernetes.io/hostname"}
AFFINITY = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [APART]}}
QUOTA = resource("v1", "ResourceQuota", "small", spec={"hard": {"pods": "2"}})
CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
STORAGE = (
    resource("storage.k8s.io/v1", "StorageClass", "disk", provisioner="ebs.csi.aws.com"),
    resource("v1", "PersistentVolumeClaim", "data", spec=CLAIM | {"storageClassName": "disk"}),
)
VOLUMES = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
MOUNTS = {"volumeMounts": [{"name": "data", "mountPath": "/data"}]}
ONE_AT_A_TIME = "maxUnavailable: 1 and maxSurge: 0"


@pytest.mark.costly
@pytest.mark.parametrize(
    ("objects", "expected"),
    [
        ((workload("web", 2), QUOTA), ONE_AT_A_TIME),
        ((workload("web", 2, pod={"affinity": AFFINITY}),), ONE_AT_A_TIME),
        ((workload("web", 1, MOUNTS, pod={"volumes": VOLUMES}), *STORAGE), "strategy Recreate"),
    ],
    ids=["quota", "anti-affinity", "volume"],
)
def test_a_surge_pod_that_cannot_start(objects, expected):
    assert applied_fix(machine(release, *objects))[0] == f"Deployment web: {expected}"


@pytest.mark.costly
def test_an_unready_pod_that_blocks_a_drain():
    def drain(self):
        self.kubectl.set_behaviour("web:v1", answers_in=5)
        self.run_for(40)
        self.kubectl.drain("n1")
        self.run_for(60)
        assert not self.state.pods_on_node("n1")

    objects = workload("web", 2, {"readinessProbe": PROBE}), budget("web", maxUnavailable=1)
    tested = machine(drain, *objects, behaviours={"web:v1": Behaviour()})
    assert "unhealthyPodEvictionPolicy: AlwaysAllow" in applied_fix(tested)[0]


def schedule_goes_on(self):
    self.run_for(1260)
    assert len(self.state.objects("Job")) > 1


def cron_job():
    pod = template("sync", restartPolicy="Never")
    spec = {"schedule": "*/10 * * * *", "concurrencyPolicy": "Forbid"}
    spec["jobTemplate"] = {"spec": {"template": pod}}
    return resource("batch/v1", "CronJob", "sync", spec=spec)


@pytest.mark.costly
def test_a_job_that_hangs(monkeypatch):
    # Each timeline simulates 21 minutes.
    monkeypatch.setattr("wavetank.stateful.searches.budget.STEPS_PER_RULE", 8_000)
    tested = machine(
        schedule_goes_on, cron_job(), behaviours={"sync:v1": Behaviour(ends_after=86_400)}
    )
    assert applied_fix(tested)[0] == "CronJob sync: activeDeadlineSeconds: 600"


@pytest.mark.costly
def test_no_fix_kills_a_job_that_is_merely_slow():
    behaviours = {"sync:v1": Behaviour(ends_after=2000)}
    lines = fix_of(machine(schedule_goes_on, cron_job(), behaviours=behaviours))
    assert lines[0].startswith("none found") and "Replace" not in "".join(lines)
