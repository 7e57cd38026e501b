"""A run meets these differences only if a write or a volume really depends on them."""

import pytest
from attrs import evolve

from tests.stateful import cascade_apps
from tests.stateful.claims.test_cascades import autoscaler
from tests.stateful.clients.kubectl.test_kubectl_requests import named, policy, webhook_in
from tests.stateful.cluster.test_sizes_and_guesses import claim, database, node, storage_class
from tests.stateful.differences.runs import warnings_of, workload
from tests.stateful.differences.test_invalid_objects import definition
from wavetank.model.apiserver.admission.config import default_cluster_admission
from wavetank.stateful import requests_succeed
from wavetank.stateful.differences import admission
from wavetank.stateful.differences.detected import DETECTED
from wavetank.stateful.pass_warnings import Undecided, causes_of

pytestmark = [
    pytest.mark.slow,
    pytest.mark.filterwarnings("ignore::wavetank.stateful.WeakPassWarning"),
    pytest.mark.filterwarnings(*(f"ignore:{each.name}" for each in DETECTED)),
]


@pytest.fixture
def no_cel(monkeypatch):
    without = evolve(default_cluster_admission(), rules=None)
    monkeypatch.setattr(admission, "default_cluster_admission", lambda: without)


def test_a_policy_that_cannot_be_evaluated(start, is_met):
    cluster = start(*policy("configmaps", "url('https://a').getHost() == 'b'"))
    assert cluster.kubectl.apply(named("ConfigMap" if is_met else "Secret", "x"))
    assert ("ignore:unevaluated-cel" in warnings_of(cluster)) is is_met


@pytest.mark.usefixtures("no_cel")
def test_a_policy_without_the_extra_applies_to_a_patch_but_not_to_scale(start, is_met):
    cluster = start(workload(), *policy("deployments", "object.spec.replicas < 9"))
    if is_met:
        assert cluster.kubectl.patch("deployment/db", {"spec": {"replicas": 4}})
    else:
        assert cluster.kubectl.scale("db", 4)
    cluster.run_for(5)
    assert ("install wavetank[cel]" in warnings_of(cluster)) is is_met


@pytest.mark.usefixtures("no_cel")
def test_a_rule_without_the_extra(start, is_met):
    cluster = start(definition(**{"x-kubernetes-validations": [{"rule": "self < 9"}]}))
    ship = {"apiVersion": "a.io/v1", "kind": "Ship", "metadata": {"name": "a"}}
    assert cluster.kubectl.apply(ship | {"size": 1} if is_met else ship)
    assert ("install wavetank[cel]" in warnings_of(cluster)) is is_met


def test_a_slow_webhook_where_no_request_takes_time(start, is_met):
    webhook = webhook_in("other")
    [hook] = webhook["webhooks"]
    hook["rules"][0] |= {"apiGroups": [""], "operations": ["CREATE"], "resources": ["configmaps"]}
    webhook["metadata"]["annotations"] = {f"webhook.wavetank/{hook['name']}": "slow 5"}
    cluster = start(webhook, workload())
    assert cluster.kubectl.apply(named("ConfigMap" if is_met else "Secret", "x"))
    assert ("ignore:untimed-webhook" in warnings_of(cluster)) is is_met


@pytest.mark.parametrize(
    ("provisioner", "mode", "is_shared"),
    [
        ("rancher.io/local-path", "ReadWriteMany", True),
        ("rancher.io/local-path", "ReadOnlyMany", True),
        ("rancher.io/local-path", "ReadWriteOnce", False),
        ("nfs.csi.k8s.io", "ReadWriteMany", False),
    ],
)
def test_a_shared_claim(start, provisioner, mode, is_shared):
    cluster = start(database(), claim("fast", mode), storage_class(provisioner))
    assert ("ignore:shared-local-volume" in warnings_of(cluster)) is is_shared


def test_a_shared_claim_that_no_pod_uses(start):
    storage = claim("fast", "ReadWriteMany"), storage_class("rancher.io/local-path")
    assert not warnings_of(start(workload(), *storage))


@pytest.mark.parametrize(("nodes", "is_used"), [(2, True), (2, False), (1, True)])
def test_a_local_class_with_immediate_binding(start, nodes, is_used):
    storage = claim("fast"), storage_class("topolvm.io", "Immediate")
    given = (node(f"n{number}") for number in range(nodes))
    cluster = start(*given, database() if is_used else workload(), *storage)
    assert ("ignore:unpinned-local-volume" in warnings_of(cluster)) is (nodes > 1 and is_used)


def undecided_causes(cluster):
    return " ".join(each for each in causes_of(type(cluster)) if isinstance(each, Undecided))


@pytest.mark.costly
def test_an_overload_that_a_claim_would_notice(start, is_met):
    cluster = start(*cascade_apps.server(replicas=1), autoscaler(2))
    if is_met:
        cluster.claim(requests_succeed("api"))
    assert cluster.kubectl.set_load("api", cpu="9")
    assert ("ignore:undeclared-overload" in undecided_causes(cluster)) is is_met


def test_an_invalid_behaviour_annotation(start):
    db = workload()
    db["spec"]["template"]["metadata"]["annotations"] = {"behaviour.wavetank.dev/db": "exits=x"}
    cluster = start(workload())
    assert cluster.kubectl.apply(db)
    assert "behaviour annotations have no effect" in undecided_causes(cluster)
    causes_of(type(cluster)).clear()
