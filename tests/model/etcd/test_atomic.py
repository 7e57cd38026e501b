"""One store as an etcd: calls are answered at once, a watch shows what comes after its start."""

from wavetank.model.etcd.atomic import AtomicEtcd
from wavetank.model.etcd.requests import Compact, Put, Range, RangeReply
from wavetank.model.etcd.watch import Cancelled


def asked(etcd: AtomicEtcd, *requests: Put | Range | Compact) -> AtomicEtcd:
    """After a client has asked all this and taken the answers."""
    for request in requests:
        etcd = etcd.call("c", "q", request).world
        etcd, _ = etcd.take_answer("c", "q")
    return etcd


def test_an_answer_has_arrived_and_stays_until_it_is_taken() -> None:
    etcd = asked(AtomicEtcd(), Put("a", "1")).call("c", "q2", Range("a")).world
    assert list(etcd.client("c").answers) == ["q2"]
    etcd, reply = etcd.take_answer("c", "q2")
    assert isinstance(reply, RangeReply)
    assert [kv.value for kv in reply.kvs] == ["1"]
    assert not etcd.client("c").answers


def test_a_client_has_many_watches_each_where_it_stands() -> None:
    etcd = asked(AtomicEtcd(), Put("a", "1"), Put("b", "1"))
    etcd = etcd.open_watch("c", "all", "", 1).world.open_watch("c", "b's", "b", 1).world
    seen = etcd.next_response("c", "b's")
    assert isinstance(seen, tuple)
    assert [event.key for event in seen] == ["b"]
    etcd = etcd.receive("c", "b's").world
    assert etcd.next_response("c", "b's") is None
    first = etcd.next_response("c", "all")
    assert isinstance(first, tuple)
    assert [event.key for event in first] == ["a"]


def test_a_watch_of_what_was_compacted_away_is_cancelled() -> None:
    etcd = asked(AtomicEtcd(), Put("a", "1"), Put("a", "2"), Put("a", "3"), Compact(4))
    etcd = etcd.open_watch("c", "w", "", 1).world
    assert etcd.next_response("c", "w") == Cancelled(4)
    assert not etcd.receive("c", "w").world.is_open("c", "w")
