"""Example kopf operator: creates a Deployment for each Website, with its replica count.

    wavetank serve examples/operator -- kopf run --standalone -A examples/operator/websites.py
    wavetank hunt --operator examples/operator/websites.py examples/operator

It has no dependency on wavetank.
"""

from typing import Any

import kopf
from kubernetes import client, config


@kopf.on.startup()
def configure(settings: kopf.OperatorSettings, **_: Any) -> None:
    """Load the kubeconfig, as any client does."""
    config.load_kube_config()
    settings.posting.enabled = False


@kopf.on.create("example.com", "v1", "websites")
def create(spec: kopf.Spec, name: str, namespace: str, uid: str, **_: Any) -> dict[str, str]:
    """Create the Deployment, owned by its Website."""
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
    kopf.adopt(deployment)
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


@kopf.on.update("example.com", "v1", "websites", field="spec.replicas")
def scale(new: int, name: str, namespace: str, **_: Any) -> None:
    """Scale the Deployment to the Website's new replica count."""
    body = {"spec": {"replicas": new}}
    client.AppsV1Api().patch_namespaced_deployment(name, namespace, body)
