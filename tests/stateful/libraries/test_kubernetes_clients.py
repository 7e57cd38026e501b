"""Unmodified clients of Kubernetes, at ``api_url`` and ``kubeconfig``."""

import asyncio
import json
from contextlib import suppress
from weakref import WeakSet

import pytest
from hypothesis.stateful import invariant
from kubernetes import client, config, dynamic, watch

from tests.stateful.apps import counterexample
from tests.stateful.concurrency.machines import (
    brief,
    failure_of,
    interruptions,
    machine_of,
    summary_of,
)
from tests.stateful.libraries.machines import Kube
from wavetank.core.traces.trace_file import dump_trace, load_trace
from wavetank.report.focus import EventRanker
from wavetank.report.folded_steps import format_folded_steps
from wavetank.stateful.calls.concurrency import finalizers

pytestmark = pytest.mark.slow


def core_api():
    return client.CoreV1Api(config.new_client_from_config())


def add_by_patch():
    api = core_api()
    seen = api.read_namespaced_config_map("a", "default")
    api.patch_namespaced_config_map("a", "default", {"data": {"n": str(int(seen.data["n"]) + 1)}})


def add_by_replace():
    api = core_api()
    while True:
        seen = api.read_namespaced_config_map("a", "default")
        seen.data["n"] = str(int(seen.data["n"]) + 1)
        try:
            return api.replace_namespaced_config_map("a", "default", seen)
        except client.ApiException as error:
            if error.status != 409:
                raise


def counting(add):
    def count(self):
        self.prepare()
        self.concurrently(add, add, pause=0)
        assert self.stored() == "2"

    return count


@pytest.mark.costly
def test_a_patch_without_a_version_loses_an_update_and_its_trace_passes_once_repaired():
    def go(self):
        counting(versions[-1])(self)

    versions = [add_by_patch]
    machine = machine_of(go, Kube)
    trace = load_trace(dump_trace(counterexample(machine)), "trace")
    assert machine.replay_trace(trace).outcome == "same"
    versions.append(add_by_replace)
    assert machine.replay_trace(trace).outcome == "holds"

    assert interruptions(trace) == ["switch"]
    line = add_by_patch.__code__.co_firstlineno + 3
    patch = 'api.patch(configmaps/a, {"data": {"n": "1"}}) -> 200, resourceVersion'
    assert f"client 2 (add_by_patch), line {line}  {patch}" in brief(trace, "Calls")


@pytest.mark.costly
def test_the_steps_of_a_replay_name_the_clients_as_the_report_does():
    focus = EventRanker.of(failure_of(counting(add_by_patch), Kube))
    steps = "\n".join(line for line, _ in format_folded_steps(focus))
    assert "client 2 (add_by_patch) sends PATCH /api/v1/" in steps
    assert "OpenAPI-Generator" not in steps


@pytest.mark.costly
def test_a_replace_that_retries_a_conflict_loses_none():
    assert "complete: " in summary_of(counting(add_by_replace), Kube)


@pytest.mark.costly
def test_urllib3_repeats_a_put_after_a_lost_reply_so_a_single_client_counts_twice():
    def count(self):
        self.prepare()
        with suppress(client.exceptions.ServiceException):
            add_by_replace()
        assert self.stored() != "2"

    calls = brief(failure_of(count, Kube, lost_replies=True), "Calls")
    assert "failed: the connection breaks" in calls and "failed: 409 Conflict" in calls


@pytest.mark.costly
def test_the_asynchronous_client_of_lightkube_loses_an_update():
    from lightkube import AsyncClient
    from lightkube.resources.core_v1 import ConfigMap

    async def add():
        api = AsyncClient()
        seen = await api.get(ConfigMap, "a")
        await api.patch(ConfigMap, "a", {"data": {"n": str(int(seen.data["n"]) + 1)}})

    assert interruptions(failure_of(counting(lambda: asyncio.run(add())), Kube)) == ["switch"]


@pytest.mark.costly
def test_kubernetes_asyncio_finds_the_default_kubeconfig_and_loses_an_update():
    import kubernetes_asyncio as library

    async def add():
        async with await library.config.new_client_from_config() as connection:
            api = library.client.CoreV1Api(connection)
            seen = await api.read_namespaced_config_map("a", "default")
            patch = {"data": {"n": str(int(seen.data["n"]) + 1)}}
            await api.patch_namespaced_config_map("a", "default", patch)

    assert interruptions(failure_of(counting(lambda: asyncio.run(add())), Kube)) == ["switch"]


