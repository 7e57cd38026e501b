"""What a failure is about if it has no query, and what it is not about although it read it."""

import json
from pathlib import Path

import pytest
import yaml

from tests.docs.output import assert_documented
from tests.report.explanation.scenarios import (
    PROBE,
    budget,
    explain,
    line_of,
    node,
    requests,
    resource,
    service,
    serving,
    start,
    workload,
)
from tests.support.apart import run_in_fork, run_pytest_in_fork
from wavetank import Behaviour
from wavetank.cli import main
from wavetank.core.extensions import lookup_invariant
from wavetank.core.runs.run import Run
from wavetank.core.traces.record import build_trace
from wavetank.core.traces.trace_file import dump_trace, read_trace, save_trace
from wavetank.invariants.checker import Checker
from wavetank.invariants.evaluation import Finding
from wavetank.invariants.statements import copy_facts
from wavetank.model.apiserver.requests import Response
from wavetank.model.cluster.users import Drain
from wavetank.plugin.simulations import traces_of_failure
from wavetank.report.explanation.causes import CauseKind
from wavetank.report.explanation.failures import explain_no_convergence, explain_trace
from wavetank.report.explanation.history import History
from wavetank.report.explanation.rejections import explain_rejected_call
from wavetank.report.page_data import build_page_data
from wavetank.report.terminal import format_explanation
from wavetank.stateful import requests_succeed

pytestmark = pytest.mark.filterwarnings("ignore:rejected")

MI = 1 << 20
ADMISSION = "admissionregistration.k8s.io/v1"
TOO_LARGE = {"web:v2": Behaviour(memory=200 * MI)}
LIMITED = {"resources": {"limits": {"memory": "128Mi"}}, "readinessProbe": PROBE}


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def trace_of(request):
    """Return the trace that the running test would get for a failure that it has caught."""
    return lambda caught: traces_of_failure(request.node, caught.value)[0]


def cause(trace):
    return "\n".join(format_explanation(trace))


def gate():
    hook = {"name": "gate.example.com", "admissionReviewVersions": ["v1"], "sideEffects": "None"}
    hook |= {
        "failurePolicy": "Fail",
        "rules": [
            {
                "apiGroups": [""],
                "apiVersions": ["v1"],
                "operations": ["CREATE"],
                "resources": ["pods"],
            }
        ],
    }
    hook["clientConfig"] = {"service": {"name": "gate", "namespace": "default", "port": 80}}
    configuration = resource(ADMISSION, "ValidatingWebhookConfiguration", "gate", webhooks=[hook])
    configuration["metadata"]["annotations"] = {"webhook.wavetank/gate.example.com": "in-cluster"}
    return workload("gate", 1), service("gate"), configuration


@pytest.mark.slow
def test_blocked_node_replacement_names_the_budget(tank_simulation, trace_of):
    objects = node("n1"), workload("web", 1), budget("keep", minAvailable=1)
    cluster = start(tank_simulation, *objects)
    with pytest.raises(AssertionError) as caught:
        assert cluster.kubectl.replace_node("n1")
    headline, line = trace_of(caught).explanation[0].lines[:2]
    assert headline == "the drain of node n1 is blocked by 1 pod"
    assert line.startswith("PodDisruptionBudget keep refuses the eviction") and "app.yaml:" in line
    assert_documented(str(caught.value))


@pytest.mark.costly
def test_wait_without_a_query_names_the_broken_workload(tank_simulation, trace_of):
    objects = workload("db", 1), workload("web", 1, LIMITED)
    cluster = start(tank_simulation, *objects, behaviours=TOO_LARGE)
    cluster.kubectl.set_image("web", "web:v2")
    with pytest.raises(AssertionError) as caught:
        assert cluster.converge(3)
    text = cause(trace_of(caught))
    assert "converge() timed out, and Deployment web" in text and "OOMKilled" in text
    with pytest.raises(AssertionError) as caught:
        assert cluster.run_until(lambda: False, within=1)
    assert "run_until() timed out, and Deployment web" in cause(trace_of(caught))
    with pytest.raises(AssertionError) as caught:
        assert cluster.run_until(lambda state: len(state.serving_pods("db")) == 2, within=1)
    assert not cause(trace_of(caught)), "the condition is not about web"
    cluster.run_until(lambda: False, within=1)
    with pytest.raises(AssertionError) as caught:
        assert not objects
    assert not cause(trace_of(caught)), "the result of the wait was discarded"


