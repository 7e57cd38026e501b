"""Users' mocks of external services and of ``exec``, for Python operators and for commands."""

import json
import sys
from base64 import b64encode

import pytest

from tests.programs.operators.support import (
    EXAMPLES,
    WITH_PODS,
    hunt_for,
    run_creation_scenario,
    story_lines,
    write_fault,
    write_operator_file,
)
from tests.support.real_programs import require_kubectl
from wavetank import mock_exec, mock_http
from wavetank.cli import main
from wavetank.core.errors import BadInput
from wavetank.core.traces.replay import replay
from wavetank.core.traces.trace_file import dump_trace, load_trace
from wavetank.http_api.handler import IncomingRequest
from wavetank.model.api.object_codec import decode_object
from wavetank.model.assembled.served_cluster import complete_cluster_config
from wavetank.model.cluster.config import KubeConfig
from wavetank.programs.operators.process.pod import OperatorPod
from wavetank.programs.operators.simulation import OperatorSimulation
from wavetank.programs.processes.connection import ServerConnection
from wavetank.programs.serve.fault_schedule import FaultSchedule

CONVERGES = "operator_converges_to_fault_free_state"
EXEC = "/api/v1/namespaces/default/pods/db-0/exec"
NAME = {"name": "db-0", "namespace": "default"}
OBJECTS = {
    "Pod": {"spec": {"containers": [{"name": "main", "image": "db:1"}]}},
    "Service": {"spec": {"clusterIP": "10.96.0.77", "ports": [{"port": 80}]}},
    "Secret": {"data": {"password": b64encode(b"hunter2-hunter2").decode()}},
}
CONFIG = complete_cluster_config(
    KubeConfig(
        objects=tuple(
            decode_object({"apiVersion": "v1", "kind": kind, "metadata": NAME, **rest})
            for kind, rest in OBJECTS.items()
        )
    )
)
BUCKETS = """
from urllib.request import urlopen
URL = "https://storage.test/buckets"

def reconcile(site):
    if "status" not in site:
        if not (CHECKS and json.load(urlopen(URL))):
            urlopen(URL, b'"logs"')
        set_status(site, ready=1)
"""


def simulation(*faults):
    simulation = OperatorSimulation(CONFIG, (), FaultSchedule(given=faults))
    simulation.is_up = True
    return simulation


def call(cluster, method, target, body=b"", **headers):
    return cluster.respond(IncomingRequest(method, target, headers, body))[0]


def storage_mock(request, state):
    if request.method == "POST":
        state.setdefault("buckets", []).append(request.json())
    state["_calls"] = state.get("_calls", 0) + 1
    return state.get("buckets", [])


def database_mock(request, state):
    return 3, f"{' '.join(request.command)}: {request.stdin.decode()}", "warning"


@pytest.mark.costly
@pytest.mark.parametrize("checks", [False, True])
def test_crash_after_a_call_duplicates_a_resource_unless_checked(tmp_path, checks):
    mock_http("storage.test")(storage_mock)
    hunt = hunt_for(tmp_path, f"CHECKS = {checks}{BUCKETS}")
    outcome = run_creation_scenario(hunt, write_fault("POST http://storage.test/buckets", "killed"))
    assert "the operator calls POST storage.test/buckets and gets HTTP 200" in story_lines(outcome)
    assert outcome.faults and outcome.cluster.broken == (() if checks else (CONVERGES,))
    if not checks:
        assert outcome.cluster.evidence(CONVERGES) == (
            "mock state: buckets is ['logs', 'logs'] instead of ['logs']",
        )
        trace = load_trace(dump_trace(outcome.cluster.trace(CONVERGES)), "trace")
        assert replay(trace).outcome == "same"
        assert sum("calls POST storage.test" in each.sentence() for each in trace.actions) == 2


def test_services_and_pods_are_mocked_by_name_at_any_address():
    mock_http("db-0.default.*")(lambda request, state: f"{request.host}:{request.port}")
    cluster = simulation()
    address = cluster.session.plane.object("Pod", "default/db-0").status.pod_ip
    for host in ("10.96.0.77", "db-0", "db-0.default", "db-0.default.svc.cluster.local"):
        assert call(cluster, "GET", f"http://{host}/").content == b"db-0.default.svc:80"
    assert call(cluster, "GET", f"http://{address}:8008/").content == b"db-0.default.pod:8008"
    assert not cluster.writes and not cluster.refused


