"""HTTPS, tokens and in-cluster configuration, and the refusal of requests from web pages."""

import json
import os
import subprocess
from pathlib import Path

import pytest

from tests.programs.serve.webhook_server import send_request
from tests.support.real_programs import require_node_package, require_program
from wavetank.cli import main
from wavetank.core.errors import BadInput
from wavetank.http_api import tokens
from wavetank.programs.serve import serving

MAPS = "/api/v1/namespaces/default/configmaps"
ACCOUNTS = "/api/v1/namespaces/default/serviceaccounts"
REVIEWS = "/apis/authentication.k8s.io/v1/tokenreviews"
MANIFESTS = """
{apiVersion: v1, kind: ServiceAccount, metadata: {name: robot}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: view}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}
subjects: [{kind: ServiceAccount, name: robot, namespace: default}]
"""


@pytest.fixture
def manifests(tmp_path):
    (tmp_path / "robot.yaml").write_text(MANIFESTS)
    return str(tmp_path / "robot.yaml")


@pytest.fixture
def secure(manifests):
    with serving(manifests, tls=True, time="manual") as cluster:
        yield cluster
        assert not cluster.broken


def bearer(token):
    return {"Authorization": f"Bearer {token}"}


@pytest.mark.parametrize(
    ("headers", "code"),
    [
        ({"Host": "page.example"}, 403),
        ({"Host": "127.0.0.1.page.example:80"}, 403),
        ({"Origin": "http://page.example"}, 403),
        ({"Origin": "null"}, 403),
        ({"Host": "localhost:1", "Origin": "http://localhost:2"}, 403),
        ({"Host": "localhost:1", "Origin": "http://localhost:1"}, 201),
    ],
)
def test_a_foreign_host_or_origin_is_refused(cluster, headers, code):
    note = {"metadata": {"name": "from-a-page"}}
    assert send_request(cluster, "POST", f"{MAPS}?dryRun=All", note, **headers)[0] == code


@pytest.mark.slow
def test_bearer_token_determines_permissions(secure):
    admin, robot = bearer(secure.token), bearer(secure.token_for("default/robot"))
    assert send_request(secure, "GET", "/version")[0] == 200
    assert "system:anonymous" in send_request(secure, "GET", MAPS)[1]["message"]
    assert send_request(secure, "GET", MAPS, **bearer("made-up"))[0] == 401
    assert send_request(secure, "GET", MAPS, **admin, Host="page.example")[0] == 403
    assert send_request(secure, "GET", MAPS, **robot)[0] == 200
    assert send_request(secure, "POST", MAPS, {"metadata": {"name": "a"}}, **robot)[0] == 403
    assert send_request(secure, "POST", f"{ACCOUNTS}/robot/token", {}, **robot)[0] == 403
    assert send_request(secure, "DELETE", f"{ACCOUNTS}/robot", **admin)[0] == 200
    assert send_request(secure, "GET", MAPS, **robot)[0] == 401


@pytest.mark.slow
def test_tokens_are_requested_and_reviewed(secure, monkeypatch):
    def post(path, **spec):
        return send_request(secure, "POST", path, {"spec": spec}, **bearer(secure.token))

    assert post(f"{ACCOUNTS}/nobody/token")[0] == 404
    assert post(f"{ACCOUNTS}/robot/token", expirationSeconds=1)[0] == 422
    token = post(f"{ACCOUNTS}/robot/token", audiences=["vault"])[1]["status"]["token"]
    assert send_request(secure, "GET", MAPS, **bearer(token))[0] == 401
    assert "authenticated" not in post(REVIEWS, token=token)[1]["status"]
    user = post(REVIEWS, token=token, audiences=["vault"])[1]["status"]["user"]
    assert user["username"] == "system:serviceaccount:default:robot"
    later = tokens.time() + 3601
    monkeypatch.setattr(tokens, "time", lambda: later)
    assert "expired" in post(REVIEWS, token=token, audiences=["vault"])[1]["status"]["error"]


