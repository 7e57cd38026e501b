"""One store as an etcd: calls are answered at once, a watch shows what comes after its start."""

from wavetank.model.etcd.atomic import AtomicEtcd
from wavetank.model.etcd.requests import Compact, Put, Range, RangeReply
from wavetank.model.etcd.watch import CancelNotification


def after_requests(etcd: AtomicEtcd, *requests: Put | Range | Compact) -> AtomicEtcd:
    """After a client has asked all this and taken the answers."""
    for request in requests:
        etcd = etcd.call("c", "q", request).state
        etcd, _ = etcd.take_answer("c", "q")
    return etcd


def test_response_is_immediate_and_stays_until_consumed() -> None:
    etcd = after_requests(AtomicEtcd(), Put("a", "1")).call("c", "q2", Range("a")).state
    assert list(etcd.client("c").answers) == ["q2"]
    etcd, reply = etcd.take_answer("c", "q2")
    assert isinstance(reply, RangeReply)
    assert [kv.value for kv in reply.kvs] == ["1"]
    assert not etcd.client("c").answers


def test_watches_of_one_client_have_independent_positions() -> None:
    etcd = after_requests(AtomicEtcd(), Put("a", "1"), Put("b", "1"))
    etcd = etcd.open_watch("c", "all", "", 1).state.open_watch("c", "b's", "b", 1).state
    seen = etcd.next_response("c", "b's")
    assert isinstance(seen, tuple)
    assert [event.key for event in seen] == ["b"]
    etcd = etcd.receive("c", "b's").state
    assert etcd.next_response("c", "b's") is None
    first = etcd.next_response("c", "all")
    assert isinstance(first, tuple)
    assert [event.key for event in first] == ["a"]


def test_watch_from_a_compacted_revision_is_cancelled() -> None:
    etcd = after_requests(AtomicEtcd(), Put("a", "1"), Put("a", "2"), Put("a", "3"), Compact(4))
    etcd = etcd.open_watch("c", "w", "", 1).state
    assert etcd.next_response("c", "w") == CancelNotification(4)
    assert not etcd.receive("c", "w").state.is_open("c", "w")
