"""A pass warns of a known deadlock or a doubtful volume, and not of a load that works."""

import warnings

import pytest
import yaml
from hypothesis.stateful import rule

from tests.report.explanation.scenarios import resource, service, workload
from tests.stateful.apps import run_test
from wavetank.stateful import WeakPassWarning

pytestmark = pytest.mark.slow

PROBED = {"readinessProbe": {"httpGet": {"path": "/", "port": 8080}}}


@pytest.fixture
def warnings_of(app):
    """``warnings_of(objects, act, **options)``: those of a pass whose only rule is ``act``."""

    def run(objects, act, **options):
        base = app(*(f"\n{yaml.safe_dump(each)}" for each in objects))
        options |= {"act": rule()(act), "vary": (), "max_disturbances": 0}
        with warnings.catch_warnings(record=True, action="always") as caught:
            run_test(type("App", (base,), options), examples=3, stateful_step_count=2)
        return "\n".join(str(e.message) for e in caught if e.category is WeakPassWarning)

    return run


def scale(self):
    self.kubectl.scale("web", 2)
    self.run_for(5)
    assert self.state.pods_of("web")


@pytest.mark.costly
def test_a_cold_start_deadlock_warns_unless_the_test_tries_one(warnings_of):
    def delete_all(self):
        for pod in self.state.objects("Pod"):
            self.kubectl.delete(pod)
        self.run_for(60)
        assert self.state.pods_of("web")

    names = ("web", "auth")
    objects = [*(workload(each, 1, PROBED) for each in names), *map(service, names)]
    cycle = {"web": "auth", "auth": "web"}
    assert "this test tries no cold start" in warnings_of(objects, scale, probe_needs=cycle)
    assert "cold start" not in warnings_of(objects, delete_all, probe_needs=cycle)
    assert "cold start" not in warnings_of(objects, scale, probe_needs={"web": "auth"})


def queue_worker():
    target = {"type": "AverageValue", "averageValue": "10"}
    metric = {"type": "External", "external": {"metric": {"name": "queue"}, "target": target}}
    owner = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
    spec = {"scaleTargetRef": owner, "maxReplicas": 5, "metrics": [metric]}
    scaler = resource("autoscaling/v2", "HorizontalPodAutoscaler", "web", spec=spec)
    return [workload("web", 1), scaler]


@pytest.mark.costly
@pytest.mark.parametrize("way", ["set_load", "annotation"])
def test_an_external_metric_scales_without_a_warning(warnings_of, way):
    def load(self):
        if way == "set_load":
            self.kubectl.set_load("web", queue=30)
        else:
            annotations = {"load.wavetank.dev/queue": "30"}
            self.kubectl.patch("hpa/web", {"metadata": {"annotations": annotations}})
        self.run_for(60)
        assert len(self.state.ready_pods("web")) == 3

    assert "no effect" not in warnings_of(queue_worker(), load)


def test_a_metric_of_pods_leaves_an_external_one_of_its_name_alone(warnings_of):
    web, scaler = queue_worker()
    target = {"type": "AverageValue", "averageValue": "100"}
    of_pods = {"type": "Pods", "pods": {"metric": {"name": "queue"}, "target": target}}
    scaler["spec"]["metrics"].append(of_pods)
    scaler["metadata"]["annotations"] = {"load.wavetank.dev/queue": "10"}

    def load(self):
        self.kubectl.set_load("web", queue=300)
        self.run_for(60)
        assert len(self.state.ready_pods("web")) == 3

    assert "no effect" not in warnings_of([web, scaler], load)


def test_an_annotation_for_another_metric_warns(warnings_of):
    def load(self):
        annotations = {"load.wavetank.dev/qeue": "30"}
        self.kubectl.patch("hpa/web", {"metadata": {"annotations": annotations}})

    assert "has no such external metric" in warnings_of(queue_worker(), load)
