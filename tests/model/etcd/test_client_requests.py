"""What clients of the ``etcd`` world ask for, and what they hear of it."""

from __future__ import annotations

import pytest

from wavetank.core.extensions import invariants_for
from wavetank.core.runs.run import Run
from wavetank.core.variants.etcd import VARIANTS
from wavetank.invariants.checker import Checker
from wavetank.invariants.etcd.specification import KeySpace, apply_request
from wavetank.invariants.reference.etcd.watches import etcd_watch_stream_bounded_and_ends_on_cancel
from wavetank.model.assembled.etcd import ETCD
from wavetank.model.etcd.client_actions import AskForAll
from wavetank.model.etcd.cluster import EtcdConfig, EtcdWorld
from wavetank.model.etcd.mvcc import Store
from wavetank.model.etcd.predefined_requests import WISHES, About
from wavetank.model.etcd.quiescence import Replicate
from wavetank.model.etcd.requests import Put, Refused
from wavetank.model.etcd.validation import why_ill_formed
from wavetank.model.etcd.watch import Cancelled, Progress
from wavetank.model.etcd.watch_actions import FillStream, OpenWatch
from wavetank.model.evolve import evolve
from wavetank.model.raft.group.rules import TimeOut

CLIENT = "client 1"


def led() -> EtcdWorld:
    """Three servers, of which the first leads."""
    world = ETCD.start(EtcdConfig())
    for action in (TimeOut(1), Replicate()):
        world = ETCD.step(world, action).world
    return world


def written(world: EtcdWorld, key: str) -> EtcdWorld:
    world = world.call("c", f"q{world.asked + 1}", Put(key, "v"), 1).world
    return ETCD.step(world, Replicate()).world


@pytest.mark.parametrize("wish", WISHES)
def test_a_wish_is_taken_by_a_server_and_known_to_the_specification(wish: str) -> None:
    request = WISHES[wish](About("a", "b", "v9", 3))
    store, state = Store(), KeySpace()
    assert not why_ill_formed(request)
    for each in (Put("a", "v1"), Put("b", "v2"), request):
        store, reply = store.do(each)
        state, expected = apply_request(state, each)
        assert reply == expected


def test_what_is_ill_formed_is_refused_at_once() -> None:
    world = led().call("c", "q1", Put("", "v"), 2).world
    assert world.client("c").answers["q1"] == Refused(0, "etcdserver: key is not provided")


def test_a_watch_of_what_is_to_come_hears_of_nothing_before() -> None:
    world = ETCD.step(led(), OpenWatch(CLIENT, 1, ahead=1)).world
    world = written(written(world, "a"), "b")
    world = ETCD.step(world, FillStream(CLIENT)).world
    response = world.next_response(CLIENT, "w1")
    assert isinstance(response, tuple)
    assert [event.key for event in response] == ["b"]


@pytest.mark.parametrize(
    "stream, says",
    [
        ((Progress(1),) * 4, "has 4 buffered responses"),
        ((Cancelled(2), Progress(1)), "sends responses after it was cancelled"),
    ],
)
def test_a_stream_that_is_too_long_or_goes_on_is_told(stream, says: str) -> None:
    world = ETCD.step(led(), OpenWatch(CLIENT, 1)).world
    found = world.watch_of(CLIENT, "w1")
    assert found is not None
    server, watch = found
    assert not list(etcd_watch_stream_bounded_and_ends_on_cancel(world))
    world = world.with_watch(server, CLIENT, "w1", evolve(watch, stream=stream))
    assert any(says in each for each in etcd_watch_stream_bounded_and_ends_on_cancel(world))


@pytest.mark.parametrize("backwards", [False, True])
def test_a_client_goes_through_all_wishes_and_every_invariant_holds(backwards: bool) -> None:
    run = Run(ETCD, VARIANTS["all request types"], Checker.of(ETCD, invariants_for(ETCD)))
    for action in (TimeOut(1), Replicate(), AskForAll(CLIENT, 1, "a lease", backwards)):
        run.step(action)
    assert not run.findings
    assert run.world.asked == len(WISHES)
