r"""Example operator with a bug: creates a Deployment per Website and deletes orphaned ones.

    wavetank hunt --operator examples/operator/tidy.py examples/operator \
        --invariant operator_converges_to_fault_free_state

It reconciles every 20 seconds. To reduce load, it lists Websites from the API server's watch cache
(``resource_version="0"``), as client-go's informers do. The cluster has several API servers.
Without ``--invariant``, the hunt first finds that it never recreates a Deployment.
"""

import asyncio
from typing import Any

from kubernetes import client, config

MINE = "made-by=tidy"
WEBSITES = ("example.com", "v1", "websites")


async def main() -> None:
    """Reconcile all Websites every 20 seconds."""
    config.load_kube_config()
    while True:
        websites = client.CustomObjectsApi().list_cluster_custom_object(
            *WEBSITES, resource_version="0"
        )["items"]
        tidy_up({website["metadata"]["uid"] for website in websites})
        for website in websites:
            if website.get("status", {}).get("done") != website["metadata"]["generation"]:
                bring_up_to_date(website)
        await asyncio.sleep(20)


def tidy_up(needed: set[str]) -> None:
    """Delete the Deployments whose Website is gone."""
    apps = client.AppsV1Api()
    for deployment in apps.list_deployment_for_all_namespaces(label_selector=MINE).items:
        meta = deployment.metadata
        if meta.labels["website"] not in needed:
            apps.delete_namespaced_deployment(meta.name, meta.namespace)


def bring_up_to_date(website: dict[str, Any]) -> None:
    """Create or scale the Deployment, then record the reconciled generation in the status."""
    meta, apps = website["metadata"], client.AppsV1Api()
    name, namespace = meta["name"], meta["namespace"]
    labels = {"made-by": "tidy", "website": meta["uid"]}
    deployment = {
        "metadata": {"name": name, "labels": labels},
        "spec": {
            "replicas": website["spec"].get("replicas", 1),
            "selector": {"matchLabels": labels},
            "template": {
                "metadata": {"labels": labels},
                "spec": {"containers": [{"name": "web", "image": "web:1"}]},
            },
        },
    }
    try:
        apps.create_namespaced_deployment(namespace, deployment)
    except client.ApiException as error:
        if error.status != 409:
            return  # retried on the next reconcile
        apps.patch_namespaced_deployment(name, namespace, {"spec": deployment["spec"]})
    status = {"status": {"done": meta["generation"]}}
    client.CustomObjectsApi().patch_namespaced_custom_object_status(
        *WEBSITES[:2], namespace, WEBSITES[2], name, status
    )
