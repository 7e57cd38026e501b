"""Timeouts that take time, late writes, followers that lag, and watches that end."""

import time
from functools import partial

import pytest
from hypothesis.stateful import invariant, rule

from tests.stateful.apps import counterexample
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
from wavetank import ControlPlaneConfig
from wavetank.etcd import Compare, Put, Range, Txn
from wavetank.stateful import EtcdMachine, FullMachine, procedure

pytestmark = pytest.mark.slow


def followers(machine):
    return [each for each in (1, 2, 3) if each != machine.state.leader()]


# Timeouts.


@pytest.mark.costly
@pytest.mark.parametrize(
    "call",
    [
        lambda self: self.kubectl.create(config_map("a")),
        lambda self: self.workers.reboot("n1"),
    ],
)
def test_a_request_fails_quickly_or_slowly(call):
    outcomes = set()

    def go(self):
        began = self.state.clock
        outcomes.add((bool(call(self)), self.state.clock - began))

    assert "fails its call after 1 s or 34 s" in summary_of(go, Kube, lost_replies=True)
    assert outcomes == {(True, 0), (False, 1), (False, 34)}


def test_a_background_function_goes_on_while_a_request_hangs():
    def go(self):
        def work():
            time.sleep(20)
            raise AssertionError("it still works")

        def lead():
            self.in_background(work)
            self.kubectl.create(config_map("a"))

        self.concurrently(lead, pause=0)

    trace = failure_of(go, Kube, lost_replies=True)
    assert "the call fails after 34 s" in brief(trace, "Cause")
    assert replays(trace, go, Kube, lost_replies=True)


@pytest.mark.costly
def test_others_go_on_while_requests_wait_for_a_control_plane(tank_simulation, monkeypatch):
    ticks = []
    errors = []

    class Broken(FullMachine):
        control_plane = ControlPlaneConfig(hosts=3)
        start_converged = True

        def write(self, name):
            self.kubectl.create(config_map(name))
            errors.append((self.kubectl.last_error.message, time.time()))

        def tick(self):
            for _ in range(3):
                time.sleep(1)
                ticks.append(time.time())

        @procedure
        def go(self):
            self.concurrently(partial(self.write, "a"), partial(self.write, "b"), self.tick)

    monkeypatch.setitem(globals(), "Case", Broken.TestCase)  # or one schedule is undecided
    cluster = tank_simulation(machine=Broken)
    cluster.inject("crash", 1)
    cluster.inject("crash", 2)
    cluster.go()
    assert len(errors) == 2
    assert all("did not complete" in message and ticks[-1] < end for message, end in errors)


class Recorder(Kube):
    """A write is recorded only when its call returns."""

    is_recorded = False

    def write(self):
        self.kubectl.create(config_map("a"))
        self.is_recorded = True

    def read(self):
        for _ in range(2):
            self.run_for(1)

    @invariant()
    def nothing_is_unrecorded(self):
        assert not self.state.get("ConfigMap", "a") or self.is_recorded


@pytest.mark.costly
def test_an_invariant_that_reads_the_model_waits_for_a_call_that_times_out():
    def alone(self):
        self.write()

    def with_another(self):
        self.concurrently(self.write, self.read, pause=0, cut_off=3)

    for go in (alone, with_another):
        assert "nothing_is_unrecorded held" in summary_of(go, Recorder, lost_replies=True)


# Late writes.


def write_twice(write, wait, self):
    for value in ("starting", "running"):
        while not write(self, value):
            self.run_for(wait)
    while not (got := self.etcd_client().get("state")):
        pass
    assert got.kvs[0].value == "running"


def put(self, value):
    return self.etcd_client().put("state", value)


def put_if_unchanged(self, value):
    etcd = self.etcd_client()
    if not (old := etcd.get("state")):
        return False
    is_unchanged = Compare("state", "mod_revision", old.kvs[0].mod_revision if old.kvs else 0)
    written = etcd.txn([is_unchanged], [Put("state", value)])
    return written and written.succeeded


@pytest.mark.costly
def test_a_write_that_timed_out_overwrites_later_ones():
    def go(self):
        write_twice(put, 1, self)

    trace = failure_of(go, lost_replies=True)
    assert interruptions(trace) == ["lost request", "late write"]
    assert "arrives late after etcd.put('state', 'running')" in brief(trace, "Cause")
    assert replays(trace, go, lost_replies=True)


@pytest.mark.costly
@pytest.mark.parametrize(("write", "wait"), [(put_if_unchanged, 1), (put, 31)])
def test_a_conditional_write_or_a_long_wait_is_safe(write, wait):
    def go(self):
        write_twice(write, wait, self)

    assert "writes that arrive up to 30 s after their timeout" in summary_of(go, lost_replies=True)


