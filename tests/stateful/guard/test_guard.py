"""No code of a machine reaches a real cluster, and no rule an address that it has not allowed."""

import _socket
import os
import socket
import ssl
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from functools import partial
from http.client import HTTPConnection, HTTPSConnection
from unittest.mock import patch
from urllib.request import ProxyHandler, build_opener, urlopen

import pytest
from hypothesis import settings
from hypothesis.stateful import initialize, invariant, rule, run_state_machine_as_test

from tests.stateful.apps import run_test
from tests.stateful.concurrency import machines
from tests.stateful.concurrency.machines import failure_of, once, replays
from tests.support.stand_ins import stand_in, write_users_kubeconfig
from wavetank import serving
from wavetank.stateful import atomic, procedure
from wavetank.stateful.guard.scope import guarding
from wavetank.stateful.runtime.callers import NotSimulated

pytestmark = pytest.mark.slow

REAL = r"test_guard.py:\d+: .* 127.0.0.1:\d+, your real cluster from "


def get(url):
    with urlopen(url, timeout=20) as response:
        return response.status


def get_quietly(url):
    with suppress(Exception):
        get(url)


def get_on(connection):
    connection.request("GET", "/open")
    return connection.getresponse().read()


PLACES = {
    "rule": rule(),
    "atomic rule": lambda method: atomic(rule()(method)),
    "procedure": procedure,
    "initializer": initialize(),
    "invariant": invariant(),
    "teardown": lambda method: method,
}
RULES = ("rule", "atomic rule", "procedure", "initializer")


def machine_with(place, work, allowed=()):
    def method(self):
        work()
        assert self.state.leaders()
        if place == "procedure":
            self.run_for(1)

    method.__name__ = "teardown" if place == "teardown" else "work"

    class Machine(machines.Etcd):
        def __init__(self):
            super().__init__()
            self.allow_connections(*allowed)

        @procedure
        def write(self):
            assert self.etcd_client().put("a", "1")

    return type("Machine", (Machine,), {method.__name__: PLACES[place](method)})


def search(*arguments):
    return run_test(machine_with(*arguments), stateful_step_count=5, examples=5)


@pytest.mark.parametrize("send", [get, get_quietly])
@pytest.mark.parametrize("place", PLACES)
def test_no_method_reaches_the_cluster_even_if_it_catches_the_error(cluster, place, send):
    with pytest.raises(NotSimulated, match=REAL + "~/.kube/config") as caught:
        search(place, partial(send, cluster.url))
    assert not hasattr(caught.value, "wavetank_trace")
    assert "tank_default_cluster = true" in str(caught.value)
    assert "pass the attribute kubeconfig" in str(caught.value)


def test_hypothesis_own_runner_is_guarded(cluster):
    machine = machine_with("teardown", partial(get, cluster.url))
    with pytest.raises(NotSimulated, match=REAL):
        run_state_machine_as_test(machine, settings=settings(max_examples=1, database=None))


def test_a_replay_is_guarded(cluster):
    urls = []

    def go(self):
        list(map(get, urls))
        assert not self.etcd_client().put("a", "1")

    trace = failure_of(go)
    urls.append(cluster.url)
    with pytest.raises(NotSimulated, match=REAL):
        replays(trace, go)


def test_a_real_cluster_cannot_be_allowed(cluster):
    with pytest.raises(NotSimulated, match=REAL):
        search("procedure", partial(get, cluster.url), [cluster.url])


def test_a_failure_after_a_caught_refusal_is_no_counterexample(cluster):
    def check():
        get_quietly(cluster.url)
        raise AssertionError("nothing was deleted")

    with pytest.raises(NotSimulated, match=REAL):
        search("teardown", check)


def test_a_loop_that_retries_a_refused_request_ends(cluster):
    with pytest.raises(NotSimulated, match=REAL), guarding():
        while True:
            get_quietly(cluster.url)


@pytest.mark.parametrize("place", RULES)
def test_a_rule_reaches_only_an_allowed_server(server, place):
    with pytest.raises(NotSimulated, match=rf'allow_connections\("{server.address}"\)'):
        search(place, partial(get_quietly, server.url))
    assert not server.requests
    search(place, partial(get, server.url), [server.url])
    assert server.requests


@pytest.mark.parametrize("place", ["invariant", "teardown"])
def test_other_methods_reach_a_mock(server, place):
    search(place, partial(get, server.url))
    assert server.requests


def test_the_thread_of_a_rule_is_a_part_of_it(server):
    def in_pool():
        with ThreadPoolExecutor() as pool:
            pool.submit(urlopen, server.url)

    with pytest.raises(NotSimulated, match=r"test_guard.py:\d+: .*allow_connections"):
        search("rule", in_pool)
    assert not server.requests


def test_an_older_thread_keeps_its_mock_while_a_rule_runs(server):
    with ThreadPoolExecutor(1) as pool:
        pool.submit(int).result()
        search("rule", lambda: pool.submit(get, server.url).result())
    assert server.requests


def test_a_rule_cannot_use_an_open_connection(server):
    with closing(HTTPConnection(server.address)) as connection:
        connection.connect()
        with pytest.raises(NotSimulated, match="allow_connections"):
            search("rule", partial(get_on, connection))
    assert not server.requests


def test_a_half_sent_request_is_no_counterexample_under_hypothesis_own_runner(server):
    with closing(HTTPConnection(server.address)) as connection:
        machine = machine_with("rule", partial(get_on, connection))
        with pytest.raises(NotSimulated, match="allow_connections"):
            run_state_machine_as_test(machine, settings=settings(max_examples=5, database=None))


