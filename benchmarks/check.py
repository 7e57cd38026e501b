"""CPU time of ``wavetank check`` for 20 Deployments, each with a Service and a budget, on 6 nodes.

Usage: ``python benchmarks/check.py [OTHER_CHECKOUT ...]``. The whole command is measured, with its
worker processes: once with the default options, and once with a budget of 20 steps.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from math import inf
from typing import Any

import side_by_side

HOST, ZONE = "kubernetes.io/hostname", "topology.kubernetes.io/zone"


def manifest(version: str, kind: str, name: str, **fields: Any) -> dict[str, Any]:
    """Return an object with these top-level fields."""
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name}} | fields


def cluster(deployments: int = 20, nodes: int = 6) -> Iterator[dict[str, Any]]:
    """Yield nodes in three zones, and healthy Deployments of 2 or 3 replicas and varied size."""
    for number in range(nodes):
        name = f"n{number}"
        status = {
            "allocatable": {"cpu": "16", "memory": "64Gi", "pods": "110"},
            "conditions": [{"type": "Ready", "status": "True"}],
        }
        metadata = {"name": name, "labels": {HOST: name, ZONE: "abc"[number % 3]}}
        yield manifest("v1", "Node", name, metadata=metadata, status=status)
    for number in range(deployments):
        app, port = f"app{number}", 8000 + number
        selector = {"matchLabels": {"app": app}}
        container = {
            "name": "a",
            "image": f"{app}:1",
            "ports": [{"containerPort": port}],
            "resources": {"requests": {"cpu": f"{100 + 10 * number}m", "memory": "128Mi"}},
            "readinessProbe": {"httpGet": {"path": "/", "port": port}},
            "lifecycle": {"preStop": {"sleep": {"seconds": 10}}},
        }
        apart = [{"labelSelector": selector, "topologyKey": HOST}]
        affinity = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": apart}}
        pod = {"containers": [container], "affinity": affinity}
        template = {"metadata": {"labels": {"app": app}}, "spec": pod}
        spec = {"replicas": 2 + number % 2, "selector": selector, "template": template}
        yield manifest("apps/v1", "Deployment", app, spec=spec)
        ports = [{"port": 80, "targetPort": port}]
        yield manifest("v1", "Service", app, spec={"selector": {"app": app}, "ports": ports})
        budget = {"selector": selector, "maxUnavailable": 1}
        yield manifest("policy/v1", "PodDisruptionBudget", app, spec=budget)


def cpu_seconds(*options: str) -> float:
    """Run the command of the checkout under test, and return the CPU time of all its processes.

    An undecided run takes infinite time: on a busy machine, the default time limit of release
    c07ea808 ends it before the work is done.
    """
    text = json.dumps({"apiVersion": "v1", "kind": "List", "items": list(cluster())})
    command = [sys.executable, "-m", "wavetank", "check", "-", "--no-save", *options]
    before = os.times()
    done = subprocess.run(command, input=text, capture_output=True, text=True, check=False)
    after = os.times()
    if done.returncode not in (0, 3):
        raise SystemExit(done.stdout + done.stderr)
    return inf if done.returncode else sum(after[2:4]) - sum(before[2:4])


def measure() -> dict[str, float]:
    """Return the CPU seconds by options."""
    return {"default options": cpu_seconds(), "20 steps": cpu_seconds("--budget", "20")}


if __name__ == "__main__":
    side_by_side.main(measure, "s", more_is_better=False)
