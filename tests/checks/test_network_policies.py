"""NetworkPolicies in ``check`` and in the ``network`` model, whose invariants must agree."""

import pytest

from tests.checks.call_inputs import (
    ORDERS,
    app,
    findings,
    obj,
    policy,
    read_objects,
    service,
    verdicts,
)
from wavetank.checks.call_graph import pod_to_service_calls_succeed
from wavetank.checks.reproduction import reproduce_finding
from wavetank.core.extensions import invariants_for
from wavetank.core.models import invariant_modules_of
from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.manifests.inventory.configuration import build_kube_config
from wavetank.model.assembled.network import NETWORK, NetworkConfig
from wavetank.model.cluster import delivery, service_calls
from wavetank.model.cluster.service_calls import CallService
from wavetank.model.services.network_policy import PolicyDenial

WEB = app("web", env={"ORDERS_URL": "http://orders"})
CALL, DNS = "wrong network-policy-blocks-call", "wrong network-policy-blocks-dns"
UNREACHABLE = "wrong service-unreachable"
UDP_53 = [{"port": 53, "protocol": "UDP"}]


def pod_peer(name, key="app"):
    return {"podSelector": {"matchLabels": {key: name}}}


def namespace_peer(name, key="kubernetes.io/metadata.name"):
    return {"namespaceSelector": {"matchLabels": {key: name}}}


def ingress(*peers, **port):
    return policy("orders", ingress=[{"from": list(peers), "ports": [port] * bool(port)}])


def egress(*rules):
    return policy("web", egress=list(rules))


PUBLIC = {
    "ipBlock": {"cidr": "0.0.0.0/0", "except": ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16"]}
}
CASES = [
    (ingress(pod_peer("web"), port="http"), None),
    (ingress(port=8000, endPort=8100), None),
    (ingress(namespace_peer("shop") | pod_peer("web")), None),
    (ingress(namespace_peer("any", "team")), None),
    (ingress({"ipBlock": {"cidr": "10.0.0.0/8"}}), None),
    (ingress(PUBLIC), CALL),
    (ingress(pod_peer("other")), CALL),
    (ingress(namespace_peer("other") | pod_peer("web")), CALL),
    (ingress(port=80), UNREACHABLE),
    (ingress(port="grpc"), UNREACHABLE),
    (ingress(port=8080, protocol="UDP"), UNREACHABLE),
    (policy("orders"), UNREACHABLE),
    (policy("orders", policyTypes=["Egress"]), None),
    (
        egress(
            {"to": [pod_peer("orders")]}, {"to": [namespace_peer("kube-system")], "ports": UDP_53}
        ),
        None,
    ),
    (egress({"to": [pod_peer("orders")]}), DNS),
    (egress({"ports": [{"port": 53}, {"port": 8080}]}), DNS),
    (egress({"to": [pod_peer("orders"), pod_peer("kube-dns", "k8s-app")]}), DNS),
    (egress({"to": [pod_peer("orders"), PUBLIC]}), DNS),
    (egress({"ports": [*UDP_53, {"port": 80}]}), CALL),
]


@pytest.mark.parametrize(("rules", "expected"), CASES)
def test_network_policy_findings(tmp_path, rules, expected):
    assert verdicts(tmp_path, *ORDERS, WEB, rules) == [expected] * bool(expected)


def test_the_labels_of_a_defined_namespace_decide(tmp_path):
    space = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop"}}
    assert verdicts(tmp_path, space, *ORDERS, WEB, ingress(namespace_peer("any", "team"))) == [CALL]


def test_a_label_that_kube_system_usually_lacks_is_a_warning(tmp_path):
    rules = egress({"to": [pod_peer("orders"), namespace_peer("kube-system", "name")]})
    assert verdicts(tmp_path, *ORDERS, WEB, rules) == ["warning network-policy-blocks-dns"]


def test_a_shared_config_map_does_not_prove_a_call(tmp_path):
    shared = obj("v1", "ConfigMap", "urls", data={"ORDERS_URL": "http://orders"})
    web, mail = (app(n, envFrom=[{"configMapRef": {"name": "urls"}}]) for n in ("web", "mail"))
    objects = (*ORDERS, shared, mail, ingress(pod_peer("web")))
    assert verdicts(tmp_path, *objects) == [CALL]
    assert verdicts(tmp_path, *objects, web) == ["note network-policy-blocks-call"]


def test_exposed_services_need_a_rule_for_their_clients(tmp_path):
    backend = {"service": {"name": "orders", "port": {"number": 80}}}
    route = obj("networking.k8s.io/v1", "Ingress", "shop", spec={"defaultBackend": backend})
    warning, local = ["warning service-unreachable"], ingress({"podSelector": {}})
    assert verdicts(tmp_path, *ORDERS, local) == []
    assert verdicts(tmp_path, *ORDERS, local, route) == warning
    assert verdicts(tmp_path, *ORDERS, ingress(namespace_peer("ingress-nginx")), route) == []
    assert verdicts(tmp_path, ORDERS[0], service("orders", type="LoadBalancer"), local) == warning


@pytest.mark.slow
@pytest.mark.parametrize(
    "rules", [ingress(port=80), ingress(pod_peer("other")), egress({"to": [PUBLIC]})]
)
def test_errors_have_a_trace(tmp_path, rules):
    manifests = read_objects(tmp_path, *ORDERS, WEB, rules)
    found = reproduce_finding(findings(manifests)[0], build_kube_config(manifests)[0])
    assert found.shown is not None
    assert "NetworkPolicy shop/" in found.happened[-1]


def call_in_model(tmp_path, rules):
    """Return a run of the ``network`` model with all invariants, and the outcome of web's call."""
    config = NetworkConfig(objects=read_objects(tmp_path, *ORDERS, WEB, rules).objects)
    run = Run(NETWORK, config, Checker.of(NETWORK, invariants_for(NETWORK)))
    call = CallService(next(key for key in run.state.pods if "/web" in key), "orders:80")
    (seen,) = NETWORK.step(run.state, call).observed
    assert run.try_step(call)
    return run, seen.outcome


@pytest.mark.slow
@pytest.mark.parametrize(("rules", "expected"), CASES)
def test_the_model_and_its_invariants_agree(tmp_path, rules, expected):
    run, outcome = call_in_model(tmp_path, rules)
    assert (outcome.fate, outcome.is_denied) == (
        ("lost", True) if expected else ("answered", False)
    )
    if expected == UNREACHABLE:
        run.settle()
    assert not run.findings


@pytest.mark.parametrize(
    ("module", "name", "verdict", "rules"),
    [
        (delivery, "find_denial", None, ingress(pod_peer("other"))),
        (delivery, "find_denial", PolicyDenial("Ingress", (), ""), ingress(pod_peer("web"))),
        (service_calls, "find_dns_denial", None, egress({"ports": [{"port": 8080}]})),
    ],
)
def test_the_invariants_catch_a_wrong_verdict(tmp_path, monkeypatch, module, name, verdict, rules):
    monkeypatch.setattr(module, name, lambda *_: verdict)
    run, _ = call_in_model(tmp_path, rules)
    assert run.findings[0].invariant.name.endswith("obey_network_policies")


def test_a_saved_call_has_an_invariant_that_its_model_loads():
    """A new process imports only those modules before it replays a trace."""
    assert pod_to_service_calls_succeed.__module__ in invariant_modules_of("traffic")
