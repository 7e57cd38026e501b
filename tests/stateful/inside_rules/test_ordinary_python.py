"""A procedure may be written like a script: with exits, results, handlers and loops."""

import sys
import time
from contextlib import suppress
from time import sleep

import pytest
from hypothesis import strategies as st

from tests.stateful.apps import cause_of, counterexample, run_test
from tests.stateful.inside_rules.reports import section
from wavetank.stateful import WeakPassWarning, procedure
from wavetank.stateful.pass_warnings import NothingTested

pytestmark = [
    pytest.mark.slow,
    pytest.mark.filterwarnings("ignore::wavetank.stateful.WeakPassWarning"),
]


@pytest.fixture
def machine_with(base, monkeypatch):
    """Return a function that makes a machine whose procedure calls ``steps(machine)``."""
    monkeypatch.setattr("wavetank.stateful.calls.endless_loops.MAX_REPEATS", 20)
    monkeypatch.setattr("wavetank.stateful.calls.endless_loops.MAX_READS", 200)
    monkeypatch.setattr("wavetank.stateful.calls.endless_loops.MAX_BOUNDED_READS", 2000)

    def make(steps, **options):
        class Shop(base):
            max_disturbances = 1

            @procedure(**options)
            def script(self, **arguments):
                assert self.state.objects("Node")
                return steps(self, **arguments)

        return Shop

    return make


@pytest.mark.costly
def test_a_name_that_differs_in_each_run_leaves_the_test_undecided(machine_with):
    def steps(self):
        self.kubectl.cordon("n1")
        self.kubectl.add_node(f"pool-{time.process_time_ns()}")

    with pytest.raises(NothingTested, match=r"not repeat itself.*call 2 was kubectl.add_node\("):
        run_test(machine_with(steps, lost_replies=True))


def test_a_list_that_runs_share_is_reported(machine_with):
    done = []

    def steps(self):
        if not done:
            done.append(self.kubectl.cordon("n1"))

    with pytest.raises(NothingTested, match=r"call 1 was kubectl.cordon.* another run not made"):
        run_test(machine_with(steps, restart_after=1))


def test_a_failure_that_only_the_first_run_has_says_why(machine_with):
    done = []

    def steps(self):
        if not done:
            done.append(self.kubectl.cordon("n1"))
            raise AssertionError("only once")
        self.kubectl.cordon("n2")

    with pytest.raises(Exception, match="does not repeat itself"):
        run_test(machine_with(steps))


@pytest.mark.costly
def test_a_run_may_end_before_its_clients_start(machine_with):
    def steps(self):
        if self.kubectl.cordon("n1"):
            self.concurrently(lambda: self.kubectl.cordon("n2"), pause=0)

    assert "repeat itself" not in run_test(machine_with(steps, lost_replies=True))


@pytest.mark.costly
def test_calls_may_depend_on_arguments_draws_and_injections(machine_with):
    def steps(self, node, data):
        if not self.kubectl.cordon(node):
            self.run_for(data.draw(st.integers(1, 2)))

    nodes = st.sampled_from(["n1", "n2"])
    machine = machine_with(steps, lost_replies=True, restart_after=1, node=nodes, data=st.data())
    assert "repeat itself" not in run_test(machine, examples=3, stateful_step_count=5)


def poll_without_waiting(self):
    while self.serving() < 4:
        pass


def poll_the_clock(self):
    deadline = time.time() + 3600
    while time.time() < deadline:
        pass


def poll_in_a_handler(self):
    while True:
        with suppress(BaseException):
            sleep(1)


@pytest.mark.parametrize("steps", [poll_without_waiting, poll_the_clock, poll_in_a_handler])
def test_an_endless_loop_ends(machine_with, tank_simulation, steps):
    with pytest.raises(AssertionError, match=r"never finishes.*(run_for|made this call)"):
        tank_simulation(machine=machine_with(steps)).script()


def test_a_bounded_loop_may_read_the_state_more_often(machine_with, tank_simulation):
    def steps(self, reads):
        return len([self.state for _ in range(reads)])

    cluster = tank_simulation(machine=machine_with(steps))
    assert cluster.script(reads=1000) == 1000
    with pytest.raises(AssertionError, match="never finishes"):
        cluster.script(reads=3000)


