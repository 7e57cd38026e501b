"""Correct clients pass and wrong ones fail, also where that shows late or they only seem stuck."""

import time
import uuid
from functools import partial

import pytest
from hypothesis.stateful import invariant

from tests.stateful.apps import brief_counterexample, run_test
from tests.stateful.concurrency.machines import (
    Etcd,
    Kube,
    brief,
    config_map,
    interruptions,
    machine_of,
    summary_of,
)
from wavetank import eventually
from wavetank.core.errors import BadInput
from wavetank.core.traces.trace_file import dump_trace, load_trace
from wavetank.etcd import Compare, Put
from wavetank.stateful import procedure

pytestmark = pytest.mark.slow


def add_one_replica(self):
    def add():
        if not self.state.get("ConfigMap", "added"):
            self.kubectl.create(config_map("added"))
            self.kubectl.scale("web", self.state.get("Deployment", "web").spec.replicas + 1)

    self.most = len(self.state.objects("Pod")) + 1
    self.concurrently(add, add, pause=0)


@pytest.mark.costly
def test_an_invariant_sees_what_the_controllers_make_of_a_race():
    class Bounded(Kube):
        most = 100
        go = procedure(add_one_replica)

        @invariant()
        def few_pods(self):
            assert len(self.state.objects("Pod")) <= self.most

    trace = brief_counterexample(Bounded)
    assert interruptions(trace) == ["switch"]
    assert "is overtaken" in brief(trace, "Cause")
    trace = load_trace(dump_trace(trace), "trace.json")
    assert Bounded.replay_trace(trace).outcome == "same"


def test_a_liveness_claim_judges_each_schedule():
    @eventually("etcd", within=3)
    def no_increment_is_lost(etcd):
        assert not any(server.store.revision == 4 for _, server in etcd.servers())

    def go(self):
        self.concurrently(self.increment, self.increment, pause=0)
        if self.value("n") != "2":
            self.etcd_client().put("lost", "")

    class Judged(Etcd):
        user_invariants = [no_increment_is_lost]

    trace = brief_counterexample(machine_of(go, Judged))
    assert interruptions(trace) == ["switch"]


class SharedFile(Etcd):
    closes_first = False

    def __init__(self):
        super().__init__()
        self.open = set()

    def work(self, name):
        etcd = self.etcd_client()
        if etcd.txn([Compare("lock", "version", 0)], [Put("lock", name)]).succeeded:
            self.open.add(name)
            if self.closes_first:
                self.open.remove(name)
            etcd.delete("lock")
            self.open.discard(name)

    @procedure
    def go(self):
        self.concurrently(partial(self.work, "a"), partial(self.work, "b"), pause=0)

    @invariant()
    def one_writer(self):
        assert len(self.open) <= 1


@pytest.mark.costly
def test_an_invariant_of_own_variables_is_checked_while_a_call_is_in_flight(monkeypatch):
    trace = brief_counterexample(SharedFile)
    assert interruptions(trace) == ["switch"]
    assert "is overtaken after etcd.delete" in brief(trace, "Cause")
    trace = load_trace(dump_trace(trace), "trace.json")
    assert SharedFile.replay_trace(trace).outcome == "same"

    monkeypatch.setattr(SharedFile, "closes_first", True)
    assert SharedFile.replay_trace(trace).outcome == "holds"


def test_an_invariant_that_reads_the_model_only_later_waits_for_the_call():
    class Counted(Etcd):
        sent = 0
        answered = 0

        def write(self):
            self.sent += 1
            self.etcd_client().put("a", "1")
            self.answered += 1

        @invariant()
        def all_are_counted(self):
            if self.sent == 2:
                assert (
                    sum(each.version for each in self.etcd_client().get("a").kvs) == self.answered
                )

    def go(self):
        self.concurrently(self.write, self.write, pause=0)

    assert "complete: all" in summary_of(go, Counted)


@pytest.mark.costly
def test_unchecked_also_holds_for_an_invariant_of_own_variables():
    class Excused(SharedFile):
        @procedure
        def go(self):
            with self.unchecked():
                self.concurrently(partial(self.work, "a"), partial(self.work, "b"), pause=0)

    assert "complete: all" in run_test(Excused, is_brief=True, is_verbose=False)


class Waiter:
    attempts = 0

    def count_in_attribute(self):
        while self.attempts < 250:
            time.sleep(0.1)
            self.attempts += 1


def add_up_seconds():
    waited = 0.0
    while waited < 25:
        time.sleep(0.1)
        waited += 0.1


def await_background(machine):
    done = []

    def work():
        for _ in "abc":
            time.sleep(12)
        done.append(True)

    machine.in_background(work)
    while not done:
        time.sleep(0.1)


@pytest.mark.parametrize(
    "client",
    [lambda _: Waiter().count_in_attribute(), lambda _: add_up_seconds(), await_background],
)
def test_a_client_that_will_finish_is_not_stuck(client):
    machine = machine_of(lambda self: self.concurrently(partial(client, self), pause=0))()
    machine.go()
    assert machine.state.clock >= 25


def test_two_procedures_get_other_unique_names():
    class Twice(Etcd):
        @procedure
        def first(self):
            return self.concurrently(uuid.uuid4)

        @procedure
        def second(self):
            return self.concurrently(uuid.uuid4)

    machine = Twice()
    names = machine.first() + machine.second()
    assert names[0] != names[1]
    assert Twice().first() == names[:1]


def test_an_object_that_no_client_has_created_yet_is_not_found():
    def go(self):
        def client():
            kubectl = self.kubectl
            for call in (
                partial(kubectl.patch, "configmap/lock", {"data": {"a": "b"}}),
                partial(kubectl.delete, "lease/lock", namespace="kube-system"),
                partial(kubectl.delete, "priorityclass/lock"),
                partial(kubectl.evict, "lock"),
            ):
                assert not call()
                assert kubectl.last_error.code == 404
            assert kubectl.create(config_map("lock"))

        self.concurrently(client)
        self.kubectl.delete("configmap/lcok")

    with pytest.raises(BadInput, match="'lcok': it does not exist"):
        machine_of(go, Kube)().go()


def steps():
    yield


async def async_steps():
    yield


@pytest.mark.parametrize("function", [steps, async_steps])
def test_a_client_whose_code_never_runs_is_an_error(function):
    machine = machine_of(lambda self: self.concurrently(lambda: function()))()
    with pytest.raises(BadInput, match=f"client 1 only calls {function.__name__}, which has yield"):
        machine.go()


def test_a_pass_claims_no_built_in_invariants_for_the_schedules():
    def go(self):
        self.concurrently(self.increment, pause=0)

    assert "the built-in invariants in the schedules of go" in summary_of(go)