def test_no_token_reaches_a_recording(secure, tmp_path):
    robot = secure.token_for("robot")
    note = {"metadata": {"name": "careless"}, "data": {"token": robot}}
    assert send_request(secure, "POST", MAPS, note, **bearer(secure.token))[0] == 201
    assert send_request(secure, "GET", MAPS, **bearer(robot))[0] == 200
    secure.record(tmp_path / "session.json")
    text = (tmp_path / "session.json").read_text()
    assert "careless" in text and "system:serviceaccount:default:robot" in text
    assert all(token.rpartition(".")[2] not in text for token in (robot, secure.token))


@pytest.mark.slow
def test_the_python_client_loads_the_in_cluster_configuration(secure):
    from kubernetes import client
    from kubernetes.config.incluster_config import InClusterConfigLoader

    with secure.in_cluster("default/robot") as environment:
        folder, settings = Path(environment["WAVETANK_SERVICE_ACCOUNT_DIR"]), client.Configuration()
        loader = InClusterConfigLoader(folder / "token", str(folder / "ca.crt"), True, environment)
        loader.load_and_set(settings)
        with client.ApiClient(settings) as api:
            accounts = client.CoreV1Api(api).list_namespaced_service_account("default")
        assert "robot" in [each.metadata.name for each in accounts.items]
        assert (folder / "token").stat().st_mode & 0o077 == 0
    assert not folder.exists()


def test_existing_credentials_are_not_overwritten(secure, tmp_path):
    (tmp_path / "ca.crt").write_text("mine")
    with pytest.raises(BadInput, match="File exists"), secure.in_cluster(folder=tmp_path):
        pytest.fail("the files were written")
    assert (tmp_path / "ca.crt").read_text() == "mine" and not (tmp_path / "token").exists()


def test_an_edited_file_of_the_service_account_stays(secure, tmp_path):
    with secure.in_cluster(folder=tmp_path / "account"):
        (tmp_path / "account" / "namespace").write_text("mine")
        (tmp_path / "account" / "ca.crt").unlink()
    assert {e.name: e.read_text() for e in (tmp_path / "account").iterdir()} == {
        "namespace": "mine"
    }


@pytest.mark.costly
def test_a_command_runs_as_a_service_account(manifests, capfd):
    script = f"""
        {require_program("kubectl")} auth whoami
        {require_program("kubectl")} --kubeconfig "$WAVETANK_ADMIN_KUBECONFIG" create token robot
        echo; echo "existing: $USE_EXISTING_CLUSTER"
    """
    options = ["--no-save", "--envtest", "--service-account", "default/robot"]
    assert main(["serve", manifests, *options, "--", "sh", "-ec", script]) == 0
    output = capfd.readouterr().out
    assert "system:serviceaccount:default:robot" in output and "existing: true" in output
    assert tokens.TOKEN_PREFIX in output


NODE_SCRIPT = """
import * as k8s from "@kubernetes/client-node";
const config = new k8s.KubeConfig();
config.loadFromDefault();
const nodes = await config.makeApiClient(k8s.CoreV1Api).listNode();
console.log(JSON.stringify(nodes.items.map((node) => node.metadata.name)));
"""


@pytest.mark.costly
@pytest.mark.parametrize("tls", [False, True])
def test_the_node_client_accepts_the_kubeconfig(tls):
    folder = require_node_package().parent
    with serving(tls=tls, time="manual") as cluster:
        command = ["node", "--input-type=module", "--eval", NODE_SCRIPT]
        output = subprocess.check_output(command, cwd=folder, env=os.environ | cluster.environment)
    assert json.loads(output) == ["n1", "n2", "n3"]


def test_namespaces_publish_the_certificate_authority(secure):
    published = send_request(secure, "GET", f"{MAPS}/kube-root-ca.crt", **bearer(secure.token))[1]
    assert published["data"] == {"ca.crt": secure.authority}
