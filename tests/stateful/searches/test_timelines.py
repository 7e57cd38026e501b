"""The systematic search of a machine finds what its random runs, here almost none, would miss."""

import re

import pytest
from hypothesis import assume, target
from hypothesis import strategies as st
from hypothesis.database import InMemoryExampleDatabase
from hypothesis.stateful import Bundle, consumes, initialize, invariant, rule

from tests.stateful.apps import (
    BUDGET,
    action_type_names,
    brief_counterexample,
    deployment,
    run_test,
)
from wavetank import Deployment, Node, Pod
from wavetank.core.errors import BadInput
from wavetank.core.traces.replay import replay
from wavetank.core.traces.trace_file import dump_trace, load_trace
from wavetank.model.cluster.failures import Crash
from wavetank.stateful import FullMachine, NetworkMachine

pytestmark = pytest.mark.usefixtures("whole_search")

CRON_JOB = """
apiVersion: batch/v1
kind: CronJob
metadata: {name: report}
spec:
  schedule: "*/5 * * * *"
  startingDeadlineSeconds: 20
  jobTemplate:
    spec:
      template:
        spec: {restartPolicy: Never, containers: [{name: report, image: "report:1"}]}
"""


@pytest.mark.slow
def test_a_node_crash_stays_until_its_pods_are_unready(app):
    class Crash(app(deployment())):
        faults = {"crash_node": 1}

        @invariant()
        def two_are_ready(self):
            assert len(self.state.ready_pods("web")) >= 2

    trace = brief_counterexample(Crash)
    assert action_type_names(trace)[0] == "CrashNode"
    assert replay(load_trace(dump_trace(trace), "trace.json")).outcome == "same"


@pytest.mark.costly
@pytest.mark.parametrize("machine", [NetworkMachine, FullMachine])
def test_the_other_cluster_models_have_timelines(app, machine):
    class Crash(app(deployment(), machine=machine)):
        faults = {"crash_node": 1}

        @invariant()
        def no_pod_is_replaced(self):
            assert len(self.state.pods_of("web")) == 2

    assert "CrashNode" in action_type_names(brief_counterexample(Crash))


@pytest.mark.costly
def test_history_in_python_sees_a_replaced_pod(app):
    class History(app(deployment())):
        faults = {"cut_node": 1}

        def __init__(self):
            super().__init__()
            self.seen = set()

        @invariant()
        def no_pod_is_replaced(self):
            self.seen |= {pod.metadata.uid for pod in self.state.objects(Pod)}
            assert len(self.seen) == 2

    assert action_type_names(brief_counterexample(History))[0] == "CutNode"


@pytest.mark.costly
def test_a_drain_and_a_crash_are_paired(app):
    class Budget(app(deployment(replicas=3), BUDGET)):
        faults = {"crash_node": 1}
        user_operations = ["drain"]
        max_user_operations = 1
        vary = ()  # from a packed placement, the crash alone is enough

        @invariant()
        def two_are_ready(self):
            assert len(self.state.ready_pods("web")) >= 2

    assert {"Drain", "CrashNode"} <= set(action_type_names(brief_counterexample(Budget)))


@pytest.mark.costly
def test_a_rule_is_called_just_before_a_timer(app):
    class LastMoment(app(deployment())):
        faults = {"crash_node": 1}
        vary = ()
        check_model = False

        @rule()
        def release(self):
            self.kubectl.set_image("web", "web:v2")
            silent_for = self.state.clock - min(
                lease.spec.renew_time for lease in self.state.objects("Lease")
            )
            is_noticed = any(node.status.ready != "True" for node in self.state.objects(Node))
            assert is_noticed or silent_for < 50

    assert action_type_names(brief_counterexample(LastMoment))[-1] == "RollOut"


@pytest.mark.costly
def test_a_short_crash_is_aimed_at_the_process_whose_timer_is_due(app, monkeypatch):
    monkeypatch.setattr("wavetank.stateful.searches.budget.STEPS_PER_RULE", 8000)

    class Reports(app(CRON_JOB)):
        faults = {"crash_process": 1}
        fault_seconds = {"crash_process": 40}
        vary = ()

        @invariant()
        def no_run_is_skipped(self):
            begun = [job.metadata.creation_timestamp for job in self.state.objects("Job")]
            assert self.state.clock - max(begun, default=0) < 400

    assert Crash("cronjob-controller") in brief_counterexample(Reports).actions


@pytest.mark.costly
def test_a_fault_is_healed_at_each_stage(app):
    class ShortOutage(app(deployment(replicas=3))):
        faults = {"crash_node": 1}
        vary = ()

        @invariant()
        def no_container_restarts(self):
            for pod in self.state.ready_pods("web"):
                assert not any(each.restart_count for each in pod.status.container_statuses)

    assert "Restart" in action_type_names(brief_counterexample(ShortOutage))