@pytest.mark.slow
def test_a_rejected_call_has_no_effect_and_a_lost_one_has():
    mock_http("storage.test")(storage_mock)
    cluster = simulation(write_fault("*/a", "unavailable"), write_fault("*/b", "lost"))
    codes = [
        call(cluster, "POST", f"http://storage.test/{n}", b'"%b"' % n.encode()).code for n in "ab"
    ]
    assert codes == [503, 504] and cluster.mocks.entries() == [["mock state", {"buckets": ["b"]}]]
    assert simulation().mocks.state == {}


def test_unmocked_calls_are_reported():
    mock_http("storage.test")(lambda request, state: None)
    cluster = simulation()
    for target in ("http://storage.test/a?key=1", "http://other.test:81/", EXEC):
        assert call(cluster, "GET", target).code >= 500
    assert list(cluster.refused) == [
        "call GET storage.test/a",
        "connect to other.test:81",
        "use the subresource exec of pods/db-0",
    ]


@pytest.mark.slow
@pytest.mark.usefixtures("no_nodes")
def test_unmocked_call_is_the_reason_for_an_undecided_verdict(tmp_path, capsys):
    source = f"""
    def reconcile(site):
        set_status(site, ready=0)
        ask("GET", "{EXEC}")
    """
    operator = str(write_operator_file(tmp_path, source))
    assert main(["hunt", "--operator", operator, str(EXAMPLES), "--steps", "1"]) == 3
    output = " ".join(capsys.readouterr().out.split())
    assert (
        "not judged: the operator got no answer when it tried to use the subresource ex" in output
    )
    assert "entry point: main()" in output


def test_values_of_secrets_reach_neither_the_report_nor_the_trace():
    mock_exec("default/db-*")(lambda request, state: state.setdefault("user", request.command[0]))
    cluster = simulation()
    call(cluster, "RUN", f"{EXEC}?command=hunter2-hunter2")
    cluster.judge("")
    saved = dump_trace(cluster.session.trace()) + str(cluster.story)
    assert "<secret>" in saved and "hunter2" not in saved


def test_exec_needs_a_pod_a_container_and_an_upgrade():
    mock_exec("db-*")(database_mock)
    cluster, spdy = simulation(), {"upgrade": "SPDY/3.1"}
    assert call(cluster, "POST", EXEC, **spdy).code == 101
    assert call(cluster, "POST", EXEC.replace("db-0", "db-1"), **spdy).code == 404
    assert call(cluster, "POST", f"{EXEC}?container=other", **spdy).code == 400
    assert call(cluster, "POST", EXEC).code == 400
    assert call(cluster, "POST", EXEC, **spdy, **{"impersonate-user": "bob"}).code == 403


@pytest.mark.slow
def test_exec_with_open_stdin_eventually_runs():
    mock_exec("db-*")(database_mock)
    cluster, sent = simulation(), []
    talk = ServerConnection(cluster.ask, sent.append, lambda: None)
    head = "Host: a\r\nUpgrade: websocket\r\nSec-WebSocket-Protocol: v4.channel.k8s.io\r\n\r\n"
    talk.receive(f"GET {EXEC}?command=cat&stdin=1&stdout=1 HTTP/1.1\r\n{head}".encode())
    while cluster.agenda.go_on(1):
        pass
    talk.receive(b"\x82\x83\0\0\0\0\0hi")
    while cluster.agenda.go_on(20):
        pass
    assert sent[0].startswith(b"HTTP/1.1 101") and sent[1] == b"\x82\x08\x01cat: hi"
    assert b"NonZeroExitCode" in sent[2] and talk.is_closed


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mock", "message"),
    [
        (lambda request, state: state["absent"], "the mock raises KeyError: 'absent'"),
        (lambda request, state: 404, "the mock returns 404; expected a body"),
        (lambda request, state: (200, "", {"a": "b\r\nc: d"}), "the mock returns"),
        (lambda request, state: state.update(a=object()), "the mock's state cannot be compared"),
    ],
)
def test_a_faulty_mock_is_reported_with_its_line(mock, message):
    mock_http("*")(mock)
    with pytest.raises(BadInput, match=rf"test_mocks\.py:\d+: {message}"):
        call(simulation(), "GET", "http://storage.test/")


