"""Example operator with a bug: creates a Deployment and a Service for each Website.

    wavetank hunt --operator examples/operator/forgetful.py examples/operator

It passes its tests and works for months, until it is killed between the two create requests.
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
def create(spec: kopf.Spec, name: str, namespace: str, **_: Any) -> None:
    """Create the Website's Deployment and Service."""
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
    service = {
        "metadata": {"name": name, "labels": labels},
        "spec": {"selector": labels, "ports": [{"port": 80}]},
    }
    kopf.adopt([deployment, service])
    try:
        client.AppsV1Api().create_namespaced_deployment(namespace, deployment)
    except client.ApiException as error:
        if error.status == 409:
            return  # already handled, so the Service exists too
        raise
    client.CoreV1Api().create_namespaced_service(namespace, service)


@kopf.on.update("example.com", "v1", "websites", field="spec.replicas")
def scale(new: int, name: str, namespace: str, **_: Any) -> None:
    """Scale the Deployment to the Website's new replica count."""
    body = {"spec": {"replicas": new}}
    client.AppsV1Api().patch_namespaced_deployment(name, namespace, body)
