"""Servers answer libraries with errors. The bodies are those of kube-apiserver 1.34.3 and etcd."""

import asyncio
import json
import time
from contextlib import suppress
from importlib.util import module_from_spec, spec_from_file_location
from urllib.request import urlopen

import aetcd
import kubernetes_asyncio
import lightkube
import pytest
from kubernetes import client, config
from lightkube.resources.core_v1 import ConfigMap
from urllib3.exceptions import HTTPError

from tests.stateful.concurrency.machines import (
    brief,
    failure_of,
    interruptions,
    once,
    replays,
    summary_of,
)
from tests.stateful.libraries.machines import CONFIG_MAPS, Etcd, Kube, encoded, open_response
from wavetank import ControlPlaneConfig, KubeConfig

pytestmark = pytest.mark.slow


class Empty(Kube):
    config = KubeConfig(objects=())
    vary = ()


def core_api():
    return client.CoreV1Api(config.new_client_from_config())


@pytest.mark.costly
def test_a_write_has_no_effect_after_429_and_may_have_one_after_500():
    effects = set()
    answers = {}

    def write(self):
        self.prepare()
        began = time.monotonic()
        patch = {"data": {"n": "1"}}
        with (
            suppress(OSError),
            open_response(self.api_url, "PATCH", f"{CONFIG_MAPS}/a", patch) as response,
        ):
            seconds = round(time.monotonic() - began)
            answers[response.status, seconds] = response.headers, response.read()
            time.sleep(5)
            effects.add((response.status, seconds, self.stored()))

    summary = summary_of(write, Empty, lost_replies=True)
    assert "lost requests, lost replies, 429s and 500s" in summary
    errors = {each for each in effects if each[0] in (429, 500)}
    assert errors == {(429, 0, "0"), (500, 1, "0"), (500, 7, "1")}
    headers, body = answers[429, 0]
    assert body == b"Too many requests, please try again later.\n"
    assert headers["Content-Type"] == "text/plain; charset=utf-8"
    assert headers["Retry-After"] == "1"
    status = json.loads(answers[500, 7][1])
    assert status["message"] == "etcdserver: request timed out"
    assert "reason" not in status


@pytest.mark.costly
def test_a_run_has_one_failure():
    failures = set()

    def read_twice(self):
        statuses = []
        for _ in range(2):
            try:
                statuses.append(self.send("GET", CONFIG_MAPS)[0])
            except OSError:
                statuses.append(0)
        failures.add(tuple(each for each in statuses if each != 200))

    summary_of(read_twice, Empty, lost_replies=True)
    assert failures == {(), (0,), (429,), (500,)}


@pytest.mark.costly
def test_a_client_gives_up_before_a_slow_500():
    seen = set()

    def write(self):
        self.prepare()
        with suppress(OSError):
            seen.add((self.write("1", timeout=3), self.stored()))

    summary_of(write, Empty, lost_replies=True)
    assert seen == {(200, "1"), (429, "0"), (500, "0")}


@pytest.mark.costly
@pytest.mark.parametrize("code", [429, 500])
def test_the_cause_names_the_status_and_the_trace_replays(code):
    def read(self):
        with suppress(OSError):
            assert self.send("GET", CONFIG_MAPS)[0] != code

    trace = failure_of(read, Empty, lost_replies=True)
    assert interruptions(trace) == [f"{code} response"]
    assert f"the API server answers {code} when machines.py:" in brief(trace, "Cause")
    assert replays(trace, read, Empty, lost_replies=True)


@pytest.mark.costly
def test_a_read_of_etcd_gets_unavailable_unless_it_is_serializable():
    seen = set()

    def read(self):
        for is_serializable in (False, True):
            with suppress(OSError):
                code, body = self.post("kv/range", key=encoded("a"), serializable=is_serializable)
                seen.add((is_serializable, code, body.get("code"), body.get("message")))

    assert "Unavailable errors" in summary_of(read, Etcd, lost_replies=True)
    errors = {each for each in seen if each[1] != 200}
    assert errors == {(False, 503, 14, "etcdserver: leader changed")}


@pytest.mark.costly
def test_unavailable_reaches_a_client_of_grpc():
    async def get(port):
        async with aetcd.Client(port=port, host="127.0.0.1") as etcd:
            try:
                await etcd.get(b"a")
            except aetcd.ClientError as error:
                assert "leader changed" not in repr((error, error.__cause__, error.__context__))

    def read(self):
        asyncio.run(get(self.port))

    trace = failure_of(read, Etcd, lost_replies=True)
    assert "etcd answers Unavailable when line " in brief(trace, "Cause")
    assert replays(trace, read, Etcd, lost_replies=True)


