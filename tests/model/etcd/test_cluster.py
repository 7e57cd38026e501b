"""Stories of etcd over Raft: calls travel, answers arrive, snapshots carry stores."""

from typing import Any

from attrs import evolve

from wavetank.model.assembled.etcd import ETCD
from wavetank.model.etcd.actions import CommitBackend
from wavetank.model.etcd.cluster import EtcdConfig, EtcdWorld
from wavetank.model.etcd.quiescence import Replicate
from wavetank.model.etcd.requests import Compact, Put, Range, RangeReply
from wavetank.model.etcd.watch import Cancelled
from wavetank.model.etcd.watch_actions import FillStream
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action
from wavetank.model.raft.group.config import REPLICATION_ONLY
from wavetank.model.raft.group.rules import (
    Apply,
    Crash,
    Deliver,
    Drop,
    Duplicate,
    Restart,
    Sync,
    Tick,
    TimeOut,
)
from wavetank.model.raft.group.rules import Compact as CompactLog
from wavetank.model.raft.message import MessageType

FAULTS = FrozenMap({"crash": 3, "drop": 9, "duplicate": 3})


def led(**raft: Any) -> EtcdWorld:
    """Three servers, of which the first leads."""
    raft_config = evolve(REPLICATION_ONLY, faults=FAULTS, snapshots=3, **raft)
    config = EtcdConfig(clients=0, raft=raft_config, watch_ids=("all", "b's"))
    return after(ETCD.start(config), TimeOut(1), Replicate())


def after(world: EtcdWorld, *actions: Action) -> EtcdWorld:
    for action in actions:
        world = ETCD.step(world, action).world
    return world


def put(world: EtcdWorld, key: str, server: int = 1, *, call: str = "") -> EtcdWorld:
    """A client asks a server to write; nothing else happens yet."""
    call_id = call or f"q{world.asked + 1}"
    return world.call("c", call_id, Put(key, f"v{world.asked + 1}"), server).world


def revisions(world: EtcdWorld) -> list[int]:
    return [server.store.revision for _, server in world.servers()]


def test_a_follower_passes_a_write_on_as_a_message() -> None:
    world = put(led(), "a", server=2)
    (message,) = world.group.network.waiting(2, 1)
    assert message.type is MessageType.PROP
    assert str(message.entries[0].data) == "q1"
    world = after(world, Replicate())
    assert revisions(world) == [2, 2, 2]
    assert list(world.client("c").answers) == ["q1"]


def test_a_write_that_is_lost_on_its_way_is_never_answered() -> None:
    world = after(put(led(), "a", server=2), Drop(2, 1))
    assert ETCD.why_not(world, Replicate()) == "nothing is pending"
    assert revisions(world) == [1, 1, 1]
    assert list(world.client("c").calls) == ["q1"]
    given_up = world.give_up("c", "q1").world.client("c")
    assert given_up.gave_up is not None
    assert (given_up.calls, given_up.gave_up.id) == (FrozenMap(), "q1")


def test_a_proposal_is_sent_once() -> None:
    world = put(led(), "a", server=2)
    assert ETCD.why_not(world, Duplicate(2, 1)) == "proposals are never duplicated"


def test_a_log_entry_carries_its_call() -> None:
    world = put(led(), "a")
    entry = world.group.running(1).log.entries[-1]
    assert str(entry.data) == "q1"
    assert entry.data == world.client("c").calls["q1"]


def test_a_client_has_many_calls_at_once_and_takes_each_answer() -> None:
    world = put(put(led(), "a"), "b", server=3)
    world = world.call("c", "r", Range("a"), 2).world
    assert list(world.client("c").calls) == ["q1", "q2", "r"]
    world = after(world, Replicate())
    assert list(world.client("c").answers) == ["q1", "q2", "r"]
    world, reply = world.take_answer("c", "r")
    assert isinstance(reply, RangeReply)
    assert [kv.key for kv in reply.kvs] in ([], ["a"])
    assert list(world.client("c").answers) == ["q1", "q2"]