def test_mock_http_rejects_a_url_as_host():
    with pytest.raises(TypeError, match="without a scheme or path"):
        mock_http("https://storage.test")


@pytest.mark.costly
def test_the_python_client_runs_a_command(tmp_path):
    mock_exec("db-*")(database_mock)
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "db-0"}, **OBJECTS["Pod"]}
    (tmp_path / "pod.yaml").write_text(json.dumps(pod))
    source = """
    from kubernetes import client, config, stream
    def reconcile(site):
        config.load_kube_config()
        connect = client.CoreV1Api().connect_get_namespaced_pod_exec
        print(stream.stream(connect, "db-0", "default", command=["a", "b"], stdout=True))
        set_status(site, ready=1)
        time.sleep(3600)
    """
    hunt = hunt_for(tmp_path, source, EXAMPLES, tmp_path / "pod.yaml", controllers=WITH_PODS)
    outcome = run_creation_scenario(hunt)
    assert outcome.output == ("a b: ",)
    assert "the operator runs `a b` in Pod default/db-0 and gets exit code 3" in story_lines(
        outcome
    )


@pytest.mark.slow
def test_an_asynchronous_client_reaches_a_mock_over_https(tmp_path):
    pytest.importorskip("anyio")
    mock_http("storage.test:443")(lambda request, state: "pong")
    source = """
    import anyio
    async def main():
        async with await anyio.connect_tcp("storage.test", 443, tls=True) as stream:
            await stream.send(b"GET / HTTP/1.1\\r\\nHost: storage.test\\r\\n\\r\\n")
            print((await stream.receive())[-4:].decode())
        await asyncio.sleep(9999)
    """
    hunt = hunt_for(tmp_path, source)
    assert hunt.runner.run(hunt.config, (), FaultSchedule(given=())).output == ("pong",)


def run_command(tmp_path, *command):
    """Run a command to its end as an operator. Return its exit code and its output."""
    cluster = simulation()
    pod = OperatorPod(cluster, "client", command, tmp_path)
    try:
        pod.start()
        while (code := pod.process.exit_code) is None:
            if pod.listener.poll(0.02):
                until = cluster.agenda.now + 0.01
                while cluster.agenda.go_on(until):
                    pass
    finally:
        pod.close()
    return code, (tmp_path / "operator.log").read_text()


@pytest.mark.costly
@pytest.mark.parametrize("websockets", ["true", "false"])
def test_client_go_runs_a_command_over_websocket_and_spdy(tmp_path, monkeypatch, websockets):
    kubectl = require_kubectl(34)  # 1.32 logs its requests in another format
    mock_exec("db-*")(database_mock)
    monkeypatch.setenv("KUBECTL_REMOTE_COMMAND_WEBSOCKETS", websockets)
    script = f"echo input | {kubectl} exec -v=6 -i db-0 -- a b"
    code, output = run_command(tmp_path, "sh", "-c", script)
    assert code == 3 and "a b: input" in output and "warning" in output
    assert ('verb="POST"' in output) == (websockets == "false")


@pytest.mark.slow
def test_a_command_reaches_a_mock_over_http_and_https(tmp_path):
    mock_http("storage.test")(storage_mock)
    program = (
        "from urllib.request import urlopen; urlopen('http://storage.test/', b'1'); "
        "print(urlopen('https://storage.test/', b'2').read().decode())"
    )
    code, output = run_command(tmp_path, sys.executable, "-c", program)
    assert (code, output) == (0, "[1, 2]\n")


@pytest.mark.slow
def test_a_failed_assertion_is_a_violation(tmp_path):
    @mock_http("db.example.test")
    def database(request, state):
        assert request.path != "/restart", "the replica is not ready"

    source = """
    def reconcile(site):
        db = HTTPConnection("db.example.test")
        db.request("POST", "/restart")
        db.getresponse()
        set_status(site, phase="Ready")
    """
    cluster = run_creation_scenario(hunt_for(tmp_path, source)).cluster
    assert "the replica is not ready" in cluster.evidence("operator_satisfies_mock_assertions")[0]
