"""Clusters as ``kubectl get -o json`` would print them, in a line or two each."""

from __future__ import annotations

from random import Random
from typing import Any

from wavetank.checks.whatif.evaluation import WhatIfEvaluation
from wavetank.checks.whatif.load import load_cluster
from wavetank.checks.whatif.planner import PlannedCluster
from wavetank.checks.whatif.questions import WhatIfQuestion, resolve_question
from wavetank.checks.whatif.result import WhatIfResult
from wavetank.manifests import Manifests
from wavetank.model.api.object_codec import decode_object, prepare_for_storage

HOST, ZONE = "kubernetes.io/hostname", "topology.kubernetes.io/zone"


def object_json(
    kind: str, name: str, group: str = "", *, space: str = "default", **fields: Any
) -> Any:
    metadata = {"name": name, "namespace": space, **fields.pop("metadata", {})}
    return {"apiVersion": f"{group}/v1".lstrip("/"), "kind": kind, "metadata": metadata, **fields}


def node(name: str, cpu: int = 4, zone: str = "a", ready: str = "True") -> Any:
    room = {"cpu": str(cpu), "memory": "64Gi", "pods": "110"}
    status = {"allocatable": room, "conditions": [{"type": "Ready", "status": ready}]}
    return object_json(
        "Node", name, space="", metadata={"labels": {HOST: name, ZONE: zone}}, status=status
    )


def pods(
    app: str, on: str, cpu: float = 1, owner: str = "ReplicaSet", ready: bool = True, **spec: Any
) -> list[Any]:
    """One on each node that ``on`` names; ``-`` for one that is pending."""
    by = {"apiVersion": "apps/v1", "kind": owner, "name": app, "uid": app, "controller": True}
    spec["containers"] = [{"name": "a", "image": app, "resources": {"requests": {"cpu": str(cpu)}}}]
    runs = {"phase": "Running", "conditions": [{"type": "Ready", "status": str(ready)}]}
    said = {"labels": {"app": app}, "ownerReferences": [by] if owner else []}
    return [
        object_json(
            "Pod",
            f"{app}-{number}",
            metadata={**said, "uid": f"{app}{number}"},
            spec={**spec, "nodeName": name.strip("-")},
            status={} if name == "-" else runs,
        )
        for number, name in enumerate(on.split())
    ]


def app_selector(app: str) -> Any:
    return {"matchLabels": {"app": app}}


def budget(app: str, name: str = "", **spec: Any) -> Any:
    return object_json(
        "PodDisruptionBudget", name or app, "policy", spec={"selector": app_selector(app), **spec}
    )


def anti_affinity(app: str, **more: Any) -> Any:
    terms = [{"labelSelector": app_selector(app), "topologyKey": HOST, **more}]
    return {
        "affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": terms}}
    }


def zone_spread(app: str, **more: Any) -> Any:
    rule = {
        "labelSelector": app_selector(app),
        "topologyKey": ZONE,
        "whenUnsatisfiable": "DoNotSchedule",
    }
    return {"topologySpreadConstraints": [{**rule, "maxSkew": 1, **more}]}


