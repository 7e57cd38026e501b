"""Node pools that grow late or not at all, and spot nodes that are reclaimed."""

import pytest
from hypothesis.stateful import invariant

from tests.stateful.apps import (
    BUDGET,
    cause_of,
    counterexample,
    deployment,
    fix_of,
    node,
    run_test,
    with_resources,
)
from tests.stateful.clients.test_node_operations import AGENT, node_names
from wavetank import NodePool, read_trace, save_trace
from wavetank.core.errors import BadInput
from wavetank.stateful import FullMachine, KubeMachine, requests_succeed

ZONE = "topology.kubernetes.io/zone"
WEB = with_resources(deployment(), "requests: {cpu: 900m}")
SERVICE = """
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80}]}
"""
KARPENTER, GKE = "karpenter.sh/capacity-type: spot", 'cloud.google.com/gke-spot: "true"'
ON_DEMAND = node("n3", "karpenter.sh/capacity-type: on-demand")

pytestmark = pytest.mark.usefixtures("in_tmp_path")


def pool(most, key="*"):
    return {key: NodePool(max_nodes=most, boot_seconds=100)}


def serving(cluster):
    return len(cluster.state.serving_pods("web"))


@pytest.mark.costly
@pytest.mark.parametrize(
    "machine", [KubeMachine, pytest.param(FullMachine, marks=pytest.mark.slow)]
)
def test_a_pool_adds_the_nodes_that_the_pending_pods_need_after_its_delay(
    simulate_documents, machine
):
    cluster = simulate_documents(WEB, node("n1"), node_pools=pool(9), machine=machine)
    cluster.kubectl.scale("web", 5)
    cluster.run_for(99)
    assert (node_names(cluster), serving(cluster)) == (["n1"], 2)
    cluster.run_for(11)
    assert serving(cluster) == 5
    cluster.run_for(200)
    assert node_names(cluster) == ["n1", "n1-added", "n1-added-2"]


@pytest.mark.slow
def test_a_pool_stops_at_its_maximum(simulate_documents):
    cluster = simulate_documents(WEB, node("n1"), node_pools=pool(2))
    cluster.kubectl.scale("web", 5)
    cluster.run_for(300)
    assert (len(node_names(cluster)), serving(cluster)) == (2, 4)


@pytest.mark.costly
def test_no_node_is_added_for_a_pod_that_would_not_fit_beside_its_daemons(simulate_documents):
    agent = with_resources(AGENT, "requests: {cpu: 500m}")
    large = with_resources(deployment(replicas=0), "requests: {cpu: 1600m}")
    cluster = simulate_documents(large, agent, node("n1"), node_pools=pool(3))
    cluster.kubectl.scale("web", 1)
    cluster.run_for(200)
    assert node_names(cluster) == ["n1"]


@pytest.mark.slow
def test_only_a_declared_pool_that_suits_the_pod_grows(simulate_documents):
    web = WEB + "      nodeSelector: {pool: b}\n"
    nodes = node("n1", "pool: a"), node("n2", "pool: b"), node("n3", "pool: c")
    cluster = simulate_documents(web, *nodes, node_pools=pool(3, "pool=a") | pool(3, "pool=b"))
    cluster.kubectl.scale("web", 3)
    cluster.run_for(110)
    assert node_names(cluster) == ["n1", "n2", "n2-added", "n3"]


@pytest.mark.slow
def test_a_pool_without_capacity_grows_once_it_is_healed(simulate_documents):
    cluster = simulate_documents(WEB, node("n1"), node_pools=pool(2))
    assert cluster.inject("out_of_capacity", "*")
    cluster.kubectl.scale("web", 3)
    cluster.run_for(300)
    assert serving(cluster) == 2
    assert cluster.heal("out_of_capacity")
    cluster.run_for(110)
    assert serving(cluster) == 3


@pytest.mark.slow
def test_no_node_boots_in_a_lost_zone(simulate_documents):
    nodes = node("n1", f"{ZONE}: a"), node("n2", f"{ZONE}: b")
    cluster = simulate_documents(WEB, *nodes, node_pools=pool(4))
    assert cluster.inject("lose_zone", "a")
    cluster.kubectl.scale("web", 4)
    cluster.run_for(500)
    assert node_names(cluster) == ["n1", "n2", "n2-added"]


