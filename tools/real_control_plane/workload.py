"""The Deployment that runs on the worker nodes, in a real run and in a simulated one."""

from __future__ import annotations

from tools.real_control_plane.layout import RECORDER_ADDRESS
from tools.real_nodes.image import STUB_IMAGE
from tools.real_nodes.scenario import Json

_TAINTS = ("node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable")


def deployment(replicas: int, toleration_seconds: int) -> Json:
    """Each container has its node's name as an argument, and reports under that name."""
    labels = {"app": "web"}
    container = {
        "name": "web",
        "image": STUB_IMAGE,
        "imagePullPolicy": "Never",
        "args": ["serve", "$(STUB_NAME)"],
        "env": [
            {"name": "STUB_NAME", "valueFrom": {"fieldRef": {"fieldPath": "spec.nodeName"}}},
            {"name": "STUB_CLIENT", "value": RECORDER_ADDRESS},
            {"name": "STUB_OPENS_AFTER", "value": "None"},  # the pods of a node share its ports
        ],
    }
    apart = {"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": labels}}
    preferred = [{"weight": 100, "podAffinityTerm": apart}]
    toleration = {"operator": "Exists", "effect": "NoExecute"}
    pod = {
        "hostNetwork": True,
        "automountServiceAccountToken": False,
        "containers": [container],
        "affinity": {
            "podAntiAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": preferred}
        },
        "tolerations": [
            toleration | {"key": key, "tolerationSeconds": toleration_seconds} for key in _TAINTS
        ],
    }
    return {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": "web"},
        "spec": {
            "replicas": replicas,
            "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": pod},
        },
    }
