"""Example kopf operator: creates a Deployment for each Website, with its replica count.

    wavetank serve examples/operator -- kopf run --standalone -A examples/operator/websites.py
    wavetank hunt --operator examples/operator/websites.py examples/operator

It has no dependency on wavetank.
"""

import threading
import time
from contextlib import suppress
from typing import Any

import kopf
from kubernetes import client, config


@kopf.on.startup()
def configure(settings: kopf.OperatorSettings, **_: Any) -> None:
    """Load the kubeconfig, as any client does, and start the periodic resync."""
    config.load_kube_config()
    settings.posting.enabled = False
    threading.Thread(target=resync, daemon=True).start()


def deployment_for(website: Any) -> dict[str, Any]:
    """Return the Deployment, owned by its Website."""
    name, spec = website["metadata"]["name"], website["spec"]
    labels = {"website": name}
    container = {"name": "web", "image": spec.get("image", "web:1")}
    deployment = {
        "metadata": {"name": name, "labels": labels},
        "spec": {
            "replicas": spec.get("replicas", 1),
            "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": {"containers": [container]}},
        },
    }
    kopf.adopt(deployment, owner=website)
    return deployment


@kopf.on.create("example.com", "v1", "websites")
def create(body: kopf.Body, name: str, namespace: str, uid: str, **_: Any) -> dict[str, str]:
    """Create the Deployment."""
    deployment = deployment_for(body)
    apps = client.AppsV1Api()
    try:
        apps.create_namespaced_deployment(namespace, deployment)
    except client.ApiException as error:
        if error.status != 409:
            raise
        existing = apps.read_namespaced_deployment(name, namespace)
        if uid not in [owner.uid for owner in existing.metadata.owner_references or ()]:
            raise kopf.TemporaryError("an old Website's Deployment exists", delay=5) from None
        # Created by an earlier attempt that crashed. The Website may have changed since.
        apps.patch_namespaced_deployment(name, namespace, deployment)
    return {"deployment": name}


@kopf.on.update("example.com", "v1", "websites", field="spec")
def update(body: kopf.Body, name: str, namespace: str, **_: Any) -> None:
    """Give the Deployment the Website's new replica count and image."""
    client.AppsV1Api().patch_namespaced_deployment(name, namespace, deployment_for(body))


def resync() -> None:
    """Recreate deleted Deployments once a minute. kopf calls no handler for those."""
    while True:
        time.sleep(60)
        with suppress(Exception):  # the next resync tries again
            apps, custom = client.AppsV1Api(), client.CustomObjectsApi()
            deployments = apps.list_deployment_for_all_namespaces(label_selector="website").items
            existing = {(each.metadata.namespace, each.metadata.name) for each in deployments}
            for site in custom.list_cluster_custom_object("example.com", "v1", "websites")["items"]:
                namespace, name = site["metadata"]["namespace"], site["metadata"]["name"]
                if "create" in site.get("status", {}) and (namespace, name) not in existing:
                    apps.create_namespaced_deployment(namespace, deployment_for(site))
