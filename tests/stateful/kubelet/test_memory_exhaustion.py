"""A pod without a memory limit that fits exhausts its node, and its neighbours suffer."""

import pytest
from hypothesis.stateful import invariant

from tests.stateful.apps import (
    brief_counterexample,
    cause_of,
    counterexample,
    deployment,
    fix_of,
    node,
    run_test,
    with_resources,
)
from wavetank import Behaviour
from wavetank.search.assumptions.placement import worst_placements
from wavetank.stateful.options.setup import load_machine_setup

pytestmark = [
    pytest.mark.filterwarnings("error::wavetank.stateful.WeakPassWarning"),
    pytest.mark.usefixtures("in_tmp_path"),
]

PROXY = with_resources(deployment("proxy", 1), "limits: {memory: 512Mi}")
GUARANTEED = "limits: {cpu: 100m, memory: 512Mi}"
RESERVING = node("n1", capacity="5Gi")
NODE_CRITICAL = "\n      priorityClassName: system-node-critical"


def build(resources="", pod=""):
    return with_resources(deployment("build", 1, pod=pod), resources)


@pytest.fixture
def neighbours(app):
    def machine(*documents, **options):
        class Neighbours(app(*documents)):
            faults = {"exhaust_memory": 1}
            vary = ("placement",)
            fix_seconds = 0

            @invariant()
            def proxy_serves(self):
                assert self.state.serving_pods("proxy")

        return type("Neighbours", (Neighbours,), options)

    return machine


def exhaust(cluster, name="build"):
    return cluster.inject(
        "exhaust_memory", f"default/{cluster.state.pods_of(name)[0].metadata.name}"
    )


def restarted(cluster):
    cluster.run_for(1)
    statuses = (e for pod in cluster.state.objects("Pod") for e in pod.status.container_statuses)
    return {each.name for each in statuses if each.restart_count}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("resources", "pod", "is_possible"),
    [
        ("", "", True),
        ("requests: {memory: 1Gi}, limits: {memory: 3584Mi}", "", False),
        ("requests: {memory: 1Gi}, limits: {memory: 3585Mi}", "", True),
        ("", "\n      resources: {limits: {memory: 1Gi}}", False),
    ],
)
def test_only_a_limit_that_fits_beside_the_neighbours_prevents_it(
    simulate_documents, resources, pod, is_possible
):
    cluster = simulate_documents(PROXY, build(resources, pod), node("n1"))
    assert exhaust(cluster) is is_possible
    assert bool(cluster.state.serving_pods("proxy")) is not is_possible


def test_an_unused_result_does_not_warn_if_the_limit_fits(simulate_documents):
    cluster = simulate_documents(PROXY, node("n1"))
    cluster.inject("exhaust_memory")
    assert cluster.state.serving_pods("proxy")


@pytest.mark.slow
@pytest.mark.parametrize("capacity", ["4Gi", "4196Mi"])
def test_a_node_that_reserves_nothing_hangs_until_it_is_healed(simulate_documents, capacity):
    proxy = with_resources(deployment("proxy", 1), GUARANTEED)
    cluster = simulate_documents(proxy, build(), node("n1", capacity=capacity))
    assert exhaust(cluster)
    cluster.run_for(60)
    assert cluster.state.get("Node", "n1").status.ready == "Unknown"
    assert cluster.heal("exhaust_memory")
    assert cluster.run_until(lambda state: state.serving_pods("proxy"), within=60)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("proxy", "uses", "culprit", "killed"),
    [
        (GUARANTEED, "500Mi", build(), {"build"}),
        ("", "1Gi", build(), {"build"}),
        # The proxy exceeds its request by 1Gi, and the build cannot exceed its own by that much.
        ("", "1Gi", build("requests: {memory: 3Gi}"), {"build", "proxy"}),
        ("requests: {memory: 1Gi}", "1Gi", build("requests: {memory: 3Gi}"), {"build"}),
        ("requests: {memory: 1Gi}", "1Gi", build(pod=NODE_CRITICAL), {"build", "proxy"}),
        (GUARANTEED, "500Mi", build(pod=NODE_CRITICAL), {"build"}),
    ],
    ids=["guaranteed", "smaller", "best effort", "within request", "critical", "both protected"],
)
def test_the_kernel_kills_by_qos_class_and_use(simulate_documents, proxy, uses, culprit, killed):
    documents = with_resources(deployment("proxy", 1), proxy), culprit, RESERVING
    cluster = simulate_documents(*documents, behaviours={"proxy:v1": Behaviour(memory=uses)})
    assert exhaust(cluster)
    assert restarted(cluster) == killed
    assert cluster.state.get("Node", "n1").status.ready == "True"


