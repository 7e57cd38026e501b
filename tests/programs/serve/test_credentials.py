"""A served cluster answers only whoever has its secret path or one of its tokens."""

import json
import os
import subprocess
from base64 import b64encode

import pytest

from tests.programs.serve.webhook_server import secret_path, send_request, send_to_port
from tests.support.real_programs import require_program
from wavetank.core.servers.secret_path import new_secret_path
from wavetank.core.traces.replay import replay
from wavetank.core.traces.tokens import without_tokens
from wavetank.core.traces.trace_file import read_trace
from wavetank.http_api.tokens import TokenIssuer
from wavetank.programs.serve import serving

MAPS = "/api/v1/namespaces/default/configmaps"
SECRETS = "/api/v1/namespaces/default/secrets"


@pytest.fixture(params=["http", "https"])
def served(request):
    with serving(tls=request.param == "https", time="manual", controllers="none") as cluster:
        yield cluster


def test_a_request_without_a_credential_gets_401_and_has_no_effect(served):
    steps = served.steps
    for prefix in ("", secret_path(served)[:-1], new_secret_path()):
        for headers in (
            {},
            {"Authorization": "Bearer "},
            {"Authorization": f"Bearer {TokenIssuer().for_administrator()}"},
            {"Impersonate-User": "admin", "Impersonate-Group": "system:masters"},
        ):
            for method, path in (("GET", SECRETS), ("POST", MAPS), ("GET", "/version")):
                code, status, _ = send_to_port(served, method, prefix + path, **headers)
                assert (code, status["reason"]) == (401, "Unauthorized")
                assert secret_path(served) not in json.dumps(status)
    assert served.steps == steps


def test_only_the_owner_can_read_the_kubeconfig(served):
    assert served.kubeconfig.stat().st_mode & 0o077 == 0
    assert served.kubeconfig.parent.stat().st_mode & 0o077 == 0


def test_the_secret_path_is_not_seeded_and_not_recorded(tmp_path):
    with serving(time="manual", controllers="none", faults=0) as other:
        pass
    with serving(time="manual", controllers="none", faults=0) as cluster:
        note = {"metadata": {"name": "careless"}, "data": {"server": cluster.url}}
        send_request(cluster, "POST", MAPS, note)
        cluster.record(tmp_path / "session.json")
    assert secret_path(cluster) != secret_path(other)
    text = (tmp_path / "session.json").read_text()
    assert "careless" in text and secret_path(cluster)[-32:] not in text
    assert replay(read_trace(tmp_path / "session.json")).outcome == "holds"


@pytest.mark.parametrize("port", [1, 12, 123])
def test_the_secret_path_is_removed_from_base64_at_any_offset(port):
    origin = f"http://127.0.0.1:{port}"
    first, second = (b64encode((origin + new_secret_path()).encode()).decode() for _ in range(2))
    assert without_tokens(first) == without_tokens(second)


@pytest.mark.slow
def test_kubectl_reads_a_secret_only_with_the_kubeconfig(served):
    def kubectl(*words):
        command = [require_program("kubectl"), *words]
        environment = os.environ | served.environment
        return subprocess.run(command, env=environment, capture_output=True, text=True, check=False)

    assert kubectl("create", "secret", "generic", "db", "--from-literal=a=b").returncode == 0
    assert "Yg==" in kubectl("get", "secret", "db", "-o", "yaml").stdout
    assert send_to_port(served, "GET", f"{SECRETS}/db")[0] == 401
