"""A machine whose controller creates and updates a workload."""

import pytest
from hypothesis import settings
from hypothesis.stateful import invariant, rule

from tests.checks.small_inputs import as_text, container, obj, workload
from wavetank import ConfigMap, Create, add_controller, controller, decode_object, evolve
from wavetank.stateful import KubeMachine
from wavetank.stateful.passes.statistics import pop_totals

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("registries")]


def add_creator(kind):
    def reconcile(view, key):
        source = view.get(ConfigMap, key)
        if source is None or source.metadata.name != "shop":
            return None
        probed = container(readinessProbe={"tcpSocket": {"port": 80}})
        wanted = decode_object(workload(probed, kind=kind, name="shop", replicas=2))
        note = {"note": source.data["note"]}
        if (existing := view.get(kind, key)) is None:
            yield Create(wanted)
        elif existing.metadata.annotations.get("note") != note["note"]:
            metadata = evolve(
                existing.metadata,
                annotations=existing.metadata.annotations.set("note", note["note"]),
            )
            yield view.update(evolve(existing, metadata=metadata))
        return None

    watched = type(decode_object(workload(kind=kind)))
    add_controller(controller("creator", ConfigMap, reconcile, owns=(watched,)))


@pytest.fixture
def manifest(tmp_path):
    (tmp_path / "app.yaml").write_text(as_text([obj("ConfigMap", "shop", data={"note": "a"})]))
    return tmp_path / "app.yaml"


@pytest.mark.parametrize("kind", ["StatefulSet", "Deployment"])
def test_the_search_for_placements_leaves_out_a_created_workload(manifest, kind):
    add_creator(kind)

    class Annotate(KubeMachine):
        manifests = manifest
        start_converged = True
        faults = {}
        user_operations = []
        hunt_steps = 0

        @rule()
        def annotate(self):
            self.kubectl.patch("configmap/shop", {"data": {"note": "b"}})

        @invariant()
        def both_serve(self):
            assert len(self.state.serving_pods("shop", kind=kind)) == 2

    Annotate.TestCase.settings = settings(max_examples=2, stateful_step_count=2)
    Annotate.TestCase().runTest()
    assert pop_totals()


def test_a_controllers_annotation_raises_a_deployments_generation(tank_simulation, manifest):
    add_creator("Deployment")
    cluster = tank_simulation(manifest)
    generations = []
    for note in "bc":
        cluster.kubectl.patch("configmap/shop", {"data": {"note": note}})
        cluster.run_for(5)
        generations.append(cluster.state.get("Deployment", "shop").metadata.generation)
    assert generations[1] == generations[0] + 1