@pytest.mark.parametrize(
    ("pools", "message"),
    [
        ({"*": 5}, "expected a NodePool"),
        (pool(3, "pool=wbe"), "has no node to copy.*pool=web"),
        (pool(0), "starts with 1 node; raise max_nodes"),
    ],
)
def test_a_wrong_declaration_is_an_error(simulate_documents, pools, message):
    with pytest.raises(BadInput, match=message):
        simulate_documents(WEB, node("n1", "pool: web"), node_pools=pools)


@pytest.mark.slow
@pytest.mark.parametrize(("label", "notice", "kept"), [(KARPENTER, 120, 2), (GKE, 30, 0)])
def test_spot_nodes_go_after_their_notice_whatever_the_budget(
    simulate_documents, label, notice, kept
):
    web = WEB + f"      nodeSelector: {{{label}}}\n"
    cluster = simulate_documents(web, BUDGET, node("n1", label), node("n2", label), ON_DEMAND)
    assert cluster.inject("reclaim_spot_nodes")
    cluster.run_for(notice - 1)
    assert (node_names(cluster), serving(cluster)) == (["n1", "n2", "n3"], kept)
    cluster.run_for(1)
    assert (node_names(cluster), serving(cluster)) == (["n3"], 0)
    assert not cluster.inject("reclaim_spot_nodes")


def slow_to_stop(name, sleep, pod=""):
    """A Deployment of one pod on a spot node, with a preStop sleep."""
    return f"""
apiVersion: apps/v1
kind: Deployment
metadata: {{name: {name}}}
spec:
  selector: {{matchLabels: {{app: {name}}}}}
  template:
    metadata: {{labels: {{app: {name}}}}}
    spec:
      nodeSelector: {{{GKE}}}
      containers:
      - name: main
        image: {name}:1
        lifecycle: {{preStop: {{sleep: {{seconds: {sleep}}}}}}}
      {pod}
"""


def seconds_until_failed(cluster, pod):
    """Run until the kubelet has failed the pod, and return the time since the start of the call."""
    began = cluster.state.clock
    assert cluster.run_until(lambda state: stored(state, pod).status.phase == "Failed", within=29)
    return cluster.state.clock - began


def stored(state, pod):
    return state.get("Pod", pod.metadata.name)


@pytest.mark.slow
@pytest.mark.parametrize("durations", [{}, {"startup": 1, "shutdown": 0}])
def test_a_shutdown_cuts_the_hook_and_replaces_the_pod_only_afterwards(
    simulate_documents, durations
):
    cluster = simulate_documents(slow_to_stop("web", 25), node("n1", GKE), durations=durations)
    (pod,) = cluster.state.pods_of("web")
    assert cluster.inject("reclaim_spot_nodes")
    cluster.run_for(14)
    assert len(cluster.state.objects("Pod")) == 1 and serving(cluster) == 1
    assert stored(cluster.state, pod).metadata.deletion_timestamp is None
    assert 1 <= seconds_until_failed(cluster, pod) <= 3
    cluster.run_for(1)
    assert stored(cluster.state, pod).status.reason == "Terminated"
    assert len(cluster.state.objects("Pod")) == 2


@pytest.mark.slow
def test_critical_pods_stop_after_the_others(simulate_documents):
    dns = slow_to_stop("dns", 4, "priorityClassName: system-cluster-critical")
    cluster = simulate_documents(slow_to_stop("web", 6), dns, AGENT, node("n1", GKE))
    (web,), (critical,) = cluster.state.pods_of("web"), cluster.state.pods_of("dns")
    assert cluster.inject("reclaim_spot_nodes")
    assert seconds_until_failed(cluster, web) == 6
    assert seconds_until_failed(cluster, critical) in (4, 5)
    assert not cluster.state.serving_pods("agent")