def test_an_answer_for_which_nobody_waits_is_lost() -> None:
    world = put(led(), "a").give_up("c", "q1").world
    world = after(world, Replicate())
    assert revisions(world) == [2, 2, 2]
    assert world.client("c").answers == FrozenMap()


def test_a_client_has_many_watches_on_different_servers() -> None:
    world = led().open_watch("c", "all", "", 1, 1).world
    world = world.open_watch("c", "b's", "b", 1, 2).world
    world = after(put(put(world, "a"), "b"), Replicate())
    world = after(world, FillStream("c", "all"), FillStream("c", "b's"))
    (event,) = world.next_response("c", "b's") or ()  # type: ignore[misc]
    assert event.key == "b"
    world = world.receive("c", "b's").world
    assert world.next_response("c", "b's") is None
    assert world.client("c").watches["b's"].seen == 3
    assert world.client("c").watches["all"].seen == 1


def test_a_watch_dies_with_its_server() -> None:
    world = led().open_watch("c", "all", "", 1, 2).world
    world = after(world, Crash(2), Restart(2))
    assert not world.is_open("c", "all")
    assert world.client("c").watches["all"].server == 2


def test_a_server_that_starts_again_has_its_backend_and_applies_the_rest_of_the_log() -> None:
    world = after(put(led(), "a"), Replicate(), CommitBackend(2))
    world = after(put(world, "b"), Replicate(), Crash(2), Restart(2))
    assert revisions(world) == [3, 2, 3]
    assert revisions(after(world, Tick(1), Replicate())) == [3, 3, 3]


def written_while_away() -> EtcdWorld:
    """Server 3 is back; the others have written and dropped the log that it lacks."""
    world = after(led(), Crash(3))
    world = after(put(world, "a"), Replicate())
    world = after(put(world, "b"), Replicate(), CompactLog(1))
    world = after(world, *(Drop(1, 3) for _ in world.group.network.waiting(1, 3)), Restart(3))
    assert revisions(world) == [3, 3, 1]
    return world


def snapshot_taken(world: EtcdWorld) -> EtcdWorld:
    """Server 3 has got a snapshot in the place of the log."""
    world = after(world, Tick(1), Replicate(), Tick(1), Replicate())
    assert world.group.members[3].disk.synced.snapshot.index > 0
    return world


def test_a_snapshot_carries_the_store() -> None:
    world = snapshot_taken(written_while_away())
    assert revisions(world) == [3, 3, 3]
    one, three = world.server(1), world.server(3)
    assert one is not None
    assert three is not None
    assert three.store == one.store, "with its history"


def test_a_server_starts_again_from_a_snapshot_that_is_newer_than_its_backend() -> None:
    world = snapshot_taken(written_while_away())
    assert world.backend(3).store.revision == 1
    world = after(world, Crash(3), Restart(3))
    assert revisions(world) == [3, 3, 3]


def test_a_watch_goes_on_over_a_snapshot_or_is_told_what_it_has_missed() -> None:
    world = written_while_away().open_watch("c", "all", "", 1, 3).world
    kept = after(snapshot_taken(world), FillStream("c", "all"))
    (event,) = kept.next_response("c", "all") or ()  # type: ignore[misc]
    assert event.revision == 2
    world = world.call("c", "x", Compact(3), 1).world
    world = after(world, Sync(1), Deliver(1, 2), Sync(2), Deliver(2, 1), Apply(1), CompactLog(1))
    lost = after(snapshot_taken(world), FillStream("c", "all"))
    assert lost.next_response("c", "all") == Cancelled(3)


def test_disks_that_tell_later_are_heard_while_the_members_replicate() -> None:
    world = after(put(led(async_storage_writes=True), "a", server=2), Replicate())
    assert revisions(world) == [2, 2, 2]
    assert ETCD.why_not(world, Replicate()) == "nothing is pending"
    assert list(world.client("c").answers) == ["q1"]


def test_replicating_is_many_small_steps() -> None:
    world = put(led(), "a")
    small = [action for action, _ in ETCD.transitions(world, Replicate())]
    assert Deliver(1, 2) in small
    assert len(small) > 8
