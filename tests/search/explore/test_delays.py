"""Delay-bounded search: which schedules it runs, what it finds, and what its verdict claims."""

import json
import signal

import pytest

from tests.search.explore.questions import invariant, search_problem
from wavetank.core.defects.bank import defect_named
from wavetank.core.extensions import lookup_invariant
from wavetank.core.models import model_named
from wavetank.core.traces.replay import replay
from wavetank.core.traces.trace_file import read_trace
from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import Kind
from wavetank.model.cluster.failures import Crash, LoseAnswer, RefuseWrite
from wavetank.model.cluster.process_actions import Send
from wavetank.report.delay_summary import delay_result_to_json, format_delay_result
from wavetank.search.explore.delays import search
from wavetank.search.explore.delays.search import explore_delays

ROLLOUT = ("--start-converged", "--user-operations", "rollout")


def kube_invariant(check, kind=Kind.ALWAYS, **more):
    return invariant(check, kind, "kube", **more)


def kube_invariant_named(name):
    return lookup_invariant(model_named("kube"), name)


@pytest.fixture
def no_recovery_phase(monkeypatch):
    """Skip recovery, which takes most of the time, where a test does not look at it."""
    monkeypatch.setattr(search.Run, "settle", lambda run: ())


@pytest.mark.costly
def test_a_race_needs_one_delay_and_is_saved_as_a_trace(wavetank, tmp_path, no_recovery_phase):
    only = ("--invariant", "replicaset_creates_no_surplus_pods")
    done = wavetank("explore", "--defect", "B1", *only, "--delays", "2", "--format", "json")
    result = json.loads(done.stdout)
    assert (done.returncode, result["verdict"], result["complete_up_to"]) == (1, "violated", 0)
    found = result["counterexample"]
    assert found["deviations"] == ["delayed: replicaset-controller receives its next Pod event"]
    assert len(found["story"]) <= 6
    (saved,) = tmp_path.rglob("kube-B1-*.json")
    assert replay(read_trace(saved)).outcome == "same"


@pytest.mark.slow
def test_a_long_delay_lets_timers_fire(no_recovery_phase):
    question = search_problem(
        "kube pods=1", kube_invariant_named("node_with_fresh_lease_is_not_marked_unknown")
    )
    result = explore_delays(question, 1, delay_seconds=60, defect=defect_named("H11"))
    assert [each.seconds for each in result.deviations] == [60]
    assert replay(result.trace).outcome == "same"


@pytest.mark.slow
def test_every_request_is_failed_in_each_allowed_way(no_recovery_phase):
    actions = []

    def record(before, action, after):
        actions.append(action)
        return ()

    question = search_problem(
        "kube pods=1 refuse_write=1 lose_answer=1", kube_invariant(record, Kind.TRANSITION)
    )
    explore_delays(question, 0)
    requests = [(each.process, each.key) for each in actions if type(each) is Send]
    assert requests
    assert explore_delays(question, 1).verdict == "held"
    for fault in (RefuseWrite, LoseAnswer):
        assert [(each.process, each.key) for each in actions if type(each) is fault] == requests
    assert not any(type(each) is Crash for each in actions)


@pytest.mark.costly
def test_two_deviations_are_tried_only_after_all_single_ones(no_recovery_phase):
    def at_most_one_is_down(plane):
        if sum(not process.up for process in plane.processes.values()) > 1:
            yield "two processes are down"

    result = explore_delays(
        search_problem("kube pods=1 crash_process=2", kube_invariant(at_most_one_is_down)), 2
    )
    assert (result.verdict, result.finished) == ("violated", 1)
    assert [type(each) for each in result.trace.actions] == [Crash, Crash]


