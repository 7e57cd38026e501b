"""On generated nodes, a pod that is tied to its zone is not tied to its node."""

import pytest

from tests.checks.small_inputs import as_text, node, severity
from tests.checks.zone_inputs import (
    OVER_ZONES,
    REQUIRED,
    SPREAD,
    TIED_TO_A_ZONE,
    application,
    disk,
    with_claim,
)
from tests.support.old_rules import defaults_of_format
from wavetank.manifests.inventory.configuration import build_kube_config
from wavetank.manifests.read import read_manifests_text
from wavetank.stateful import KubeMachine
from wavetank.stateful.options.setup import load_machine_setup

pytestmark = pytest.mark.slow

PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"
OVER_NODES = {**OVER_ZONES, "topologyKey": "kubernetes.io/hostname"}


@pytest.fixture
def path_of(tmp_path):
    def write(objects):
        (path := tmp_path / "app.yaml").write_text(as_text(objects))
        return path

    return write


@pytest.mark.costly
@pytest.mark.parametrize("name", TIED_TO_A_ZONE)
def test_a_drained_pod_finds_another_node_in_its_zone(tank_simulation, path_of, name):
    cluster = tank_simulation(path_of(TIED_TO_A_ZONE[name]))
    pods = cluster.state.ready_pods("web")
    drained = pods[0].spec.node_name
    assert cluster.kubectl.drain(drained)
    cluster.run_for(120)
    nodes = [each.spec.node_name for each in cluster.state.ready_pods("web")]
    assert len(nodes) == len(pods) and drained not in nodes


@pytest.mark.parametrize(
    "objects",
    [
        application(disk()),
        with_claim(disk("Immediate"), storageClassName="disk"),
        application(replicas=2, pod={"topologySpreadConstraints": [SPREAD]}),
        [*TIED_TO_A_ZONE["provisioned volume"], node("a"), node("b"), node("c")],
    ],
    ids=["unused class", "volume of no zone", "a zone to spare", "given nodes"],
)
def test_other_inputs_keep_their_three_nodes(objects):
    config, _ = build_kube_config(read_manifests_text([("app.yaml", as_text(objects))]))
    assert len(config.nodes) == 3


def test_a_trace_of_format_9_keeps_its_three_nodes(path_of):
    class Wiki(KubeMachine):
        manifests = path_of(TIED_TO_A_ZONE["provisioned volume"])

    assert len(load_machine_setup(Wiki).start.config.nodes) == 6
    assert len(load_machine_setup(Wiki, defaults_of_format(9)).start.config.nodes) == 3


@pytest.mark.parametrize(
    ("affinity", "expected"),
    [
        ({}, "wrong"),
        ({REQUIRED: [OVER_ZONES]}, "wrong"),
        ({PREFERRED: [{"weight": 1, "podAffinityTerm": OVER_ZONES}]}, "wrong"),
        ({PREFERRED: [{"weight": 1, "podAffinityTerm": OVER_NODES}]}, "warning"),
        ({REQUIRED: [OVER_NODES]}, None),
    ],
)
def test_only_an_affinity_for_the_same_node_excuses_a_volume(affinity, expected):
    objects = with_claim(
        disk(), storageClassName="disk", pod={"affinity": {"podAffinity": affinity}}
    )
    assert severity("rollout-blocked-by-volume", *objects) == expected
