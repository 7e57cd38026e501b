"""A test's cluster has the files and the controllers that its manifests and operations need."""

import sys
from types import ModuleType

import pytest
from attrs import fields_dict
from hypothesis.stateful import invariant, rule

from tests.stateful.apps import counterexample, deployment
from wavetank import KubeConfig, load_manifest_model
from wavetank.core.errors import BadInput
from wavetank.stateful import FullMachine, KubeMachine
from wavetank.stateful.options.setup import load_machine_setup

SPREAD = """
      topologySpreadConstraints:
      - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule,
         nodeTaintsPolicy: Honor, labelSelector: {matchLabels: {app: web}}}"""
VOLUME = "\n      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]"
CLAIM = """
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
"""


@pytest.mark.costly
def test_apply_tries_the_working_directory_and_then_the_test_file(app, tmp_path, monkeypatch):
    tests, elsewhere = tmp_path / "tests", tmp_path / "elsewhere"
    tests.mkdir()
    elsewhere.mkdir()
    module = ModuleType("test_shop")
    module.__file__ = str(tests / "test_shop.py")
    monkeypatch.setitem(sys.modules, "test_shop", module)
    monkeypatch.chdir(elsewhere)
    cluster = type("Shop", (app(deployment()),), {"__module__": "test_shop"})()
    for folder, replicas in ((tmp_path, 3), (tests, 4), (elsewhere, 5)):
        (folder / "v2.yaml").write_text(deployment(replicas=replicas))
        assert cluster.kubectl.apply("v2.yaml")
        assert cluster.state.get("Deployment", "web").spec.replicas == replicas
    with pytest.raises(BadInput, match=r"v3\.yaml"):
        cluster.kubectl.apply("v3.yaml")


def test_a_machine_has_every_field_that_its_manifests_set(app):
    machine = app(deployment(pod=SPREAD))
    machine.start_converged = False
    loaded, config = load_manifest_model([machine.manifests]).config, load_machine_setup(machine)
    default = KubeConfig()
    names = [n for n in fields_dict(KubeConfig) if getattr(loaded, n) != getattr(default, n)]
    names.remove("extra_controllers")
    assert set(loaded.extra_controllers) < set(config.start.config.extra_controllers)
    assert [n for n in names if getattr(loaded, n) != getattr(config.start.config, n)] == []


@pytest.mark.slow
def test_a_spread_that_honours_taints_ignores_a_cordoned_node(tank_simulation, app):
    config = KubeConfig(extra_controllers=("pod-garbage-collector",))
    cluster = tank_simulation(app(deployment(replicas=1, pod=SPREAD)).manifests, config=config)
    assert "pod-garbage-collector" in cluster.state.processes
    used = cluster.state.serving_pods("web")[0].spec.node_name
    for node in set(cluster.state.nodes) - {used}:
        cluster.kubectl.cordon(node)
    cluster.converge()
    cluster.kubectl.scale("web", 2)
    assert cluster.converge()


@pytest.mark.slow
def test_a_trace_saved_without_the_taint_controller_replays(app, monkeypatch):
    def machine():
        class Drained(app(deployment(replicas=1, pod=SPREAD))):
            vary = ()

            @rule()
            def drain(self):
                self.kubectl.drain(self.state.serving_pods("web")[0].spec.node_name)

            @invariant()
            def serves(self):
                assert self.state.serving_pods("web")

        return Drained

    with monkeypatch.context() as patch:
        for module in ("configuration", "default_cluster"):
            name = f"wavetank.manifests.inventory.{module}.spread_honours_taints"
            patch.setattr(name, lambda spec: False)
        patch.setattr("wavetank.stateful.options.cluster_defaults.ALL_PARTS", ())
        trace = counterexample(machine())
    assert trace.config.extra_controllers == ()
    assert machine().replay_trace(trace).outcome == "same"


@pytest.mark.costly
@pytest.mark.parametrize("machine", [KubeMachine, FullMachine])
def test_a_deleted_claim_stays_until_its_pod_has_gone(tank_simulation, app, machine):
    manifests = app(deployment(replicas=1, pod=VOLUME), CLAIM).manifests
    cluster = tank_simulation(manifests, machine=machine)

    def claims():
        assert cluster.converge()
        return getattr(cluster.state, "plane", cluster.state).objects("PersistentVolumeClaim")

    assert cluster.kubectl.delete("pvc/data")
    assert [each.metadata.deletion_timestamp is not None for each in claims()] == [True]
    cluster.kubectl.scale("web", 0)
    assert not claims()


@pytest.mark.costly
def test_a_trace_with_a_protected_claim_replays(app):
    class Deleted(app(deployment(replicas=1, pod=VOLUME), CLAIM)):
        vary = ()

        @rule()
        def delete(self):
            self.kubectl.delete("pvc/data")
            assert not self.state.objects("PersistentVolumeClaim")

    trace = counterexample(Deleted)
    assert "persistentvolumeclaim-protection-controller" in trace.config.extra_controllers
    assert Deleted.replay_trace(trace).outcome == "same"