@pytest.mark.slow
def test_rejected_call_points_at_the_quota(tank_simulation, trace_of):
    quota = resource("v1", "ResourceQuota", "small", spec={"hard": {"services": "0"}})
    cluster = start(tank_simulation, workload("web", 1), quota)
    assert cluster.kubectl.scale("web", 2)
    with pytest.raises(AssertionError) as caught:
        assert cluster.kubectl.apply(service("web"))
    headline, line, *_ = trace_of(caught).explanation[0].lines
    number = Path("app.yaml").read_text().splitlines().index("    services: '0'") + 1
    assert headline == "a request fails with 403 Forbidden"
    assert line.startswith("the API server rejects Service web: ")
    assert "exceeded quota: small" in line and line.endswith(f"(app.yaml:{number})")


def test_rejection_by_a_policy_keeps_its_message(tank_simulation):
    """Only a served cluster evaluates policies, so the response is given."""
    message = "ValidatingAdmissionPolicy 'guard' with binding 'guard' denied request: not allowed"
    history = History.of_state(start(tank_simulation, node("n1"), workload("web", 1)).state)
    found = explain_rejected_call(history, Drain("n1"), Response(422, "Invalid", message))
    assert str(found) == f"the API server rejects the request: {message}"


@pytest.mark.slow
@pytest.mark.parametrize("patch_type", ["merge", "json"])
def test_patch_of_a_secret_leaves_no_value_in_the_trace(tank_simulation, trace_of, patch_type):
    def setting(value):
        operations = [{"op": "add", "path": "/stringData", "value": {"password": value}}]
        return operations if patch_type == "json" else {"stringData": {"password": value}}

    secret = resource("v1", "Secret", "db", stringData={"password": "hunter1"})
    cluster = start(tank_simulation, workload("web", 1), secret)
    first, second, third = (setting(f"hunter{number}") for number in (2, 3, 4))
    assert cluster.kubectl.patch("secret/db", first, type=patch_type)
    assert cluster.kubectl.patch("secret/db", second, type=patch_type), "the values still differ"
    cluster.kubectl.patch("secret/db", {"immutable": True})
    with pytest.raises(AssertionError) as caught:
        assert cluster.kubectl.patch("secret/db", third, type=patch_type)
    text = dump_trace(trace_of(caught))
    assert "field is immutable" in text and "hunter" not in text


@pytest.mark.slow
def test_earlier_rejections_are_not_the_cause_of_a_later_outage(tank_simulation):
    quota = resource("v1", "ResourceQuota", "small", spec={"hard": {"pods": "1"}})
    cluster = start(tank_simulation, node("n1"), workload("web", 1), quota)
    for replicas in (2, 1):
        cluster.kubectl.scale("web", replicas)
        cluster.run_for(2)
    invalid = workload("web", 1)
    invalid["spec"]["selector"]["matchLabels"]["tier"] = "front"
    invalid["spec"]["template"]["metadata"]["labels"]["tier"] = "front"
    cluster.inject("crash_node", "n1")
    for _ in range(2):
        kinds = [each.kind for each in explain(cluster, serving).causes]
        assert kinds[0] is CauseKind.NODE_DOWN and CauseKind.REJECTED not in kinds
        assert not cluster.kubectl.apply(invalid)