@pytest.mark.costly
def test_the_search_puts_the_pods_together_and_names_both(neighbours):
    cause = cause_of(counterexample(neighbours(PROXY, build())))
    assert "ran out of memory and hung" in cause
    assert " used up the 4Gi of n1: it has no memory limit; it took down proxy-" in cause


@pytest.mark.costly
def test_a_pass_says_that_the_limits_prevent_the_fault(neighbours):
    summary = run_test(neighbours(PROXY, build("limits: {memory: 1Gi}")), is_verbose=False)
    assert "exhaust_memory cannot happen: in every run, each container had a memory" in summary


@pytest.mark.costly
@pytest.mark.parametrize(
    "documents",
    [
        (deployment("proxy", 2, spread=True), build()),
        (with_resources(deployment("proxy", 1), GUARANTEED), build(), RESERVING),
    ],
    ids=["replicas on other nodes", "guaranteed"],
)
def test_a_protected_neighbour_survives(neighbours, documents):
    summary = run_test(neighbours(*documents))
    assert "faults injected: exhaust_memory" in summary
    assert "cannot happen" not in summary


@pytest.mark.slow
def test_the_cause_of_an_oom_kill_names_the_pod_that_grew(neighbours):
    cause = cause_of(counterexample(neighbours(PROXY, build(pod=NODE_CRITICAL), RESERVING)))
    assert "was OOMKilled when node n1 ran out of memory; its QoS class is Burst" in cause
    assert " used up the 4Gi of n1" in cause


@pytest.mark.costly
@pytest.mark.parametrize("is_reduced", [False, True])
def test_a_pod_that_packing_keeps_apart_is_brought_onto_the_node(neighbours, is_reduced):
    size = "requests: {cpu: 900m}, limits: {memory: 256Mi}"
    names = ("cache", "db", "mail", "proxy")
    others = [with_resources(deployment(name, 1), size) for name in names]
    documents = build("requests: {cpu: 900m}"), *others, node("n1"), node("n2"), node("n3")
    trace = brief_counterexample(neighbours(*documents, reduce=is_reduced), examples=10)
    assert "it took down proxy-" in cause_of(trace)


@pytest.mark.costly
@pytest.mark.parametrize(
    ("limits", "fix"),
    [
        ("", "a memory limit of 1024Mi"),
        ("memory: 8Gi", "a memory limit of 1024Mi"),
        ("memory: 3800Mi", "a memory request that equals its limit"),
    ],
    ids=["no limit", "a limit that fits no node", "a limit that fits an empty node"],
)
def test_the_fix_limits_the_pod_that_grows(neighbours, limits, fix):
    culprit = build(f"requests: {{memory: 1Gi}}, limits: {{{limits}}}")
    nodes = node("n1"), node("n2"), node("n3")
    assert fix_of(neighbours(PROXY, culprit, *nodes))[0] == f"Deployment build: {fix}"


@pytest.mark.slow
def test_a_placement_of_a_slice_is_planned_anew_for_the_whole_cluster(app, monkeypatch):
    monkeypatch.setattr("wavetank.search.assumptions.exposed_placements.MAX_NEIGHBOUR_PLANS", 0)
    size = "requests: {cpu: 900m}, limits: {memory: 256Mi}"
    others = [with_resources(deployment(name, 1), size) for name in ("cache", "db", "proxy")]
    machine = app(build("requests: {cpu: 900m}"), *others, node("n1"), node("n2"))
    start = load_machine_setup(type("App", (machine,), {"faults": {"exhaust_memory": 1}})).start
    worst = worst_placements(start.model, start.config)
    assert "not every pod was put beside each that may exhaust it" in worst.gaps
    state = start.model.start(worst.named("Deployment proxy beside Deployment build").config)
    assert len({state.pods_of(name)[0].spec.node_name for name in ("build", "proxy")}) == 1
