"""lightkube, a Python client with typed models."""

from typing import Any

import pytest

from tests.programs.serve.clients import client_operation
from wavetank.programs.serve import Cluster


def api_client(cluster: Cluster) -> Any:
    """A client, configured by the cluster's kubeconfig."""
    lightkube = pytest.importorskip("lightkube", reason="pip install lightkube")
    return lightkube.Client(config=lightkube.KubeConfig.from_file(str(cluster.kubeconfig)))


def new_config_map(name: str, **data: str) -> Any:
    """A ConfigMap that is not there yet."""
    from lightkube.models.meta_v1 import ObjectMeta
    from lightkube.resources.core_v1 import ConfigMap

    return ConfigMap(metadata=ObjectMeta(name=name, namespace="default"), data=data)


@client_operation("lightkube", "get")
def get(cluster: Cluster) -> None:
    client = api_client(cluster)
    from lightkube.resources.core_v1 import Node

    assert [node.metadata.name for node in client.list(Node)] == ["n1", "n2", "n3"]


@client_operation("lightkube", "get -w, watch")
def watch(cluster: Cluster) -> None:
    client = api_client(cluster)
    made = client.create(new_config_map("light-watched"))
    client.delete(type(made), "light-watched")
    events = client.watch(
        type(made),
        fields={"metadata.name": "light-watched"},
        resource_version=made.metadata.resourceVersion,
        server_timeout=1,
    )
    assert next(iter(events))[0] == "DELETED"


@client_operation("lightkube", "create, delete")
def create_and_delete(cluster: Cluster) -> None:
    client = api_client(cluster)
    made = client.create(new_config_map("light-made", a="b"))
    assert made.metadata.uid and made.data == {"a": "b"}
    client.delete(type(made), "light-made")


@client_operation("lightkube", "patch")
def patch(cluster: Cluster) -> None:
    client = api_client(cluster)
    made = client.create(new_config_map("light-patched"))
    assert client.patch(type(made), "light-patched", {"data": {"a": "c"}}).data == {"a": "c"}


@client_operation("lightkube", "apply, server-side")
def apply(cluster: Cluster) -> None:
    client = api_client(cluster)
    client.apply(new_config_map("light-applied", a="b"), field_manager="one")
    assert client.apply(new_config_map("light-applied", a="c"), field_manager="one").data == {
        "a": "c"
    }


@client_operation("lightkube", "status")
def status(cluster: Cluster) -> None:
    client = api_client(cluster)
    from lightkube.resources.core_v1 import NodeStatus

    condition = {"type": "Polished", "status": "True"}
    changed = client.patch(NodeStatus, "n2", {"status": {"conditions": [condition]}})
    assert "Polished" in [each.type for each in changed.status.conditions]
