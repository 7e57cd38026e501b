"""What a report says about a procedure: its calls, and neither a remedy nor an excuse."""

import re

import pytest

from tests.stateful.apps import cause_of, counterexample, deployment, run_test
from tests.stateful.inside_rules.reports import section
from wavetank import ControlPlaneConfig
from wavetank.core.secrets.secret_texts import HIDDEN_IN_MESSAGES
from wavetank.core.traces.places import Injection, Interruption, Place, When
from wavetank.stateful import FullMachine, procedure, requests_succeed
from wavetank.stateful.calls.call_records import CallRecord
from wavetank.stateful.calls.rule_log import RuleLog
from wavetank.stateful.traces.call_list import describe_calls
from wavetank.stateful.user_code.call_sites import SourceLine

SERVICE = """
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80}]}
"""

KILL = Injection(Place("run_for(5)", 1, When.DURING, 3), Interruption.KILL)


def call(name, line=1, second=0, result=""):
    return CallRecord(name, (SourceLine("roll.py", line),), second, 0, result)


def listed(records):
    lines = describe_calls([("roll", RuleLog(records=records), ())], {})
    return [" ".join(each.split()) for each in lines][1:]


def test_a_loop_with_a_backoff_is_folded():
    records = []
    for count in range(9):
        records += call("get()", 1, count, str(count == 8)), call(f"run_for({count})", 2, count)
    assert listed(records) == [
        "0 s line 1 get() -> False",
        "0 s line 2 run_for(0)",
        "... 7 more iterations of 2 calls",
        "8 s line 1 get() -> True",
        "8 s line 2 run_for(8)",
    ]


@pytest.mark.parametrize("name", ["run_for(5)", "kubectl.drain('n{}')"])
def test_a_long_list_keeps_the_injection_and_a_failure(name):
    records = [call(name.format(each), second=each) for each in range(300)]
    records[100].injected.append(KILL)
    records[200].error = records[200].result = "refused"
    lines = listed(records)
    assert len(lines) < 50
    mark = lines.index(">>> injected: the test is killed, 3 s into that call")
    assert lines[mark - 1].startswith("100 s")
    assert any(each.endswith("refused") for each in lines)


def test_only_keywords_with_a_number_or_a_name_are_shown():
    record = call("add('a')")
    record.note_arguments((), {"learner": True, "host": "cp4", "TOKEN": "hunter2"})
    assert listed([record]) == ["0 s line 1 add('a', learner=True, host='cp4')"]


def test_the_value_of_a_secret_is_hidden_before_a_line_is_cut(monkeypatch):
    monkeypatch.setitem(HIDDEN_IN_MESSAGES, "hunter2-hunter2", "hunter2-hunter2")
    (line,) = listed([call("get('hunter2-hunter2')", result="hunter2-hunter2 " * 30)])
    assert "hun" not in line


@pytest.mark.slow
def test_an_ignored_error_is_listed_also_in_a_replay(base):
    class Shop(base):
        @procedure(lost_replies=True)
        def maintain(self):
            self.run_for(2)
            self.kubectl.cordon("n1")
            assert self.state.get("Node", "n1").spec.unschedulable

    trace = counterexample(Shop)
    assert re.sub(r"line \d+", "line N", section(trace, "Calls")).splitlines() == [
        "maintain in test_reports.py",
        "    0 s  line N  run_for(2)",
        "    >>>  injected: the request is lost; the call fails after 1 s",
        "    2 s  line N  kubectl.cordon('n1') -> failed: 504 Timeout: the request timed out",
    ]
    assert section(Shop.replay_trace(trace), "Calls") == section(trace, "Calls")


@pytest.mark.slow
def test_no_usual_remedy_follows_a_procedure():
    class LastMember(FullMachine):
        control_plane = ControlPlaneConfig(hosts=1)
        start_converged = True
        faults = {}
        user_operations = []
        vary = ()
        check_model = False

        @procedure
        def leave(self):
            assert self.etcdctl.member_remove(1)

    trace = counterexample(LastMember)
    assert "usual remedy" not in cause_of(trace)
    assert "etcdctl.member_remove(1) -> failed: etcdserver" in section(trace, "Calls")


@pytest.mark.slow
def test_a_pass_says_that_two_procedures_never_overlapped(base):
    class Shop(base):
        @procedure
        def first(self):
            assert self.kubectl.cordon("n1")

        @procedure
        def second(self):
            assert self.kubectl.cordon("n2") and self.serving()

    assert "concurrent procedures (first and second never overlapped)" in run_test(Shop)


@pytest.fixture
def accepting(base, tmp_path):
    """A Service whose team accepts the outage after the loss of a node."""
    (tmp_path / "service.yaml").write_text(deployment(replicas=3) + SERVICE)
    path = tmp_path / "accepted.yaml"
    entry = "{id: node-loss-outage, object: Service default/web, reason: rare}"
    path.write_text(f"version: 3\naccept: [{entry}]")

    class Accepting(base):
        manifests = str(tmp_path / "service.yaml")
        accepted_findings = str(path)
        max_disturbances = 1
        web_answers = requests_succeed("web")

    return Accepting


@pytest.mark.slow
def test_an_accepted_outage_does_not_excuse_the_procedures_own(accepting):
    class Shop(accepting):
        @procedure
        def power_off(self):
            self.inject("crash_node", "n1")
            self.run_for(1)

    trace = counterexample(Shop)
    assert trace.invariant == "web_answers"
    assert not section(trace, "To accept it")


@pytest.mark.costly
def test_it_excuses_a_fault_that_is_injected_into_a_procedure(accepting):
    class Shop(accepting):
        faults = {"crash_node": 1}

        @procedure
        def close(self):
            self.kubectl.cordon("n1")

    summary = run_test(Shop)
    assert "accepted: node-loss-outage" in summary
    assert "inside the test: all 3 faults" in summary


@pytest.mark.slow
def test_an_accepted_outage_that_is_over_excuses_nothing(accepting, tank_simulation):
    class Shop(accepting):
        @procedure
        def stop(self):
            self.kubectl.scale("web", 0)
            self.run_for(5)

    cluster = tank_simulation(machine=Shop)
    cluster.inject("crash_node", "n1")
    cluster.run_for(90)
    with pytest.raises(AssertionError, match="request"):
        cluster.stop()
