"""Watches back off after an outage or a partition, and a missed deadline says so."""

import json

import pytest

from tests.conformance_list.objects import node, pod, workload
from wavetank import KUBE, CrashServer, KubeConfig, decode_object, invariants_for
from wavetank.core.runs.run import Run
from wavetank.core.traces.objects_read import recording_reads
from wavetank.invariants.checker import Checker
from wavetank.model.canonical import canonicalize
from wavetank.model.cluster.clock import PassTime
from wavetank.model.evolve import evolve
from wavetank.report.explanation.failures import explain_failure

pytestmark = pytest.mark.slow

OUTAGE = ("crash_api_server", "api-1")
PARTITION = ("cut_node", "n1")


@pytest.fixture
def scaled_after(tank_simulation, tmp_path):
    def start(fault, seconds):
        path = tmp_path / "cluster.yaml"
        path.write_text("\n---\n".join(map(json.dumps, [node("n1"), workload("Deployment")])))
        cluster = tank_simulation(path)
        assert cluster.inject(*fault)
        cluster.run_for(seconds)
        assert cluster.heal()
        assert cluster.kubectl.scale("web", 2)
        return cluster

    return start


def has_two_pods(state):
    return len(state.ready_pods("web")) == 2


def cause_of(cluster, check):
    with recording_reads("check") as reads, pytest.raises(AssertionError) as failure:
        check()
    reads.note_failure(failure.tb)
    found = explain_failure(cluster.current_run, reads)
    return found.lines() if found else ()


@pytest.mark.costly
@pytest.mark.parametrize(
    ("fault", "seconds", "recovery"),
    [(OUTAGE, 0, 0), (OUTAGE, 5, 12), (OUTAGE, 200, 63), (PARTITION, 44, 0), (PARTITION, 240, 22)],
)
def test_the_back_off_grows_with_the_outage(scaled_after, fault, seconds, recovery):
    cluster = scaled_after(fault, seconds)
    healed_at = cluster.state.clock
    assert cluster.run_until(has_two_pods, within=100)
    assert cluster.state.clock - healed_at == recovery


@pytest.mark.parametrize(
    ("first", "pause", "recovery"), [(5, 30, 48), (5, 110, 48), (5, 120, 12), (20, 40, 12)]
)
def test_a_second_outage_continues_the_back_off(scaled_after, first, pause, recovery):
    cluster = scaled_after(OUTAGE, first)
    cluster.run_for(pause)
    assert cluster.inject(*OUTAGE)
    cluster.run_for(5)
    assert cluster.heal()
    healed_at = cluster.state.clock
    assert cluster.kubectl.scale("web", 3)
    assert cluster.run_until(lambda state: len(state.ready_pods("web")) == 3, within=100)
    assert cluster.state.clock - healed_at == recovery


def test_converge_waits_for_the_back_off_and_no_node_is_lost_meanwhile(scaled_after):
    cluster = scaled_after(OUTAGE, 100)
    assert not cluster.run_until(lambda state: not state.ready_pods("web"), within=30)
    assert cluster.converge()
    assert cluster.kubectl.scale("web", 3)
    assert cluster.run_until(lambda state: len(state.ready_pods("web")) == 3, within=0)


@pytest.mark.parametrize(
    ("fault", "wait"), [(OUTAGE, "run_until"), (OUTAGE, "converge"), (PARTITION, "run_until")]
)
def test_a_missed_deadline_names_the_back_off(scaled_after, fault, wait):
    cluster = scaled_after(fault, 240)

    def check():
        if wait == "converge":
            assert cluster.converge(max_rounds=1)
        else:
            assert cluster.run_until(has_two_pods, within=10)

    lines = cause_of(cluster, check)
    assert any("are in back-off after" in each and fault[1] in each for each in lines), lines


def test_a_short_back_off_does_not_explain_a_long_wait(scaled_after):
    cluster = scaled_after(OUTAGE, 5)

    def check():
        assert cluster.run_until(lambda state: state.clock < 0, within=60)

    assert "back-off" not in " ".join(cause_of(cluster, check))


def test_a_back_off_does_not_explain_a_wait_that_ended_before_it(scaled_after):
    cluster = scaled_after(OUTAGE, 0)

    def check():
        has_happened = cluster.run_until(lambda state: state.clock < 0, within=20)
        cluster.inject(*OUTAGE)
        cluster.run_for(5)
        cluster.heal()
        cluster.run_for(15)
        assert has_happened

    assert "back-off" not in " ".join(cause_of(cluster, check))


def test_exploration_tells_states_apart_by_their_back_off(scaled_after):
    waiting = scaled_after(OUTAGE, 5).state.processes["scheduler"]
    assert canonicalize(waiting, {}) != canonicalize(evolve(waiting, watch_back_off=None), {})


@pytest.mark.parametrize("seconds", [5, 60, 300])
def test_the_recovery_phase_takes_no_back_off_for_a_livelock(seconds):
    config = KubeConfig(objects=(decode_object(pod("p")),), faults={"crash_api_server": 1})
    run = Run(KUBE, config, Checker(KUBE, invariants_for(KUBE)))
    run.play([CrashServer("api-1"), PassTime(seconds)], recovers=False)
    assert run.state.clock == seconds
    run.settle()
    assert (run.recovery.verdict, run.findings) == ("reached", ())
