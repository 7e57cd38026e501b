"""Admission control, in examples over HTTP."""

from __future__ import annotations

from typing import Any

import pytest

from tests.model.apiserver.conftest import Client
from wavetank.model.api.json_mapping import freeze
from wavetank.model.apiserver.admission.config import (
    ALL_ORDERED_PLUGINS,
    SERVICE_ACCOUNT_PLUGIN,
    Admission,
    plugins,
)
from wavetank.model.apiserver.admission.simulated_webhooks import (
    FixedVerdictWebhook,
    WebhookVerdict,
)
from wavetank.model.frozen_map import FrozenMap

CORE = "/api/v1/namespaces/default"
CLASSES = "/apis/scheduling.k8s.io/v1/priorityclasses"
HOOKS = "/apis/admissionregistration.k8s.io/v1"
MERGE = "application/merge-patch+json"


def pod(name: str = "web", containers: int = 1, **spec: Any) -> dict[str, Any]:
    names = [f"c{number}" for number in range(containers)]
    made = [{"name": each, "image": "web:1"} for each in names]
    return {"metadata": {"name": name}, "spec": {"containers": made} | spec}


def pod_with_resources(name: str = "web", **resources: Any) -> dict[str, Any]:
    made = pod(name)
    made["spec"]["containers"][0]["resources"] = resources
    return made


# -- pods ---------------------------------------------------------------------------------------


def test_pod_gets_default_toleration_seconds_unless_it_sets_them(
    client: Client,
) -> None:
    own = {"key": "node.kubernetes.io/not-ready", "operator": "Exists", "effect": "NoExecute"}
    _, made = client.ask("POST", f"{CORE}/pods", pod(tolerations=[own]))
    seconds = [each.get("tolerationSeconds") for each in made["spec"]["tolerations"]]
    assert seconds == [None, 300]


def test_a_pod_has_the_priority_of_its_class(client: Client) -> None:
    client.ask("POST", CLASSES, {"metadata": {"name": "high"}, "value": 1000})
    low = {"metadata": {"name": "low"}, "value": 5, "globalDefault": True}
    assert client.ask("POST", CLASSES, low)[0] == 201
    for name, spec, priority in (
        ("a", {"priorityClassName": "high"}, 1000),
        ("b", {}, 5),
        ("c", {"priorityClassName": "system-node-critical"}, 2_000_001_000),
        ("d", {"priority": 5}, 5),
    ):
        code, made = client.ask("POST", f"{CORE}/pods", pod(name, **spec))
        assert (code, made["spec"]["priority"]) == (201, priority)
    code, refused = client.ask("POST", f"{CORE}/pods", pod("e", priorityClassName="higher"))
    assert (code, refused["reason"]) == (403, "Forbidden")
    assert refused["message"] == (
        'pods "e" is forbidden: no PriorityClass with name higher was found'
    )
    _, refused = client.ask("POST", f"{CORE}/pods", pod("e", priority=7))
    assert "the integer value of priority (7) must not be provided" in refused["message"]


def test_one_priority_class_is_the_default(client: Client) -> None:
    for name, code in (("a", 201), ("b", 403)):
        made = {"metadata": {"name": name}, "value": 5, "globalDefault": True}
        assert client.ask("POST", CLASSES, made)[0] == code


def test_pod_needs_an_existing_service_account(client: Client) -> None:
    client.server.admission = Admission(plugins(enable=[SERVICE_ACCOUNT_PLUGIN]))
    _, refused = client.ask("POST", f"{CORE}/pods", pod())
    assert refused["message"] == (
        'pods "web" is forbidden: error looking up service account default/default: '
        'serviceaccount "default" not found'
    )
    client.ask("POST", f"{CORE}/serviceaccounts", {"metadata": {"name": "default"}})
    _, made = client.ask("POST", f"{CORE}/pods", pod())
    assert made["spec"]["serviceAccountName"] == "default"


def test_plugins_are_chosen_by_name() -> None:
    assert plugins(enable=ALL_ORDERED_PLUGINS) == ALL_ORDERED_PLUGINS
    assert "Priority" not in plugins(disable=["Priority"])
    with pytest.raises(ValueError, match="unknown admission plugin 'Prority'; did you mean"):
        plugins(disable=["Prority"])