@pytest.mark.costly
def test_claim_about_metadata_has_no_cause(tank_simulation, trace_of):
    cluster = start(tank_simulation, workload("web", 1, LIMITED), behaviours=TOO_LARGE)
    cluster.kubectl.scale("web", 2)
    cluster.run_for(20)
    with pytest.raises(AssertionError) as caught:
        assert all("team" in pod.metadata.labels for pod in cluster.state.pods_of("web"))
    assert not cause(trace_of(caught))
    with pytest.raises(AssertionError) as caught:
        assert len(cluster.state.pods_of("web")) == 1
    assert "scaled Deployment web from 1 to 2" in cause(trace_of(caught))
    cluster.kubectl.set_image("web", "web:v2")
    cluster.run_for(20)
    with pytest.raises(AssertionError) as caught:
        assert "team" in cluster.state.get("Deployment", "web").metadata.labels
    assert not cause(trace_of(caught))


@pytest.mark.slow
def test_node_pressure_names_a_leak_that_is_smaller_than_its_victim(tank_simulation):
    behaviours = {"web:v1": Behaviour(memory=600 * MI), "hog:v1": Behaviour(leaks=10 * MI)}
    objects = node("n1"), workload("web", 1), workload("hog", 1, requests(memory="100Mi"))
    cluster = start(tank_simulation, *objects, behaviours=behaviours)
    assert cluster.run_until(lambda state: not serving(state), within=100)
    evicted, leak = explain(cluster, serving).causes[:2]
    assert evicted.kind is CauseKind.NODE_PRESSURE and leak.about == "Deployment default/hog"
    assert "the most" not in leak.text
    assert leak.text.endswith("grows by 10Mi a second, and has no limit")
    cluster.run_for(5)
    events = cluster.kubectl.get_events().splitlines()
    assert any("Evicted" in each and "low on resource: memory" in each for each in events)


def test_a_healed_pod_waits_for_its_probe(tank_simulation):
    cluster = start(tank_simulation, node("n1"), workload("web", 1, {"readinessProbe": PROBE}))
    assert cluster.inject("lose_readiness")
    cluster.heal()
    cluster.run_for(1)
    [cause] = (e for e in explain(cluster, serving).causes if e.kind is CauseKind.READINESS_PROBE)
    assert "waits for its readiness probe to succeed again: successThreshold 1" in cause.text


def test_kubelet_rejects_a_pod_that_does_not_fit(tank_simulation):
    pinned = workload("web", 1, requests(cpu="3"), pod={"nodeName": "n1"})
    cluster = start(tank_simulation, node("n1"), pinned, options={"start_converged": False})
    assert cluster.run_until(lambda state: len(state.pods_of("web")) > 1, within=30)
    found = explain(cluster, serving).causes[0]
    assert found.text.endswith("rejected by the kubelet of n1: OutOfcpu; it requests cpu 3")
    assert line_of(found) == "cpu: '3'"
    assert "OutOfcpu" in cluster.kubectl.get_events()


def test_load_balancer_excludes_the_nodes_of_the_pods(tank_simulation):
    options = {"type": "LoadBalancer", "allocateLoadBalancerNodePorts": False}
    balanced = service("web", externalTrafficPolicy="Local", **options)
    cluster = start(tank_simulation, workload("web", 1), balanced)
    host = cluster.state.pods_of("web")[0].spec.node_name
    label = "node.kubernetes.io/exclude-from-external-load-balancers"
    cluster.kubectl.patch(f"node/{host}", {"metadata": {"labels": {label: "true"}}})
    (found,) = explain(cluster, lambda state: state.failing_requests("web")).causes
    assert found.text.endswith(f"excludes {host} for the label {label}")
    assert line_of(found) == "externalTrafficPolicy: Local"


@pytest.mark.costly
def test_rejection_by_a_webhook_says_why_the_webhook_is_down(tank_simulation):
    cluster = start(tank_simulation, workload("web", 1), *gate())
    cluster.kubectl.scale("gate", 0)
    cluster.run_for(40)
    cluster.kubectl.scale("web", 2)
    cluster.run_for(5)
    _, rejected, scaled, _ = explain(cluster, serving).lines()
    assert "has failurePolicy Fail" in rejected and "its own pods" not in rejected
    assert "scaled Deployment gate from 1 to 0" in scaled


