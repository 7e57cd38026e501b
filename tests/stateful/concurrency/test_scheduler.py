"""Client code runs as people write it. Plain tests show the schedule without an interruption."""

import os
import random
import sys
import time
import uuid
from functools import partial
from time import sleep

import pytest
from hypothesis.stateful import invariant, rule

from tests.stateful.apps import counterexample, run_test
from tests.stateful.concurrency.machines import (
    Etcd,
    Kube,
    brief,
    config_map,
    failure_of,
    machine_of,
    once,
    summary_of,
)
from wavetank.core.errors import BadInput
from wavetank.model.digest import digest
from wavetank.model.raft.group.clocks import TimeOut
from wavetank.stateful import RaftMachine, procedure
from wavetank.stateful.calls.concurrency import blocking

pytestmark = pytest.mark.slow


@pytest.mark.costly
def test_results_are_in_the_order_of_the_arguments():
    def go(self):
        def nap(seconds):
            sleep(seconds)
            return seconds

        return self.concurrently(partial(nap, 2), partial(nap, 1), sys.exit)

    assert once(go) == [2, 1, None]


@pytest.mark.parametrize("base", [Etcd, Kube])
def test_time_is_simulated_in_fractions(base):
    def go(self):
        def measure(seconds):
            began = time.monotonic()
            for _ in range(10):
                before = time.time()
                time.sleep(seconds)
                assert time.time() - before >= seconds
            return round(time.monotonic() - began, 3)

        start = self.state.clock
        return self.concurrently(partial(measure, 0.1), partial(measure, 0.35)), start

    machine = machine_of(go, base)()
    lengths, start = machine.go()
    assert lengths == [1, 3.5]
    assert machine.state.clock == start + 3
    assert time.time() > 1e9


def test_raft_has_a_clock_that_is_no_part_of_its_state():
    class Group(RaftMachine):
        start_converged = True

    machine = Group()
    machine.run_for(1.5)
    machine.run_for(1.5)
    assert machine.state.clock == 3
    assert digest(machine.state) == digest(machine.current_run.state)
    assert machine.state == machine.current_run.state


def test_a_wait_ends_when_its_condition_holds():
    def go(self):
        etcd = self.etcd_client()
        watch = etcd.watch("a")
        start = time.time()

        def write():
            time.sleep(0.25)
            etcd.put("a", "1")

        def follow():
            return len(watch.poll(timeout=9.5).events), time.time() - start

        def wait():
            return self.run_until(lambda state: state.clock >= 3, within=60), time.time() - start

        return self.concurrently(follow, wait, write)

    assert once(go) == [(1, 0.25), (True, 3), None]


def test_a_lease_never_ends_early():
    def go(self):
        def hold():
            etcd = self.etcd_client()
            time.sleep(0.9)
            lease = etcd.lease_grant(2).id
            for _ in range(8):
                time.sleep(1.95)
                assert etcd.lease_keep_alive(lease).ttl
            time.sleep(3)
            return etcd.lease_time_to_live(lease).ttl

        return self.concurrently(hold)

    assert once(go) == [-1]


def test_a_background_function_ends_with_its_client_or_when_cancelled():
    def go(self):
        def count(key):
            try:
                while True:
                    self.etcd_client().put(key, str(self.state.clock))
                    time.sleep(1)
            finally:
                self.etcd_client().put(f"{key} ended", str(self.state.clock))

        def client():
            first = self.in_background(partial(count, "a"))
            self.in_background(partial(count, "b"))
            self.in_background(partial(count, "c")).cancel()
            time.sleep(2.5)
            first.cancel()
            first.cancel()
            time.sleep(2)

        self.concurrently(client, partial(time.sleep, 9))
        return [self.value(key) for key in ("a", "a ended", "b", "b ended", "c", "c ended")]

    assert once(go) == ["2", "2", "4", "4", "", ""]


def test_the_first_exception_ends_even_a_client_that_catches_everything():
    ended = []

    def go(self):
        def stubborn():
            try:
                while True:
                    try:  # noqa: SIM105
                        time.sleep(1)
                    except BaseException:
                        pass
            finally:
                self.etcd_client().put("late", "1")

        def polite():
            try:
                time.sleep(5)
            finally:
                ended.append(True)
                self.etcd_client().put("late", "1")

        def background():
            time.sleep(2)
            raise KeyError("first")

        def client():
            self.in_background(background)
            time.sleep(3)

        with pytest.raises(KeyError, match="first"):
            self.concurrently(stubborn, polite, client)
        return self.value("late")

    tracer = sys.gettrace()
    assert once(go) == ""
    assert ended == [True]
    assert sys.gettrace() is tracer


def test_each_client_has_its_own_last_error():
    def go(self):
        def create():
            self.kubectl.create(config_map("lock"))
            time.sleep(1)
            error = self.kubectl.last_error
            return error and error.code

        return self.concurrently(create, create)

    assert once(go, Kube) == [None, 409]