def test_a_rule_reaches_a_served_cluster_but_a_client_does_not():
    with serving(time="manual") as served:
        send = partial(get, f"{served.url}/version")
        search("rule", send)
        assert once(lambda self: send()) == 200
        with pytest.raises(NotSimulated, match="client 1 connects to"):
            once(lambda self: self.concurrently(send))


def test_an_older_thread_does_not_reach_the_cluster(cluster):
    with ThreadPoolExecutor(1) as pool:
        pool.submit(int).result()
        with pytest.raises(NotSimulated, match=REAL), guarding():
            pool.submit(urlopen, cluster.url).exception()


@pytest.fixture
def tls():
    trustme = pytest.importorskip("trustme")
    authority = trustme.CA()
    server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    authority.issue_cert("127.0.0.1", "localhost").configure_cert(server)
    client = ssl.create_default_context()
    authority.configure_trust(client)
    with stand_in(server) as stand:
        stand.client = client
        yield stand


def test_an_open_connection_with_tls_is_refused(tls, tmp_path):
    write_users_kubeconfig(tmp_path / ".kube/config", tls.url)
    with closing(HTTPSConnection(tls.address, context=tls.client)) as connection:
        get_on(connection)
        with pytest.raises(NotSimulated, match=REAL), guarding():
            get_on(connection)
    assert tls.requests == ["open"]


@pytest.mark.parametrize("spelling", ["localhost", "LocalHost", "0.0.0.0", "[::1]"])
def test_the_spelling_of_the_loopback_address_does_not_matter(server, tmp_path, spelling):
    write_users_kubeconfig(tmp_path / ".kube/config", f"https://{spelling}:{server.server_port}/a")
    with pytest.raises(NotSimulated, match=REAL), guarding():
        get(server.url)
    assert not server.requests


def test_a_name_is_refused_before_its_query_and_by_its_address(server, tmp_path, monkeypatch):
    def resolve(host, port, *others, **options):
        asked.append(host)
        return real(host.replace("api.test", "127.0.0.1"), port, *others, **options)

    asked = []
    real = _socket.getaddrinfo
    monkeypatch.setattr(_socket, "getaddrinfo", resolve)
    url = f"http://api.test:{server.server_port}"
    write_users_kubeconfig(tmp_path / ".kube/config", url)
    with pytest.raises(NotSimulated, match=r"api.test:\d+, your real cluster"), guarding():
        get(url)
    assert not asked
    with pytest.raises(NotSimulated, match=r"api.test:\d+, your real cluster"), guarding():
        get(server.url)
    assert not server.requests


def through(proxy, url):
    with build_opener(ProxyHandler({"http": proxy.url})).open(url, timeout=20) as response:
        return response.status


def tunnel(proxy, server, kind=HTTPConnection, **options):
    connection = kind(proxy.address, **options)
    connection.set_tunnel(server.address)
    return closing(connection)


def test_no_proxy_is_asked_for_the_cluster(cluster, server):
    with pytest.raises(NotSimulated, match=REAL), guarding():
        through(server, cluster.url)
    with pytest.raises(NotSimulated, match=REAL), guarding(), tunnel(server, cluster) as connection:
        get_on(connection)
    assert not server.requests


def test_an_open_tunnel_is_refused(cluster, server, monkeypatch):
    monkeypatch.setenv("HTTPS_PROXY", server.url)
    with tunnel(server, cluster) as connection:
        connection.connect()
        with pytest.raises(NotSimulated, match="tunnel through the proxy"), guarding():
            get_on(connection)


def test_a_proxy_still_leads_to_other_servers(cluster, server, tls, monkeypatch):
    monkeypatch.setenv("HTTPS_PROXY", server.url)
    with guarding(), tunnel(server, tls, HTTPSConnection, context=tls.client) as connection:
        assert through(server, "http://mock.test/file") == 200
        get_on(connection)
    assert server.requests == ["file", "tunnel"] and tls.requests == ["open"]


def test_the_guard_leaves_nothing_behind(cluster):
    def patched():
        owners = (_socket, socket.socket, ssl.SSLSocket, threading.Thread, os)
        return [dict(vars(each)) for each in owners], dict(os.environ)

    before = patched()
    with guarding():
        kept = _socket.getaddrinfo
        assert patched() != before
    assert patched() == before
    assert kept("localhost", cluster.server_port) and get(cluster.url) == 200
    cluster.requests.clear()


def test_mocks_stay_what_they_are():
    with patch("subprocess.Popen") as popen, patch("os.system"), guarding():
        os.system("true")
        os.system.assert_called_once_with("true")
        assert subprocess.Popen is popen


def test_a_patch_that_ends_during_the_test_stays_undone():
    real = os.system
    with pytest.MonkeyPatch.context() as earlier:
        earlier.setattr(os, "system", lambda command: 0)
        with guarding():
            earlier.undo()
        assert os.system is real


def test_a_relative_kubeconfig_is_found_after_a_change_of_folder(server, tmp_path, monkeypatch):
    write_users_kubeconfig(tmp_path / "project/prod.yaml", server.url)
    monkeypatch.chdir(tmp_path / "project")
    monkeypatch.setenv("KUBECONFIG", "prod.yaml")
    with pytest.raises(NotSimulated, match=REAL + "KUBECONFIG"), guarding():
        monkeypatch.chdir(tmp_path)
        get(server.url)
