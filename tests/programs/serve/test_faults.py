"""What goes wrong for clients: drawn from a seed or chosen by hand, and an action of the trace."""

from __future__ import annotations

import json
from typing import Any

import pytest

from wavetank.core.errors import BadInput
from wavetank.core.traces.replay import replay
from wavetank.core.traces.trace_file import dump_trace, load_trace
from wavetank.model.api.json_mapping import thaw
from wavetank.model.apiserver.rendering import HttpResponse
from wavetank.model.cluster.clients import Call
from wavetank.programs.serve.cluster import empty_cluster_config, with_unlimited_faults
from wavetank.programs.serve.faults import FaultInjector, FaultOptions, parse_fault
from wavetank.programs.serve.recorded_session import client_requests_in, divergences_by_client
from wavetank.programs.serve.replicated import ReplicatedSession
from wavetank.programs.serve.session import SPARE_SERVER_LAGS, Session

NOTES = "/api/v1/namespaces/default/configmaps"


class Client:
    """Somebody who writes and reads notes in a cluster in which these things go wrong."""

    def __init__(self, *faults: str, seed: int | None = None, is_replicated: bool = False) -> None:
        kind = ReplicatedSession if is_replicated else Session
        self.session = kind(
            with_unlimited_faults(
                empty_cluster_config(), 0 if is_replicated else len(SPARE_SERVER_LAGS)
            )
        )
        fate = FaultOptions(seed, tuple(map(parse_fault, faults))).fate(is_replicated=is_replicated)
        assert fate is not None
        self.faults = FaultInjector(self.session, fate)
        self.session.alter, self.session.struck = self.faults.alter, fate.struck

    def ask(self, method: str, path: str, data: Any = None) -> HttpResponse:
        body = "" if data is None else json.dumps(data)
        answer = self.session.call(Call("somebody", method, path, body=body))
        assert isinstance(answer, HttpResponse)
        self.session.settle()
        return answer

    def write(self, name: str) -> int:
        return self.ask("POST", NOTES, {"metadata": {"name": name}}).code

    def read(self, query: str = "") -> list[str]:
        found = thaw(self.ask("GET", NOTES + query).body)
        names = (each["metadata"]["name"] for each in found["items"])
        return [name for name in names if name != "kube-root-ca.crt"]

    def watch(self) -> str:
        watch = self.session.call(Call("somebody", "GET", f"{NOTES}?watch=1"))
        assert isinstance(watch, str)
        return watch


@pytest.mark.costly
def test_same_seed_fails_the_same_requests() -> None:
    def codes(seed: int) -> list[int]:
        client = Client(seed=seed)
        return [client.write(f"note-{number}") for number in range(30)]

    assert codes(1) == codes(1) != codes(2)
    assert {201, 503} <= {*codes(1), *codes(2), *codes(3)}


def test_fault_hits_only_the_second_matching_request() -> None:
    client = Client("lost@2:POST */configmaps")
    assert [client.write(name) for name in ("a", "b", "c")] == [201, 504, 201]
    assert client.read() == ["a", "b", "c"]


def test_stale_list_comes_from_a_lagging_api_server() -> None:
    client = Client("stale@2")
    client.write("a")
    client.session.pass_time(SPARE_SERVER_LAGS[0])
    client.write("b")
    assert client.read("?resourceVersion=0") == ["a", "b"]
    assert client.read("?resourceVersion=0") == ["a"]
    assert client.read("?resourceVersion=0") == ["a", "b"]


def test_watch_events_are_delayed_duplicated_then_dropped() -> None:
    client = Client("late:*/configmaps", "doubled@2", "dropped@3")
    watch = client.watch()
    client.write("a")
    assert client.faults.of_events(watch) is None
    client.session.pass_time(10)
    assert client.faults.of_events(watch) == ""
    client.session.deliver(watch)
    client.write("b")
    assert client.faults.of_events(watch) == "doubled"
    assert [event.type for event in client.session.deliver(watch, twice=True)] == ["ADDED"] * 2
    client.write("c")
    assert client.faults.of_events(watch) == "dropped"


@pytest.mark.slow
@pytest.mark.parametrize("what", ["node", "collector", "server"])
def test_object_lost_behind_the_api_is_restored(what: str) -> None:
    client = Client(what)
    client.watch()
    before = client.session.plane
    client.faults.turn()
    client.session.settle()
    assert client.session.plane is not before
    client.session.pass_time(200)
    client.faults.mend()
    client.session.settle()
    assert all(process.up for process in client.session.plane.processes.values())
    client.session.rest()
    assert not client.session.broken


@pytest.mark.slow
def test_faults_are_traced_and_a_nondeterministic_client_is_reported() -> None:
    client = Client("lost:POST", "stale:GET")
    client.write("a")
    client.read("?resourceVersion=0")
    trace = load_trace(dump_trace(client.session.trace()), "session.json")
    assert replay(trace).outcome == "holds"
    assert [each["what"] for each in json.loads(trace.made_by["faults"])] == ["lost", "stale"]
    other = Client("lost:POST")
    other.write("a")
    other.write("b")
    reported = tuple(
        divergences_by_client(
            client_requests_in(trace.actions), client_requests_in(other.session.run.actions)
        )
    )
    assert reported == (
        f"somebody is not deterministic: request 2 is POST {NOTES}, "
        f"but the recording has GET {NOTES}?resourceVersion=0",
    )


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("conflct", "did you mean 'conflict'"),
        ("lost@0", "a positive integer"),
        ("", "choose from: "),
    ],
)
def test_unknown_fault_is_bad_input(text: str, expected: str) -> None:
    with pytest.raises(BadInput, match=expected):
        parse_fault(text)


@pytest.mark.slow
def test_write_outcome_is_unknown_during_etcd_leader_loss() -> None:
    client = Client("leader@1:POST", "leader@2:POST", "leader:GET", is_replicated=True)
    refusal = client.ask("POST", NOTES, {"metadata": {"name": "gone"}})
    assert refusal.code == 500
    assert thaw(refusal.body)["message"] == "etcdserver: request timed out"
    assert client.write("there") == 500
    assert client.write("after") == 201
    assert client.ask("GET", NOTES).code == 500
    assert client.read() == ["after", "there"]
    assert not client.session.broken


def test_leader_fault_needs_replicated_etcd() -> None:
    with pytest.raises(BadInput, match="add --model full"):
        Client("leader")


def test_without_send_initial_events_the_closing_bookmark_never_comes() -> None:
    """A15: an informer that waits for it waits for ever (openyurt issue 2745)."""
    client = Client("unstreamed@2")
    client.write("a")
    query = "watch=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=1"
    for expected in (["ADDED", "ADDED", "BOOKMARK"], ["ADDED", "ADDED"]):  # a, and the root CA
        watch = client.session.call(Call("somebody", "GET", f"{NOTES}?{query}"))
        assert isinstance(watch, str)
        assert [each.type for each in client.session.deliver(watch)] == expected
