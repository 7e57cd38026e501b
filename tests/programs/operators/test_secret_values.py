"""An operator's trace has no Secret value, and replays with the same evidence."""

from base64 import b64encode

import pytest

from tests.programs.operators.support import (
    EXAMPLES,
    MAPS,
    hunt_for,
    run_creation_scenario,
    write_fault,
)
from wavetank.core.traces.replay import replay
from wavetank.core.traces.trace_file import dump_trace, load_trace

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


@pytest.mark.slow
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


@pytest.mark.slow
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
