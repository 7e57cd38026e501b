"""Timelines disturb a Job at both ends of its run, wait for it, and end once CronJobs repeat."""

import re
from itertools import accumulate, islice

import pytest
from hypothesis.stateful import invariant

from tests.stateful.apps import (
    action_type_names,
    brief_counterexample,
    cause_of,
    leave_out,
    node,
    run_test,
)
from wavetank.core.runs.step_cache import StepCache
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.failures import CrashNode
from wavetank.model.cluster.users import Cordon
from wavetank.search.timelines.injection_points import InjectionPriority
from wavetank.search.timelines.playback import apply_disturbance, settle_steps
from wavetank.search.timelines.target import TimelineTarget
from wavetank.search.timelines.timeline import Timeline
from wavetank.search.timelines.visits import SearchStage, Visit, VisitPlayer
from wavetank.stateful.options.setup import load_machine_setup

pytestmark = pytest.mark.slow

NODES = node("n1"), node("n2"), node("n3")

TEMPLATE = "template: {spec: {restartPolicy: Never, containers: [{name: main, image: '%s:v1'}]}}"

QUOTA = """
apiVersion: v1
kind: ResourceQuota
metadata: {name: jobs}
spec: {hard: {count/jobs.batch: "10"}}
"""


def job(spec, name="report"):
    return f"""
apiVersion: batch/v1
kind: Job
metadata: {{name: {name}}}
spec: {{{TEMPLATE % name}, {spec}}}
"""


def cron_job(spec="", schedule="*/30 * * * *", name="report"):
    return f"""
apiVersion: batch/v1
kind: CronJob
metadata: {{name: {name}}}
spec:
  schedule: "{schedule}"
  concurrencyPolicy: Forbid
  jobTemplate: {{spec: {{{TEMPLATE % name}, {spec}}}}}
"""


def never_failing(base, **options):
    class Reports(base):
        durations = {"run": (0, 600), "shutdown": 0, "creation": 0}
        vary = ("durations",)

        @invariant()
        def no_job_fails(self):
            for each in self.state.objects("Job"):
                assert all(c.type != "FailureTarget" for c in each.status.conditions)

    return type("Reports", (Reports,), options)


@pytest.fixture(autouse=True)
def no_later_stages(monkeypatch, whole_search):
    """Other timings and pairs cannot find these failures by luck."""
    leave_out(monkeypatch, SearchStage.VARIATIONS, SearchStage.PAIRS)
    monkeypatch.setattr(
        "wavetank.stateful.explanation.margins.failure_thresholds", lambda *_, **__: []
    )


@pytest.mark.costly
def test_a_crash_at_the_end_of_the_longest_run_misses_the_deadline(app):
    """A crash in the first 500 s leaves time for the eviction and a second run."""
    base = app(*NODES[:2], cron_job("activeDeadlineSeconds: 1500"))
    trace = brief_counterexample(never_failing(base, faults={"crash_node": 1}))
    assert action_type_names(trace).count("CrashNode") == 1
    assert "run=longest" in trace.machine.assumptions
    assert "has failed: DeadlineExceeded; its activeDeadlineSeconds is 1500" in cause_of(trace)


@pytest.mark.costly
def test_a_pass_names_the_job_and_what_was_left_out(app):
    base = app(*NODES[:2], cron_job("activeDeadlineSeconds: 1700"))
    durations = {"run": 600, "shutdown": 0, "creation": 0}
    machine = never_failing(base, faults={"crash_node": 1}, durations=durations)
    summary = run_test(machine, is_verbose=False)
    lines = dict(line.strip().partition(": ")[::2] for line in summary.splitlines())
    assert re.search("complete: .*at the start and the end of the first run of report", summary)
    assert "sequences that hit more than 1 attempt of a Job" in lines["not tried"]
    assert "CronJobs go on repeating" in lines["assumed"]


@pytest.mark.costly
def test_each_retry_is_disturbed_in_turn(app):
    base = app(NODES[0], job("backoffLimit: 2"))
    trace = brief_counterexample(never_failing(base, faults={"container_crashes": 3}))
    assert action_type_names(trace).count("ContainerCrashes") == 3


