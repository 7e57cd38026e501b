"""z3 decides whether one pod fits, and so judges the scheduler without the built-in invariants."""

import pytest
from hypothesis import given, seed, settings

from tests.test_scheduler import Scheduler
from wavetank import pod_fits, strategies
from wavetank.core.defects.source_edit import SourceEdit, apply_edits
from wavetank.core.errors import BadInput
from wavetank.model.assembled.kube import KUBE
from wavetank.model.scheduler import queueing_hints
from wavetank.search.generation.competing_pods import PLACEMENT_RULES
from wavetank.search.generation.draft import ClusterDraft, build_manifest, manifest_to_object
from wavetank.search.generation.nodes import numbered_nodes
from wavetank.search.generation.placement import with_placement_rule
from wavetank.stateful.runner import run_machine_test

pytestmark = pytest.mark.slow


def pod(name, rule, node=None, **fields):
    spec = {"containers": [{"name": "web", "image": "web:1"}], "nodeName": node, **fields}
    spec = with_placement_rule(spec, PLACEMENT_RULES[rule]) if rule else spec
    manifest = build_manifest("Pod", name, metadata={"labels": {"app": "web"}}, spec=spec)
    return {"apiVersion": "v1", **manifest}


def cluster(*pods):
    return KUBE.start(ClusterDraft(nodes=numbered_nodes("ab"), objects=list(pods)).to_config())


@pytest.mark.parametrize("rule", ["memory", "port", "away host", "spread zone"])
@pytest.mark.parametrize(("node", "fits"), [(None, True), ("n1", False), ("n2", True)])
def test_a_bound_pod_must_fit_on_its_own_node(rule, node, fits):
    state = cluster(pod("first", rule, "n1"), pod("pending", rule), pod("asked", rule, node))
    assert pod_fits(state, state.get("Pod", "asked")) is fits


def test_a_pod_is_judged_without_those_that_were_bound_later():
    state = cluster(pod("first", "spread zone", "n1"), pod("later", "memory", "n1"))
    first = state.get("Pod", "first")
    assert not pod_fits(state, first)
    assert pod_fits(state, first, without=[state.get("Pod", "later")])


@pytest.mark.costly
def test_two_pods_that_one_deletion_lets_bind_are_no_false_alarm(tank_simulation):
    """The first is spread over zones, and the second then adds to its skew."""
    nodes = numbered_nodes("ab")
    nodes[0]["status"]["allocatable"]["pods"] = "1"
    config = ClusterDraft(nodes=nodes, faults={}).to_config()
    machine = tank_simulation(machine=type("Fixed", (Scheduler,), {"config": config}))
    for name in ("web-1", "web-2", "web-3"):
        machine.create(pod(name, ""))
    outsider = pod("db", "spread 3 domains")
    outsider["metadata"]["labels"] = {"app": "db"}
    machine.create(outsider)
    machine.create(pod("web-4", "spread zone"))
    assert machine.pending() == {"db", "web-4"}
    machine.delete("web-3")
    assert not machine.pending()


def test_a_pod_whose_last_peer_leaves_may_wait_for_the_periodic_retry(tank_simulation):
    config = ClusterDraft(nodes=numbered_nodes("ab")).to_config()
    machine = tank_simulation(machine=type("Fixed", (Scheduler,), {"config": config}))
    machine.create(pod("peer", "", nodeSelector={"kubernetes.io/hostname": "n1"}))
    machine.create(pod("web", "near host", nodeSelector={"kubernetes.io/hostname": "n2"}))
    assert machine.pending() == {"web"}
    start = machine.state.clock
    machine.delete("peer")
    assert not machine.pending() and machine.state.clock > start + 280


def test_a_pod_that_still_has_a_peer_may_not_wait(tank_simulation, monkeypatch):
    monkeypatch.setattr(queueing_hints, "_has_matching_pod_changed", lambda *_: False)
    config = ClusterDraft(nodes=numbered_nodes("ab")).to_config()
    machine = tank_simulation(machine=type("Fixed", (Scheduler,), {"config": config}))
    blocker = pod("blocker", "away host", "n1")
    blocker["metadata"]["labels"] = {"app": "db"}
    for each in (pod("peer", "", "n1"), blocker, pod("web", "near host")):
        machine.create(each)
    with pytest.raises(AssertionError, match="web fits, but stays Pending"):
        machine.delete("blocker")


def test_a_pod_does_not_fit_on_full_nodes():
    state = cluster(pod("a", "memory", "n1"), pod("b", "memory", "n2"))
    assert not pod_fits(state, manifest_to_object(pod("c", "memory")))


@pytest.mark.parametrize(
    "asked",
    [
        pod("a", "near in team"),
        pod("a", "port", volumes=[{"name": "v", "persistentVolumeClaim": {"claimName": "c"}}]),
    ],
)
def test_a_rule_that_is_not_evaluated_gets_no_answer(asked):
    with pytest.raises(BadInput, match="use place"):
        pod_fits(cluster(), manifest_to_object(asked))


@pytest.mark.costly
@settings(max_examples=200, derandomize=True)
@given(strategies.pending_pods())
def test_the_api_server_accepts_each_drawn_pod(drawn):
    name = drawn["metadata"]["name"]
    manifest = build_manifest("Pod", name, metadata=drawn["metadata"], spec=drawn["spec"])
    assert cluster(manifest).get("Pod", name).status.phase == "Pending"


@pytest.mark.costly
def test_ignored_taints_shrink_to_one_pod():
    module = "wavetank.model.scheduler.filters"
    mistake = SourceEdit(module, "filter_taint_toleration", "info.node.spec.taints", "()")
    machine = seed(1)(
        type("Seeded", (Scheduler,), {"clusters": strategies.empty_clusters("taints")})
    )
    with apply_edits([mistake]), pytest.raises(AssertionError, match="does not fit") as caught:
        run_machine_test(machine, settings(machine.TestCase.settings, database=None))
    assert [each.rule for each in caught.value.wavetank_trace.machine.calls] == ["create"]
