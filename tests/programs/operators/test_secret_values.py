"""An operator's trace has no Secret value, and replays with the same evidence."""

from base64 import b64encode

import pytest

from tests.programs.operators.support import (
    EXAMPLES,
    MAPS,
    hunt_for,
    run_creation_scenario,
    story_lines,
    write_fault,
    write_operator_file,
)
from wavetank.cli import main
from wavetank.core.traces.replay import replay
from wavetank.core.traces.trace_file import dump_trace, load_trace
from wavetank.programs.operators.hunt import OperatorHunt
from wavetank.programs.operators.installation import load_operator_cluster
from wavetank.programs.operators.program import OperatorProgram

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("shared_fork_server")]

SAME_END = "operator_converges_to_fault_free_state"
VALUE = "correct-horse"

OPERATOR = f"""
VALUE, CORE = {VALUE!r}, "/api/v1/namespaces/default"

def reconcile(site):
    if "status" not in site:
        is_new = ask("POST", MAPS, child(site, "first"))["code"] == 201
        if is_new:
            ask("POST", MAPS, child(site, "second"))
        for response in act(site, is_new):
            assert response["code"] < 300, response
        set_status(site, done=True)

def act(site, is_new):
"""

ACTS = {
    "gets an annotation wrong": """
    notes = {"previous": VALUE, "next": f"{VALUE}-{is_new}"}
    patch = {"metadata": {"annotations": notes}, "stringData": {"password": VALUE}}
    yield ask("PATCH", f"{SECRETS}/given", patch)
""",
    "logs the value in an Event": """
    secret = child(site, "login", stringData={"password": VALUE})
    secret["metadata"]["annotations"] = {"previous": VALUE}
    yield ask("POST", SECRETS, secret)
    about = {"kind": "Secret", "namespace": "default", "name": "login"}
    event = {"metadata": {"name": "a"}, "involvedObject": about, "message": f"set to {VALUE}"}
    yield ask("POST", f"{CORE}/events", event)
""",
}


@pytest.mark.parametrize("act", ACTS)
def test_operator_trace_hides_secrets_and_replays_with_same_evidence(tmp_path, act):
    given = tmp_path / "given.yaml"
    given.write_text("{apiVersion: v1, kind: Secret, metadata: {name: given}}")
    hunt = hunt_for(tmp_path, OPERATOR + ACTS[act], EXAMPLES, given)
    outcome = run_creation_scenario(hunt, write_fault(f"POST {MAPS}", "killed"))
    assert not outcome.ended
    trace = outcome.cluster.trace(SAME_END)
    assert len(trace.evidence) == 1 + ("wrong" in act)
    text = dump_trace(trace)
    assert [each for each in (VALUE, b64encode(VALUE.encode()).decode()) if each in text] == []
    replayed = replay(load_trace(text, "it"))
    assert (replayed.outcome, replayed.findings[0].evidence) == ("same", trace.evidence)


def test_an_operator_is_issued_no_token(tmp_path):
    source = """
    def reconcile(site):
        if "status" not in site:
            path = "/api/v1/namespaces/default/serviceaccounts/default/token"
            set_status(site, code=ask("POST", path, {"spec": {}})["code"])
    """
    cluster = run_creation_scenario(hunt_for(tmp_path, source)).cluster
    assert cluster.session.plane.objects("Website.example.com")[0].status["code"] == 501
    assert list(cluster.refused) == ["use the subresource token"]


GIVEN = f"""
apiVersion: v1
kind: Secret
metadata: {{name: given}}
stringData: {{url: "db://{VALUE}"}}
data: {{port: {b64encode(b"5432").decode()}}}
"""
PARSES_SECRET = """
from base64 import b64decode

def reconcile(site):
    data = {k: b64decode(v).decode() for k, v in ask("GET", f"{SECRETS}/given")["data"].items()}
    is_valid = data["url"].startswith("db://") and data["port"] == "5432"
"""


def test_an_operator_reads_the_values_of_the_manifests_but_no_report_shows_them(tmp_path):
    (given := tmp_path / "given.yaml").write_text(GIVEN)
    source = PARSES_SECRET + "    set_status(site, valid=is_valid, url=data['url'])"
    program = OperatorProgram(str(write_operator_file(tmp_path, source)))
    hunt = OperatorHunt(program, load_operator_cluster([str(EXAMPLES), str(given)]))
    story = "\n".join(story_lines(run_creation_scenario(hunt)))
    assert "status.valid = true" in story and 'status.url = "<secret>"' in story


@pytest.mark.usefixtures("no_nodes")
def test_a_retest_says_that_the_trace_lacks_the_values_of_the_manifests(tmp_path, capsys):
    (given := tmp_path / "given.yaml").write_text(GIVEN)
    source = PARSES_SECRET + "    ask('POST', MAPS, child(site, 'not a name'))"
    program, saved = str(write_operator_file(tmp_path, source)), tmp_path / "traces"
    options = ["--findings", "1", "--save", str(saved)]
    assert main(["hunt", "--operator", program, str(EXAMPLES), str(given), *options]) == 1
    (trace,) = saved.glob("*.json")
    secret = f"db://{VALUE}"
    assert not any(e in trace.read_text() for e in (VALUE, b64encode(secret.encode()).decode()))
    capsys.readouterr()
    assert main(["replay", str(trace), "--operator", program]) == 1
    assert "placeholders for the values of Secret default/given" in capsys.readouterr().err
