"""Gives up after one failed request. A stray handler is in a registry that it never runs."""

import asyncio

import kopf
from kubernetes import client, config

registry = kopf.OperatorRegistry()
kopf.on.login(registry=registry)(kopf.login_with_kubeconfig)


@kopf.on.delete("sites")
def stopping(patch, **_):
    patch.status["phase"] = "Stopping"


@kopf.on.create("sites", registry=registry, errors=kopf.ErrorsMode.PERMANENT)
def create(name, namespace, **_):
    settings = {"metadata": {"name": name}}
    kopf.adopt(settings)
    config.load_incluster_config()
    client.CoreV1Api().create_namespaced_config_map(namespace, settings)


if __name__ == "__main__":
    asyncio.run(kopf.operator(registry=registry, clusterwide=True, standalone=True))
