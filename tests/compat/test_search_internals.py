"""Calls of internals as release 0.7.0 had them. This file also passes on that release."""

import json
from inspect import signature

import pytest
from hypothesis.stateful import invariant, rule

from tests.checks.small_inputs import as_text, workload
from tests.compat.test_former_internals import former
from tests.stateful.apps import run_test
from tests.stateful.control_plane.test_timeouts import configured, static_pod
from wavetank import FullConfig, RaftConfig
from wavetank.core.support.input_warnings import listen_for_warnings
from wavetank.core.traces.codec import to_json_data
from wavetank.core.variants.control_plane import with_control_plane
from wavetank.engine.inside_summary import InsideCoverage, Progress
from wavetank.model.cluster.control_plane_config import ControlPlaneConfig
from wavetank.search.timelines.inside_rules import InjectionCounts
from wavetank.stateful import KubeMachine
from wavetank.stateful.phases.timeline_target import MachineTimelineTarget

pytestmark = pytest.mark.filterwarnings("ignore::DeprecationWarning")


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

    return Web


def test_constants_keep_their_values():
    assert former("stateful.kubectl:MAX_REQUESTS_PER_OPERATION") == 4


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


def test_coverage_has_sampled_rules():
    first = (Progress(), InjectionCounts(), Progress(), Progress(), 0, set())
    expected = InsideCoverage(sampled_rules={"grow"}, tried_from_start={"grow": {}})
    assert InsideCoverage(*first, {"grow"}, {"grow": {}}) == expected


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
