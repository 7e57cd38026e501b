"""A kubeconfig that a test opens counts as the user's, whatever its path and its reader."""

import json
import socket
from pathlib import Path
from unittest.mock import patch
from urllib.request import urlopen

import pytest
import yaml

from tests.stateful.concurrency.machines import once
from tests.support.stand_ins import write_users_kubeconfig
from wavetank.stateful.guard.scope import guarding
from wavetank.stateful.runtime.callers import NotSimulated

pytestmark = pytest.mark.slow

OPENED = r"your real cluster from .*prod"


@pytest.fixture
def file(server, tmp_path):
    return write_users_kubeconfig(tmp_path / "project/prod", server.url)


def send(server):
    urlopen(server.url, timeout=20).close()


def read_with_open(file):
    with open(bytes(file), mode="rb") as stream:  # noqa: PTH123
        return stream.read()


def long_users_first(document):
    return yaml.safe_dump({"users": [{"name": "x" * 50_000}], **document}, sort_keys=False)


@pytest.mark.parametrize("read", [Path.read_bytes, read_with_open])
@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize("dump", [json.dumps, yaml.safe_dump, long_users_first])
def test_its_server_is_refused_also_after_the_file_is_gone(server, file, dump, encoding, read):
    document = json.loads(file.read_text())
    del document["users"]
    file.write_text(dump(document), encoding, newline="\r\n")
    with pytest.raises(NotSimulated, match=OPENED), guarding():
        read(file)
        file.unlink()
        send(server)
    assert not server.requests


def test_a_later_test_cannot_use_the_client(server, file):
    with guarding():
        send(server)
        file.read_text()
    with pytest.raises(NotSimulated, match=OPENED), guarding():
        send(server)


def test_the_server_of_a_mocks_kubeconfig_can_be_allowed(server, file):
    def go(self, *allowed):
        file.read_text()
        self.allow_connections(*allowed)
        send(server)

    with pytest.raises(NotSimulated, match=r"if that server is a mock, call allow_conn"):
        once(go)
    once(lambda self: go(self, server.url))
    assert server.requests


def test_a_new_server_on_the_port_of_an_ended_one_is_reachable(tmp_path):
    with guarding(), socket.socket() as listener:
        listener.bind(("127.0.0.1", 0))
        host, port = listener.getsockname()
        write_users_kubeconfig(tmp_path / "prod", f"http://{host}:{port}").read_text()
        listener.listen()
        with socket.create_connection((host, port)) as connection:
            assert connection.getpeername() == (host, port)


def test_the_watch_calls_no_mock_of_the_test(file):
    with guarding(), patch("os.stat") as stat, patch("os.path.isfile") as is_file:
        assert read_with_open(file)
    assert not (stat.called or is_file.called)