def test_random_values_repeat():
    def go(self):
        return self.concurrently(random.random, uuid.uuid4, uuid.uuid4)

    first = once(go)
    assert once(go) == first
    assert first[1] != first[2] != uuid.uuid4()


def test_a_client_that_spins_lets_the_others_and_time_go_on():
    def go(self):
        def spin():
            while not self.value("done"):
                pass

        def finish():
            time.sleep(3)
            self.etcd_client().put("done", "yes")

        self.concurrently(spin, spin, finish)
        return self.state.clock

    assert once(go) == 3


@pytest.mark.costly
@pytest.mark.parametrize("wait", [lambda: None, lambda: time.sleep(0.5)], ids=["spin", "sleep"])
def test_a_deadlock_names_the_waiting_clients(wait):
    def go(self):
        def await_key(key):
            while not self.value(key):
                wait()

        self.concurrently(partial(await_key, "a"), self.increment, partial(await_key, "b"))

    trace = failure_of(go)
    assert "it never finishes: client 1 and client 3 wait forever" in trace.evidence
    assert "client 3 (await_key) never leaves its loop with " in brief(trace, "Cause")
    assert brief(trace, "Cause").endswith("a time limit with within=")


@pytest.mark.costly
def test_a_long_loop_that_ends_is_no_deadlock():
    def go(self):
        def poll():
            while not self.value("done"):
                time.sleep(0.1)

        def work():
            rounds = 0
            while rounds < 40:
                time.sleep(0.5)
                rounds += 1
            self.etcd_client().put("done", "yes")

        self.concurrently(poll, work)
        return self.state.clock

    assert once(go) == 20


@pytest.mark.costly
def test_a_real_wait_is_an_error_that_names_the_line(monkeypatch):
    def client():
        try:
            os.read(os.pipe()[0], 1)
        except Exception:
            return

    monkeypatch.setattr(blocking, "MAX_BLOCKED_SECONDS", blocking.TICK_SECONDS)
    line = client.__code__.co_firstlineno + 2
    with pytest.raises(BadInput, match=f"test_scheduler.py:{line}: a client blocks in real time"):
        summary_of(lambda self: self.concurrently(client))


@pytest.mark.costly
def test_an_invariant_waits_until_a_client_has_seen_its_result():
    class Counted(Etcd):
        writes = 0

        def write(self):
            self.etcd_client().put("a", "1")
            self.writes += 1

        @invariant()
        def all_are_counted(self):
            assert sum(each.version for each in self.etcd_client().get("a").kvs) == self.writes

    def go(self):
        self.concurrently(self.write, self.write)

    assert "complete: all" in summary_of(go, Counted)


def test_an_invariant_sees_what_clients_store_between_their_waits():
    class Exclusive(Etcd):
        inside = 0

        def enter(self, start):
            time.sleep(start)
            self.inside += 1
            time.sleep(1)
            self.inside -= 1

        @invariant()
        def one_is_inside(self):
            assert self.inside <= 1

        @procedure
        def go(self):
            self.concurrently(partial(self.enter, 0), partial(self.enter, 5))

    trace = counterexample(Exclusive)
    assert trace.invariant == "one_is_inside"
    assert "client 1 (enter) pauses for " in brief(trace, "Cause")


def test_without_faults_an_election_fails_no_call():
    machine = type("Idle", (Etcd,), {"built_in_rules": True})()
    etcd = machine.etcd_client(timeout=0)
    for member in machine.state.group.ids:
        machine.take(TimeOut(member))
    assert etcd.put("a", "1")

    machine.inject("isolate", machine.state.leader())
    assert etcd.put("a", "2").is_unknown


def generator():
    yield


@pytest.mark.parametrize(
    ("call", "message"),
    [
        (lambda self: self.concurrently(None), "expected a function without yield"),
        (lambda self: self.concurrently(generator), "expected a function without yield"),
        (lambda self: self.concurrently(self.value), "'key'; pass it with functools.partial"),
        (lambda self: self.concurrently(pause=-1), "pause: expected seconds, 0 or more"),
        (lambda self: self.concurrently(cut_off=-1), "cut_off: expected seconds, 0 or more"),
        (lambda self: self.concurrently(cut_off=True), "cut_off: expected seconds, 0 or more"),
        (lambda self: self.concurrently(stop_after=-1), "stop_after: expected seconds, 0 or more"),
        (lambda self: self.allow_connections("db"), 'allow_connections: expected "host:port"'),
        (lambda self: self.concurrently(self.concurrently), "in one of its clients, use in_back"),
        (lambda self: self.in_background(print), "in a function that concurrently runs"),
    ],
)
def test_a_wrong_call_is_an_error(call, message):
    with pytest.raises(BadInput, match=message):
        once(call)


def test_only_a_procedure_has_clients():
    class Ruled(Etcd):
        @rule()
        def go(self):
            self.concurrently(self.increment)

    with pytest.raises(BadInput, match="concurrently: call it in a @procedure"):
        run_test(Ruled)