@pytest.mark.costly
def test_a_request_fault_hits_a_request_that_a_rule_causes(app):
    class LostAnswer(app(deployment(replicas=1))):
        faults = {"lose_answer": 1}

        @rule()
        def grow(self):
            self.kubectl.scale("web", 2)

        @invariant()
        def no_surplus_pod(self):
            assert len(self.state.objects(Pod)) <= 2

    assert "LoseAnswer" in action_type_names(brief_counterexample(LostAnswer))


@pytest.mark.costly
def test_draws_bundles_and_initializers_are_enumerated(app):
    class Choices(app(deployment(replicas=3))):
        names = Bundle("names")
        vary = ()
        check_model = False

        @initialize(target=names, index=st.sampled_from([0, 1]))
        def remember(self, index):
            return self.state.ready_pods("web")[index].metadata.name

        @rule(name=consumes(names), data=st.data())
        def delete_another(self, name, data):
            pod = data.draw(st.sampled_from(self.state.ready_pods("web")))
            assume(pod.metadata.name != name)
            self.kubectl.delete(pod)
            assert (name, pod.metadata.name) != ("web-0-2", "web-0-3")

    assert brief_counterexample(Choices).invariant == "delete_another"


@pytest.mark.costly
def test_teardown_runs_once_after_each_timeline(app):
    begun, ended = [], []

    class Tidy(app(deployment())):
        def __init__(self):
            super().__init__()
            begun.append(self)

        @rule(replicas=st.sampled_from([1, 3]))
        def scale(self, replicas):
            self.kubectl.scale("web", replicas)

        def teardown(self):
            ended.append(self)
            target(len(ended))
            wanted = self.state.get(Deployment, "web").spec.replicas
            assert len(self.state.ready_pods("web")) == wanted

    Tidy.max_disturbances = 1
    assert "all 2 single disturbances" in run_test(Tidy)
    assert len(begun) > 3 and sorted(map(id, begun)) == sorted(map(id, ended))


@pytest.mark.costly
def test_the_example_database_replays_a_timeline_without_the_search(app, monkeypatch):
    class Crash(app(deployment())):
        faults = {"crash_node": 1}

        @invariant()
        def two_are_ready(self):
            assert len(self.state.ready_pods("web")) >= 2

    stored = {"database": InMemoryExampleDatabase(), "derandomize": False}
    first = brief_counterexample(Crash, **stored)
    monkeypatch.setattr("wavetank.engine.timelines.TimelineSearch", None)
    assert brief_counterexample(Crash, **stored).actions == first.actions


@pytest.mark.costly
def test_a_pass_counts_the_timelines(app):
    class Survives(app(deployment(replicas=1))):
        user_operations = ["cordon"]

        @invariant()
        def web_answers(self):
            assert self.state.serving_pods("web")

    summary = run_test(Survives)
    assert re.search(r"timelines: all 3 single disturbances.* and (\d+) of \1 pairs\n", summary)
    assert "faults injected: none" in summary and "user operations: cordon" in summary


@pytest.mark.costly
def test_truncated_search_is_reported_in_the_summary(app, monkeypatch):
    monkeypatch.setattr("wavetank.stateful.searches.budget.STEPS_PER_RULE", 480)

    class Hurried(app(deployment())):
        faults = {"crash_process": 1}

    summary = run_test(Hurried)
    assert re.search(r"timelines: \d of 17 single disturbances.*a higher max_examples", summary)


@pytest.mark.slow
def test_bad_input_in_a_timeline_is_reported_as_such(app):
    class Typo(app(deployment())):
        @rule(replicas=st.sampled_from([1, 3]))
        def scale(self, replicas):
            self.kubectl.scale("web" if replicas == 1 else "wbe", replicas)

    with pytest.raises(BadInput, match="did you mean 'web'"):
        run_test(Typo)


@pytest.mark.costly
def test_arguments_and_draws_shrink_to_the_boundary(app):
    class Grows(app(deployment())):
        vary = ()
        check_model = False

        @rule(replicas=st.integers(1, 40), tag=st.text("abc", min_size=1), data=st.data())
        def change(self, replicas, tag, data):
            assert replicas <= 7 or data.draw(st.integers(0, 1000)) < 50

    (call,) = brief_counterexample(Grows, examples=30).machine.calls
    assert call.text == "change(data=[50], replicas=8, tag='a')"


@pytest.mark.slow
@pytest.mark.usefixtures("only_singles")
def test_pass_reports_which_arguments_were_only_sampled(app):
    class Sampled(app(deployment())):
        max_disturbances = 1
        vary = ()
        check_model = False

        @rule(number=st.integers())
        def wide(self, number): ...

        @rule(replicas=st.integers(1, 3))
        def narrow(self, replicas):
            self.kubectl.scale("web", replicas)

    assert "timelines tried only some arguments of: wide\n" in run_test(Sampled)
