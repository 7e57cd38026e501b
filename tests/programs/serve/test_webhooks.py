"""Real admission and conversion webhooks on loopback, and their recorded responses."""

import asyncio
import json
import threading
from base64 import b64encode
from contextlib import closing

import pytest

from tests.programs.serve.test_access import POD
from tests.programs.serve.webhook_server import (
    connect,
    patch_response,
    running_webhooks,
    secret_path,
    send_request,
)
from tests.support.clock import HANG_SECONDS
from wavetank.core.errors import BadInput
from wavetank.core.models import model_named
from wavetank.core.traces.trace_file import read_trace
from wavetank.model.api.json_mapping import freeze
from wavetank.programs.serve import serving, webhook_client

MAPS = "/api/v1/namespaces/default/configmaps"
REGISTRATION = "/apis/admissionregistration.k8s.io/v1"


@pytest.fixture
def hooks():
    with running_webhooks() as server:
        yield server


@pytest.fixture
def bare(hooks):
    services = {"system/hooks": hooks.server_port}
    with serving(controllers="none", time="manual", webhook_services=services) as cluster:
        yield cluster
        assert not cluster.broken


def register_webhook(
    cluster, sort, name, client, resource="configmaps", group="", version="v1", **more
):
    rule = {"apiGroups": [group], "apiVersions": [version], "resources": [resource]}
    hook = {
        "name": f"{name}.example.com",
        "clientConfig": client,
        "rules": [{**rule, "operations": ["*"]}],
        "admissionReviewVersions": ["v1"],
        "sideEffects": "None",
        **more,
    }
    body = {"metadata": {"name": name}, "webhooks": [hook]}
    assert (
        send_request(cluster, "POST", f"{REGISTRATION}/{sort}webhookconfigurations", body)[0] == 201
    )


def config_map_body(name="a", **data):
    return {"metadata": {"name": name}, "data": data}


def allow(request):
    return {"allowed": True}


def webhook_adding_data(key, value="yes"):
    return lambda request: patch_response({"op": "add", "path": f"/data/{key}", "value": value})


def replayed_state(cluster, path):
    """Return the final state of the session's trace, which is replayed in the model alone."""
    cluster.record(path)
    trace = read_trace(path)
    model = model_named(trace.model)
    state = model.start(trace.config)
    for action in trace.actions:
        state = model.step(state, action).state
    return getattr(state, "plane", state)


@pytest.mark.slow
@pytest.mark.parametrize("model_name", ["kube", "full"])
def test_patches_and_denials_apply_and_replay_without_the_webhooks(hooks, model_name, tmp_path):
    def validate(request):
        status = {"code": 422, "reason": "Invalid", "message": "no cats"}
        is_good = "cat" not in request["object"]["data"]
        return {"allowed": is_good, "status": status, "warnings": ['say "é"']}

    with serving(controllers="none", time="manual", model=model_name) as cluster:
        register_webhook(cluster, "mutating", "m", hooks.serve("m", webhook_adding_data("seen")))
        register_webhook(cluster, "validating", "v", hooks.serve("v", validate))
        code, made, headers = send_request(cluster, "POST", MAPS, config_map_body(dog="1"))
        assert (code, made["data"]) == (201, {"dog": "1", "seen": "yes"})
        assert headers["Warning"].encode("latin-1").decode() == '299 - "say \\"é\\""'
        code, status, _ = send_request(cluster, "PATCH", f"{MAPS}/a", config_map_body(cat="1"))
        assert (code, status["reason"]) == (422, "Invalid")
        assert status["message"] == 'admission webhook "v.example.com" denied the request: no cats'
        assert [name for name, _ in hooks.requests] == ["m", "v", "m", "v"]
        update = hooks.requests[-1][1]
        assert (update["operation"], update["oldObject"]) == ("UPDATE", made)
        assert update["userInfo"]["groups"] == ["system:masters", "system:authenticated"]
        plane = replayed_state(cluster, tmp_path / "session.json")
        assert dict(plane.object("ConfigMap", "default/a").data) == made["data"]
        assert len(hooks.requests) == 4 and not cluster.broken


