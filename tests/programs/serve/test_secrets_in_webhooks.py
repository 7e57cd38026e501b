"""A recorded session has no Secret value or token that passed through a webhook, and replays."""

import json
from base64 import b64decode, b64encode

import pytest

from tests.programs.serve.test_webhooks import MAPS, register_webhook, replayed_state
from tests.programs.serve.webhook_server import patch_response, running_webhooks, send_request
from wavetank.programs.serve import serving

pytestmark = pytest.mark.slow

CORE = "/api/v1/namespaces/default"
SENT, ADDED = "sent-by-the-client", "added-by-the-webhook"


def base64_encode(text):
    return b64encode(text.encode()).decode()


def assert_absent(path, *values):
    text = path.read_text()
    assert [each for each in values if each in text or base64_encode(each) in text] == []


@pytest.fixture(scope="module")
def hooks():
    with running_webhooks() as server:
        yield server


@pytest.fixture
def cluster():
    with serving(controllers="none", time="manual") as served:
        yield served


def create_secret(cluster, value=SENT):
    body = {"metadata": {"name": "login"}, "stringData": {"password": value}}
    return send_request(cluster, "POST", f"{CORE}/secrets", body)


WHOLE = {
    "apiVersion": "v1",
    "kind": "Secret",
    "metadata": {"name": "login", "namespace": "default"},
    "data": {"key": base64_encode(ADDED)},
}


@pytest.mark.parametrize(
    "operations",
    [
        [{"op": "add", "path": "/data/key", "value": base64_encode(ADDED)}],
        [{"op": "replace", "path": "/data", "value": {"key": base64_encode(ADDED)}}],
        [{"op": "add", "path": "/metadata/annotations", "value": {"old": ADDED}}],
        [{"op": "replace", "path": "", "value": WHOLE}],
        [
            {"op": "test", "path": "/data/password", "value": base64_encode(SENT)},
            {"op": "copy", "from": "/data/password", "path": "/data/key"},
        ],
    ],
)
def test_webhook_patch_of_a_secret_is_redacted(cluster, hooks, tmp_path, operations):
    def mutate(request):
        return patch_response(*operations, warnings=[f"replaced {SENT}"])

    register_webhook(cluster, "mutating", "m", hooks.serve("m", mutate), "secrets")
    code, made, _ = create_secret(cluster)
    assert code == 201
    plane = replayed_state(cluster, tmp_path / "session.json")
    assert sorted(plane.object("Secret", "default/login").data) == sorted(made["data"])
    assert_absent(tmp_path / "session.json", SENT, ADDED)


@pytest.mark.parametrize(
    "patch",
    [
        json.dumps([{"op": "test", "path": "/data/password", "value": base64_encode(ADDED)}]),
        json.dumps([{"op": "add", "path": "/data/key", "value": ADDED}]),
        json.dumps({"data": {"key": base64_encode(ADDED)}}),
        f'[{{"op": "add", "path": "/data/key", "value": "{ADDED}"',
    ],
)
def test_invalid_webhook_patch_of_a_secret_is_redacted(cluster, hooks, tmp_path, patch):
    response = {"allowed": True, "patchType": "JSONPatch", "patch": base64_encode(patch)}
    register_webhook(
        cluster, "mutating", "m", hooks.serve("m", lambda request: response), "secrets"
    )
    assert create_secret(cluster)[0] >= 400
    assert not replayed_state(cluster, tmp_path / "session.json").objects("Secret")
    assert_absent(tmp_path / "session.json", SENT, ADDED)


def test_value_injected_into_a_pod_by_a_webhook_is_redacted(cluster, hooks, tmp_path):
    def inject(request):
        secret = send_request(cluster, "GET", f"{CORE}/secrets/login")[1]
        value = b64decode(secret["data"]["password"]).decode()
        env = [{"name": "URL", "value": f"db://app:{value}@db"}]
        return patch_response(
            {"op": "add", "path": "/spec/containers/0/env", "value": env},
            {"op": "add", "path": "/spec/containers/0/args", "value": [f"--password={value}"]},
            {"op": "replace", "path": "/spec/containers/0/image", "value": "postgres"},
        )

    create_secret(cluster)
    user = {"metadata": {"name": "user"}, "stringData": {"name": "postgres"}}
    send_request(cluster, "POST", f"{CORE}/secrets", user)
    send_request(cluster, "POST", f"{CORE}/serviceaccounts", {"metadata": {"name": "default"}})
    register_webhook(cluster, "mutating", "m", hooks.serve("m", inject), "pods")
    pod = {"metadata": {"name": "a"}, "spec": {"containers": [{"name": "a", "image": "a"}]}}
    code, made, _ = send_request(cluster, "POST", f"{CORE}/pods", pod)
    assert code == 201 and SENT in json.dumps(made)
    plane = replayed_state(cluster, tmp_path / "session.json")
    assert plane.object("Pod", "default/a").spec.containers[0].image == "postgres"
    assert_absent(tmp_path / "session.json", SENT)


def test_requested_token_is_redacted(hooks, tmp_path):
    with serving(controllers="none", time="manual", tls=True) as cluster:
        user = json.loads(cluster.kubeconfig.read_text())["users"][0]["user"]
        admin = {"Authorization": f"Bearer {user['token']}"}

        def post(path, body):
            code, made, _ = send_request(cluster, "POST", path, body, **admin)
            assert code == 201
            return made

        post(f"{CORE}/serviceaccounts", {"metadata": {"name": "app"}})
        token = post(f"{CORE}/serviceaccounts/app/token", {"spec": {}})["status"]["token"]
        files = {f"file-{n}": base64_encode(f"{' ' * n}{token}\n") for n in range(3)}
        add = {"op": "add", "path": "/binaryData", "value": files}
        rule = {"apiGroups": [""], "apiVersions": ["v1"], "resources": ["configmaps"]}
        hook = {
            "name": "m.example.com",
            "clientConfig": hooks.serve("m", lambda request: patch_response(add, warnings=[token])),
            "rules": [{**rule, "operations": ["*"]}],
            "admissionReviewVersions": ["v1"],
            "sideEffects": "None",
        }
        post(
            "/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations",
            {"metadata": {"name": "m"}, "webhooks": [hook]},
        )
        post(
            f"{CORE}/secrets", {"metadata": {"name": "a"}, "data": {"token": base64_encode(token)}}
        )
        post(MAPS, {"metadata": {"name": "a"}, "data": {"kubeconfig": f"token: {token}"}})
        post("/apis/authentication.k8s.io/v1/tokenreviews", {"spec": {"token": token}})
        plane = replayed_state(cluster, tmp_path / "session.json")
    assert plane.object("ConfigMap", "default/a") and plane.object("Secret", "default/a")
    assert_absent(tmp_path / "session.json", token, user["token"], *files.values())
