"""A request at ``api_url`` meets all that a call of kubectl does, and a watch can break."""

import re
import time
from contextlib import suppress
from http.client import HTTPException
from itertools import product

import pytest

from tests.stateful.concurrency.machines import brief, failure_of, interruptions, once, summary_of
from tests.stateful.libraries.machines import CONFIG_MAPS, Kube
from wavetank import ControlPlaneConfig

pytestmark = pytest.mark.costly

NETWORK_ERRORS = (OSError, HTTPException)


def write_until_it_succeeds(machine, value):
    while True:
        with suppress(*NETWORK_ERRORS):
            if machine.write(value) == 200:
                return


def test_a_write_that_has_failed_can_arrive_after_the_next_one():
    def write_twice(self):
        self.prepare()
        write_until_it_succeeds(self, "1")
        write_until_it_succeeds(self, "2")
        assert self.stored() == "2"

    trace = failure_of(write_twice, Kube, lost_replies=True)
    assert interruptions(trace) == ["lost request", "late write"]


def test_a_lost_request_fails_quickly_or_with_504_or_at_the_timeout_of_the_client():
    seen = set()

    def write(self):
        self.prepare()
        for timeout in (None, 3):
            began = time.monotonic()
            try:
                result = self.write("1", timeout)
            except OSError as error:
                result = type(error)
            seen.add((result, round(time.monotonic() - began)))

    summary_of(write, Kube, lost_replies=True)
    assert {(ConnectionResetError, 1), (504, 34), (TimeoutError, 3), (200, 0)} <= seen


def test_a_procedure_is_killed_between_two_requests():
    def write_twice(self):
        self.prepare()
        assert self.stored() != "1"
        self.write("1")
        self.write("2")

    assert interruptions(failure_of(write_twice, Kube, restart_after=1)) == ["kill"]


def test_a_request_in_a_cut_off_hangs_or_breaks_with_or_without_its_effect():
    seen = set()

    def write(self):
        def client():
            try:
                self.write("1", timeout=2)
            except OSError as error:
                seen.add((type(error), self.stored()))

        self.prepare()
        self.concurrently(client, pause=0, cut_off=10)

    summary_of(write, Kube)
    assert seen == set(product((TimeoutError, ConnectionResetError), "01"))


def test_the_events_of_a_watch_wait_while_its_client_is_cut_off():
    delays = set()

    def follow(self):
        def reader():
            began = time.monotonic()
            with suppress(OSError):
                next(self.watch(version, 60))
                delays.add(round(time.monotonic() - began))

        def writer():
            time.sleep(1)
            write_until_it_succeeds(self, "1")

        version = self.prepare()
        self.concurrently(reader, writer, pause=0, cut_off=10)

    summary_of(follow, Kube)
    assert min(delays) == 1 and max(delays) >= 11


def test_a_watch_breaks_in_three_ways_and_stays_expired_until_a_new_list():
    seen = set()

    def first_event(self, version):
        try:
            event = next(self.watch(version), None)
        except NETWORK_ERRORS:
            return "reset"
        return event and event["object"].get("code", event["type"])

    def follow(self):
        version = self.prepare()
        write_until_it_succeeds(self, "1")
        results = first_event(self, version), first_event(self, version)
        seen.add(results)
        if results == (410, 410):
            version = self.send("GET", CONFIG_MAPS)[1]["metadata"]["resourceVersion"]
            self.write("2")
            assert first_event(self, version) == "MODIFIED"

    summary_of(follow, Kube, lost_replies=True)
    assert {("reset", "MODIFIED"), (None, "MODIFIED"), (410, 410)} <= seen
    assert (410, "MODIFIED") not in seen


def test_a_watch_ends_at_its_timeout():
    def follow(self):
        version = self.prepare()
        began = time.monotonic()
        assert list(self.watch(version, 7)) == []
        assert time.monotonic() - began < 7

    assert "its timeoutSeconds are over" in brief(failure_of(follow, Kube), "Calls")


class WithControlPlane(Kube):
    config = None
    control_plane = ControlPlaneConfig(hosts=3)
    faults = {}


def test_requests_go_through_a_replicated_etcd():
    def count(self):
        def add():
            value = self.send("GET", f"{CONFIG_MAPS}/a")[1]["data"]["n"]
            assert self.write(str(int(value) + 1)) == 200

        self.prepare()
        self.concurrently(add, add, pause=0)
        assert self.stored() == "2"

    assert interruptions(failure_of(count, WithControlPlane)) == ["switch"]


def test_a_request_fails_while_etcd_has_no_quorum():
    def write(self):
        self.prepare()
        self.hosts.shut_down("cp2")
        self.hosts.shut_down("cp3")
        assert self.write("1") == 200

    calls = brief(failure_of(write, WithControlPlane), "Calls")
    assert 'api.patch(configmaps/a, {"data": {"n": "1"}}) -> failed: 50' in calls


def test_a_conflict_with_an_object_of_the_example_cluster_says_where_it_comes_from():
    def create(self):
        for _ in range(2):
            self.send("POST", CONFIG_MAPS, {"metadata": {"name": "web"}})
        service = {"metadata": {"name": "web"}, "spec": {"ports": [{"port": 80}]}}
        assert self.send("POST", "/api/v1/namespaces/default/services", service)[0] == 201

    calls = brief(failure_of(create, Kube), "Calls")
    assert "api.create(configmaps/web) -> failed: 409 AlreadyExists\n" in calls
    assert "api.create(services/web) -> failed: 409 AlreadyExists; the cluster starts with" in calls


def test_time_passes_while_a_client_polls_a_discovery_document():
    def go(self):
        def poll():
            while not finished:
                self.send("GET", "/version")

        def finish():
            time.sleep(3)
            finished.append(self.prepare())

        finished = []
        self.concurrently(poll, finish)
        return finished

    assert once(go, Kube)


@pytest.mark.parametrize("is_client", [False, True])
def test_polling_a_discovery_document_in_vain_never_finishes(is_client):
    def go(self):
        def poll():
            while self.send("GET", "/apis/example.com/v1")[0] == 404:
                pass

        return self.concurrently(poll) if is_client else poll()

    with pytest.raises(AssertionError, match="it never finishes"):
        once(go, Kube)


def test_the_budget_of_the_timelines_counts_the_work_of_a_library(monkeypatch):
    class Crashing(Kube):
        faults = {"crash_node": 1}
        vary = ()

    def read(self):
        assert self.send("GET", CONFIG_MAPS)[0] == 200

    assert "; 3 faults at 1 injection point" in summary_of(read, Crashing)
    monkeypatch.setattr("wavetank.stateful.calls.concurrency.runtime.CONNECTION_COST", 10**9)
    assert re.search("; [12] of 3 faults at 1 injection point", summary_of(read, Crashing))