@pytest.mark.slow
def test_a_webhook_is_reinvoked_after_a_later_change(bare, hooks):
    register_webhook(
        bare,
        "mutating",
        "a",
        hooks.serve("a", webhook_adding_data("a")),
        reinvocationPolicy="IfNeeded",
    )
    register_webhook(bare, "mutating", "b", hooks.serve("b", webhook_adding_data("b")))
    send_request(bare, "POST", MAPS, config_map_body(x="1"))
    seen = [(name, sorted(request["object"]["data"])) for name, request in hooks.requests]
    assert seen == [("a", ["x"]), ("b", ["a", "x"]), ("a", ["a", "b", "x"])]


@pytest.mark.slow
def test_selectors_conditions_and_dry_runs(bare, hooks):
    selector = {"matchLabels": {"checked": "yes"}}
    register_webhook(bare, "validating", "a", hooks.serve("a", allow), objectSelector=selector)
    register_webhook(bare, "validating", "b", hooks.serve("b", allow), namespaceSelector=selector)
    conditions = [{"name": "named", "expression": "object.metadata.name == 'b'"}]
    register_webhook(bare, "validating", "c", hooks.serve("c", allow), matchConditions=conditions)
    assert send_request(bare, "POST", MAPS, config_map_body())[0] == 201 and not hooks.requests
    labelled = {"metadata": {"name": "b", "labels": {"checked": "yes"}}}
    assert send_request(bare, "POST", f"{MAPS}?dryRun=All", labelled)[0] == 201
    assert [(name, each["dryRun"]) for name, each in hooks.requests] == [("a", True), ("c", True)]
    assert send_request(bare, "GET", f"{MAPS}/b")[0] == 404


@pytest.mark.slow
def test_webhook_may_use_the_api_and_is_recalled_if_its_object_changes(bare, hooks):
    def meddle(request):
        if len(hooks.requests) == 1:
            assert send_request(bare, "PATCH", f"{MAPS}/a", config_map_body(inner="1"))[0] == 200
        return allow(request)

    send_request(bare, "POST", MAPS, config_map_body(x="1"))
    register_webhook(bare, "validating", "v", hooks.serve("v", meddle))
    assert sorted(
        send_request(bare, "PATCH", f"{MAPS}/a", config_map_body(outer="1"))[1]["data"]
    ) == [
        "inner",
        "outer",
        "x",
    ]
    assert "inner" in hooks.requests[2][1]["oldObject"]["data"] and len(hooks.requests) == 3


@pytest.mark.costly
def test_failures_follow_the_failure_policy(bare, hooks):
    released = threading.Event()
    with running_webhooks() as gone:
        closed = gone.serve("v", allow)
    clients = {
        "context deadline exceeded": hooks.serve(
            "slow", lambda r: released.wait(HANG_SECONDS) and allow(r)
        ),
        "failed to verify certificate": {**hooks.serve("v", allow), "caBundle": gone.bundle},
        "connection refused": closed,
        "response.uid differs": hooks.serve("uid", lambda r: {"uid": "x", "allowed": True}),
        "may not return response.patch": hooks.serve("patch", webhook_adding_data("a")),
        "--webhook-service system/other=PORT": {
            "service": {"namespace": "system", "name": "other"}
        },
    }
    for why, client in clients.items():
        seconds = 1 if "deadline" in why else 30
        register_webhook(bare, "validating", "v", client, timeoutSeconds=seconds)
        code, status, _ = send_request(bare, "POST", MAPS, config_map_body())
        assert code == 500 and why in status["message"]
        send_request(bare, "DELETE", f"{REGISTRATION}/validatingwebhookconfigurations/v")
    released.set()
    register_webhook(bare, "validating", "v", closed, failurePolicy="Ignore")
    assert send_request(bare, "POST", MAPS, config_map_body())[0] == 201


@pytest.mark.parametrize(
    "host", ["hooks.example.com", "192.0.2.1", "0.0.0.0", "127.0.0.1.example.com", "[2001:db8::1]"]
)
def test_no_other_address_is_contacted(host, monkeypatch):
    monkeypatch.setattr(
        webhook_client, "_send_http_request", lambda *_: pytest.fail("about to connect")
    )
    webhook = freeze({"clientConfig": {"url": f"https://{host}/"}})
    with pytest.raises(webhook_client.WebhookError, match=r"not called: .* only on loopback"):
        asyncio.run(webhook_client.post_review(webhook, {}, b"{}", 1))


