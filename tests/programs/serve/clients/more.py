"""Further clients, which take longer to import than the suite has time for.

``pip install kubernetes_asyncio pykube-ng kr8s``, then ``python -m
tests.programs.serve.clients.more`` has each of them work with a served cluster and prints what it
has done.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from itertools import islice
from typing import Any

from tests.support.clock import HANG_SECONDS
from wavetank.programs.serve import Cluster, serving

POD = {"containers": [{"name": "main", "image": "main:1"}]}


def deployment(name: str) -> dict[str, Any]:
    labels = {"app": name}
    template = {"metadata": {"labels": labels}, "spec": POD}
    spec = {"replicas": 1, "selector": {"matchLabels": labels}, "template": template}
    about = {"name": name, "namespace": "default"}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": about, "spec": spec}


def with_kubernetes_asyncio(cluster: Cluster) -> Iterator[str]:
    """The official client's sibling for asyncio."""

    async def work() -> list[str]:
        from kubernetes_asyncio import client, config, watch

        await config.load_kube_config(str(cluster.kubeconfig))
        async with client.ApiClient() as api:
            core, apps = client.CoreV1Api(api), client.AppsV1Api(api)
            assert len((await core.list_node()).items) == 3
            await apps.create_namespaced_deployment("default", deployment("one"))
            events = watch.Watch().stream(core.list_namespaced_pod, "default", timeout_seconds=1)
            async with events as stream:
                assert [each["type"] async for each in stream] == ["ADDED"]
            await apps.patch_namespaced_deployment("one", "default", {"spec": {"replicas": 2}})
            status = (await apps.read_namespaced_deployment_status("one", "default")).status
            assert status.ready_replicas == 2
            applied = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "one"}}
            options = {"field_manager": "me", "_content_type": "application/apply-patch+yaml"}
            await core.patch_namespaced_config_map("one", "default", applied, **options)
            await apps.delete_collection_namespaced_deployment("default")
        return ["list", "create", "watch", "patch", "status", "apply, server-side", "delete"]

    yield from asyncio.run(work())


def with_pykube(cluster: Cluster) -> Iterator[str]:
    """pykube-ng, on which older operators stand."""
    import pykube

    api = pykube.HTTPClient(pykube.KubeConfig.from_file(str(cluster.kubeconfig)))
    assert len(list(pykube.Node.objects(api))) == 3
    yield "list"
    pykube.Deployment(api, deployment("two")).create()
    made = pykube.Deployment.objects(api).get(name="two")
    yield "create"
    made.scale(2)
    assert made.ready
    yield "scale"
    pods = pykube.Pod.objects(api).filter(selector={"app": "two"})
    assert [each.type for each in islice(pods.watch(), 2)] == ["ADDED", "ADDED"]
    yield "watch"
    made.patch({"metadata": {"labels": {"painted": "yes"}}})
    assert made.labels["painted"] == "yes"
    yield "patch"
    made.delete()
    assert not made.exists()
    yield "delete"


def with_kr8s(cluster: Cluster) -> Iterator[str]:
    """kr8s, which is to feel like kubectl."""
    import kr8s
    from kr8s.objects import Deployment, Node, Pod

    api = kr8s.api(kubeconfig=str(cluster.kubeconfig))
    assert len(list(api.get("nodes"))) == 3
    yield "list"
    Deployment(deployment("three"), api=api).create()
    made = Deployment.get("three", api=api)
    made.scale(2)
    yield "create, scale"
    pod: Pod = made.pods()[0]
    pod.wait("condition=Ready", timeout=HANG_SECONDS)
    assert pod.ready()
    yield "wait"
    pod.label({"painted": "yes"})
    pod.annotate({"painted": "yes"})
    yield "label, annotate"
    node = Node.get("n2", api=api)
    node.cordon()
    node.uncordon()
    yield "cordon"
    made.delete()
    yield "delete"


if __name__ == "__main__":
    for name, tried in (
        ("kubernetes_asyncio", with_kubernetes_asyncio),
        ("pykube-ng", with_pykube),
        ("kr8s", with_kr8s),
    ):
        with serving() as served:
            print(f"{name}: {', '.join(tried(served))}")
            assert not served.broken
