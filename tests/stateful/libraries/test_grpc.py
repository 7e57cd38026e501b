"""The stand-ins for grpcio's channels and calls behave as the real ones do."""

import asyncio
import inspect
import time
from contextlib import suppress
from urllib.parse import urlsplit

import grpc
import pytest
from aetcd import rpc

from tests.stateful.concurrency.machines import brief, failure_of, once, summary_of
from tests.stateful.libraries.grpc_programs import GET, PROGRAMS, RENEW, WATCH
from tests.stateful.libraries.machines import Etcd, request
from wavetank.core.errors import BadInput
from wavetank.programs.etcd.server import find_binary, run_etcd
from wavetank.stateful.libraries import (
    grpc_aio_calls,
    grpc_aio_channels,
    grpc_channels,
    grpc_futures,
)

pytestmark = [
    pytest.mark.slow,
    pytest.mark.filterwarnings("ignore:coroutine 'UnaryUnaryCall._invoke' was never awaited"),
]


@pytest.fixture(scope="module")
def real_results():
    results = {}
    with run_etcd(find_binary(), "--heartbeat-interval=10", "--election-timeout=100") as etcd:
        while request(f"http://{etcd.address}", "GET", "/health")[0] != 200:
            time.sleep(0.05)
        for program in PROGRAMS:
            results[program] = list(program(etcd.address))
    return results


@pytest.mark.costly
@pytest.mark.parametrize("program", PROGRAMS, ids=lambda each: each.__name__)
def test_a_program_sees_what_it_does_with_grpcio_and_etcd(program, real_results):
    seen = once(lambda self: list(program(urlsplit(self.etcd_url).netloc)), Etcd)
    assert seen == real_results[program]


def test_the_stand_ins_lack_no_abstract_method():
    """Python does not check that when it creates an exception, and a blocking call is one."""
    modules = (grpc_aio_calls, grpc_aio_channels, grpc_channels, grpc_futures)
    classes = [
        each for module in modules for _, each in inspect.getmembers(module, inspect.isclass)
    ]
    leaves = [e for e in classes if e.__module__.startswith("wavetank") and not e.__subclasses__()]
    assert grpc_futures.RpcCall in leaves
    assert list(filter(inspect.isabstract, leaves)) == []


def channel_of(machine):
    return grpc.insecure_channel(f"127.0.0.1:{machine.port}")


@pytest.mark.costly
def test_an_answer_after_the_deadline_is_too_late_for_a_future_that_nobody_waits_for():
    def go(self):
        call = rpc.KVStub(channel_of(self)).Put.future(rpc.PutRequest(key=b"a"), timeout=3)
        time.sleep(10)
        assert call.details() in ("", "Socket closed", "Deadline Exceeded")

    assert "complete" in summary_of(go, Etcd, lost_replies=True)


@pytest.mark.costly
@pytest.mark.parametrize("is_async", [False, True])
def test_a_pause_does_not_let_a_call_that_is_awaited_time_out(is_async):
    async def get(port):
        async with grpc.aio.insecure_channel(f"127.0.0.1:{port}") as channel:
            await rpc.KVStub(channel).Range(GET, timeout=1)

    def go(self):
        def client():
            if is_async:
                asyncio.run(get(self.port))
            else:
                rpc.KVStub(channel_of(self)).Range(GET, timeout=1)

        self.concurrently(client, self.increment, pause=5)
        assert self.value("n") == "1"

    assert "schedules" in summary_of(go, Etcd)


@pytest.mark.costly
def test_each_client_gets_its_callbacks_from_a_channel_that_they_share():
    def go(self):
        kv = rpc.KVStub(channel_of(self))

        def client():
            ended = []
            kv.Range.future(GET).add_done_callback(ended.append)
            time.sleep(1)
            return len(ended)

        assert self.concurrently(client, client, pause=0) == [1, 1]

    assert "schedules" in summary_of(go, Etcd)


@pytest.mark.costly
def test_a_failed_assertion_in_a_callback_fails_the_test():
    def check(call):
        assert call.result().count

    def go(self):
        rpc.KVStub(channel_of(self)).Range.future(GET).add_done_callback(check)
        time.sleep(1)

    assert "etcd.get(a)" in brief(failure_of(go, Etcd), "Calls")


@pytest.mark.costly
def test_run_until_can_wait_for_a_future():
    def go(self):
        call = rpc.KVStub(channel_of(self)).Range.future(GET)
        self.run_until(lambda: call.done() and call.result().count == 0, within=1)
        return call.code()

    assert once(go, Etcd) == grpc.StatusCode.OK


@pytest.mark.costly
def test_a_watch_that_is_dropped_is_cancelled():
    def go(self):
        responses = rpc.WatchStub(channel_of(self)).Watch(iter([WATCH]))
        next(responses)
        del responses
        self.put("never", "1")
        time.sleep(1)
        assert not self.value("never")

    assert "watch_events" not in brief(failure_of(go, Etcd), "Calls")


@pytest.mark.costly
def test_an_older_channel_of_aio_belongs_to_the_first_loop_of_each_run():
    channels = []

    class WithChannel(Etcd):
        def __init__(self):
            super().__init__()
            if not channels:
                channels.append(grpc.aio.insecure_channel(f"127.0.0.1:{self.port}"))

    async def renew():
        with suppress(grpc.RpcError):
            await rpc.LeaseStub(channels[0]).LeaseKeepAlive([RENEW]).read()

    def go(self):
        asyncio.run(renew())
        with pytest.raises(RuntimeError, match="Event loop is closed"):
            asyncio.run(renew())

    assert "complete" in summary_of(go, WithChannel, lost_replies=True)


@pytest.mark.costly
def test_messages_that_are_not_of_protobuf_are_refused():
    def go(self):
        channel_of(self).unary_unary("/etcdserverpb.KV/Range")(GET.SerializeToString())

    with pytest.raises(BadInput, match=r"test_grpc.py:\d+: .* not of google.protobuf"):
        summary_of(go, Etcd)


@pytest.mark.costly
def test_a_report_shows_the_bytes_that_are_not_text():
    def go(self):
        put = rpc.PutRequest(key="ключ".encode() + b"\xd0\xc0", value=b"\xffa\x00")
        rpc.KVStub(channel_of(self)).Put(put)
        assert not self.etcd_client().get("ключ", prefix=True).count

    assert r"etcd.put(ключ\xd0\xc0=\xffa\x00)" in brief(failure_of(go, Etcd), "Calls")
