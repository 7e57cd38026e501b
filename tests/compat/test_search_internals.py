"""Calls of internals as release 0.7.0 had them. This file also passes on that release."""

import json
import sys
from inspect import signature

import pytest
from hypothesis.stateful import invariant, rule

from tests.checks.small_inputs import as_text, workload
from tests.compat.test_former_internals import former
from tests.stateful.apps import run_test
from tests.stateful.control_plane.test_timeouts import configured, static_pod
from wavetank import FullConfig, KubeConfig, RaftConfig
from wavetank.core.runs.step_cache import StepCache
from wavetank.core.support.input_warnings import listen_for_warnings
from wavetank.core.traces.codec import to_json_data
from wavetank.core.traces.objects_read import Read, recording_reads
from wavetank.core.traces.places import Place, When
from wavetank.core.variants.control_plane import with_control_plane
from wavetank.engine.inside_summary import InsideCoverage, Progress
from wavetank.manifests.gated_fields import override_feature_gates
from wavetank.model.api.feature_gates import GATES_ENABLED_IN_MODEL, is_on_by_default
from wavetank.model.cluster.control_plane_config import ControlPlaneConfig
from wavetank.report.explanation.causes import Cause, CauseKind
from wavetank.report.explanation.control_plane_checks import explain_failover
from wavetank.report.explanation.history import History
from wavetank.report.explanation.outages import components_named_by, with_outage
from wavetank.search.timelines.inside_rules import CallPlaces, InjectionCounts
from wavetank.search.timelines.timeline import RuleChoice
from wavetank.stateful import KubeMachine
from wavetank.stateful.execution.endless_loops import MAX_REPEATS, LoopDetector
from wavetank.stateful.execution.rule_places import PlaceList
from wavetank.stateful.execution.scripts import RuleLog
from wavetank.stateful.options.rule_options import RuleOptions
from wavetank.stateful.options.setup import load_machine_setup
from wavetank.stateful.phases.context import MachineTest
from wavetank.stateful.phases.timeline_target import MachineTimelineTarget

pytestmark = pytest.mark.filterwarnings("ignore::DeprecationWarning")

FORMAT_11 = {"precise_outages", "copies_topology_labels"}
CONTAINERS = {
    *("fails_interrupted_runs", "reads_annotations", "overloads_at_once", "crashes_stand_ins"),
    *("graceful_node_shutdown", "has_scripted_quorums", *FORMAT_11),
}


@pytest.fixture
def web(tmp_path):
    (tmp_path / "web.yaml").write_text(as_text([workload(name="web", replicas=1)]))

    class Web(KubeMachine):
        manifests = tmp_path / "web.yaml"
        faults = {"crash_node": 1}

        @rule()
        def grow(self):
            for replicas in (2, 3):
                self.kubectl.scale("web", replicas)
                with self._wavetank.rule_run.making_call("own('n1')", sys._getframe()):
                    pass

    return Web


def test_constants_keep_their_values():
    rules = former("manifests.inventory.default_cluster:CONTAINER_RULES")
    assert rules == dict.fromkeys(CONTAINERS, True)
    assert former("stateful.kubectl:MAX_REQUESTS_PER_OPERATION") == 4


def test_an_assumed_gate_is_on_only_if_stated():
    is_on = former("manifests.gated_fields:is_gate_on_in_cluster")
    gate = min(each for each in GATES_ENABLED_IN_MODEL if not is_on_by_default(each))
    assert not is_on(gate)
    with override_feature_gates(f"{gate}=true"):
        assert is_on(gate)


def test_hosts_replace_an_unstated_count_without_a_warning():
    unless_stated = former("model.unset_count:unless_stated")
    topology = ControlPlaneConfig(hosts=5, request_timeout=unless_stated(60))
    warnings = []
    with listen_for_warnings(warnings.append):
        with_control_plane(FullConfig(raft=RaftConfig(unless_stated(3))), topology)
        assert not warnings
        with_control_plane(FullConfig(raft=RaftConfig(3)), topology)
    assert "members=3" in warnings[0]