def test_a_service_is_mapped_to_a_port(bare, hooks):
    hooks.serve("m", webhook_adding_data("seen"))
    service = {"namespace": "system", "name": "hooks", "path": "/m"}
    register_webhook(bare, "mutating", "m", {"service": service, "caBundle": hooks.bundle})
    assert "seen" in send_request(bare, "POST", MAPS, config_map_body(x="1"))[1]["data"]
    assert webhook_client.parse_service_port("a/b:443=9443") == ("a/b:443", 9443)
    with pytest.raises(BadInput, match="NAMESPACE/NAME"):
        webhook_client.parse_service_port("a/b=example.com:9443")


@pytest.mark.slow
def test_a_recording_has_no_secret_value_from_a_webhook(bare, hooks, tmp_path):
    value = b64encode(b"correct horse").decode()
    register_webhook(
        bare, "mutating", "m", hooks.serve("m", webhook_adding_data("made", value)), "secrets"
    )
    denial = {"allowed": False, "status": {"message": "too weak: correct horse"}}
    register_webhook(bare, "validating", "v", hooks.serve("v", lambda request: denial), "secrets")
    assert (
        send_request(bare, "POST", "/api/v1/namespaces/default/secrets", config_map_body(x="eA=="))[
            0
        ]
        == 400
    )
    bare.record(tmp_path / "session.json")
    text = (tmp_path / "session.json").read_text()
    assert "too weak" in text and value not in text and "correct horse" not in text


FIELDS = {"example.com/v1": "size", "example.com/v2": "replicas"}
V1, V2 = (f"/apis/{each}/namespaces/default/sites" for each in FIELDS)


def convert(request):
    version = request["desiredAPIVersion"]
    objects = [
        {**obj, "apiVersion": version, "spec": {FIELDS[version]: sum(obj["spec"].values())}}
        for obj in request["objects"]
    ]
    return {"result": {"status": "Success"}, "convertedObjects": objects}


def define_sites(cluster, client):
    def version(name, field):
        spec = {"type": "object", "properties": {field: {"type": "integer"}}}
        schema = {"openAPIV3Schema": {"type": "object", "properties": {"spec": spec}}}
        return {"name": name, "served": True, "storage": name == "v1", "schema": schema}

    webhook = {"clientConfig": client, "conversionReviewVersions": ["v1"]}
    spec = {
        "group": "example.com",
        "scope": "Namespaced",
        "names": {"kind": "Site", "plural": "sites"},
        "versions": [version("v1", "size"), version("v2", "replicas")],
        "conversion": {"strategy": "Webhook", "webhook": webhook},
    }
    body = {"metadata": {"name": "sites.example.com"}, "spec": spec}
    path = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
    assert send_request(cluster, "POST", path, body)[0] == 201


@pytest.mark.slow
def test_custom_resources_are_converted_for_every_verb(bare, hooks, tmp_path):
    define_sites(bare, hooks.serve("convert", convert))
    with closing(connect(bare)) as watching:
        watching.request("GET", f"{secret_path(bare)}{V2}?watch=true")
        events = watching.getresponse()
        assert (
            send_request(bare, "POST", V2, {"metadata": {"name": "a"}, "spec": {"replicas": 2}})[0]
            == 201
        )
        assert send_request(bare, "GET", f"{V1}/a")[1]["spec"] == {"size": 2}
        patched = send_request(bare, "PATCH", f"{V2}/a", {"spec": {"replicas": 3}})[1]
        assert (patched["spec"], patched["metadata"]["generation"]) == ({"replicas": 3}, 2)
        for query in ("", "?resourceVersion=0"):
            assert send_request(bare, "GET", V2 + query)[1]["items"] == [patched]
        seen = [json.loads(events.readline()) for _ in range(2)]
        assert [each["object"]["spec"] for each in seen] == [{"replicas": 2}, {"replicas": 3}]
        assert seen[1] == {"type": "MODIFIED", "object": patched}
    stored = replayed_state(bare, tmp_path / "session.json").object("Site.example.com", "default/a")
    assert (stored.api_version, dict(stored.spec)) == ("example.com/v1", {"size": 3})
    hooks.serve("convert", lambda request: {"result": {"status": "Failure", "message": "broken"}})
    code, status, _ = send_request(bare, "GET", f"{V2}/a")
    assert code == 500 and status["message"].endswith("example.com/v1, Kind=Site failed: broken")
    assert send_request(bare, "DELETE", f"{V1}/a")[0] == 200


