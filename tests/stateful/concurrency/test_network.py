"""Timeouts that take time, late writes, followers that lag, and watches that end."""

import time
from functools import partial

import pytest
from hypothesis.stateful import rule

from tests.stateful.apps import counterexample
from tests.stateful.concurrency.machines import (
    Etcd,
    Kube,
    brief,
    config_map,
    failure_of,
    interruptions,
    summary_of,
)
from wavetank.core.traces.trace_file import dump_trace, load_trace
from wavetank.etcd import Compare, Put, Range, Txn
from wavetank.stateful import EtcdMachine

pytestmark = pytest.mark.slow


def followers(machine):
    return [each for each in (1, 2, 3) if each != machine.state.leader()]


# Timeouts.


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

    summary_of(go, Kube, lost_replies=True)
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

    assert "the call fails after 34 s" in brief(failure_of(go, Kube, lost_replies=True), "Cause")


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


def test_a_write_that_timed_out_overwrites_later_ones(tmp_path):
    def go(self):
        write_twice(put, 1, self)

    trace = failure_of(go, lost_replies=True)
    assert interruptions(trace) == ["lost request", "late write"]
    assert "arrives late after etcd.put('state', 'running')" in brief(trace, "Cause")
    assert load_trace(dump_trace(trace)).machine.calls == trace.machine.calls


@pytest.mark.parametrize(("write", "wait"), [(put_if_unchanged, 1), (put, 31)])
def test_a_conditional_write_or_a_long_wait_is_safe(write, wait):
    def go(self):
        write_twice(write, wait, self)

    assert "writes that arrive up to 30 s after their timeout" in summary_of(go, lost_replies=True)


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
        assert interruptions(failure_of(go, Kube, lost_replies=True))[-1] == "late write"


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


def test_a_transaction_with_only_compares_can_be_stale():
    exists = Compare("a", "version", 1)
    assert reads_after_a_write(lambda _, etcd: etcd.txn([exists]).succeeded) == {True, False}
    assert reads_after_a_write(lambda _, etcd: etcd.txn([exists], [Range("a")]).succeeded) == {True}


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


def test_a_lag_is_combined_with_another_order_of_clients():
    def go(self):
        def read():
            if self.value("a"):
                assert local_count(self.etcd_client(endpoint=followers(self)[0]))

        self.concurrently(read, lambda: self.etcd_client().put("a", "1"), pause=0)

    assert "lagging follower" in interruptions(failure_of(go))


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


def test_a_watch_that_does_not_resume_can_break():
    def go(self):
        follow(self, resume=False, from_last=False)

    assert interruptions(failure_of(go, lost_replies=True)) == ["broken watch"]
    assert "held" in summary_of(go)


@pytest.mark.parametrize("resume", [False, True])
def test_a_watch_that_goes_on_from_its_revision_misses_nothing(resume):
    def go(self):
        follow(self, resume=resume, from_last=not resume)

    assert ("broken watches" in summary_of(go, lost_replies=True)) is not resume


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
    assert etcd.lease_leases().ids
    for prefix in ("a\U0010ffff", "\U0010ffff", "\ud7ff"):
        etcd.put(prefix + "x", "1")
        assert etcd.get(prefix, prefix=True).count == 1
