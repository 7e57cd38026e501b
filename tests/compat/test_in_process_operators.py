"""A program can still assemble an operator run from the parts of release c07ea808."""

import asyncio
import json
import time

import pytest

from tests.compat.fixtures import SECOND

pytestmark = pytest.mark.filterwarnings("ignore::DeprecationWarning")

OPERATOR = """
import asyncio, json
from urllib.request import Request, urlopen

async def list_sites():
    reader, writer = await asyncio.open_connection("127.0.0.1", 6443)
    writer.write(b"GET /apis/example.com/v1/websites HTTP/1.1\\r\\nHost: cluster\\r\\n\\r\\n")
    response = await reader.read()
    writer.close()
    return json.loads(response.partition(b"\\r\\n\\r\\n")[2])["items"]

async def main():
    while not (sites := await list_sites()):
        await asyncio.sleep(20)
    body = json.dumps({"metadata": {"name": sites[0]["metadata"]["name"]}}).encode()
    url = "http://127.0.0.1:6443/api/v1/namespaces/default/configmaps"
    urlopen(Request(url, body, {"Content-Type": "application/json"})).close()
    await asyncio.sleep(1e9)
"""


def test_the_event_loop_skips_time_and_cancels_what_is_left():
    from wavetank.operators.agenda import Agenda
    from wavetank.operators.loop import Connect, ModelledLoop

    connect: Connect = lambda loop, protocol: pytest.fail("no connection")  # noqa: E731
    agenda = Agenda()
    loop = ModelledLoop(agenda, connect)
    left = loop.create_task(asyncio.sleep(1e9))
    loop.run_until_complete(asyncio.sleep(36_000))
    loop.bury()
    assert agenda.now == pytest.approx(36_000)
    assert left.cancelled() and loop.is_closed()


def test_a_busy_loop_is_stopped(monkeypatch):
    from wavetank.operators.agenda import Agenda
    from wavetank.programs.operators import loop as module

    monkeypatch.setattr(module, "MAX_BUSY_ITERATIONS", 100)
    loop = module.ModelledLoop(Agenda(), None)

    def spin():
        loop.call_soon(spin)

    spin()
    with pytest.raises(module.Spins):
        loop.run_forever()
    loop.bury()


def test_a_blocking_read_ends_when_the_operator_is_killed():
    from wavetank.operators.agenda import Agenda
    from wavetank.operators.blocking import BlockingSocket, Killed

    agenda, asked = Agenda(), []
    agenda.after(5, lambda: None)
    sock = BlockingSocket(agenda, lambda _, request: asked.append(request), lambda: agenda.now < 5)
    sock.sendall(b"GET /version HTTP/1.1\r\nHost: cluster\r\n\r\n")
    with pytest.raises(Killed):
        sock.recv(1)
    assert [each.target for each in asked] == ["/version"]


def test_a_transport_delivers_the_response_to_its_protocol():
    from wavetank.operators.agenda import Agenda
    from wavetank.operators.loop import ModelledLoop
    from wavetank.operators.talk import THERE, Line
    from wavetank.programs.serve.handler import error_response

    loop = ModelledLoop(Agenda(), None)
    reader = asyncio.StreamReader(loop=loop)
    protocol = asyncio.StreamReaderProtocol(reader, loop=loop)
    line = Line(loop, protocol, lambda talk, request: talk.answer(error_response(404, "gone")))
    line.write(b"GET /x HTTP/1.1\r\nHost: cluster\r\n\r\n")
    assert loop.run_until_complete(reader.read()).startswith(b"HTTP/1.1 404")
    assert line.get_extra_info("peername") == THERE
    loop.bury()


@pytest.mark.slow
@pytest.mark.parametrize("is_killed", [False, True])
def test_an_operator_runs_in_this_process(is_killed, tmp_path, monkeypatch):
    pytest.importorskip("time_machine")
    from wavetank.operators.blocking import BlockingSocket
    from wavetank.operators.errands import whole_lives
    from wavetank.operators.loop import ModelledLoop, refuse_others
    from wavetank.operators.pinned import pinned
    from wavetank.operators.tank import Tank
    from wavetank.programs.operators.hunt import Hunt
    from wavetank.programs.operators.program import Program
    from wavetank.programs.serve.cluster import config_of
    from wavetank.serve.fate import Fate

    monkeypatch.setenv("no_proxy", "*")
    (tmp_path / "in_process_operator.py").write_text(OPERATOR)
    program = Program(str(tmp_path / "in_process_operator.py"))
    manifests = SECOND.unpack(tmp_path / "manifests", "examples/operator")
    hunt = Hunt(program, config_of([str(manifests)]))
    tank = Tank(hunt.config, whole_lives(hunt.full)[:1], Fate(0, ()))

    def connect(address, *_, **__):
        refuse_others(*address)
        return BlockingSocket(tank.agenda, tank.ask, lambda: tank.is_up)

    with pinned(tank.agenda, 0, connect, print) as begin:
        began = time.time()
        begin(1)
        tank.begin()
        if is_killed:
            tank.agenda.after(100, lambda: tank.kill(10))
        loop = ModelledLoop(tank.agenda, tank.connect)
        tank.is_up, tank.stop = True, loop.stop
        loop.create_task(program.start())
        loop.run_forever()
        loop.bury()
        assert time.time() - began == pytest.approx(tank.agenda.now, abs=0.01)
    assert "ConfigMap default/home" in tank.present()
    assert tank.is_over != is_killed
    if is_killed:
        with pytest.raises(ConnectionRefusedError):
            tank.connect(loop, asyncio.Protocol())
    else:
        tank.judge(json.dumps(tank.present()))
        assert tank.broken == ()
