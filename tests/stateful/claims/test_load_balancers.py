"""The delay of a cloud load balancer's health checks: verdicts, causes and remedies."""

import pytest

from tests.checks.small_inputs import as_text, node
from tests.stateful.apps import counterexample, run_test
from tests.stateful.traffic_apps import app, write
from wavetank import requests_succeed
from wavetank.core.errors import BadInput
from wavetank.manifests.read import read_manifests_text
from wavetank.model.services.load_balancer import (
    AWS_ANNOTATION_PREFIX,
    longest_health_check_seconds,
)
from wavetank.stateful import KubeMachine

LOCAL = {"type": "LoadBalancer", "externalTrafficPolicy": "Local"}


def balanced(sleep, replicas=2, grace=60, **service):
    documents = app(replicas=replicas, sleep=sleep, **(service or LOCAL))
    documents[0]["spec"]["template"]["spec"]["terminationGracePeriodSeconds"] = grace
    return documents


@pytest.fixture
def start(tank_simulation, tmp_path):
    return lambda documents, **durations: tank_simulation(
        write(tmp_path, documents), durations=durations
    )


def node_of(cluster):
    return cluster.state.pods_of("web")[0].spec.node_name


def seconds_with_failures(cluster, within):
    began, failing = cluster.state.clock, set()
    for _ in range(within):
        cluster.run_for(1)
        if any(each.path == "load balancer" for each in cluster.state.failing_requests("web")):
            failing.add(cluster.state.clock - began)
    return failing


@pytest.mark.slow
@pytest.mark.parametrize(
    ("sleep", "durations", "failing"),
    [
        (5, {"endpoints": 2}, range(5, 8)),
        (9, {"endpoints": 2}, ()),
        (9, {"endpoints": 2, "load_balancer": 10}, range(9, 12)),
        (5, {"load_balancer": 10}, range(5, 10)),
        (5, {"endpoints": 2, "load_balancer": 0}, ()),
        (5, {}, ()),
    ],
)
def test_a_hook_must_outlast_the_lag_and_the_health_checks(start, sleep, durations, failing):
    cluster = start(balanced(sleep), **durations)
    cluster.kubectl.drain(node_of(cluster))
    assert seconds_with_failures(cluster, 13) == set(failing)


@pytest.mark.slow
def test_with_the_cluster_policy_a_node_needs_no_pod(start):
    cluster = start(balanced(5, type="LoadBalancer"), endpoints=2, load_balancer=30)
    cluster.kubectl.drain(node_of(cluster))
    assert not seconds_with_failures(cluster, 10)


@pytest.mark.parametrize(
    ("service", "failing"), [({"type": "LoadBalancer"}, {1, 2}), (LOCAL, set())]
)
@pytest.mark.filterwarnings("ignore:.*had no pods to disturb")
def test_a_crashed_node_gets_requests_until_its_checks_fail(start, service, failing):
    cluster = start(balanced(5, replicas=1, **service), load_balancer=3)
    cluster.inject("crash_node", next(n for n in cluster.state.nodes if n != node_of(cluster)))
    assert not cluster.state.failing_requests("web", allow_partial=True)
    assert seconds_with_failures(cluster, 5) == failing


@pytest.mark.slow
@pytest.mark.parametrize(("checks", "is_cut_off"), [(30, False), ((6, 30), True), (0, True)])
def test_a_terminating_pod_serves_only_until_its_node_is_dropped(start, checks, is_cut_off):
    cluster = start(balanced(40, replicas=1), startup=15, load_balancer=checks)
    cluster.kubectl.drain(node_of(cluster))
    failed = cluster.run_until(lambda state: state.failing_requests("web"), within=45)
    assert bool(failed) is is_cut_off


@pytest.mark.slow
def test_an_outage_ends_when_the_node_is_dropped(start):
    cluster = start(balanced(5), endpoints=2, load_balancer=20)
    began = cluster.state.clock
    cluster.kubectl.drain(node_of(cluster))
    assert cluster.run_until(lambda state: state.failing_requests("web"), within=10)
    assert cluster.run_until(lambda state: not state.failing_requests("web"), within=60)
    assert cluster.state.clock - began == 22


@pytest.mark.slow
@pytest.mark.parametrize(
    ("durations", "message"),
    [
        ({"web": {"load_balancer": 5}}, "web: load_balancer applies to the cluster"),
        ({"load_balancer": 301}, "expected whole seconds up to 300"),
        ({"loadbalancer": 5}, "did you mean 'load_balancer'"),
    ],
)
def test_invalid_duration(start, durations, message):
    with pytest.raises(BadInput, match=message):
        start(balanced(5), **durations)


def on_aws(documents, **settings):
    (service,) = (each for each in documents if each["kind"] == "Service")
    service["metadata"]["annotations"] = {
        AWS_ANNOTATION_PREFIX + name.replace("_", "-"): value for name, value in settings.items()
    }
    return documents


def aws_node():
    found = node("n1")
    found["spec"]["providerID"] = "aws:///us-east-1a/i-0"
    return found


@pytest.mark.parametrize(
    ("documents", "seconds"),
    [
        (balanced(5), 30),
        (on_aws(balanced(5), internal="true"), 60),
        ([*balanced(5), aws_node()], 60),
        (on_aws(balanced(5), type="nlb"), 30),
        (on_aws(balanced(5, type="LoadBalancer"), type="nlb"), 90),
        (on_aws(balanced(5, type="LoadBalancer"), type="external"), 30),
        (on_aws(balanced(5), type="nlb", healthcheck_unhealthy_threshold="5"), 50),
        (on_aws(balanced(5), healthcheck_interval="soon"), 60),
    ],
)
def test_the_longest_delay_follows_the_aws_load_balancer(documents, seconds):
    manifests = read_manifests_text([("input.yaml", as_text(documents))])
    services, nodes = manifests.of_kind("Service"), manifests.of_kind("Node")
    assert longest_health_check_seconds(services, nodes) == seconds


def draining(tmp_path, documents):
    class Drains(KubeMachine):
        manifests = str(write(tmp_path, documents))
        start_converged = True
        faults = {}
        user_operations = ["drain"]
        max_user_operations, max_disturbances, fix_seconds = 1, 1, 3600
        vary = ("durations",)
        durations = {"startup": 0, "shutdown": 0}
        no_request_fails = requests_succeed("web")

    return Drains


@pytest.mark.costly
def test_a_machine_names_the_delay_and_outlasts_it(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    trace = counterexample(draining(tmp_path, balanced(10, grace=30)))
    text = "\n".join(line for each in trace.explanation for line in each.lines)
    print(text)
    assert "stopped while the load balancer still routed to it" in text
    assert "its health checks take 30 s to drop a node" in text
    assert "this timeline passes if the load balancer drops a node in under" in text
    assert "a preStop sleep of 35 s and a grace period of 60 s" in text


@pytest.mark.costly
@pytest.mark.usefixtures("no_margins")
def test_a_classic_aws_load_balancer_outlasts_a_hook_that_suits_the_others(tmp_path):
    machine = draining(tmp_path, on_aws(balanced(35), internal="true"))
    machine.fix_seconds = 0
    lines = (line for each in counterexample(machine).explanation for line in each.lines)
    assert "its health checks take 60 s to drop a node" in "\n".join(lines)


@pytest.mark.costly
def test_a_pass_names_the_range(tmp_path):
    assert "load balancer 0 to 30 s" in run_test(draining(tmp_path, balanced(35)))