@pytest.mark.slow
def test_an_admission_webhook_gets_the_version_that_it_names(bare, hooks):
    def double(request):
        size = request["object"]["spec"]["size"]
        return patch_response({"op": "replace", "path": "/spec/size", "value": 2 * size})

    define_sites(bare, hooks.serve("convert", convert))
    register_webhook(bare, "mutating", "m", hooks.serve("m", double), "sites", "example.com")
    made = send_request(bare, "POST", V2, {"metadata": {"name": "a"}, "spec": {"replicas": 2}})[1]
    assert made["spec"] == {"replicas": 4}
    (review,) = (request for name, request in hooks.requests if name == "m")
    assert (review["kind"]["version"], review["requestKind"]["version"]) == ("v1", "v2")


@pytest.mark.slow
def test_a_notice_says_that_controllers_bypass_a_webhook(bare, hooks):
    with serving(time="manual") as full:
        for cluster in (bare, full):
            register_webhook(cluster, "mutating", "m", hooks.serve("m", allow), "pods")
        assert not bare.notices and "not called for the writes of built-in" in full.notices[0]


@pytest.mark.slow
def test_subresources_are_reviewed_as_themselves_and_not_as_their_parent(bare, hooks):
    pods, sets = (
        "/api/v1/namespaces/default/pods",
        "/api/v1/namespaces/default/replicationcontrollers",
    )
    pod = {"metadata": {"name": "a", "labels": {"a": "b"}}, "spec": POD["spec"]}
    send_request(bare, "POST", pods, pod)
    send_request(bare, "POST", sets, {"metadata": {"name": "a"}, "spec": {"template": pod}})
    capped = patch_response({"op": "replace", "path": "/spec/replicas", "value": 5})
    register_webhook(bare, "mutating", "cap", hooks.serve("cap", lambda request: capped), "*/scale")
    register_webhook(bare, "validating", "all", hooks.serve("all", allow), "*/*")
    assert send_request(bare, "PATCH", f"{sets}/a/scale", {"spec": {"replicas": 9}})[1]["spec"] == {
        "replicas": 5
    }
    send_request(
        bare, "POST", f"{pods}/a/binding", {"metadata": {"name": "a"}, "target": {"name": "n"}}
    )
    send_request(bare, "POST", f"{pods}/a/eviction", {"metadata": {"name": "a"}})
    objects = [request["object"] for name, request in hooks.requests if name == "all"]
    assert [each["kind"] for each in objects] == ["Scale", "Binding", "Eviction"]
    assert objects[1]["target"] == {"name": "n"}


def test_a_denial_keeps_its_details_and_a_deletion_its_options(bare, hooks):
    status = {"code": 422, "message": "no", "details": {"kind": "ConfigMap", "name": "a"}}
    send_request(bare, "POST", MAPS, config_map_body())
    register_webhook(bare, "validating", "v", hooks.serve("v", lambda request: {"status": status}))
    denied = send_request(bare, "DELETE", f"{MAPS}/a", {"propagationPolicy": "Orphan"})[1]
    assert denied["details"] == status["details"]
    assert hooks.requests[0][1]["options"]["propagationPolicy"] == "Orphan"


@pytest.mark.parametrize(("policy", "code"), [("Fail", 403), ("Ignore", 201)])
def test_an_error_in_match_conditions_is_forbidden_unless_ignored(bare, hooks, policy, code):
    conditions = [{"name": "keyed", "expression": "object.data.absent == 'b'"}]
    client = hooks.serve("c", allow)
    register_webhook(
        bare, "validating", "c", client, matchConditions=conditions, failurePolicy=policy
    )
    found, status, _ = send_request(bare, "POST", MAPS, config_map_body(x="1"))
    assert found == code and not hooks.requests
    assert code == 201 or status["message"] == (
        "configmaps \"a\" is forbidden: expression 'object.data.absent == 'b'' resulted in error: "
        "no such key: absent"
    )