def test_a_dump_replaces_a_default_of_the_caller():
    def timeout(seconds, *pods):
        return configured(*pods, request_timeout=seconds).kube.control_plane.request_timeout

    default = former("model.unset_count:unless_stated")(30)
    server = static_pod("kube-apiserver", "--request-timeout=90s")
    assert timeout(default, server) == 90
    assert timeout(default) == timeout(30, server) == 30


@pytest.mark.slow
def test_a_default_of_the_caller_is_stored_as_a_number(web):
    unless_stated = former("model.unset_count:unless_stated")
    stored = []
    for seconds in (30, unless_stated(30)):
        web.control_plane = ControlPlaneConfig(hosts=1, etcd="external", request_timeout=seconds)
        stored.append(json.dumps(to_json_data(web().state.config.control_plane)))
    assert stored[0] == stored[1]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("keywords", "off"),
    [
        ({"names_from": None}, set()),
        ({"for_old_trace": True}, {"default_cluster"}),
        ({"has_old_containers": True}, CONTAINERS),
        ({"trace_format": 10}, FORMAT_11),
        ({"trace_format": 9}, {"crashes_stand_ins", *FORMAT_11}),
    ],
)
def test_keywords_leave_out_the_rules_of_later_formats(web, keywords, off):
    config = load_machine_setup(web, **keywords).start.config
    names = ("default_cluster", *CONTAINERS)
    assert {each for each in names if not getattr(config, each)} == off
    assert MachineTest(machine=web, **keywords).setup().start.config == config


@pytest.mark.parametrize(
    ("owner", "method", "parameters"),
    [
        ("checks.comparison.environment_check:EnvironmentChange", "check_base", ""),
        (
            "checks.comparison.environment_check:EnvironmentChange",
            "check_head",
            "is_known inject_faults",
        ),
        ("engine.questions:ServiceSurvey", "play", "steps on_progress jobs"),
        ("report.explanation.failures:Explanation", "lines", "disturbances describe"),
        ("stateful.execution.endless_loops:LoopDetector", "note_call", "name site clock"),
        ("stateful.execution.rule_run:RuleRun", "making_call", "name caller"),
    ],
)
def test_an_override_needs_no_further_parameter(owner, method, parameters):
    found = signature(getattr(former(owner), method)).parameters
    assert list(found) == ["self", *parameters.split()]


@pytest.mark.parametrize(
    ("name", "length"),
    [
        ("checks.answer_cell:Cell", 5),
        ("checks.answer_table:AnswerTable", 7),
        ("engine.acceptance.outages:Disturbance", 2),
        ("stateful.kubectl_apply:AppliedManifest", 2),
    ],
)
def test_a_named_tuple_unpacks_to_as_many_values(name, length):
    assert [*former(name)(*range(length))] == [*range(length)]


@pytest.mark.slow
def test_an_untimed_machine_has_no_default_control_plane(web):
    web.config = KubeConfig(controller_replicas=2)
    assert load_machine_setup(web, is_untimed=False).start.config.control_plane
    assert not load_machine_setup(web, is_untimed=True).start.config.control_plane


def test_a_call_that_no_release_accepts_is_an_error():
    with pytest.raises(TypeError, match=r"load_machine_setup.*trace_formt"):
        load_machine_setup(KubeMachine, trace_formt=9)
    with pytest.raises(TypeError, match=r"PlaceList.*execution"):
        PlaceList()


def test_words_and_ages_in_explanations():
    assert former("report.explanation.outages:asks_about_leases")(["the_holder"])
    assert not former("report.explanation.outages:asks_about_leases")(["release"])
    assert former("report.explanation.outages:asks_about_etcd_leader")(["term"])
    cause = Cause(kind=CauseKind.DELETED, text="deleted 990 s ago")
    (later,) = former("report.explanation.causes:seen_later")(20, [cause])
    assert later.text == "deleted 1,010 s ago"


