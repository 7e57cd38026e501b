"""The same requests get the same answers at ``etcd_url`` as from a real etcd."""

import asyncio
import json
import time
from urllib.parse import urlsplit

import grpc
import pytest
from aetcd import rpc
from google.protobuf.json_format import MessageToDict

from tests.stateful.concurrency.machines import machine_of, summary_of
from tests.stateful.libraries.machines import Etcd, encoded, open_response, request
from wavetank.programs.etcd.server import find_binary, run_etcd

pytestmark = pytest.mark.costly

A, B, C, Z = map(encoded, "abcz")
BINARY = "/wCA"

REQUESTS = [
    ("kv/range", {"key": A}),
    ("kv/range", {}),
    ("kv/put", {"key": A, "value": B}),
    ("kv/put", {"key": A, "value": BINARY, "prevKv": True}),
    ("kv/put", {"key": BINARY}),
    ("kv/put", {"key": B, "lease": 7}),
    ("lease/grant", {"ID": 7, "TTL": "600"}),
    ("lease/grant", {"ID": "7", "TTL": 5}),
    ("kv/put", {"key": B, "value": A, "lease": "7", "unknown": 1}),
    ("kv/put", {"key": B, "ignore_value": True, "ignore_lease": True}),
    ("kv/put", {"key": C, "ignore_value": True}),
    ("kv/range", {"key": "AA==", "range_end": "AA=="}),
    ("kv/range", {"key": A, "range_end": Z, "limit": 1, "sort_order": "DESCEND", "sort_target": 3}),
    ("kv/range", {"key": A, "rangeEnd": Z, "count_only": True, "serializable": True}),
    ("kv/range", {"key": A, "revision": 2, "keys_only": True}),
    ("kv/range", {"key": A, "revision": 99}),
    ("kv/txn", {}),
    ("kv/txn", {"success": [{}]}),
    ("kv/txn", {"success": [{"request_put": {"key": C}}] * 2}),
    (
        "kv/txn",
        {
            "compare": [{"key": C, "target": "CREATE", "create_revision": 0}],
            "success": [{"request_put": {"key": C}}, {"requestRange": {"key": C}}],
        },
    ),
    (
        "kv/txn",
        {
            "compare": [{"key": B, "target": "VALUE", "result": "NOT_EQUAL", "value": A}],
            "failure": [{"request_delete_range": {"key": C, "prev_kv": True}}, {"request_txn": {}}],
        },
    ),
    ("lease/keepalive", {"ID": 7}),
    ("lease/keepalive", {"ID": 8}),
    ("kv/lease/timetolive", {"ID": 8}),
    ("lease/leases", {}),
    ("lease/revoke", {"ID": 7}),
    ("kv/lease/revoke", {"ID": 7}),
    ("kv/deleterange", {"key": A, "range_end": Z, "prev_kv": True}),
    ("auth/authenticate", {"name": "a", "password": "b"}),
    ("kv/compaction", {"revision": 3}),
    ("kv/compaction", {"revision": 3}),
    ("kv/range", {"key": A, "revision": 2}),
    ("nothing", {}),
    *(("kv/put", {"key": encoded(each), "value": BINARY}) for each in ("поле", "река")),
    ("kv/range", {"key": encoded("п"), "range_end": "0MA="}),  # d0 c0 is not UTF-8
    ("kv/range", {"key": "0MA=", "range_end": "AA=="}),
]

WATCHES = [
    [{"create_request": {"key": A, "range_end": Z, "start_revision": 4, "prev_kv": True}}, None],
    [{"create_request": {"key": B, "start_revision": 4, "filters": ["NOPUT"]}}, None],
    [{"create_request": {"key": A, "start_revision": 2}}, None],
    [{"create_request": {"key": B, "range_end": A}}],
    [
        {"create_request": {"key": A}},
        {"create_request": {"key": A, "watch_id": 5}},
        {"create_request": {"key": A, "watch_id": 5}},
        {"create_request": {"key": B}},
        {"cancel_request": {"watch_id": 5}},
        {"progress_request": {}},
    ],
]
"""The messages of each stream. Each gets a response, and None stands for a further one."""


JSON_VALUES = [
    *("1", "-1", "5.0", "1e2", "1e999", "NaN", "9223372036854775808", "true", "null", "{}"),
    *("[]", "[97]", "[300]", "[null]", '["a"]', "[{}]", '""', '"1"', '" 1"', '"+1"', '"01"'),
    *('"1_0"', '"5.0"', '"false"', '"null"', '"YQ"', '"YQ=="', '"-_8="', '"ASCEND"', '"ascend"'),
]

TYPED_FIELDS = [
    ("kv/range", "%s"),
    ("kv/put", '{"key": "aw==", "value": %s}'),
    ("kv/range", '{"key": "aw==", "limit": %s}'),
    ("kv/range", '{"key": "aw==", "count_only": %s}'),
    ("kv/range", '{"key": "aw==", "sort_order": %s}'),
    ("kv/txn", '{"compare": %s}'),
    ("kv/txn", '{"compare": [{"key": "aw==", "value": %s}]}'),
    ("kv/txn", '{"success": %s}'),
    ("kv/txn", '{"success": [{"request_txn": %s}]}'),
    ("lease/timetolive", '{"ID": %s}'),
    ("lease/leases", "%s"),
    ("maintenance/status", "%s"),
]
"""Each of ``JSON_VALUES`` is sent in the place of ``%s``."""