# -- limits -------------------------------------------------------------------------------------


def create_limit_range(client: Client, **bounds: Any) -> None:
    made = {"metadata": {"name": "bounds"}, "spec": {"limits": [{"type": "Container"} | bounds]}}
    assert client.ask("POST", f"{CORE}/limitranges", made)[0] == 201


def test_containers_get_limit_range_defaults(client: Client) -> None:
    create_limit_range(
        client, default={"cpu": "500m"}, defaultRequest={"cpu": "100m", "memory": "64Mi"}
    )
    _, made = client.ask("POST", f"{CORE}/pods", pod_with_resources(requests={"memory": "1Gi"}))
    assert made["spec"]["containers"][0]["resources"] == {
        "requests": {"cpu": "100m", "memory": "1Gi"},
        "limits": {"cpu": "500m"},
    }
    assert made["metadata"]["annotations"] == {
        "kubernetes.io/limit-ranger": (
            "LimitRanger plugin set: cpu request for container c0; cpu limit for container c0"
        )
    }
    assert made["status"]["qosClass"] == "Burstable"


@pytest.mark.parametrize(
    ("bounds", "resources", "why"),
    [
        (
            {"max": {"cpu": "1"}},
            {"limits": {"cpu": "2"}},
            "maximum cpu usage per Container is 1, but limit is 2",
        ),
        (
            {"min": {"memory": "64Mi"}},
            {"requests": {"memory": "32Mi"}},
            "minimum memory usage per Container is 64Mi, but request is 32Mi",
        ),
        (
            {"maxLimitRequestRatio": {"cpu": "2"}},
            {"requests": {"cpu": "100m"}, "limits": {"cpu": "300m"}},
            "cpu max limit to request ratio per Container is 2, but provided ratio is 3.000000",
        ),
    ],
)
def test_pod_outside_the_limit_range_is_rejected(
    client: Client, bounds: dict[str, Any], resources: dict[str, Any], why: str
) -> None:
    create_limit_range(client, **bounds)
    code, refused = client.ask("POST", f"{CORE}/pods", pod_with_resources(**resources))
    assert (code, refused["message"]) == (403, f'pods "web" is forbidden: {why}')


def test_limit_range_applies_to_claims(client: Client) -> None:
    create_limit_range(client, type="PersistentVolumeClaim", max={"storage": "1Gi"})
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "2Gi"}}}
    claim = {"metadata": {"name": "data"}, "spec": spec}
    assert client.ask("POST", f"{CORE}/persistentvolumeclaims", claim)[0] == 403


# -- quotas -------------------------------------------------------------------------------------


def create_quota(client: Client, hard: dict[str, str], name: str = "team", **spec: Any) -> None:
    """A quota that a controller has counted: nothing is used yet."""
    made = {"metadata": {"name": name}, "spec": {"hard": hard} | spec}
    assert client.ask("POST", f"{CORE}/resourcequotas", made)[0] == 201
    counted = {"status": {"hard": hard, "used": dict.fromkeys(hard, "0")}}
    address = f"{CORE}/resourcequotas/{name}/status"
    assert client.ask("PATCH", address, counted, MERGE)[0] == 200


def quota_used(client: Client, name: str = "team") -> dict[str, str]:
    found: dict[str, str] = client.ask("GET", f"{CORE}/resourcequotas/{name}")[1]["status"]["used"]
    return found


def test_a_quota_is_charged_until_it_is_full(client: Client) -> None:
    create_quota(client, {"requests.cpu": "1", "pods": "5"})
    for name, code in (("a", 201), ("b", 403)):
        answer = client.ask(
            "POST", f"{CORE}/pods", pod_with_resources(name, requests={"cpu": "600m"})
        )
        assert answer[0] == code
    assert answer[1]["message"] == (
        'pods "b" is forbidden: exceeded quota: team, requested: requests.cpu=600m, '
        "used: requests.cpu=600m, limited: requests.cpu=1"
    )
    assert quota_used(client) == {"requests.cpu": "600m", "pods": "1"}