@pytest.mark.costly
@pytest.mark.filterwarnings("ignore:.*nothing reads the cluster")
@pytest.mark.parametrize("durations", [{}, {"startup": 1, "shutdown": 3}])
def test_a_shutdown_keeps_the_invariants_of_the_kubelet(app, durations):
    dns = slow_to_stop("dns", 4, "priorityClassName: system-cluster-critical")
    option = durations

    class Reclaim(app(slow_to_stop("web", 25), dns, AGENT, node("n1", GKE))):
        faults = {"reclaim_spot_nodes": 1}
        durations = option
        only_invariants = ["guarantees", "reference"]

    assert "give a pod 15 s to stop" in run_test(Reclaim)


@pytest.mark.slow
def test_a_pool_replaces_its_reclaimed_nodes(simulate_documents):
    cluster = simulate_documents(WEB, node("n1", GKE), node_pools=pool(1))
    assert cluster.inject("reclaim_spot_nodes")
    cluster.run_for(140)
    assert (node_names(cluster), serving(cluster)) == (["n1-added"], 2)


@pytest.fixture
def reclaim(app):
    def machine(*documents):
        class Reclaim(app(*documents)):
            faults = {"reclaim_spot_nodes": 1}
            vary = ("placement",)
            fix_seconds = 0

            @invariant()
            def web_serves(self):
                assert self.state.serving_pods("web")

        return Reclaim

    return machine


@pytest.mark.costly
def test_the_search_puts_replicas_on_different_spot_nodes(reclaim):
    nodes = node("n1"), node("n2"), node("n3", GKE), node("n4", GKE)
    trace = counterexample(reclaim(deployment(spread=True), *nodes))
    assert "all 2 replicas were on spot nodes (n3, n4)" in cause_of(trace)


@pytest.mark.costly
def test_a_budget_saves_replicas_that_can_move_during_a_drain(reclaim):
    budget = BUDGET.replace("minAvailable: 2", "minAvailable: 1")
    nodes = node("n1", KARPENTER), node("n2", KARPENTER), ON_DEMAND
    assert "get 120 s of notice, and are drained" in run_test(reclaim(WEB, budget, *nodes))


@pytest.mark.costly
@pytest.mark.parametrize(
    ("most", "limits", "cause"),
    [
        (
            2,
            {"out_of_capacity": 1},
            'node pool "pool=web" cannot add a node: it is out of capacity',
        ),
        (1, {}, 'node pool "pool=web" is at its maximum of 1 node'),
    ],
)
def test_the_cause_says_why_no_node_comes(app, tmp_path, most, limits, cause):
    web = WEB + "      nodeSelector: {pool: web}\n"

    class Drained(app(web, SERVICE, node("n1", "pool: web"), node("n2"))):
        node_pools = pool(most, "pool=web")
        faults = limits
        user_operations = ["drain"]
        max_user_operations = 1
        vary = ()
        fix_seconds = 0
        is_back = requests_succeed("web", within=150)

    trace = counterexample(Drained, examples=10)
    assert cause in cause_of(trace)
    assert read_trace(save_trace(trace, tmp_path)).config == trace.config


@pytest.mark.costly
@pytest.mark.parametrize(
    ("spot", "other", "pod", "fix"),
    [
        (KARPENTER, "karpenter.sh/capacity-type: on-demand", "", "a spread over capacity types"),
        (GKE, "", f"      nodeSelector: {{{GKE}}}\n", "a node affinity that avoids spot nodes"),
    ],
    ids=["both types labelled", "pinned to spot nodes"],
)
def test_the_fix_keeps_a_replica_off_spot_nodes(reclaim, spot, other, pod, fix):
    nodes = node("n1", spot), node("n2", spot), node("n3", other), node("n4", other)
    assert fix_of(reclaim(WEB + pod, *nodes))[0] == f"Deployment web: {fix}"


@pytest.mark.costly
def test_headroom_is_the_fix_for_a_pod_that_cannot_wait_for_a_node(app):
    web = with_resources(deployment(replicas=1), "requests: {cpu: 1500m}")

    class Drained(app(web, SERVICE, node("n1"))):
        node_pools = pool(3)
        user_operations = ["drain"]
        max_user_operations = max_disturbances = 1
        vary = ()
        is_back = requests_succeed("web", within=50)

    assert fix_of(Drained)[0] == "Deployment web: headroom of 1 placeholder pod"