@pytest.mark.costly
def test_merging_loses_no_state_and_no_ghost_value(monkeypatch, no_recovery_phase):
    @ghost("kube", start=lambda plane: 0, when=lambda plane: plane.informers)
    def cache_changes(count, before, seen, after):
        """The number of steps that changed an informer, which a crash does not reset."""
        return count + 1

    def states_of_a_search():
        states = set()

        def record(plane, count):
            states.add((plane, count))
            return ()

        recorder = kube_invariant(record, ghosts=(cache_changes,))
        return explore_delays(
            search_problem("kube pods=1 crash_process=1", recorder), 1
        ).merged, states

    merged, states = states_of_a_search()
    monkeypatch.setattr(search._DelayBoundedSearch, "_is_visited", lambda *_: False)
    assert merged
    assert states_of_a_search() == (0, states)


@pytest.mark.slow
def test_an_exceeded_liveness_bound_is_undecided():
    def a_minute_has_passed(plane):
        if plane.clock < 60:
            yield "too early"

    def verdict(within):
        liveness = kube_invariant(a_minute_has_passed, Kind.EVENTUALLY, within=within)
        return explore_delays(search_problem("kube pods=1", liveness), 0).verdict

    assert [verdict(6), verdict(5), verdict(1)] == ["held", "undecided", "undecided"]


def test_a_schedule_that_never_rests_is_not_reported_as_held(monkeypatch, no_recovery_phase):
    monkeypatch.setattr("wavetank.search.explore.delays.scheduler.MAX_REQUESTS_AND_PASSES", 1)
    result = explore_delays(
        search_problem("kube", kube_invariant_named("uids_are_never_reused")), 0
    )
    assert (result.verdict, result.unconverged) == ("undecided", 1)
    assert delay_result_to_json(result)["complete_up_to"] is None


def test_an_interrupt_keeps_the_finished_bound():
    def interrupt(now):
        if now.schedules[1:] == [2]:
            signal.raise_signal(signal.SIGINT)

    previous = signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        question = search_problem("kube pods=1", kube_invariant_named("uids_are_never_reused"))
        result = explore_delays(question, 1, on_progress=interrupt)
    finally:
        signal.signal(signal.SIGINT, previous)
    assert (result.verdict, result.finished, result.schedules) == ("undecided", 0, [1, 2])
    *_, conclusion = format_delay_result(result)
    assert conclusion.startswith("Undecided, interrupted")
    assert "at most 0 deviations" in conclusion


@pytest.mark.slow
def test_a_timeout_is_undecided(wavetank):
    done = wavetank("explore", "--delays", "1", "--timeout", "0.000001")
    assert done.returncode == 3
    assert "the fault-free run did not finish" in done.stdout


@pytest.mark.slow
def test_the_fault_free_run_includes_the_user_operation(wavetank):
    only = ("--only", "rollout image=web:2")
    done = wavetank("explore", "--delays", "0", *ROLLOUT, *only, "--format", "json")
    result = json.loads(done.stdout)
    assert (done.returncode, result["complete"], result["schedules"]) == (0, True, [1])
    assert result["user_operations"] == ["a user rolls out image web:2 to Deployment default/web"]
    assert "deployment_rollout_completes" in result["invariants"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("--model raft --delays 1", "needs the kube or network model, not raft"),
        ("--delays 1 --symmetry --depth 3", "cannot be combined with --depth, --symmetry"),
        ("--delays 1 --jobs 2 seconds=30", "cannot be combined with --jobs, seconds=30"),
        ("--delays 1 --without receive", "receive is neither"),
        ("--delays 1 --start-converged", "add a user operation"),
        ("--delays 1 --user-operations uncordon", "none of the allowed user operations applies"),
        ("--delays x", "expected a number from 0"),
        ("--model kube --delay-seconds 60", "--delay-seconds needs --delays"),
    ],
)
def test_meaningless_options_are_rejected(wavetank, arguments, message):
    done = wavetank("explore", *arguments.split())
    assert done.returncode == 2
    assert message in done.stderr


@pytest.mark.slow
def test_an_unfinished_search_of_all_states_suggests_delays(wavetank):
    assert "--delays 1" in wavetank("explore", "--model", "kube", "--depth", "1").stdout