@pytest.mark.costly
@pytest.mark.parametrize("is_conditional", [False, True])
def test_a_late_patch_needs_a_resource_version(is_conditional):
    def write(self, value):
        patch = {"data": {"state": value}}
        if is_conditional:
            version = self.state.get("ConfigMap", "a").metadata.resource_version
            patch["metadata"] = {"resourceVersion": str(version)}
        self.kubectl.patch("configmap/a", patch)
        return self.kubectl.last_error is None

    def go(self):
        if not self.kubectl.create(config_map("a")):
            return
        for value in ("starting", "running"):
            while not write(self, value):
                pass
        assert self.state.get("ConfigMap", "a").data["state"] == "running"

    if is_conditional:
        assert "writes that arrive" in summary_of(go, Kube, lost_replies=True)
    else:
        trace = failure_of(go, Kube, lost_replies=True)
        assert interruptions(trace)[-1] == "late write"
        assert replays(trace, go, Kube, lost_replies=True)


@pytest.mark.costly
def test_a_write_can_be_late_after_a_slow_failure_and_if_it_would_be_rejected_now():
    def go(self):
        if not self.kubectl.create(config_map("lock")):
            return
        began = self.state.clock
        self.kubectl.create(config_map("lock"))
        if self.kubectl.last_error.code == 504 and self.state.clock - began > 1:
            self.kubectl.delete("configmap/lock")
            assert not self.state.get("ConfigMap", "lock")

    assert interruptions(failure_of(go, Kube, lost_replies=True)) == ["lost request", "late write"]


@pytest.mark.costly
def test_kubectl_sends_no_late_write_if_it_has_nothing_to_change():
    def go(self):
        self.kubectl.uncordon("n1")
        if self.kubectl.cordon("n1"):
            assert self.state.get("Node", "n1").spec.unschedulable

    assert "held" in summary_of(go, Kube, lost_replies=True)


# Followers.


def reads_after_a_write(read):
    outcomes = set()

    def go(self):
        self.etcd_client().put("a", "1")
        outcomes.add(read(self, self.etcd_client(endpoint=followers(self)[0])))

    summary_of(go)
    return outcomes


def local_count(etcd):
    return etcd.get("a", serializable=True).count


def test_a_follower_lags_for_one_read_or_longer_and_never_goes_back():
    outcomes = reads_after_a_write(lambda _, etcd: (local_count(etcd), local_count(etcd)))
    assert outcomes == {(1, 1), (0, 1), (0, 0)}


@pytest.mark.costly
def test_a_transaction_with_only_compares_can_be_stale():
    exists = Compare("a", "version", 1)
    assert reads_after_a_write(lambda _, etcd: etcd.txn([exists]).succeeded) == {True, False}
    assert reads_after_a_write(lambda _, etcd: etcd.txn([exists], [Range("a")]).succeeded) == {True}


@pytest.mark.costly
@pytest.mark.parametrize(
    "catch_up",
    [
        lambda self, etcd: self.run_for(0.1),
        lambda self, etcd: etcd.get("other"),
        lambda self, etcd: etcd.put("other", ""),
        lambda self, etcd: etcd.watch("other"),
    ],
)
def test_a_follower_is_current_after_a_heartbeat_or_a_current_answer(catch_up):
    def read(self, etcd):
        catch_up(self, etcd)
        return local_count(etcd)

    assert reads_after_a_write(read) == {1}


def test_a_busy_loop_outlasts_the_lag_and_the_pass_names_it():
    def go(self):
        self.etcd_client().put("a", "1")
        while not local_count(self.etcd_client(endpoint=followers(self)[0])):
            pass

    assert "lagging followers" in summary_of(go)


def test_a_plain_rule_fails_on_a_stale_read():
    class Reader(Etcd):
        @rule()
        def write_and_read(self):
            self.etcd_client().put("a", "1")
            assert local_count(self.etcd_client(endpoint=followers(self)[0]))

    assert interruptions(counterexample(Reader)) == ["lagging follower"]


@pytest.mark.costly
def test_a_lag_is_combined_with_another_order_of_clients():
    def go(self):
        def read():
            if self.value("a"):
                assert local_count(self.etcd_client(endpoint=followers(self)[0]))

        self.concurrently(read, lambda: self.etcd_client().put("a", "1"), pause=0)

    trace = failure_of(go)
    assert "lagging follower" in interruptions(trace)
    assert "the follower has yet to apply the last write" in brief(trace, "Cause")
    assert replays(trace, go)


@pytest.mark.costly
def test_a_pass_names_a_lag_that_only_another_order_has():
    def go(self):
        etcd = self.etcd_client()
        self.concurrently(lambda: local_count(etcd), lambda: etcd.put("a", "1"), pause=0)

    summary = summary_of(go)
    assert "with an interruption and a lagging follower" in summary
    assert "a healthy follower is at most 0.1 s behind" in summary