@pytest.mark.slow
def test_explanations_take_words(web):
    web.control_plane = ControlPlaneConfig(hosts=1, etcd="external")
    history = History.of_state(web().state)
    named = components_named_by(history.plane, {"holder", "scheduler"})
    assert named[0] == "scheduler"
    assert named != components_named_by(history.plane, words={"scheduler"})
    assert explain_failover(history, {"holder"})[0].kind is CauseKind.LOST_LEASE
    assert explain_failover(history, words={"term"}) == []
    causes = with_outage(history, (), {"holder", "scheduler"})
    assert "scheduler" in causes[0].text
    assert with_outage(history, (), names={"holder", "scheduler"}) == causes


@pytest.mark.slow
def test_reads_have_a_line_and_words(web):
    def check(state):
        return state.objects("Pod")

    state = web().state
    with recording_reads("check") as reads:
        check(state)
    (read,) = reads
    assert read.line == check.__code__.co_firstlineno + 1
    assert reads.last_statement_words() == {"state", "objects", "Pod"}
    assert tuple(read) == (read.line, read.latest, read.lowest)
    assert Read(7, read.latest, read.lowest) == read._replace(line=7)
    assert Read(line=7, latest=read.latest, lowest=read.lowest).line == 7


def test_only_a_new_target_in_the_name_of_a_call_is_progress():
    loops = LoopDetector(RuleOptions())
    assert not any(loops.note_call(f"scale('a', {n})", (), 0) for n in range(MAX_REPEATS))
    assert "repeats" in loops.note_call("scale('a', -1)", (), 0)
    assert not loops.note_call(name="scale('b', 1)", site=(), clock=0)


def test_coverage_has_sampled_rules():
    first = (Progress(), InjectionCounts(), Progress(), Progress(), 0, set())
    expected = InsideCoverage(sampled_rules={"grow"}, tried_from_start={"grow": {}})
    assert InsideCoverage(*first, {"grow"}, {"grow": {}}) == expected


@pytest.mark.slow
def test_the_places_of_a_call_are_lists(web):
    machine = web()
    target = MachineTimelineTarget(machine, StepCache())
    target.watch_next_call(lambda: None)
    target.call(RuleChoice("grow"))
    log = machine._wavetank.spans[-1].log
    assert len(log.places) == 4
    assert RuleLog().places == []
    assert RuleLog(places=log.places).places == list(log.places)
    assert log.places[1][0].place == Place("own('n1')", 1, When.BEFORE)
    places = target.places_of_last_call()
    expected = [{RuleChoice("grow", (), (each,)) for each in place} for place in log.places]
    assert [set(each) for each in places.choices] == expected
    assert CallPlaces(places.path, choices=places.choices).choices == places.choices
    assert CallPlaces(places.path, places.choices, True).is_procedure


@pytest.mark.slow
def test_an_execution_takes_a_listed_fault_and_reports_a_failure(web):
    execution = web()._wavetank
    places = PlaceList(execution)
    place = Place("own()", 1, When.BEFORE)
    places.note(place, may_kill=False)
    fault = places.found[place][0]
    execution.take_injected_fault(fault=fault)
    assert execution.run.actions[-1] == fault
    error = AssertionError()
    assert execution.failure_from(error).error is execution.end_timeline(error).error is error
    assert execution.end_timeline(None) is None


@pytest.mark.slow
def test_a_target_lists_places_without_arguments(web, monkeypatch):
    listed = MachineTimelineTarget.places_of_last_call
    monkeypatch.setattr(MachineTimelineTarget, "places_of_last_call", lambda self: listed(self))

    class Checked(web):
        max_disturbances = 2
        vary = ()

        @invariant()
        def has_a_deployment(self):
            assert self.state.objects("Deployment")

    assert "inside rules: " in run_test(Checked)
