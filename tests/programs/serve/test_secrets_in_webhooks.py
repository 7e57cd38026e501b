"""A recorded session has no Secret value or token that passed through a webhook, and replays."""

import json
from base64 import b64decode, b64encode

import pytest

from tests.programs.serve.test_webhooks import MAPS, register, replayed
from tests.programs.serve.webhook_server import ask, patching, running_webhooks
from wavetank.programs.serve import serving

CORE = "/api/v1/namespaces/default"
SENT, ADDED = "sent-by-the-client", "added-by-the-webhook"


def encoded(text):
    return b64encode(text.encode()).decode()


def assert_absent(path, *values):
    text = path.read_text()
    assert [each for each in values if each in text or encoded(each) in text] == []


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
    return ask(cluster, "POST", f"{CORE}/secrets", body)


WHOLE = {
    "apiVersion": "v1",
    "kind": "Secret",
    "metadata": {"name": "login", "namespace": "default"},
    "data": {"key": encoded(ADDED)},
}


@pytest.mark.parametrize(
    "operations",
    [
        [{"op": "add", "path": "/data/key", "value": encoded(ADDED)}],
        [{"op": "replace", "path": "/data", "value": {"key": encoded(ADDED)}}],
        [{"op": "add", "path": "/metadata/annotations", "value": {"old": ADDED}}],
        [{"op": "replace", "path": "", "value": WHOLE}],
        [
            {"op": "test", "path": "/data/password", "value": encoded(SENT)},
            {"op": "copy", "from": "/data/password", "path": "/data/key"},
        ],
    ],
)
def test_the_patch_of_a_secret(cluster, hooks, tmp_path, operations):
    def mutate(request):
        return patching(*operations, warnings=[f"replaced {SENT}"])

    register(cluster, "mutating", "m", hooks.serve("m", mutate), "secrets")
    code, made, _ = create_secret(cluster)
    assert code == 201
    plane = replayed(cluster, tmp_path / "session.json")
    assert sorted(plane.object("Secret", "default/login").data) == sorted(made["data"])
    assert_absent(tmp_path / "session.json", SENT, ADDED)


@pytest.mark.parametrize(
    "patch",
    [
        json.dumps([{"op": "test", "path": "/data/password", "value": encoded(ADDED)}]),
        json.dumps([{"op": "add", "path": "/data/key", "value": ADDED}]),
        json.dumps({"data": {"key": encoded(ADDED)}}),
        f'[{{"op": "add", "path": "/data/key", "value": "{ADDED}"',
    ],
)
def test_an_invalid_patch_of_a_secret(cluster, hooks, tmp_path, patch):
    response = {"allowed": True, "patchType": "JSONPatch", "patch": encoded(patch)}
    register(cluster, "mutating", "m", hooks.serve("m", lambda request: response), "secrets")
    assert create_secret(cluster)[0] >= 400
    assert not replayed(cluster, tmp_path / "session.json").objects("Secret")
    assert_absent(tmp_path / "session.json", SENT, ADDED)


def test_a_value_that_a_webhook_injects_into_a_pod(cluster, hooks, tmp_path):
    def inject(request):
        secret = ask(cluster, "GET", f"{CORE}/secrets/login")[1]
        value = b64decode(secret["data"]["password"]).decode()
        env = [{"name": "URL", "value": f"db://app:{value}@db"}]
        return patching(
            {"op": "add", "path": "/spec/containers/0/env", "value": env},
            {"op": "add", "path": "/spec/containers/0/args", "value": [f"--password={value}"]},
            {"op": "replace", "path": "/spec/containers/0/image", "value": "postgres"},
        )

    create_secret(cluster)
    user = {"metadata": {"name": "user"}, "stringData": {"name": "postgres"}}
    ask(cluster, "POST", f"{CORE}/secrets", user)
    ask(cluster, "POST", f"{CORE}/serviceaccounts", {"metadata": {"name": "default"}})
    register(cluster, "mutating", "m", hooks.serve("m", inject), "pods")
    pod = {"metadata": {"name": "a"}, "spec": {"containers": [{"name": "a", "image": "a"}]}}
    code, made, _ = ask(cluster, "POST", f"{CORE}/pods", pod)
    assert code == 201 and SENT in json.dumps(made)
    plane = replayed(cluster, tmp_path / "session.json")
    assert plane.object("Pod", "default/a").spec.containers[0].image == "postgres"
    assert_absent(tmp_path / "session.json", SENT)


def test_a_requested_token(hooks, tmp_path):
    with serving(controllers="none", time="manual", tls=True) as cluster:
        user = json.loads(cluster.kubeconfig.read_text())["users"][0]["user"]
        admin = {"Authorization": f"Bearer {user['token']}"}

        def post(path, body):
            code, made, _ = ask(cluster, "POST", path, body, **admin)
            assert code == 201
            return made

        post(f"{CORE}/serviceaccounts", {"metadata": {"name": "app"}})
        token = post(f"{CORE}/serviceaccounts/app/token", {"spec": {}})["status"]["token"]
        files = {f"file-{n}": encoded(f"{' ' * n}{token}\n") for n in range(3)}
        add = {"op": "add", "path": "/binaryData", "value": files}
        rule = {"apiGroups": [""], "apiVersions": ["v1"], "resources": ["configmaps"]}
        hook = {
            "name": "m.example.com",
            "clientConfig": hooks.serve("m", lambda request: patching(add, warnings=[token])),
            "rules": [{**rule, "operations": ["*"]}],
            "admissionReviewVersions": ["v1"],
            "sideEffects": "None",
        }
        post(
            "/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations",
            {"metadata": {"name": "m"}, "webhooks": [hook]},
        )
        post(f"{CORE}/secrets", {"metadata": {"name": "a"}, "data": {"token": encoded(token)}})
        post(MAPS, {"metadata": {"name": "a"}, "data": {"kubeconfig": f"token: {token}"}})
        post("/apis/authentication.k8s.io/v1/tokenreviews", {"spec": {"token": token}})
        plane = replayed(cluster, tmp_path / "session.json")
    assert plane.object("ConfigMap", "default/a") and plane.object("Secret", "default/a")
    assert_absent(tmp_path / "session.json", token, user["token"], *files.values())