@pytest.mark.costly
def test_a_read_in_the_tests_own_assertion_gets_no_injection():
    async def check_asynchronously():
        async with await kubernetes_asyncio.config.new_client_from_config() as connection:
            api = kubernetes_asyncio.client.CoreV1Api(connection)
            assert not (await api.list_namespaced_secret("default")).items

    def check(self):
        assert not core_api().list_namespaced_secret("default").items
        assert all(each.metadata.name for each in lightkube.Client().list(ConfigMap))
        assert json.load(urlopen(self.api_url + CONFIG_MAPS))["kind"] == "ConfigMapList"
        with pytest.raises(client.exceptions.NotFoundException):
            core_api().read_namespaced_secret("missing", "default")
        asyncio.run(check_asynchronously())

    assert "injection point" not in summary_of(check, Empty, lost_replies=True, restart_after=1)


@pytest.mark.costly
def test_a_read_of_etcd_in_the_tests_own_assertion_gets_no_injection():
    async def check(port):
        async with aetcd.Client(port=port, host="127.0.0.1") as etcd:
            assert await etcd.get(b"a") is None

    def go(self):
        asyncio.run(check(self.port))

    assert "Unavailable" not in summary_of(go, Etcd, lost_replies=True)


@pytest.mark.costly
def test_a_write_in_an_assertion_does():
    def write(self):
        assert core_api().create_namespaced_config_map("default", {"metadata": {"name": "a"}})

    with pytest.raises((client.ApiException, HTTPError)):
        summary_of(write, Empty, lost_replies=True)


LAUNCHER = """
from concurrent.futures import ThreadPoolExecutor


def directly(api):
    return api.list_namespaced_secret("default")


def in_a_pool(api):
    with ThreadPoolExecutor() as pool:
        return pool.submit(api.list_namespaced_secret, "default").result()


def with_an_assertion(api):
    assert api.list_namespaced_secret("default")
    return True
"""


@pytest.mark.costly
@pytest.mark.parametrize(
    ("folder", "function"),
    [
        ("site-packages", "directly"),
        ("site-packages", "in_a_pool"),
        ("src", "with_an_assertion"),
    ],
)
def test_so_does_a_read_of_the_code_that_an_assertion_calls(tmp_path, folder, function):
    file = tmp_path / folder / "launcher.py"
    file.parent.mkdir()
    file.write_text(LAUNCHER)
    spec = spec_from_file_location("launcher", file)
    launcher = module_from_spec(spec)
    spec.loader.exec_module(launcher)

    def launch(self):
        assert getattr(launcher, function)(core_api())

    with pytest.raises(client.ApiException, match="leader changed"):
        summary_of(launch, Empty, lost_replies=True)


@pytest.mark.costly
def test_a_crashed_api_server_breaks_the_connections_of_a_library_but_answers_kubectl():
    class Crashing(Empty):
        faults = {"crash_api_server": 1}

    def go(self):
        self.prepare()
        self.inject("crash_api_server", "api-1")
        for path in (CONFIG_MAPS, f"{CONFIG_MAPS}?watch=true", "/version", "/readyz"):
            with pytest.raises(ConnectionResetError):
                self.send("GET", path)
        assert not self.kubectl.patch("configmap/a", {"data": {"n": "1"}})
        return self.kubectl.last_error.code

    assert once(go, Crashing) == 503


@pytest.mark.costly
def test_so_does_one_that_crashes_while_it_waits_for_etcd():
    class WithControlPlane(Kube):
        config = None
        control_plane = ControlPlaneConfig(hosts=3)
        faults = {}

    def go(self):
        def crash():
            time.sleep(2)
            self.hosts.shut_down("cp1")

        def write():
            with pytest.raises(ConnectionResetError):
                self.write("1")
            return time.monotonic() - began

        self.prepare()
        self.hosts.shut_down("cp2")
        self.hosts.shut_down("cp3")
        began = time.monotonic()
        return self.concurrently(write, crash)[0]

    assert once(go, WithControlPlane) >= 2


def test_the_health_checks_of_etcd_fail_without_a_quorum():
    class WithControlPlane(Kube):
        config = None
        control_plane = ControlPlaneConfig(hosts=3)
        faults = {}

    def go(self):
        before = self.send("GET", "/readyz?verbose")
        self.hosts.shut_down("cp2")
        self.hosts.shut_down("cp3")
        paths = "/readyz", "/livez?exclude=etcd", "/livez/etcd"
        return before, *(self.send("GET", each) for each in paths)

    before, after, excluded, single = once(go, WithControlPlane)
    assert before[0] == 200 and before[1].endswith("readyz check passed\n")
    assert after[0] == 500 and after[1].endswith("readyz check failed\n")
    assert "[-]etcd-readiness failed: reason withheld\n" in after[1]
    assert excluded == (200, "ok")
    assert single[0] == 500 and single[1].startswith("internal server error: error getting data")
