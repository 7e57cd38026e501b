"""``kubectl.apply``, ``patch``, ``delete``, ``rollout_restart`` and ``set_load``."""

import pytest
from hypothesis.stateful import invariant, rule

from tests.stateful.apps import counterexample, deployment
from wavetank import KubeConfig, load_manifest_model, read_trace, replay, save_trace
from wavetank.core.errors import BadInput
from wavetank.stateful import FullMachine, KubeMachine, RejectedRequestWarning

AUTOSCALER = """
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: web}
spec: {scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web},
       minReplicas: 2, maxReplicas: 6,
       metrics: [{type: Resource, resource: {name: cpu,
                  target: {type: AverageValue, averageValue: 100m}}}]}
"""
SETTINGS = "\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: settings}\ndata: {a: x, b: z}\n"


def web(replicas, image="web:v1"):
    return deployment(replicas=replicas).replace("  replicas: None\n", "").replace("web:v1", image)


def replicas_of(cluster):
    return cluster.state.get("Deployment", "web").spec.replicas


@pytest.mark.slow
@pytest.mark.parametrize(
    "first, second, expected", [(None, None, 4), (None, 1, 1), (1, 1, 1), (2, 2, 2), (2, None, 1)]
)
def test_apply_keeps_replicas_only_if_neither_manifest_has_them(
    tank_simulation, app, first, second, expected
):
    cluster = tank_simulation(machine=app(web(first)))
    cluster.kubectl.scale("web", 4)
    assert cluster.kubectl.apply(web(second, "web:v2"))
    assert replicas_of(cluster) == expected
    cluster.run_for(0)
    assert {pod.spec.containers[0].image for pod in cluster.state.pods_of("web")} == {"web:v2"}


@pytest.mark.costly
@pytest.mark.parametrize(
    "machine", [KubeMachine, pytest.param(FullMachine, marks=pytest.mark.slow)]
)
def test_apply_compares_with_the_last_applied_manifest(tank_simulation, app, machine):
    cluster = tank_simulation(machine=app(web(2), machine=machine))
    assert cluster.kubectl.apply(web(None))
    cluster.run_for(0)
    cluster.kubectl.scale("web", 3)
    cluster.run_for(0)
    assert not cluster.kubectl.apply(web(None))
    assert replicas_of(cluster) == 3


def test_apply_keeps_what_others_have_added(tank_simulation, app):
    cluster = tank_simulation(machine=app(web(1), SETTINGS))
    assert cluster.kubectl.patch("cm/settings", {"data": {"c": "mine"}})
    assert cluster.kubectl.apply(SETTINGS.replace(", b: z", ""))
    assert dict(cluster.state.get("ConfigMap", "settings").data) == {"a": "x", "c": "mine"}


def test_a_custom_resource_needs_only_the_definition_in_the_cluster(tank_simulation, app):
    crd = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: caches.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Cache, plural: caches}
  versions:
  - {name: v1, served: true, storage: true,
     schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
"""
    cache = "\napiVersion: example.com/v1\nkind: Cache\nmetadata: {name: c}\nspec: {a: 1}\n"
    cluster = tank_simulation(machine=app(crd, cache))
    assert cluster.kubectl.patch("cache/c", {"spec": {"b": 2}})
    assert cluster.kubectl.apply(cache.replace("a: 1", "c: 3"))
    assert dict(cluster.state.get("Cache.example.com", "c").spec) == {"b": 2, "c": 3}


def test_apply_restores_a_zero_value(tank_simulation, app):
    cluster = tank_simulation(machine=app(web(1)))
    cluster.kubectl.patch("deploy/web", {"spec": {"paused": True}})
    assert not cluster.kubectl.rollout_restart("web")
    cluster.kubectl.apply(web(1) + "  paused: false\n")
    assert not cluster.state.get("Deployment", "web").spec.paused


def test_apply_knows_the_manifests_of_a_loaded_config(tank_simulation, app):
    cluster = tank_simulation(config=load_manifest_model([app(web(None)).manifests]).config)
    cluster.kubectl.scale("web", 4)
    cluster.kubectl.apply(web(None, "web:v2"))
    assert replicas_of(cluster) == 4


def test_an_explicit_apply_with_wins(tank_simulation, app):
    cluster = tank_simulation(machine=app(web(None)), config=KubeConfig(apply_with="update"))
    cluster.kubectl.scale("web", 4)
    cluster.kubectl.apply(web(None, "web:v2"))
    assert replicas_of(cluster) == 1


@pytest.mark.slow
def test_a_release_keeps_the_replicas_that_the_load_needs(tank_simulation, app):
    cluster = tank_simulation(machine=app(web(None), AUTOSCALER))
    assert cluster.kubectl.set_load("web", cpu="400m")
    assert cluster.run_until(lambda state: len(state.ready_pods("web")) == 4, within=300)
    cluster.kubectl.apply(web(None, "web:v2"))
    assert not cluster.run_until(lambda state: len(state.serving_pods("web")) < 3, within=30)


@pytest.mark.slow
def test_rollout_restart_replaces_every_pod(tank_simulation):
    cluster = tank_simulation()
    before = {pod.metadata.uid for pod in cluster.state.pods_of("web")}
    assert cluster.kubectl.rollout_restart("web")
    cluster.run_for(0)
    after = {pod.metadata.uid for pod in cluster.state.ready_pods("web")}
    assert len(after - before) == 3


def test_objects_are_named_as_in_kubectl(tank_simulation):
    cluster = tank_simulation()
    remove = [{"op": "remove", "path": "/metadata/labels/topology.kubernetes.io~1zone"}]
    assert cluster.kubectl.patch("node/n1", remove, type="json")
    assert len(cluster.state.get("Node", "n1").metadata.labels) == 1
    assert cluster.kubectl.delete("svc/web")
    assert cluster.state.get("Service", "web") is None
    assert not cluster.kubectl.delete("svc/web")
    with pytest.warns(RejectedRequestWarning, match="422") as caught:
        assert not cluster.kubectl.patch("deployment/web", {"spec": {"replicas": -1}})
    assert caught[0].filename == __file__


@pytest.mark.slow
@pytest.mark.parametrize(
    "call, message",
    [
        (lambda k: k.delete("web"), "a name like 'service/web'"),
        (lambda k: k.delete("servce/web"), "did you mean 'Service'"),
        (lambda k: k.delete("svc/wbe"), "does not exist; choose from: default/web"),
        (lambda k: k.patch("svc/web", [], type="merge"), "expected an object"),
        (lambda k: k.set_load("web"), "expected a metric"),
        (lambda k: k.set_load("web", cpu="high"), "cpu='high': expected a quantity"),
    ],
)
def test_bad_arguments_are_explained(tank_simulation, call, message):
    with pytest.raises(BadInput, match=message):
        call(tank_simulation().kubectl)


@pytest.mark.costly
def test_a_trace_with_a_merged_apply_replays(app, tmp_path):
    class Release(app(web(2))):
        @rule()
        def release(self):
            self.kubectl.apply(web(None))

        @invariant()
        def has_two_replicas(self):
            assert replicas_of(self) == 2

    trace = counterexample(Release)
    saved = read_trace(save_trace(trace, tmp_path))
    assert saved.config == trace.config
    assert replay(saved).outcome == "same"
