"""The search varies the timelines that come nearest to a failure."""

import pytest
from hypothesis.stateful import invariant

from tests.stateful.apps import (
    action_type_names,
    brief_counterexample,
    cause_of,
    deployment,
    run_test,
)
from wavetank.engine import climb, search
from wavetank.engine.search_order import SearchOrder
from wavetank.engine.thresholds import with_fewest_assumptions
from wavetank.search.assumptions.durations import Range
from wavetank.search.climb.nearness import is_within_reach
from wavetank.search.climb.variations import _other_values
from wavetank.stateful import (
    KubeMachine,
    no_acknowledged_write_is_lost,
    operations_finish,
    runner,
    within_seconds,
    writes_succeed,
)
from wavetank.stateful.searches.timeline_target import MachineTimelineTarget

pytestmark = pytest.mark.usefixtures("whole_search")

STORE = """
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: web}
spec:
  replicas: 2
  serviceName: web
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: "web:v1"}]}
"""


@pytest.fixture
def only_climb(monkeypatch):
    """Leave out the earlier timelines, and the margins of a failure."""

    def search_all_sizes(client, coverage):
        order = SearchOrder(client)
        order.searches.clear()
        climbed = climb.add_climb(client, order)
        outcome = order.play()
        climb.add_climb_to_summary(coverage, climbed)
        return with_fewest_assumptions(client, outcome)

    monkeypatch.setattr(search, "_search_all_sizes", search_all_sizes)
    monkeypatch.setattr(runner, "_FURTHER_SECTIONS", {})


def serving(base, pods, seconds, **options):
    @within_seconds(seconds)
    def serves(self):
        assert len(self.state.serving_pods("web")) >= pods

    return type("Climbed", (base,), {"serves": invariant()(serves), "fix_seconds": 0} | options)


@pytest.mark.costly
@pytest.mark.usefixtures("only_climb")
def test_packed_pods_are_combined_with_a_slow_start_and_a_slow_shutdown(app):
    tested = serving(app(STORE), 1, 55, user_operations=["drain"], max_user_operations=1)
    assumed = brief_counterexample(tested).machine.assumptions
    assert {"startup=longest", "shutdown=longest"} <= set(assumed)
    assert any(each.startswith("placement=") for each in assumed)


@pytest.mark.costly
@pytest.mark.usefixtures("only_climb")
def test_second_disturbance_comes_just_before_the_outage_ends(app):
    options = {"user_operations": ["delete_pod"], "max_user_operations": 2}
    trace = brief_counterexample(serving(app(deployment(replicas=1)), 1, 60, **options))
    assert action_type_names(trace).count("DeletePod") == 2


@pytest.mark.costly
def test_true_claim_passes_and_the_summary_counts_the_variations(app):
    options = {"user_operations": ["delete_pod"], "max_user_operations": 1}
    summary = run_test(serving(app(deployment(replicas=1)), 1, 60, **options))
    assert "variations of the timelines nearest to a failure" in summary


@pytest.mark.costly
@pytest.mark.usefixtures("only_climb")
def test_the_work_of_client_libraries_shortens_a_climb(app, monkeypatch):
    def runs_at(work):
        asked = []
        library_work = property(lambda target: asked.append(target) or work)
        monkeypatch.setattr(MachineTimelineTarget, "library_work", library_work)
        options = {"user_operations": ["delete_pod"], "max_user_operations": 3}
        run_test(serving(app(deployment()), 0, 60, **options))
        return len(asked)

    assert 0 < runs_at(2_000) < runs_at(0) / 2


@pytest.mark.costly
@pytest.mark.parametrize("has_deadline", [True, False])
def test_claim_about_the_control_plane_is_climbed_if_it_has_a_deadline(has_deadline):
    class Servers(KubeMachine):
        start_converged = True
        faults = {"crash_server": 1}
        user_operations = []
        fault_seconds = {"crash_server": 20}
        claim_ = writes_succeed(within=30) if has_deadline else no_acknowledged_write_is_lost()

    assert ("nearest to a failure" in run_test(Servers)) == has_deadline


@pytest.mark.parametrize(
    ("most", "present", "values"),
    [(30, 30, [0, 15, 22, 8]), (30, 15, [18, 12, 16, 14]), (4, 0, [4]), (30, 29, [26, 30, 28])],
)
def test_duration_goes_to_the_other_end_or_to_nearby_values(most, present, values):
    assert list(_other_values(Range(0, most), present)) == values


def test_only_a_deadline_that_is_partly_used_is_within_reach():
    assert is_within_reach("deadline serves", (-40, 20))
    assert not is_within_reach("deadline ends", (-1700, 100))
    assert not is_within_reach("missing pods", (1, 100))


FILLING = """
apiVersion: v1
kind: ResourceQuota
metadata: {name: few}
spec: {hard: {count/pods: "7"}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: report}
spec:
  schedule: "*/5 * * * *"
  successfulJobsHistoryLimit: 5
  jobTemplate:
    spec:
      template:
        spec: {restartPolicy: Never, containers: [{name: report, image: "report:v1"}]}
"""


@pytest.mark.costly
@pytest.mark.usefixtures("only_climb")
def test_a_rollout_comes_when_finished_jobs_have_filled_a_quota(app):
    class Fills(app(deployment(replicas=1), FILLING)):
        user_operations = ["rollout_restart"]
        max_user_operations = 1
        durations = {"report": {"run": 200}}
        fix_seconds = 0
        rollouts_end = operations_finish(within=120)

    assert "exceeded quota" in cause_of(brief_counterexample(Fills))