@pytest.mark.costly
def test_bars_and_cause_follow_the_needs_of_a_claim(tank_simulation, trace_of, tmp_path):
    objects = workload("web", 1), service("web"), workload("db", 1), service("db")
    cluster = start(tank_simulation, *objects, options={"durations": {"endpoints": 0}})
    cluster.claim(requests_succeed("web", within=5, needs={"web": "db"}))
    with pytest.raises(AssertionError) as caught:
        cluster.kubectl.scale("db", 0)
        cluster.run_for(60)
    trace = read_trace(save_trace(trace_of(caught), tmp_path))
    assert "scaled Deployment db from 1 to 0" in cause(trace)
    steps = build_page_data(trace)["steps"]
    levels = [e[1] for step in steps for e in step.get("services", {}).get("default/web", ())]
    assert (levels[0], levels[-1]) == ("serving", "failing")


MACHINE = """
from hypothesis.stateful import invariant
from wavetank import Behaviour
from wavetank.stateful import KubeMachine

class Shop(KubeMachine):
    manifests = "app.yaml"
    start_converged = True
    faults, user_operations, vary, fix_seconds = {}, [], (), 0
    behaviours = {"web:v1": Behaviour(memory="60Mi", leaks="10Mi")}

    @invariant()
    def web_serves(self):
        assert self.state.serving_pods("web")

TestShop = Shop.TestCase
"""


@pytest.mark.costly
def test_built_in_convergence_invariant_gets_the_cause_of_its_workload(tank_simulation):
    Path("app.yaml").write_text(yaml.safe_dump_all([node("n1"), *gate()]))
    cluster = tank_simulation("app.yaml", check_model=False)
    cluster.kubectl.scale("gate", 0)
    cluster.run_for(40)
    cluster.kubectl.scale("gate", 1)
    run = cluster._wavetank.run
    invariant = lookup_invariant(run.model, "replicaset_converges_to_desired_replicas", "")
    alone = Run(run.model, run.config, Checker.of(run.model, (invariant,)))
    assert not alone.follow(run.actions) and alone.settle()
    trace = explain_trace(build_trace(alone, None, "test", None))
    assert "Deployment gate (1 replica) has 0 pods" in cause(trace)
    assert "the webhook intercepts its own pods (app.yaml:" in cause(trace)

    (finding,) = alone.findings
    assert yaml.safe_load(yaml.safe_dump(finding.evidence)) == list(finding.evidence)
    explanation = explain_no_convergence(alone)
    reworded = tuple(copy_facts("other words", each) for each in finding.evidence)
    alone.findings = (Finding(invariant, reworded),)
    assert explanation is not None and explain_no_convergence(alone) == explanation


@pytest.mark.costly
def test_explanation_follows_a_change_of_the_manifests(tmp_path):
    def write(prefix, limit):
        web = workload("web", 1, {"resources": {"limits": {"memory": limit}}})
        Path("app.yaml").write_text(prefix + yaml.safe_dump(web))

    def replay(*options):
        arguments = ["replay", str(path), "--with=test_web.py", *options]
        return run_in_fork(lambda: main(arguments), tmp_path).stdout

    Path("test_web.py").write_text(MACHINE)
    saved = []
    for prefix in ("", "# a comment\n"):
        write(prefix, "128Mi")
        result = run_pytest_in_fork(tmp_path, "-q", "test_web.py")
        (path,) = Path("traces").glob("*.json")
        saved.append(json.loads(path.read_text())["explanation"][0]["lines"][1])
    assert saved[0] != saved[1] and saved[0].partition(" (")[0] == saved[1].partition(" (")[0]
    assert_documented(result.stdout.str())
    write("", "124Mi")
    assert "OOMKilled at its limit of 124Mi" in (output := replay()) and "128Mi" not in output
    write("", "1Gi")  # the leak only takes longer to reach it
    assert "OOMKilled at its limit of 1Gi" in replay("--format=json")
    Path("test_web.py").write_text(MACHINE.replace(', leaks="10Mi"', ""))
    assert "explanation" not in json.loads(replay("--format=json"))