@pytest.mark.costly
def test_two_drains_evict_both_attempts(app):
    base = app(*NODES, job("backoffLimit: 1"))
    trace = brief_counterexample(
        never_failing(base, user_operations=["drain"], max_user_operations=2)
    )
    assert action_type_names(trace).count("Drain") == 2
    assert "has failed: BackoffLimitExceeded; its backoffLimit allows 1 retry" in cause_of(trace)


@pytest.mark.costly
def test_a_pass_says_that_longer_sequences_of_retries_were_not_tried(app):
    base = app(*NODES, job("backoffLimit: 6"))
    machine = never_failing(base, faults={"container_crashes": 3}, max_disturbances=2)
    summary = run_test(machine, is_verbose=False)
    assert "sequences of disturbances that also hit a Job's retries" in summary
    assert "sequences that hit more than 2 attempts of a Job" in summary


def new_target(base, **durations):
    options = {"faults": {"crash_node": 1}, "user_operations": ["cordon"], "vary": ()}
    machine = never_failing(base, durations=durations or {"run": 60}, **options)
    return TimelineTarget(load_machine_setup(machine).start, StepCache())


def settled(base, disturbance=None, **durations):
    """Return a target whose effects have played out, without the final jump of time."""
    target = new_target(base, **durations)
    if disturbance is not None:
        assert apply_disturbance(target, disturbance) is not None
    for action in settle_steps(target):
        if not isinstance(action, PassTime) or action.seconds < 3600:
            target.take(action)
    return target


def test_a_disturbed_timeline_ends_after_two_equal_periods(app):
    base = app(*NODES, cron_job())
    disturbed, plain = settled(base, Cordon("n3")), settled(base)
    assert disturbed.has_repeated and len(disturbed.run.state.objects("Job")) == 2
    assert not plain.has_repeated and len(plain.run.state.objects("Job")) > 2


def test_later_periods_of_the_undisturbed_run_offer_only_its_last_place(app):
    target = new_target(app(*NODES, cron_job()))
    first_action = len(target.run.actions)
    player = VisitPlayer(Visit((0, 0, 0), SearchStage.SINGLES, Timeline()), StepCache())
    player.play(target)
    waits = (getattr(each, "seconds", 0) for each in target.run.actions[first_action:])
    clocks = list(accumulate(waits, initial=0))
    late = [each for each in player.result.slots if clocks[each.point.after] > 3 * 1800]
    assert [each.rank for each in late] == [InjectionPriority.MAIN]


@pytest.mark.parametrize(
    "documents",
    [(cron_job(), QUOTA), (cron_job(schedule="0,10,20,30 * * * *"),)],
    ids=["a quota counts the history", "the schedule is uneven"],
)
def test_periods_that_differ_do_not_end_a_timeline(app, documents):
    target = settled(app(*NODES, *documents), Cordon("n3"))
    assert not target.has_repeated and len(target.run.state.objects("Job")) > 2


def test_a_timeline_follows_a_job_to_its_end_beside_a_busy_cron_job(app):
    base = app(*NODES, job("backoffLimit: 6"), cron_job(schedule="*/2 * * * *", name="tick"))
    target = settled(base, CrashNode("n3"), report={"run": 1000}, tick={"run": 10})
    assert target.run.state.get("Job", "report").status.succeeded == 1
    assert not target.schedule.has_left_job_running


@pytest.mark.costly
def test_a_job_that_outlasts_the_timeline_is_recorded(app):
    base = app(*NODES, job("backoffLimit: 6"), cron_job(schedule="*/2 * * * *", name="tick"))
    target = settled(base, CrashNode("n3"), report={"run": 86_400}, tick={"run": 10})
    assert not target.run.state.get("Job", "report").status.succeeded
    assert target.schedule.has_left_job_running


@pytest.mark.costly
def test_deadlines_that_follow_each_other_do_not_prolong_a_timeline_for_ever(app):
    """A claim that each Job ends in time has such deadlines, if the next Job starts at once."""
    target = new_target(app(NODES[0], cron_job(schedule="*/2 * * * *")))
    steps = target.schedule.play_out(lambda: target.run.state.clock + 100)
    target.take_all(islice(steps, 10_000))
    assert target.schedule.was_cut_short
