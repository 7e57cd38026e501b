"""A library's default configuration leads to the simulation, without a mention of an address."""

import asyncio
import os
import queue
import threading
from functools import partial
from pathlib import Path

import kubernetes
import kubernetes_asyncio
import lightkube
import pytest
from lightkube.resources.core_v1 import ConfigMap

from tests.stateful.concurrency import machines
from tests.stateful.concurrency.machines import failure_of, once, replays, summary_of
from wavetank.stateful.guard import default_cluster
from wavetank.stateful.guard.scope import guarding
from wavetank.stateful.runtime.callers import NotSimulated

pytestmark = pytest.mark.slow


def official(name, *path):
    api = kubernetes.client.CoreV1Api(kubernetes.config.new_client_from_config(*path))
    api.create_namespaced_config_map("default", {"metadata": {"name": name}})


def official_asyncio(name, *path):
    async def create():
        async with await kubernetes_asyncio.config.new_client_from_config(*path) as client:
            api = kubernetes_asyncio.client.CoreV1Api(client)
            await api.create_namespaced_config_map("default", {"metadata": {"name": name}})

    async def in_group():
        async with asyncio.TaskGroup() as group:
            group.create_task(create())

    asyncio.run(in_group())


def with_lightkube(name, *path):
    client = lightkube.Client(*map(lightkube.KubeConfig.from_file, path), namespace="default")
    client.create(ConfigMap.from_dict({"metadata": {"name": name}}))


LIBRARIES = [official, official_asyncio, with_lightkube]


@pytest.mark.parametrize("create", LIBRARIES)
def test_the_first_request_of_a_procedure_is_enough(cluster, create):
    def go(self):
        create("a")
        assert not self.state.get("ConfigMap", "a")

    trace = failure_of(go, machines.Kube)
    assert trace.model == "served" and "assert not" in "".join(trace.evidence)
    assert replays(trace, go, machines.Kube)


@pytest.mark.parametrize("create", LIBRARIES)
def test_the_first_request_of_a_client_is_enough(cluster, create):
    def go(self):
        self.concurrently(partial(create, "a"), partial(create, "b"), pause=0)
        assert self.state.get("ConfigMap", "a") and self.state.get("ConfigMap", "b")

    assert "schedules of go" in summary_of(go, machines.Kube)


@pytest.mark.parametrize("has_file", [True, False])
@pytest.mark.parametrize("create", LIBRARIES)
def test_the_error_for_a_literal_path_names_the_tests_kubeconfig(cluster, create, has_file):
    if not has_file:
        cluster.kubeconfig.unlink()
    with pytest.raises(
        NotSimulated, match=r"(?s)test_default_cluster.py:\d+: .*pass the attribute kubeconfig"
    ):
        summary_of(lambda self: create("a", "~/.kube/config"), machines.Kube)


def test_the_first_request_of_a_task_group_is_enough(cluster):
    async def create(name):
        client = lightkube.AsyncClient(namespace="default")
        async with asyncio.TaskGroup() as group:
            group.create_task(client.create(ConfigMap.from_dict({"metadata": {"name": name}})))

    def go(self):
        self.concurrently(partial(create, "a"), pause=0)
        assert self.state.get("ConfigMap", "a")

    assert "held" in summary_of(go, machines.Kube)


class Portal:
    """Sends all requests from one thread of its own, as kr8s does."""

    present = None

    def __init__(self):
        self.jobs = queue.Queue()
        self.thread = threading.Thread(target=self.work, daemon=True)

    def work(self):
        while True:
            self.jobs.get()()
            self.jobs.task_done()

    @classmethod
    def call(cls, job):
        if cls.present is None:
            cls.present = cls()
            cls.present.thread.start()
        cls.present.jobs.put(job)
        cls.present.jobs.join()


def test_the_first_request_of_a_librarys_thread_is_enough(cluster):
    def go(self):
        Portal.call(partial(official, "a"))
        assert self.state.get("ConfigMap", "a")

    assert "held" in summary_of(go, machines.Kube)


@pytest.mark.parametrize(
    "load",
    [
        partial(kubernetes.config.load_kube_config, context="prod"),
        kubernetes.config.load_incluster_config,
        lambda: lightkube.KubeConfig.from_env().get(context_name="prod"),
    ],
    ids=["context", "in-cluster", "lightkube"],
)
def test_another_configuration_is_a_mistake_and_no_counterexample(cluster, load):
    with pytest.raises(NotSimulated, match='one kubeconfig, with the context "wavetank"'):
        summary_of(lambda self: load(), machines.Kube)


def test_only_wavetanks_tests_find_the_default_that_one_of_them_has_loaded(monkeypatch):
    configuration = kubernetes.client.Configuration
    monkeypatch.setattr(configuration, "_default", None)
    with guarding():
        kubernetes.config.load_kube_config()
        host = configuration.get_default_copy().host
    assert configuration._default is None
    with guarding():
        assert configuration.get_default_copy().host == host


def test_a_request_outside_a_procedure_learns_where_to_go(cluster):
    with (
        pytest.raises(NotSimulated, match="only from a test that takes tank; move this"),
        guarding(),
    ):
        official("a")


def test_an_instance_without_a_test_cannot_start_again(cluster):
    with pytest.raises(NotSimulated, match=r"read self.kubeconfig in a method"):
        once(lambda self: official("a"), machines.Kube)


def test_in_cluster_configuration_finds_nothing(server, tmp_path, monkeypatch):
    folder = tmp_path / "serviceaccount"
    folder.mkdir()
    for name in ("token", "namespace", "ca.crt"):
        (folder / name).write_text("invented")
    monkeypatch.setattr(default_cluster, "SERVICE_ACCOUNT_FOLDER", str(folder))
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "127.0.0.1")
    monkeypatch.setenv("KUBERNETES_SERVICE_PORT", str(server.server_port))

    def server_of_lightkube():
        return lightkube.KubeConfig.from_env(service_account=folder).get().cluster.server

    with guarding():
        with pytest.raises(kubernetes.config.ConfigException):
            kubernetes.config.load_incluster_config()
        assert server_of_lightkube() in Path(os.environ["KUBECONFIG"]).read_text()
        assert not (folder / "token").exists()
    assert server_of_lightkube() == f"https://{server.address}"


def test_a_loaded_configuration_is_refused_and_then_restored(cluster, monkeypatch, tmp_path):
    configuration = kubernetes.client.Configuration
    monkeypatch.setattr(configuration, "_default", None)
    kubernetes.config.load_kube_config(str(cluster.kubeconfig.rename(tmp_path / "elsewhere")))
    with pytest.raises(NotSimulated, match="loaded before the test"), guarding():
        kubernetes.client.CoreV1Api().list_namespace()
    with guarding():
        kubernetes.config.load_kube_config()
        assert configuration.get_default_copy().host != cluster.url
    assert configuration.get_default_copy().host == cluster.url


def test_a_proxy_does_not_take_the_requests_to_the_simulation(server, monkeypatch):
    monkeypatch.setenv("HTTP_PROXY", server.url)
    monkeypatch.setenv("NO_PROXY", "intranet.test")

    def go(self):
        with_lightkube("a")
        assert self.state.get("ConfigMap", "a")
        assert os.environ["NO_PROXY"] == "intranet.test,127.0.0.1"

    assert "held" in summary_of(go, machines.Kube)
    assert not server.requests
