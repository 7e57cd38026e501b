"""A deadline sees every second: one long wait gives the verdict of many short ones."""

from math import floor, sqrt

import pytest
from hypothesis.stateful import invariant, precondition, rule

from tests.checks.small_inputs import as_text, container, service, workload
from wavetank import ControlPlaneConfig, always
from wavetank.invariants.deadlines.watched_clock import steady_seconds
from wavetank.model.api.coordination import NODE_LEASE_NAMESPACE
from wavetank.stateful import FullMachine, KubeMachine, for_each, requests_succeed, within_seconds

pytestmark = pytest.mark.slow

WAIT = 100

# Each is given the seconds since the test began. The number is its longest time as false.
CONDITIONS = {
    "false inside a jump": (lambda t: not 61 <= t < 68, 7),
    "true again inside a jump": (lambda t: t < 61 or t == 66 or t > 72, 6),
    "periodic": (lambda t: t < 60 or t % 9 > 3, 4),
    "quotient": (lambda t: t // 7 != 9, 7),
    "time left": (lambda t: not 0 < 69 - t <= 5, 5),
    "other arithmetic": (lambda t: abs(t - 64) * 2 > 5, 5),
    "rounded": (lambda t: not 61 <= floor(t) < 68, 7),
    "divisor": (lambda t: 600 // (t + 1) != 9, 6),
    "float on the left": (lambda t: not 61.0 <= t < 68, 7),
    "set": (lambda t: t not in {62, 63, 64}, 3),
}


class Quiet(KubeMachine):
    start_converged = True
    faults = {}
    user_operations = ()
    vary = ()
    fix_seconds = 0
    check_model = False


def fails(cluster, step, wait=WAIT):
    try:
        for _ in range(wait // step):
            cluster.run_for(step)
    except AssertionError as error:
        assert "and the limit is" in str(error)
        return True
    return False


def with_method(holds, limit):
    class Timed(Quiet):
        @invariant()
        @within_seconds(limit)
        def condition(self):
            assert holds(self.state)

    return Timed


def with_function(holds, limit):
    @always("kube", within_seconds=limit)
    def condition(cluster):
        assert holds(cluster)

    class Timed(Quiet):
        user_invariants = [condition]

    return Timed


def with_subjects(holds, limit):
    class Timed(Quiet):
        @invariant()
        @within_seconds(limit)
        @for_each("Deployment")
        def condition(self, name):
            assert holds(self.state)

    return Timed


def with_precondition(holds, limit):
    class Timed(Quiet):
        @precondition(lambda self: not holds(self.state))
        @invariant()
        @within_seconds(limit)
        def condition(self):
            raise AssertionError

    return Timed


@pytest.fixture(scope="module")
def start():
    return Quiet().state.clock


@pytest.mark.costly
@pytest.mark.parametrize("declare", [with_method, with_function])
@pytest.mark.parametrize("name", CONDITIONS)
@pytest.mark.parametrize("is_overdue", [True, False])
def test_a_condition_that_reads_the_clock(tank_simulation, start, declare, name, is_overdue):
    holds, longest = CONDITIONS[name]
    machine = declare(lambda state: holds(state.clock - start), longest - is_overdue)
    for step in (WAIT, 1):
        assert fails(tank_simulation(machine=machine), step) == is_overdue


@pytest.mark.costly
@pytest.mark.parametrize("declare", [with_subjects, with_precondition])
def test_subjects_and_preconditions_are_watched_too(tank_simulation, start, declare):
    machine = declare(lambda state: not 61 <= state.clock - start < 68, 4)
    assert fails(tank_simulation(machine=machine), WAIT)


@pytest.mark.parametrize("declare", [with_method, with_function])
def test_heartbeats_that_a_jump_would_skip_are_not_late(tank_simulation, declare):
    def is_fresh(state):
        leases = state.objects("Lease", namespace=NODE_LEASE_NAMESPACE)
        return leases and all(state.clock - each.spec.renew_time <= 40 for each in leases)

    assert not fails(tank_simulation(machine=declare(is_fresh, 0)), 600, wait=600)


@pytest.mark.costly
@pytest.mark.parametrize(("limit", "is_overdue"), [(9, True), (10, False)])
@pytest.mark.parametrize("step", [15, 1])
def test_a_violation_that_the_jump_itself_ends(tank_simulation, limit, is_overdue, step):
    """The holder on a host that is cut off exits 10 s after its member has lost the leader."""

    class Stranded(FullMachine):
        control_plane = ControlPlaneConfig(hosts=3)
        start_converged = True
        check_model = False

        @invariant()
        @within_seconds(limit)
        def holder_has_a_leader(self):
            is_holder = self.state.controller_leader("scheduler") == "scheduler"
            leader = self.state.etcd.group.node(1).leader
            assert leader or not is_holder

    cluster = tank_simulation(machine=Stranded)
    assert cluster.inject("cut_host", "cp1")
    assert fails(cluster, step, wait=15) == is_overdue


@pytest.mark.parametrize("step", [27, 1])
@pytest.mark.parametrize(("limit", "is_overdue"), [(6, True), (12, False)])
def test_requests_that_begin_to_fail_inside_a_jump(
    tank_simulation, tmp_path, step, limit, is_overdue
):
    """The last pod serves while it terminates, but cuts the connections of its last 10 s."""
    stops_late = container(lifecycle={"preStop": {"sleep": {"seconds": 27}}})
    (path := tmp_path / "web.yaml").write_text(as_text([workload(stops_late), service()]))
    cluster = tank_simulation(path, durations={"shutdown": 0})
    cluster.claim(requests_succeed("web", within=limit, connection_seconds=10))
    assert cluster.kubectl.scale("web", 0)
    assert fails(cluster, step, wait=27) == is_overdue
    with cluster.unchecked():  # the Service stays down
        cluster.run_for(1)


def test_what_a_rule_has_changed_is_seen_in_the_next_second(tank_simulation):
    class Flagged(Quiet):
        is_broken = False

        @invariant()
        @within_seconds(20)
        def works(self):
            assert not self.is_broken

    cluster = tank_simulation(machine=Flagged)
    cluster.run_for(60)
    cluster.is_broken = True
    assert fails(cluster, 30, wait=30)


def test_a_condition_that_ignores_the_clock_adds_no_step(tank_simulation):
    steps = set()
    for machine in (Quiet, with_method(lambda state: state.serving_pods("web"), 5)):
        cluster = tank_simulation(machine=machine)
        cluster.run_for(3600)
        steps.add(len(cluster.current_run.actions))
    assert len(steps) == 1


@pytest.mark.costly
@pytest.mark.parametrize("declare", [with_method, with_function])
def test_a_timeline_and_its_replay_see_the_last_jump(start, declare):
    class Late(declare(lambda state: not 1000 <= state.clock - start < 1010, 8)):
        faults = {"break_watch": 1}

        @rule()
        def nothing(self):
            pass

    with pytest.raises(AssertionError, match="false for 10 s") as failure:
        Late.TestCase().runTest()
    assert Late.replay_trace(failure.value.wavetank_trace).outcome == "same"


def test_a_time_that_a_condition_has_kept_stands_still(tank_simulation):
    state = tank_simulation(machine=Quiet).state
    kept = []
    steady_seconds(state, lambda watched: kept.append(watched.clock + 30), 100)
    assert steady_seconds(state, lambda watched: kept[0] > watched.clock, 100) == 30
    assert steady_seconds(state, lambda watched: kept[0] - watched.clock >= 10, 100) == 21
    assert steady_seconds(state, lambda watched: kept[0] * 2, 100) == 100


def test_floats_on_either_side_of_the_clock(tank_simulation):
    state = tank_simulation(machine=Quiet).state

    def jump(holds):
        return steady_seconds(state, lambda watched: holds(watched.clock - state.clock), 100)

    assert jump(lambda t: 60.5 < t < 70) == jump(lambda t: t > 60.5) == 61
    assert jump(lambda t: 60.5 - t > 0) == jump(lambda t: 0.5 * t > 30) == 1
    assert jump(lambda t: sqrt(t) > 8) == jump(lambda t: t.bit_length() > 5) == 1
    assert jump(lambda t: not t - 30) == 30
    assert jump(lambda t: f"{t:d} s, {t!r}") == 100
