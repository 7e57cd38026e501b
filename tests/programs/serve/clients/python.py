"""The official Python client, ``kubernetes``."""

from typing import Any

import pytest

from tests.programs.serve.clients import client_operation
from wavetank.programs.serve import Cluster


def api_client(cluster: Cluster) -> Any:
    """The package and a client of it, configured by the cluster's kubeconfig."""
    kubernetes = pytest.importorskip("kubernetes", reason="pip install kubernetes")
    return kubernetes, kubernetes.config.new_client_from_config(str(cluster.kubeconfig))


def create_config_map(cluster: Cluster, name: str) -> tuple[Any, Any]:
    """A ConfigMap of this name, and the client that has made it."""
    kubernetes, client = api_client(cluster)
    core = kubernetes.client.CoreV1Api(client)
    return core, core.create_namespaced_config_map("default", {"metadata": {"name": name}})


@client_operation("kubernetes (Python)", "get")
def get(cluster: Cluster) -> None:
    kubernetes, client = api_client(cluster)
    core = kubernetes.client.CoreV1Api(client)
    assert [node.metadata.name for node in core.list_node().items] == ["n1", "n2", "n3"]
    with pytest.raises(kubernetes.client.ApiException) as refused:
        core.read_namespaced_pod("nobody", "default")
    assert refused.value.status == 404


@client_operation("kubernetes (Python)", "get -w, watch")
def watch(cluster: Cluster) -> None:
    kubernetes, _ = api_client(cluster)
    core, note = create_config_map(cluster, "py-watched")
    core.delete_namespaced_config_map("py-watched", "default")
    events = kubernetes.watch.Watch().stream(
        core.list_namespaced_config_map,
        "default",
        field_selector="metadata.name=py-watched",
        resource_version=note.metadata.resource_version,
        timeout_seconds=1,
    )
    assert [event["type"] for event in events] == ["DELETED"]


@client_operation("kubernetes (Python)", "create, delete")
def create_and_delete(cluster: Cluster) -> None:
    core, note = create_config_map(cluster, "py-made")
    assert note.metadata.uid
    core.delete_namespaced_config_map("py-made", "default")


@client_operation("kubernetes (Python)", "patch")
def patch(cluster: Cluster) -> None:
    core, _ = create_config_map(cluster, "py-patched")
    changed = core.patch_namespaced_config_map("py-patched", "default", {"data": {"a": "b"}})
    assert changed.data == {"a": "b"}


@client_operation("kubernetes (Python)", "status")
def status(cluster: Cluster) -> None:
    kubernetes, client = api_client(cluster)
    core = kubernetes.client.CoreV1Api(client)
    condition = {"type": "Painted", "status": "True"}
    core.patch_node_status("n3", {"status": {"conditions": [condition]}})
    types = [each.type for each in core.read_node_status("n3").status.conditions]
    assert sorted(types) == ["DiskPressure", "MemoryPressure", "PIDPressure", "Painted", "Ready"]


@client_operation("kubernetes (Python)", "scale")
def scale(cluster: Cluster) -> None:
    kubernetes, client = api_client(cluster)
    apps = kubernetes.client.AppsV1Api(client)
    labels = {"app": "py-scaled"}
    pod = {"containers": [{"name": "main", "image": "main:1"}]}
    template = {"metadata": {"labels": labels}, "spec": pod}
    spec = {"replicas": 0, "selector": {"matchLabels": labels}, "template": template}
    apps.create_namespaced_deployment("default", {"metadata": {"name": "py-scaled"}, "spec": spec})
    apps.patch_namespaced_deployment_scale("py-scaled", "default", {"spec": {"replicas": 2}})
    assert apps.read_namespaced_deployment("py-scaled", "default").spec.replicas == 2
