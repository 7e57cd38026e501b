"""Builders of small manifests in which workloads call each other."""

import json

from wavetank.checks.rules import install_order, network_policies, service_calls
from wavetank.manifests import read_manifests
from wavetank.manifests.inventory.initial_objects import without_finished_and_hooks


def obj(api, kind, name, space="shop", annotations=None, **fields):
    meta = {"name": name, "namespace": space, "annotations": annotations or {}}
    return {"apiVersion": api, "kind": kind, "metadata": meta, **fields}


def app(name, space="shop", env=None, wait=None, kind="Deployment", pod=None, meta=None, **main):
    container = {"name": "main", "image": "app:1", **main}
    container["ports"] = [{"name": "http", "containerPort": 8080}]
    container["env"] = [{"name": k, "value": v} for k, v in (env or {}).items()]
    pod = {"containers": [container], **(pod or {})}
    if wait:
        init = {"name": "wait", "image": "busybox:1", "command": ["sh", "-c", wait]}
        pod["initContainers"] = [init | {"env": container["env"]}]
    spec = {"template": {"metadata": {"labels": {"app": name}}, "spec": pod}}
    if kind == "Job":
        pod["restartPolicy"] = "Never"
        return obj("batch/v1", kind, name, space, meta, spec=spec)
    spec |= {"replicas": 2, "selector": {"matchLabels": {"app": name}}}
    spec |= {"serviceName": name} if kind == "StatefulSet" else {}
    return obj("apps/v1", kind, name, space, meta, spec=spec)


def service(name, space="shop", **spec):
    ports = [{"port": 80, "targetPort": "http"}]
    return obj(
        "v1", "Service", name, space, spec={"selector": {"app": name}, "ports": ports, **spec}
    )


def policy(selects, space="shop", **spec):
    spec["podSelector"] = {"matchLabels": {"app": selects}}
    return obj("networking.k8s.io/v1", "NetworkPolicy", selects, space, spec=spec)


def read_objects(tmp_path, *objects):
    path = tmp_path / "app.yaml"
    path.write_text("\n---\n".join(map(json.dumps, objects)))
    return without_finished_and_hooks(read_manifests([str(path)]))


def findings(manifests):
    modules = (service_calls, network_policies, install_order)
    return [found for each in modules for check in each.STATIC_CHECKS for found in check(manifests)]


def verdicts(tmp_path, *objects):
    return [
        f"{each.weight.value} {each.name}" for each in findings(read_objects(tmp_path, *objects))
    ]


ORDERS = (app("orders"), service("orders"))
