"""gRPC's sockets are not Python's, so its channels have a guard of their own."""

import asyncio
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import grpc
import pytest

from tests.stateful.concurrency.machines import once
from tests.support.paths import ROOT
from wavetank.stateful.runtime.callers import NotSimulated

pytestmark = pytest.mark.slow

PUT = "/etcdserverpb.KV/Put"


@pytest.fixture
def etcd():
    """A server of gRPC with its ``address``, and the ``requests`` that it has had."""

    def put(request, _context):
        server.requests.append(request)
        return b"done"

    handlers = {"Put": grpc.unary_unary_rpc_method_handler(put)}
    handler = grpc.method_handlers_generic_handler("etcdserverpb.KV", handlers)
    with ThreadPoolExecutor(1) as pool:
        server = grpc.server(pool, [handler])
        server.requests = []
        server.address = f"127.0.0.1:{server.add_insecure_port('127.0.0.1:0')}"
        server.start()
        yield server
        server.stop(0).wait()


def test_a_channel_from_before_the_test_must_be_allowed(etcd):
    with grpc.insecure_channel(etcd.address) as channel:
        put = channel.unary_unary(PUT)
        for name in ("__call__", "with_call", "future"):
            with pytest.raises(NotSimulated, match=f"connects to {etcd.address}"):
                once(lambda self, name=name: getattr(put, name)(b"refused"))
        once(lambda self: self.allow_connections(etcd.address) or put(b"allowed"))
    assert etcd.requests == [b"allowed"]


def test_an_older_channel_of_asyncio_is_refused(etcd):
    async def connect():
        return grpc.aio.insecure_channel(etcd.address)

    with asyncio.Runner() as runner:
        channel = runner.run(connect())
        with pytest.raises(NotSimulated, match=f"connects to {etcd.address}"):
            once(lambda self: channel.unary_unary(PUT)(b"refused"))
        runner.run(channel.close())
    assert not etcd.requests


LATE_IMPORT = """
import sys
from tests.stateful.concurrency.machines import once

def go(self):
    assert "grpc" not in sys.modules
    import grpc
    grpc.insecure_channel(sys.argv[1]).unary_unary(sys.argv[2])(b"refused")

once(go)
"""


def test_a_procedure_that_imports_grpc_first_is_guarded(etcd):
    command = [sys.executable, "-c", LATE_IMPORT, etcd.address, PUT]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True)
    assert f"the test connects to {etcd.address}" in done.stderr
    assert not etcd.requests