def test_cpu_quota_requires_requests_on_every_container(client: Client) -> None:
    create_quota(client, {"requests.cpu": "1"})
    _, refused = client.ask("POST", f"{CORE}/pods", pod(containers=2))
    assert refused["message"] == (
        'pods "web" is forbidden: failed quota: team: must specify requests.cpu for: c0,c1'
    )


def test_quota_charge_is_not_refunded_after_a_later_rejection(
    client: Client,
) -> None:
    create_quota(client, {"count/configmaps": "3"})
    client.ask("POST", f"{CORE}/configmaps", {"metadata": {"name": "a"}})
    assert client.ask("POST", f"{CORE}/configmaps", {"metadata": {"name": "a"}})[0] == 409
    assert quota_used(client) == {"count/configmaps": "2"}


def test_dry_run_checks_quota_without_charging_it(client: Client) -> None:
    create_quota(client, {"pods": "1"})
    assert client.ask("POST", f"{CORE}/pods?dryRun=All", pod())[0] == 201
    assert quota_used(client) == {"pods": "0"}


def test_quota_without_a_status_rejects_pods(client: Client) -> None:
    made = {"metadata": {"name": "team"}, "spec": {"hard": {"pods": "0"}}}
    client.ask("POST", f"{CORE}/resourcequotas", made)
    assert client.ask("POST", f"{CORE}/pods", pod("a"))[0] == 201
    status = {"status": {"hard": {"pods": "0"}}}
    client.ask("PATCH", f"{CORE}/resourcequotas/team/status", status, MERGE)
    _, refused = client.ask("POST", f"{CORE}/pods", pod("b"))
    assert "status unknown for quota: team, resources: pods" in refused["message"]


@pytest.mark.parametrize(
    ("scopes", "spec", "counts"),
    [
        ({"scopes": ["BestEffort"]}, {}, True),
        ({"scopes": ["NotBestEffort"]}, {}, False),
        ({"scopes": ["Terminating"]}, {"activeDeadlineSeconds": 5}, True),
        ({"scopes": ["Terminating"]}, {}, False),
        (
            {
                "scopeSelector": {
                    "matchExpressions": [
                        {"scopeName": "PriorityClass", "operator": "In", "values": ["high"]}
                    ]
                }
            },
            {"priorityClassName": "high"},
            True,
        ),
    ],
)
def test_quota_counts_only_pods_in_its_scope(
    client: Client, scopes: dict[str, Any], spec: dict[str, Any], counts: bool
) -> None:
    client.ask("POST", CLASSES, {"metadata": {"name": "high"}, "value": 1000})
    create_quota(client, {"pods": "2"}, **scopes)
    assert client.ask("POST", f"{CORE}/pods", pod(**spec))[0] == 201
    assert quota_used(client) == {"pods": "1" if counts else "0"}


def test_node_port_service_is_charged_to_the_quota(client: Client) -> None:
    create_quota(client, {"services": "1", "services.nodeports": "1"})
    spec: dict[str, Any] = {"ports": [{"port": 80}]}
    client.ask("POST", f"{CORE}/services", {"metadata": {"name": "web"}, "spec": spec})
    changed = {"spec": {"type": "NodePort"}}
    assert client.ask("PATCH", f"{CORE}/services/web", changed, MERGE)[0] == 200
    assert quota_used(client) == {"services": "1", "services.nodeports": "1"}


# -- webhooks -----------------------------------------------------------------------------------


def create_webhook(client: Client, sort: str = "Validating", name: str = "a", **said: Any) -> None:
    """A webhook for ConfigMaps."""
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "resources": ["configmaps"]}
    made = {
        "name": f"{name}.example.com",
        "clientConfig": {"service": {"namespace": "default", "name": "hooks", "path": "/ask"}},
        "rules": [rule | {"operations": ["CREATE", "UPDATE", "DELETE"]}],
        "sideEffects": "None",
        "admissionReviewVersions": ["v1"],
    }
    address = f"{HOOKS}/{sort.lower()}webhookconfigurations"
    answer = client.ask("POST", address, {"metadata": {"name": name}, "webhooks": [made | said]})
    assert answer[0] == 201, answer