def bare_retry(call):
    while True:
        try:
            return call()
        except:  # noqa: E722
            continue


def nested_retries(call):
    while True:
        try:
            while True:
                with suppress(BaseException):
                    return bare_retry(call)
        except BaseException as error:
            assert error


def retry_in_cleanup(call):
    try:
        call()
    finally:
        bare_retry(call)


RETRIES = pytest.mark.parametrize("retry", [bare_retry, nested_retries, retry_in_cleanup])


@pytest.mark.costly
@RETRIES
def test_a_kill_ends_a_loop_that_catches_everything(machine_with, retry):
    machine = machine_with(lambda self: retry(lambda: self.kubectl.cordon("n1")), restart_after=1)
    tracer = sys.gettrace()
    with pytest.warns(WeakPassWarning, match=r"every exception.*py:\d+: return call\(\)"):
        assert " kills at " in run_test(machine)
    assert sys.gettrace() is tracer


@RETRIES
def test_no_loop_swallows_an_interrupt(machine_with, tank_simulation, retry):
    def interrupt():
        raise KeyboardInterrupt

    machine = machine_with(lambda self: retry(lambda: self.run_until(interrupt, within=1)))
    with pytest.raises(KeyboardInterrupt):
        tank_simulation(machine=machine).script()
    assert sys.exception() is None


def test_a_swallowed_deadline_fails_with_its_line(machine_with):
    def steps(self):
        while True:
            with suppress(BaseException):
                self.run_for(2)

    trace = counterexample(machine_with(steps, within=3))
    assert "within=3" in cause_of(trace)
    assert trace.evidence[0].endswith("self.run_for(2)")


@pytest.mark.parametrize("end", [sys.exit, lambda: sys.exit(0), lambda: False, lambda: "done"])
def test_a_result_and_a_successful_exit_are_returns(machine_with, end):
    machine = machine_with(lambda self: self.kubectl.cordon("n1") and end())
    assert "the one disturbance" in run_test(machine, examples=4, stateful_step_count=6)


@pytest.mark.parametrize("code", [1, "the cordon failed"])
def test_another_exit_is_a_failure(machine_with, code):
    def steps(self):
        if not self.kubectl.cordon("n1"):
            raise SystemExit(code)

    trace = counterexample(machine_with(steps, lost_replies=True))
    assert f"it exits with {code!r}" in cause_of(trace)
    assert trace.evidence[0].endswith("raise SystemExit(code)")


def test_a_plain_test_gets_the_result_and_may_expect_an_exit(machine_with, tank_simulation):
    machine = machine_with(lambda self: self.kubectl.cordon("n1") or sys.exit(2))
    cluster = tank_simulation(machine=machine)
    assert cluster.script() is True
    with pytest.raises(SystemExit) as caught:
        cluster.script()
    assert caught.type is SystemExit
    assert caught.value.code == 2


def test_a_plain_test_gets_a_successful_exit_only_where_it_expects_one(
    machine_with, tank_simulation
):
    cluster = tank_simulation(machine=machine_with(lambda _: sys.exit(0)))
    assert cluster.script() is None
    with pytest.raises(SystemExit) as caught:
        cluster.script()
    assert caught.value.code == 0
    assert pytest.raises(SystemExit, cluster.script).value.code == 0  # noqa: RUF061
    try:
        status = cluster.script()
    except SystemExit as request:
        status = request.code
    assert status == 0


def test_a_call_that_changes_nothing_does_not_hide_the_failed_one(machine_with):
    def steps(self):
        is_cordoned = self.kubectl.cordon("n1")
        self.kubectl.uncordon(self.state.get("Node", "n2"))
        assert is_cordoned

    trace = counterexample(machine_with(steps, lost_replies=True))
    assert "its last failed call: kubectl.cordon('n1')" in cause_of(trace)
    assert "kubectl.uncordon(<Node n2>) -> False (nothing" in section(trace, "Calls")