@pytest.mark.parametrize(("is_pinned", "counts"), [(False, {0, 1}), (True, {1})])
def test_a_client_without_an_endpoint_can_read_from_a_follower(is_pinned, counts):
    def read(self, _):
        return local_count(self.etcd_client(endpoint=self.state.leader() if is_pinned else None))

    assert reads_after_a_write(read) == counts


@pytest.mark.costly
def test_a_follower_can_lack_the_end_of_a_lease():
    def go(self):
        etcd = self.etcd_client()
        etcd.put("lock", "mine", etcd.lease_grant(2).id)
        assert etcd.watch("lock").poll(timeout=5).events
        assert not etcd.txn([Compare("lock", "value", "mine")]).succeeded

    assert interruptions(failure_of(go)) == ["lagging follower"]


# Watches.


def follow(self, *, resume, from_last):
    etcd = self.etcd_client()
    open_watch = partial(etcd.watch, "a", resume=resume)
    watch = open_watch(start_revision=2)
    if not (watch and etcd.put("a", "1")):
        return
    response = watch.poll(timeout=1)
    if response.canceled:
        assert response.cancel_reason and response.revision < 2
        response = open_watch(start_revision=2 if from_last else 0).poll(timeout=1)
    assert response.events


@pytest.mark.costly
def test_a_watch_that_does_not_resume_can_break():
    def go(self):
        follow(self, resume=False, from_last=False)

    trace = failure_of(go, lost_replies=True)
    assert interruptions(trace) == ["broken watch"]
    assert "the watch breaks" in brief(trace, "Cause")
    assert replays(trace, go, lost_replies=True)
    assert "held" in summary_of(go)


@pytest.mark.costly
@pytest.mark.parametrize("resume", [False, True])
def test_a_watch_that_goes_on_from_its_revision_misses_nothing(resume):
    def go(self):
        follow(self, resume=resume, from_last=not resume)

    assert ("broken watches" in summary_of(go, lost_replies=True)) is not resume


@pytest.mark.costly
def test_a_follower_whose_answers_are_lost_gets_the_first_write():
    def go(self):
        member = followers(self)[0]
        self.inject("cut", member, self.state.leader())
        watch = self.etcd_client(endpoint=member).watch("a")
        assert self.etcd_client().put("a", "1")
        assert watch.poll(timeout=5).events

    assert "held" in summary_of(go)


@pytest.fixture
def cluster(tank_simulation):
    cluster = tank_simulation(machine=EtcdMachine)
    assert cluster.etcd_client().put("lock", "mine")
    return cluster


def test_a_watch_that_does_not_resume_ends_with_its_member(cluster):
    member = followers(cluster)[0]
    watch = cluster.etcd_client(endpoint=member).watch("a", resume=False)
    cluster.etcd_client().put("a", "1")
    cluster.run_for(1)
    cluster.inject("crash", member)
    cluster.etcd_client().put("a", "2")
    response = watch.poll(timeout=5)
    assert response.canceled
    assert [each.kv.value for each in response.events] == ["1"]
    assert watch.poll().canceled and not watch.poll().events


def test_a_member_without_a_leader_ends_only_the_watches_that_require_one(cluster):
    member = followers(cluster)[0]
    etcd = cluster.etcd_client(endpoint=member)
    polled = etcd.watch("a", require_leader=True)
    unread = etcd.watch("a", require_leader=True)
    plain = etcd.watch("a")
    cluster.inject("isolate", member)
    began = cluster.state.clock
    assert polled.poll(timeout=30).cancel_reason == "etcdserver: no leader"
    assert 3 <= cluster.state.clock - began <= 5
    assert etcd.watch("a", require_leader=True).error == "etcdserver: no leader"
    cluster.heal()
    cluster.run_for(5)
    assert unread.poll().canceled
    assert not plain.poll().canceled


# etcd's answers.


def test_a_member_that_is_cut_off_answers_only_local_requests(cluster):
    member = followers(cluster)[0]
    cluster.inject("isolate", member)
    cluster.run_for(4)
    assert cluster.etcd_client().delete("lock")
    stale = cluster.etcd_client(2, endpoint=member, timeout=2)
    assert stale.txn([Compare("lock", "value", "mine")]).succeeded
    assert stale.lease_leases()
    assert not stale.put("", "x").is_unknown
    assert stale.txn([], [Txn((), (Range("lock", serializable=True),))]).is_unknown


def test_small_answers_equal_those_of_etcd(cluster):
    etcd = cluster.etcd_client()
    assert etcd.compact(0)
    assert etcd.watch("a", start_revision=50).poll().revision == etcd.get("a").revision
    assert etcd.lease_time_to_live(etcd.lease_grant(3).id).ttl == 2
    assert etcd.lease_leases().leases
    for prefix in ("a\U0010ffff", "\U0010ffff", "\ud7ff"):
        etcd.put(prefix + "x", "1")
        assert etcd.get(prefix, prefix=True).count == 1
