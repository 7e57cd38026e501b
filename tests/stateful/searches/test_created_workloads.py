"""A machine whose controller creates and updates a workload."""

import json

import pytest
from hypothesis import settings
from hypothesis.stateful import invariant, rule

from tests.checks.small_inputs import as_text, container, obj, workload
from wavetank import ConfigMap, Create, add_controller, controller, decode_object, evolve, owner_of
from wavetank.stateful import KubeMachine
from wavetank.stateful.passes.statistics import pop_totals

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("registries")]


def decoded(*containers, **fields):
    data = json.loads(json.dumps(workload(*containers, **fields)))
    data["metadata"]["namespace"] = "default"
    return decode_object(data)


def reconcile(view, key):
    source = view.get(ConfigMap, key)
    if source is None or source.metadata.name != "shop":
        return None
    kind = source.data["kind"]
    note = source.data["note"]
    if (existing := view.get(kind, key)) is None:
        probed = container(readinessProbe={"tcpSocket": {"port": 80}})
        wanted = decoded(probed, kind=kind, name="shop", replicas=2)
        metadata = evolve(wanted.metadata, owner_references=(owner_of(source),))
        yield Create(evolve(wanted, metadata=metadata))
    elif existing.metadata.annotations.get("note") != note:
        annotations = existing.metadata.annotations.set("note", note)
        metadata = evolve(existing.metadata, annotations=annotations)
        yield view.update(evolve(existing, metadata=metadata))
    return None


def add_creator(folder, kind):
    """Register the controller, and return a manifest that makes it create that kind."""
    watched = type(decoded(kind=kind))
    add_controller(controller("creator", ConfigMap, reconcile, owns=(watched,)))
    source = obj("ConfigMap", "shop", data={"kind": kind, "note": "a"})
    (folder / "app.yaml").write_text(as_text([source]))
    return folder / "app.yaml"


@pytest.mark.costly
@pytest.mark.parametrize("kind", ["StatefulSet", "Deployment"])
def test_the_search_for_placements_leaves_out_a_created_workload(tmp_path, kind):
    manifest = add_creator(tmp_path, kind)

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


@pytest.mark.costly
def test_a_controllers_annotation_raises_a_deployments_generation(tank_simulation, tmp_path):
    cluster = tank_simulation(add_creator(tmp_path, "Deployment"))
    generations = []
    for note in "bc":
        cluster.kubectl.patch("configmap/shop", {"data": {"note": note}})
        cluster.run_for(5)
        generations.append(cluster.state.get("Deployment", "shop").metadata.generation)
    assert generations[1] == generations[0] + 1
