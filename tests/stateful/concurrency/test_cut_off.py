"""A client that is cut off goes on running, while nothing gets through to it or from it."""

import time
from collections import defaultdict
from functools import partial

import pytest
from hypothesis.stateful import invariant

from tests.stateful.apps import counterexample, run_test
from tests.stateful.concurrency.machines import (
    Etcd,
    Kube,
    brief,
    config_map,
    failure_of,
    interruptions,
    replays,
    summary_of,
)
from tests.support.budgets import limit_search
from wavetank import ControlPlaneConfig
from wavetank.core.traces.trace_file import dump_trace, load_trace
from wavetank.etcd import Compare, Put
from wavetank.stateful import FullMachine, procedure

pytestmark = pytest.mark.slow


class Election(Etcd):
    steps_down = False

    def __init__(self):
        super().__init__()
        self.leaders = set()

    def campaign(self, name):
        etcd = self.etcd_client(timeout=1)
        for _ in range(3):
            lease = etcd.lease_grant(4)
            won = lease and etcd.txn(
                [Compare("leader", "version", 0)], [Put("leader", name, lease.id)]
            )
            if won and won.succeeded:
                return self.lead(etcd, name, lease.id)
            time.sleep(3)
        return None

    def lead(self, etcd, name, lease):
        self.leaders.add(name)
        for _ in range(7):
            if not etcd.lease_keep_alive(lease) and self.steps_down:
                break
            time.sleep(1)
        self.leaders.remove(name)

    @procedure
    def go(self):
        clients = (partial(self.campaign, name) for name in "ab")
        self.concurrently(*clients, pause=0, cut_off=30)

    @invariant()
    def one_leader(self):
        assert len(self.leaders) <= 1


@pytest.mark.costly
def test_a_leader_that_ignores_timeouts_leads_beside_the_next(monkeypatch):
    limit_search(monkeypatch, 20_000)
    trace = counterexample(Election)
    assert interruptions(trace) == ["cut off"]
    assert trace.machine.calls[0].inside[0].place.pause < 30
    cause = brief(trace, "Cause")
    assert "client 1 (campaign) is cut off for " in cause
    assert "which outlasts lease 101 (TTL 4 s)" in cause
    assert "pause" not in cause + brief(trace, "Calls")
    trace = load_trace(dump_trace(trace), "trace.json")
    assert Election.replay_trace(trace).outcome == "same"

    monkeypatch.setattr(Election, "steps_down", True)
    assert Election.replay_trace(trace).outcome == "holds"
    summary = run_test(Election, is_brief=True, is_verbose=False)
    assert "one client is cut off in a run of go, for up to 30 s" in summary


def outcomes(call, base=Etcd, cut_off=30):
    """Return whether one call has succeeded and how long it took, in all schedules."""
    found = set()

    def go(self):
        def client():
            began = time.time()
            found.add((bool(call(self)), round(time.time() - began, 3)))

        self.concurrently(client, pause=0, cut_off=cut_off)

    summary_of(go, base)
    return found


class Hosted(FullMachine):
    control_plane = ControlPlaneConfig(hosts=1)
    start_converged = True
    faults = {}
    built_in_rules = False
    vary = ()
    default_examples = 1


QUICK_OR_SLOW = {(True, 0), (False, 1), (False, 30)}


@pytest.mark.costly
@pytest.mark.parametrize(
    ("base", "call", "expected"),
    [
        (Etcd, lambda self: self.etcd_client(timeout=3).get("a"), {(True, 0), (False, 3)}),
        (Kube, lambda self: self.kubectl.create(config_map("a")), QUICK_OR_SLOW),
        (Kube, lambda self: self.workers.reboot("n1"), QUICK_OR_SLOW),
    ],
    ids=["etcd_client", "kubectl", "workers"],
)
def test_a_call_of_each_client_times_out_and_takes_time(base, call, expected):
    assert outcomes(call, base) == expected