def with_disk(app: str, on: str, zone: str = "a", mode: str = "ReadWriteOnce") -> list[Any]:
    """Pods with one claim, and its volume in a zone."""
    size, modes = {"storage": "1Gi"}, [mode]
    term = {"matchExpressions": [{"key": ZONE, "operator": "In", "values": [zone]}]}
    volume = {
        "capacity": size,
        "accessModes": modes,
        "csi": {"driver": "disks", "volumeHandle": app},
        "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}},
    }
    claim = {"accessModes": modes, "resources": {"requests": size}, "volumeName": app}
    return [
        *pods(app, on, volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": app}}]),
        object_json("PersistentVolumeClaim", app, spec=claim, status={"phase": "Bound"}),
        object_json("PersistentVolume", app, space="", spec=volume),
    ]


def csi_node(name: str, count: int) -> Any:
    driver = {"name": "disks", "nodeID": name, "allocatable": {"count": count}}
    return object_json("CSINode", name, "storage.k8s.io", space="", spec={"drivers": [driver]})


def decode_items(*items: Any) -> tuple[Any, ...]:
    return tuple(prepare_for_storage(decode_object(each)) for each in items)


def cluster(*items: Any) -> PlannedCluster:
    return load_cluster(Manifests(decode_items(*items)))


def run_whatif(
    words: str, base: PlannedCluster, force: bool = False, runs: bool = True, **options: str
) -> WhatIfResult:
    verb, *rest = words.split()
    answer = WhatIfResult(words)
    resolve_question(WhatIfQuestion(verb, tuple(rest), **options), base)(
        WhatIfEvaluation(base, answer, force, runs=runs)
    )
    return answer


def zonal_storage_class() -> Any:
    """The class of volumes that are made in the zone of their first pod."""
    waits = {"provisioner": "disks", "volumeBindingMode": "WaitForFirstConsumer"}
    return object_json("StorageClass", "disks", "storage.k8s.io", space="", **waits)


def stateful_set_objects(app: str, on: str, cpu: float = 1, **more: Any) -> list[Any]:
    """A StatefulSet, then its members, then their claims of the class ``disks``."""
    size = {"requests": {"storage": "1Gi"}}
    claim = {"accessModes": ["ReadWriteOnce"], "storageClassName": "disks", "resources": size}
    members, claims = pods(app, on, cpu, "StatefulSet"), []
    for pod in members:
        name = f"data-{pod['metadata']['name']}"
        pod["spec"]["volumes"] = [{"name": "data", "persistentVolumeClaim": {"claimName": name}}]
        claims.append(object_json("PersistentVolumeClaim", name, spec=claim))
    spec = {
        "replicas": len(members),
        "selector": app_selector(app),
        "template": {"metadata": {"labels": {"app": app}}, "spec": pods(app, "-", cpu)[0]["spec"]},
        "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim}],
    }
    return [object_json("StatefulSet", app, "apps", spec=spec | more), *members, *claims]


def random_cluster(seed: int) -> PlannedCluster:
    """A small cluster with some of everything that a drain can meet."""
    draw = Random(seed)
    names = [f"n{n}" for n in range(draw.randint(2, 5))]
    states = ["True"] * 30 + ["False", "Unknown"]
    items = [node(n, draw.randint(3, 8), draw.choice("ab"), draw.choice(states)) for n in names]
    items += [zonal_storage_class(), *(csi_node(name, 2) for name in names)]
    items += draw.choice(([], pods("agent", " ".join(names), 0.5, "DaemonSet")))
    if draw.random() < 0.2:
        items.append(
            object_json("ResourceQuota", "q", spec={"hard": {"pods": str(draw.randint(8, 20))}})
        )
    for app in ("web", "db", "log")[: draw.randint(1, 3)]:
        on, cpu = f"{draw.choice(names)} " + "- " * draw.randint(0, 3), draw.randint(1, 2)
        rule = draw.choice(
            ({}, {"priority": 5}, anti_affinity(app), zone_spread(app, nodeTaintsPolicy="Honor"))
        )
        owner = draw.choice(("ReplicaSet", "ReplicaSet", "Job", "StatefulSet", "Rollout", ""))
        own = (
            stateful_set_objects(app, on, cpu)
            if draw.random() < 0.3
            else pods(app, on, cpu, owner, **rule)
        )
        if draw.random() < 0.2:
            ill = pods(app, "n0", ready=False)[0]["status"]
            first = next(each for each in own if each["kind"] == "Pod")
            first["status"] = ill | {"phase": draw.choice(("Running", "Pending"))}
        limit = draw.choice(({}, {"maxUnavailable": 1}, {"minAvailable": draw.choice((1, "50%"))}))
        items += [*own, budget(app, **limit)] if limit else own
    return cluster(*items)
