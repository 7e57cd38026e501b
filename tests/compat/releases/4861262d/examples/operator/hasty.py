r"""Example operator with a bug: restarts the three members of each Website, one at a time.

    wavetank hunt --operator examples/operator/hasty.py examples/operator \\
        --with examples/operator/quorum.py

It checks whether the last restarted member is ready by reading from the API server's watch cache,
as the OpenSearch operator did (its issue 1471). Removing ``resource_version`` from
:func:`look_after` fixes the bug.
"""

import asyncio
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from typing import Any

from kubernetes import client, config

WEBSITES = ("example.com", "v1", "websites")
MEMBERS = 3


async def main() -> None:
    """Reconcile all Websites every 20 seconds."""
    config.load_kube_config()
    while True:
        with suppress(client.ApiException):
            for website in client.CustomObjectsApi().list_cluster_custom_object(*WEBSITES)["items"]:
                look_after(website)
        await asyncio.sleep(20)


def look_after(website: dict[str, Any]) -> None:
    """Create missing members. If all members are ready, restart one that is out of date."""
    meta, core = website["metadata"], client.CoreV1Api()
    mine = {"namespace": meta["namespace"], "label_selector": f"member-of={meta['uid']}"}
    names = [f"{meta['name']}-{number}" for number in range(MEMBERS)]
    pods = core.list_namespaced_pod(**mine).items
    missing = [name for name in names if name not in (pod.metadata.name for pod in pods)]
    for name in missing:
        core.create_namespaced_pod(meta["namespace"], member(website, name))
    cached = core.list_namespaced_pod(**mine, resource_version="0").items
    if missing or not all(map(is_ready, cached)):
        return
    for pod in pods:
        if pod.metadata.labels["generation"] != str(meta["generation"]):
            core.delete_namespaced_pod(pod.metadata.name, meta["namespace"])
            return


def is_ready(pod: Any) -> bool:
    """Return whether the member has had the 30 seconds that it needs to catch up."""
    return bool(datetime.now(UTC) - pod.metadata.creation_timestamp > timedelta(seconds=30))


def member(website: dict[str, Any], name: str) -> dict[str, Any]:
    """Return a pod manifest for the Website's current generation."""
    meta = website["metadata"]
    owner = {
        "apiVersion": "example.com/v1",
        "kind": "Website",
        "name": meta["name"],
        "uid": meta["uid"],
    }
    labels = {"member-of": meta["uid"], "generation": str(meta["generation"])}
    return {
        "metadata": {"name": name, "labels": labels, "ownerReferences": [owner]},
        "spec": {"containers": [{"name": "web", "image": "web:1"}]},
    }