def set_webhook_behaviour(client: Client, text: str, name: str = "a") -> None:
    said = {"metadata": {"annotations": {f"webhook.wavetank/{name}.example.com": text}}}
    address = f"{HOOKS}/validatingwebhookconfigurations/{name}"
    assert client.ask("PATCH", address, said, MERGE)[0] == 200


CONFIG = {"metadata": {"name": "cats"}, "data": {"cats": "two"}}


def test_a_webhook_denies(client: Client) -> None:
    create_webhook(client)
    set_webhook_behaviour(client, "deny: no cats here")
    code, refused = client.ask("POST", f"{CORE}/configmaps", CONFIG)
    assert (code, refused["reason"]) == (403, "Forbidden")
    assert refused["message"] == (
        'admission webhook "a.example.com" denied the request: no cats here'
    )
    assert client.ask("POST", f"{CORE}/secrets", {"metadata": {"name": "cats"}})[0] == 201


@pytest.mark.parametrize("behaviour", ["down", "slow 15"])
def test_failure_policy_decides_if_the_webhook_does_not_respond(
    client: Client, behaviour: str
) -> None:
    create_webhook(client, failurePolicy="Fail")
    set_webhook_behaviour(client, behaviour)
    code, refused = client.ask("POST", f"{CORE}/configmaps", CONFIG)
    assert (code, refused["reason"]) == (500, "InternalError")
    why = "connection refused" if behaviour == "down" else "context deadline exceeded"
    assert refused["message"].startswith(
        'Internal error occurred: failed calling webhook "a.example.com": failed to call webhook: '
        'Post "https://hooks.default.svc:443/ask?timeout=10s": '
    )
    assert refused["message"].endswith(why)
    ignore = {"webhooks": [{"name": "a.example.com", "failurePolicy": "Ignore"}]}
    address = f"{HOOKS}/validatingwebhookconfigurations/a"
    client.ask("PATCH", address, ignore, "application/strategic-merge-patch+json")
    assert client.ask("POST", f"{CORE}/configmaps", CONFIG)[0] == 201


def test_slow_webhook_is_awaited_until_its_timeout(client: Client) -> None:
    create_webhook(client, timeoutSeconds=20)
    set_webhook_behaviour(client, "slow 15")
    assert client.ask("POST", f"{CORE}/configmaps", CONFIG)[0] == 201


def test_webhook_is_called_before_a_deletion(client: Client) -> None:
    client.ask("POST", f"{CORE}/configmaps", CONFIG)
    create_webhook(client)
    set_webhook_behaviour(client, "deny")
    assert client.ask("DELETE", f"{CORE}/configmaps/cats")[0] == 403
    assert client.ask("GET", f"{CORE}/configmaps/cats")[0] == 200


def labelling_webhook(name: str, value: str) -> FixedVerdictWebhook:
    """A webhook that sets a label, over what is there."""
    path = f"/metadata/labels/{name}"
    return FixedVerdictWebhook(
        WebhookVerdict(patch=freeze([{"op": "add", "path": path, "value": value}]))
    )


def test_mutating_webhooks_change_the_object_and_are_reinvoked(client: Client) -> None:
    create_webhook(client, "Mutating", "a", reinvocationPolicy="IfNeeded")
    create_webhook(client, "Mutating", "b")
    client.server.admission = Admission(
        webhooks=FrozenMap(
            {
                "a.example.com": labelling_webhook("by", "a"),
                "b.example.com": labelling_webhook("by", "b"),
            }
        )
    )
    labelled = {"metadata": {"name": "cats", "labels": {"by": "nobody"}}}
    _, made = client.ask("POST", f"{CORE}/configmaps", labelled)
    assert made["metadata"]["labels"] == {"by": "a"}


def test_webhook_applies_only_to_selected_objects(client: Client) -> None:
    create_webhook(client, objectSelector={"matchLabels": {"ask": "yes"}})
    set_webhook_behaviour(client, "deny")
    assert client.ask("POST", f"{CORE}/configmaps", CONFIG)[0] == 201
    asked = {"metadata": {"name": "dogs", "labels": {"ask": "yes"}}}
    assert client.ask("POST", f"{CORE}/configmaps", asked)[0] == 403
