"""The client of ``EtcdMachine`` in plain tests: requests, leases, watches and timeouts."""

import pytest

from wavetank import EtcdConfig
from wavetank.core.errors import BadInput
from wavetank.core.models import model_named
from wavetank.core.traces.bounds import check_config
from wavetank.etcd import Compare, DeleteRange, EtcdError, Put, Range, Txn
from wavetank.model.etcd.config import OperatorConfig, ServerConfig
from wavetank.stateful import EtcdMachine

pytestmark = pytest.mark.slow


@pytest.fixture
def cluster(tank_simulation):
    return tank_simulation(machine=EtcdMachine)


@pytest.fixture
def etcd(cluster):
    return cluster.etcd_client()


def pairs(response):
    return [(kv.key, kv.value) for kv in response.kvs]


def changes(response):
    return [(event.kind, event.kv.key) for event in response.events]


def test_keys_are_written_read_and_deleted(etcd):
    first = etcd.put("job/1", "x")
    assert not first.is_unknown
    assert etcd.put("job/1", "y", prev_kv=True).prev_kv.value == "x"
    etcd.put("job/2", "z")
    etcd.put("jobs", "other")

    assert pairs(etcd.get("job/", prefix=True)) == [("job/1", "y"), ("job/2", "z")]
    assert pairs(etcd.get("job/1", revision=first.revision)) == [("job/1", "x")]
    assert pairs(etcd.get("job/1", revision=first.revision, serializable=True)) == [("job/1", "x")]
    assert etcd.get("", prefix=True, limit=1).count == 3
    assert etcd.delete("job/", prefix=True).deleted == 2
    assert pairs(etcd.get("a", "z")) == [("jobs", "other")]


def test_a_transaction_takes_one_branch_and_may_nest_lists(etcd):
    inner = Txn([Compare("a", "version", 0)], [Put("b", "2")])
    create = [Compare("a", "create_revision", 0)], [Put("a", "1"), inner], [Range("a")]
    assert etcd.txn(*create).succeeded

    again = etcd.txn(*create)
    assert again
    assert not again.succeeded
    assert pairs(again.replies[0]) == [("a", "1")]
    assert etcd.txn(success=[DeleteRange("a", "z")]).replies[0].deleted == 2


@pytest.mark.costly
def test_a_ttl_is_within_the_bounds_of_etcd(etcd):
    assert etcd.lease_grant(1).ttl == 2
    assert etcd.lease_grant(10**10).error == "etcdserver: too large lease TTL"


def test_a_write_above_the_default_size_is_rejected(etcd):
    assert etcd.put("a", "x" * 1_500_000)
    too_large = EtcdError("etcdserver: request is too large", is_unknown=False)
    assert etcd.put("a", "x" * 2_000_000) == too_large
    assert etcd.txn(success=[Put(key, "x" * 800_000) for key in "bc"]) == too_large


def test_a_stated_size_limit_applies_and_can_be_read_from_a_trace(tank_simulation):
    config = EtcdConfig(servers=ServerConfig(max_request_bytes=3_000_000))
    etcd = tank_simulation(machine=EtcdMachine, config=config).etcd_client()
    assert etcd.put("a", "x" * 2_000_000)
    assert not etcd.put("a", "x" * 3_000_000)
    check_config(model_named("etcd"), config, "trace.json")


def test_a_sort_without_an_order_sees_one_key_more_than_the_limit(etcd):
    for key, value in zip("abc", "321", strict=True):
        assert etcd.put(key, value)
    options = {"limit": 1, "sorted_by": "value"}
    assert pairs(etcd.get("a", "z", **options)) == [("b", "2")]
    assert pairs(etcd.get("a", "z", order="ascending", **options)) == [("c", "1")]
    assert pairs(etcd.get("a", "z", min_mod_revision=1, **options)) == [("c", "1")]


def test_a_rejected_request_is_false_and_has_a_known_outcome(etcd):
    response = etcd.put("a", "x", lease=7)
    assert not response
    assert response == EtcdError("etcdserver: requested lease not found", is_unknown=False)
    assert "future revision" in etcd.get("a", revision=9, serializable=True).error
    assert "range is empty" in etcd.watch("b", "a").error


def test_a_lease_expires_without_an_option(cluster, etcd):
    lease = etcd.lease_grant(4)
    etcd.put("lock", "mine", lease.id)
    cluster.run_for(3)
    assert etcd.lease_time_to_live(lease.id).ttl == 0  # etcd rounds down
    assert etcd.lease_keep_alive(lease.id).ttl == 4
    cluster.run_for(3)
    assert etcd.lease_time_to_live(lease.id, keys=True).keys == ("lock",)

    cluster.run_for(1)
    assert not etcd.get("lock").kvs
    assert etcd.lease_keep_alive(lease.id).ttl == 0
    assert etcd.lease_leases().leases == ()


def test_a_write_to_an_isolated_leader_has_an_unknown_outcome(cluster, etcd):
    old = cluster.state.leader()
    etcd.put("a", "1")
    cluster.inject("isolate", old)
    assert etcd.put("a", "2").is_unknown

    assert etcd.put("a", "3")
    assert pairs(cluster.etcd_client(endpoint=old).get("a", serializable=True)) == [("a", "1")]
    assert cluster.etcd_client(endpoint=old, timeout=1).get("a").is_unknown


def test_a_call_waits_for_each_new_leader(tank_simulation):
    cluster = tank_simulation(machine=EtcdMachine, start_converged=False)
    etcd = cluster.etcd_client(7)
    for number in range(5):
        assert etcd.put("a", str(number))
        cluster.heal()
        cluster.run_for(1)
        cluster.inject("crash", cluster.state.leader())