WIDGETS = {
    "apiVersion": "apiextensions.k8s.io/v1",
    "kind": "CustomResourceDefinition",
    "metadata": {"name": "widgets.example.com"},
    "spec": {
        "group": "example.com",
        "scope": "Namespaced",
        "names": {"kind": "Widget", "plural": "widgets"},
        "versions": [
            {
                "name": "v1",
                "served": True,
                "storage": True,
                "schema": {
                    "openAPIV3Schema": {
                        "type": "object",
                        "x-kubernetes-preserve-unknown-fields": True,
                    }
                },
            }
        ],
    },
}


@pytest.mark.costly
def test_the_dynamic_client_discovers_a_custom_resource(tmp_path):
    def create(self):
        connection = config.new_client_from_config(self.kubeconfig)
        client.ApiextensionsV1Api(connection).create_custom_resource_definition(WIDGETS)
        self.run_for(1)
        (tmp_path / "cache").unlink(missing_ok=True)
        api = dynamic.DynamicClient(connection, cache_file=str(tmp_path / "cache"))
        widgets = api.resources.get(api_version="example.com/v1", kind="Widget")
        widgets.create({"kind": "Widget", "metadata": {"name": "w"}, "spec": {"n": 1}}, "default")
        assert not widgets.get(namespace="default").items

    calls = "\n".join(
        line for each in failure_of(create, Kube).explanation for line in map(str, each.lines)
    )
    assert "api.list(widgets) -> 200, resourceVersion" in calls and 'spec={"n": 1}' in calls


@pytest.mark.costly
def test_the_dynamic_clients_cache_on_disk_leaves_a_test_repeatable(tmp_path):
    def read(self):
        connection = config.new_client_from_config(self.kubeconfig)
        api = dynamic.DynamicClient(connection, cache_file=str(tmp_path / "cache"))
        assert not api.resources.get(api_version="v1", kind="Secret").get(namespace="default").items

    assert "its assertions held" in summary_of(read, Kube)


@pytest.mark.costly
def test_the_official_watch_raises_410():
    def follow(self):
        version = self.prepare()
        while self.stored() != "1":
            self.kubectl.patch("configmap/a", {"data": {"n": "1"}})
        list_config_maps = core_api().list_namespaced_config_map
        try:
            next(watch.Watch().stream(list_config_maps, "default", resource_version=version))
        except Exception as error:
            assert getattr(error, "status", None) != 410

    calls = brief(failure_of(follow, Kube, lost_replies=True), "Calls")
    assert "api.watch_events(configmaps) -> failed: ERROR 410 Expired" in calls


def test_a_secret_is_read_back_as_written_but_is_in_no_report_or_trace():
    password = "".join(reversed("drowssap-terces-a"))

    def store(self):
        api = core_api()
        body = {"metadata": {"name": "s"}, "stringData": {"password": password}}
        api.create_namespaced_secret("default", body)
        api.patch_namespaced_secret("s", "default", {"stringData": {"other": password}})
        if api.read_namespaced_secret("s", "default").data["password"] == in_base64:
            raise AssertionError(f"it is {password}")

    in_base64 = "YS1zZWNyZXQtcGFzc3dvcmQ="
    trace = failure_of(store, Kube)
    text = dump_trace(trace) + json.dumps(brief(trace, "Calls"))
    assert "api.create(secrets/s) -> 201" in text
    assert password not in text and in_base64 not in text


@pytest.mark.costly
def test_a_machine_can_keep_a_client_and_its_invariant_waits_for_each_response():
    class WithClient(Kube):
        def __init__(self):
            super().__init__()
            self.api = client.CoreV1Api(client.ApiClient(client.Configuration(host=self.api_url)))
            self.created = set()

        def create(self, name):
            self.api.create_namespaced_config_map("default", {"metadata": {"name": name}})
            self.created.add(name)

        @invariant()
        def records_are_true(self):
            assert {each for each in "ab" if self.state.get("ConfigMap", each)} == self.created

    def go(self):
        self.concurrently(lambda: self.create("a"), lambda: self.create("b"))

    assert "complete: " in summary_of(go, WithClient)


@pytest.mark.costly
def test_the_pool_of_a_client_keeps_no_run_alive(monkeypatch):
    """urllib3 registers the queue of each pool with a finalizer, and so with a module."""

    def go(self):
        runs.add(self._wavetank)
        most.append(len(runs))
        self.api = core_api()
        counting(add_by_replace)(self)
        self.stream = self.api.list_namespaced_config_map("default", _preload_content=False)

    monkeypatch.setattr(finalizers, "RUNS_PER_COLLECTION", 6)
    runs = WeakSet()
    most = []
    summary_of(go, Kube)
    survivors = len(most) // 7 + 1  # every seventh run is alive at its collection
    assert max(most) <= 7 + survivors < len(most), most