@pytest.mark.costly
def test_the_clients_of_a_control_plane_time_out_too():
    found = defaultdict(set)

    def go(self):
        calls = {
            "api_client": lambda: self.api_client().create("a"),
            "etcdctl": self.etcdctl.endpoint_status,
            "hosts": lambda: self.hosts.reboot(self.hosts.names()[0]),
        }

        def client():
            for name, call in calls.items():
                began = time.time()
                if not call():
                    found[name].add(round(time.time() - began, 3))
                    return

        self.concurrently(client, pause=0, cut_off=30)

    summary_of(go, Hosted)
    assert found == {"api_client": {1, 30}, "etcdctl": {5}, "hosts": {1, 30}}


@pytest.mark.costly
def test_a_short_cut_off_can_fail_a_request_quickly():
    def go(self):
        assert all(self.concurrently(lambda: self.kubectl.create(config_map("a")), cut_off=5))

    trace = failure_of(go, Kube)
    assert "its requests fail after 1 s" in brief(trace, "Cause")
    assert "its requests fail after 1 s" in brief(trace, "Calls")
    assert replays(trace, go, Kube)


@pytest.mark.costly
@pytest.mark.parametrize("wait", [0, 31])
def test_a_write_that_a_cut_off_has_timed_out_can_arrive_later(wait):
    def go(self):
        def write():
            for value in ("starting", "running"):
                while not self.etcd_client().put("state", value):
                    time.sleep(wait)

        self.concurrently(write, pause=0, cut_off=6)
        assert self.value("state") == "running"

    if wait:
        assert "writes that arrive up to 30 s after their timeout" in summary_of(go)
    else:
        trace = failure_of(go)
        assert interruptions(trace) == ["cut off", "late write"]
        assert replays(trace, go)


def test_a_call_with_a_longer_timeout_hangs_until_the_network_returns():
    found = outcomes(lambda self: self.etcd_client(timeout=100).put("a", "1"), cut_off=7)
    assert found == {(True, 0), (True, 7)}


@pytest.mark.costly
def test_a_write_can_take_effect_although_its_reply_is_cut_off():
    def go(self):
        (reply,) = self.concurrently(lambda: self.etcd_client().put("a", "1"), cut_off=30)
        assert reply or not self.value("a")

    trace = failure_of(go)
    assert "is cut off for 5 s before the reply to etcd.put" in brief(trace, "Cause")
    assert replays(trace, go)


def test_a_watch_gets_its_events_only_afterwards():
    found = set()

    def go(self):
        def follow():
            watch = self.etcd_client().watch("a", start_revision=1)
            if watch:
                first = watch.poll(timeout=2).events
                found.add((bool(first), bool(first or watch.poll(timeout=99).events)))

        self.etcd_client().put("a", "1")
        self.concurrently(follow, pause=0, cut_off=30)

    summary_of(go)
    assert found == {(True, True), (False, True)}


@pytest.mark.costly
def test_it_covers_the_background_functions_of_one_client_only():
    found = set()

    def go(self):
        failed = set()

        def write(name):
            if not self.etcd_client().put(name, "1"):
                failed.add(name)

        def client(name):
            self.in_background(partial(write, name.upper()))
            write(name)
            time.sleep(6)

        self.concurrently(partial(client, "a"), partial(write, "b"), pause=0, cut_off=30)
        found.add(frozenset(failed))

    summary_of(go)
    assert {"a", "A"} in found
    assert all(each == {"b"} or "b" not in each for each in found)


def test_pauses_are_still_tried_and_no_call_times_out_without_it():
    def go(self):
        began = time.time()
        (ended,) = self.concurrently(lambda: self.value("a") or time.time(), cut_off=30)
        assert ended - began < 100

    assert interruptions(failure_of(go)) == ["pause"]
    assert outcomes(lambda self: self.etcd_client().get("a"), cut_off=0) == {(True, 0)}