def test_a_watch_has_the_events_of_its_keys_since_the_last_poll(cluster, etcd):
    old = etcd.put("a", "0")
    one = etcd.watch("a", prev_kv=True)
    deletes = etcd.watch("a", prefix=True, filters=["put"])
    history = etcd.watch("a", "c", start_revision=old.revision)
    for key in ("a", "ab", "b", "c"):
        etcd.put(key, "1")
    cluster.run_for(1)
    etcd.delete("", prefix=True)

    events = one.poll().events
    assert [(each.kind, each.prev_kv.value) for each in events] == [("put", "0"), ("delete", "1")]
    assert not one.poll().events
    assert changes(deletes.poll()) == [("delete", "a"), ("delete", "ab")]
    assert [each.kv.mod_revision for each in history.poll().events] == [2, 3, 4, 5, 7, 7, 7]

    one.cancel()
    etcd.put("a", "2")
    assert one.poll().canceled
    assert not one.poll().events


def test_a_poll_waits_for_a_lease_to_expire(etcd):
    etcd.put("leader", "me", etcd.lease_grant(3).id)
    watch = etcd.watch("leader")
    assert not watch.poll(timeout=2).events
    assert changes(watch.poll(timeout=60)) == [("delete", "leader")]


def test_a_watch_resumes_on_another_member(cluster, etcd):
    watch = etcd.watch("", prefix=True)
    etcd.put("a", "1")
    assert changes(watch.poll()) == [("put", "a")]
    etcd.put("b", "1")
    cluster.inject("crash", cluster.state.leader())
    assert etcd.put("c", "1")
    assert changes(watch.poll()) == [("put", "b"), ("put", "c")]


def test_only_a_watch_from_before_a_compaction_is_canceled(etcd):
    healthy = etcd.watch("a")
    revisions = [etcd.put("a", value).revision for value in "xyz"]
    assert etcd.compact(revisions[-1])
    late = etcd.watch("a", start_revision=revisions[0]).poll()
    assert (late.canceled, late.compact_revision, late.events) == (True, revisions[-1], ())
    assert len(healthy.poll().events) == 3


def test_authentication_does_not_lock_the_client_out(tank_simulation):
    config = EtcdConfig(operator=OperatorConfig(("auth",)))
    assert tank_simulation(machine=EtcdMachine, config=config).etcd_client(3).put("a", "x")


BAD_CALLS = {
    "etcd.put: the value of key a: expected a string, found 1": lambda etcd: etcd.put("a", 1),
    "key: expected a string, found b'a'": lambda etcd: etcd.put(b"a", "x"),
    "lease: expected a whole number": lambda etcd: etcd.put("a", "x", etcd.lease_grant(5)),
    "ttl: expected a whole number, found 1.5": lambda etcd: etcd.lease_grant(1.5),
    "unknown option 'limits'": lambda etcd: etcd.get("a", limits=1),
    "order: expected one of": lambda etcd: etcd.get("a", order="up"),
    "either range_end or prefix": lambda etcd: etcd.delete("a", "b", prefix=True),
    "compares: expected a list of Compare": lambda etcd: etcd.txn(Compare("a", "version", 0)),
    "success: expected a list of Put": lambda etcd: etcd.txn([], ["put a"]),
    "target: expected one of": lambda etcd: etcd.txn([Compare("a", "mod", 0)]),
    "relation: expected one of": lambda etcd: etcd.txn([Compare("a", "version", 0, "==")]),
    "version of key a: expected a number": lambda etcd: etcd.txn([Compare("a", "version", "1")]),
    "filters: expected 'put' or 'delete'": lambda etcd: etcd.watch("a", filters=["NOPUT"]),
    "start_revision: expected a whole number": lambda etcd: etcd.watch("a", start_revision=-1),
    "timeout: expected seconds, 0 or more": lambda etcd: etcd.watch("a").poll("1s"),
}


@pytest.mark.parametrize("message", BAD_CALLS)
def test_a_bad_argument_gets_one_error(etcd, message):
    with pytest.raises(BadInput, match=rf"^test_etcd_client.py:\d+: .*{message}"):
        BAD_CALLS[message](etcd)


@pytest.mark.parametrize("options", [{"number": 0}, {"endpoint": 4}, {"timeout": -1}], ids=str)
def test_a_bad_option_of_the_client_gets_one_error(cluster, options):
    with pytest.raises(BadInput, match=f"etcd_client: {next(iter(options))}: expected"):
        cluster.etcd_client(**options)


def test_one_transaction_may_delete_a_key_before_and_after_its_put(etcd):
    etcd.put("b", "x")
    watch = etcd.watch("b")
    from_a = DeleteRange("a", "\0")

    assert etcd.txn([], [from_a, Put("b", "y"), from_a])
    assert changes(watch.poll()) == [("delete", "b"), ("put", "b"), ("delete", "b")]


@pytest.mark.parametrize(("within", "is_in_time"), [(0, False), (2, True)])
def test_the_wait_of_a_call_in_a_condition_counts(cluster, etcd, within, is_in_time):
    cluster.inject("crash", cluster.state.leader())
    assert cluster.run_until(lambda: etcd.get("a"), within) is is_in_time


def test_the_state_is_one_object_until_the_run_changes(tank_simulation):
    cluster = tank_simulation(machine=EtcdMachine)
    cluster.run_for(1)
    before = cluster.state
    assert cluster.state is before
    cluster.run_for(2)
    assert cluster.state.clock == before.clock + 2