def without_ids(data):
    if isinstance(data, list | tuple):
        return list(map(without_ids, data))
    if not isinstance(data, dict):
        return data
    ids = ("cluster_id", "member_id", "raft_term")
    return {key: key in ids or without_ids(value) for key, value in data.items()}


def through_gateway(url):
    yield request(url, "GET", "/version")[1].keys()
    yield request(url, "GET", "/health")
    yield request(url, "GET", "/v3/kv/range")
    yield request(url, "POST", "/v3/kv/range", "{")[0]
    yield request(url, "POST", "/v3beta/kv/range", {"key": "a"})[0]
    for path, message in REQUESTS:
        yield path, request(url, "POST", f"/v3/{path}", message)
    for messages in WATCHES:
        body = "".join(map(json.dumps, filter(None, messages)))
        with open_response(url, "POST", "/v3/watch", body, timeout=20) as response:
            yield [json.loads(response.readline()) for _ in messages]


def with_each_type(url):
    for path, body in TYPED_FIELDS:
        for value in JSON_VALUES:
            is_unknown_enum = "sort_order" in body and value == "-1"  # etcd ignores it
            if not is_unknown_enum:
                yield path, body % value, request(url, "POST", f"/v3/{path}", body % value)[0]
    for depth in (100, 128, 129, 130, 300, 50_000):
        body = '{"success": [{"request_txn": ' * depth + "{}" + "}]}" * depth
        yield depth, request(url, "POST", "/v3/kv/txn", body)[0]
    reserved = encoded("\U0010ff80")
    request(url, "POST", "/v3/kv/put", {"key": A, "value": reserved})
    yield request(url, "POST", "/v3/kv/range", {"key": A})[1]["kvs"][0]["value"]


def as_data(message):
    return MessageToDict(message, preserving_proto_field_name=True)


WATCH_A = rpc.WatchRequest(create_request=rpc.WatchCreateRequest(key=b"a", start_revision=2))


def through_grpc(url):
    with grpc.insecure_channel(urlsplit(url).netloc) as channel:
        grpc.channel_ready_future(channel).result(timeout=20)
        kv = rpc.KVStub(channel)
        leases = rpc.LeaseStub(channel)
        yield as_data(leases.LeaseGrant(rpc.LeaseGrantRequest(ID=7, TTL=600)))
        yield as_data(kv.Put.future(rpc.PutRequest(key=b"a", value=b"\xff", lease=7)).result())
        response, call = kv.Range.with_call(rpc.RangeRequest(key=b"a"))
        yield as_data(response), call.code()
        with pytest.raises(grpc.RpcError) as caught:
            kv.Put(rpc.PutRequest(key=b"a", lease=8))
        yield caught.value.code(), caught.value.details()
        renewals = iter([rpc.LeaseKeepAliveRequest(ID=7), rpc.LeaseKeepAliveRequest(ID=8)])
        yield list(map(as_data, leases.LeaseKeepAlive(renewals)))
        responses = rpc.WatchStub(channel).Watch(each for each in [WATCH_A])
        yield as_data(next(responses)), as_data(next(responses))
        yield responses.cancel()
        with pytest.raises(grpc.RpcError) as caught:
            next(responses)
        yield caught.value.code()
        status = rpc.MaintenanceStub(channel).Status(rpc.StatusRequest())
        members = rpc.ClusterStub(channel).MemberList(rpc.MemberListRequest()).members
        yield [list(each.clientURLs) == [url] for each in members if status.leader == each.ID]


async def collect_from_aio(url):
    async with grpc.aio.insecure_channel(urlsplit(url).netloc) as channel:
        await channel.channel_ready()
        kv = rpc.KVStub(channel)
        answers = [as_data(await kv.Put(rpc.PutRequest(key=b"a", value=b"1")))]
        with pytest.raises(grpc.aio.AioRpcError) as caught:
            await kv.Range(rpc.RangeRequest())
        answers += [caught.value.code(), caught.value.details()]
        call = rpc.WatchStub(channel).Watch()
        await call.write(WATCH_A)
        answers += [as_data(await call.read()), as_data(await call.read())]
        answers.append(call.cancel())
        with pytest.raises(asyncio.CancelledError):
            await call.read()
        renewals = rpc.LeaseStub(channel).LeaseKeepAlive([rpc.LeaseKeepAliveRequest(ID=8)])
        return [*answers, await call.code(), [as_data(each) async for each in renewals]]


def through_aio(url):
    return asyncio.run(collect_from_aio(url))


def answers_of_etcd(client):
    with run_etcd(find_binary(), "--heartbeat-interval=10", "--election-timeout=100") as etcd:
        url = f"http://{etcd.address}"
        while request(url, "GET", "/health")[0] != 200:
            time.sleep(0.05)
        return without_ids(list(client(url)))


@pytest.mark.parametrize("client", [through_gateway, through_grpc, through_aio])
def test_the_answers_equal_those_of_etcd(client):
    real = answers_of_etcd(client)
    simulated = []
    summary_of(lambda self: simulated.append(without_ids(list(client(self.etcd_url)))), Etcd)
    assert simulated[0] == real


def test_the_gateway_accepts_the_json_types_that_etcd_does(tank_simulation):
    real = answers_of_etcd(with_each_type)
    machine = machine_of(lambda self: without_ids(list(with_each_type(self.etcd_url))), Etcd)
    cluster = tank_simulation(machine=machine)
    assert cluster.etcd_url
    assert cluster.go() == real
