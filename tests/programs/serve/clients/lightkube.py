"""lightkube, a Python client with typed models."""

from typing import Any

import pytest

from tests.programs.serve.clients import does
from wavetank.programs.serve import Cluster


def api(cluster: Cluster) -> Any:
    """A client, configured by the cluster's kubeconfig."""
    lightkube = pytest.importorskip("lightkube", reason="pip install lightkube")
    return lightkube.Client(config=lightkube.KubeConfig.from_file(str(cluster.kubeconfig)))


def note(name: str, **data: str) -> Any:
    """A ConfigMap that is not there yet."""
    from lightkube.models.meta_v1 import ObjectMeta
    from lightkube.resources.core_v1 import ConfigMap

    return ConfigMap(metadata=ObjectMeta(name=name, namespace="default"), data=data)


@does("lightkube", "get")
def get(cluster: Cluster) -> None:
    client = api(cluster)
    from lightkube.resources.core_v1 import Node

    assert [node.metadata.name for node in client.list(Node)] == ["n1", "n2", "n3"]


@does("lightkube", "get -w, watch")
def watch(cluster: Cluster) -> None:
    client = api(cluster)
    made = client.create(note("light-watched"))
    client.delete(type(made), "light-watched")
    events = client.watch(
        type(made),
        fields={"metadata.name": "light-watched"},
        resource_version=made.metadata.resourceVersion,
        server_timeout=1,
    )
    assert next(iter(events))[0] == "DELETED"


@does("lightkube", "create, delete")
def create_and_delete(cluster: Cluster) -> None:
    client = api(cluster)
    made = client.create(note("light-made", a="b"))
    assert made.metadata.uid and made.data == {"a": "b"}
    client.delete(type(made), "light-made")


@does("lightkube", "patch")
def patch(cluster: Cluster) -> None:
    client = api(cluster)
    made = client.create(note("light-patched"))
    assert client.patch(type(made), "light-patched", {"data": {"a": "c"}}).data == {"a": "c"}


@does("lightkube", "apply, server-side")
def apply(cluster: Cluster) -> None:
    client = api(cluster)
    client.apply(note("light-applied", a="b"), field_manager="one")
    assert client.apply(note("light-applied", a="c"), field_manager="one").data == {"a": "c"}


@does("lightkube", "status")
def status(cluster: Cluster) -> None:
    client = api(cluster)
    from lightkube.resources.core_v1 import NodeStatus

    condition = {"type": "Polished", "status": "True"}
    changed = client.patch(NodeStatus, "n2", {"status": {"conditions": [condition]}})
    assert "Polished" in [each.type for each in changed.status.conditions]
