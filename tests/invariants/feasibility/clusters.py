"""Small random clusters, and the truth about them: the model's scheduler, tried in every order."""

from collections.abc import Collection, Iterator
from random import Random
from typing import Any

from wavetank.invariants.feasibility import PlacementProblem
from wavetank.manifests import Manifests
from wavetank.manifests.inventory.demand import PodDemand
from wavetank.model.api.object_codec import decode_object
from wavetank.model.api.pod import Pod
from wavetank.model.evolve import evolve
from wavetank.model.scheduler.profile import DEFAULT_PROFILE
from wavetank.model.scheduler.snapshot import snapshot_of_objects

HOST, ZONE = "kubernetes.io/hostname", "topology.kubernetes.io/zone"
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
FILTERS = ("resources", "taints", "nodes", "ports", "near", "apart", "spread", "volumes")


def make_object(kind: str, name: str, version: str = "v1", meta: Any = (), **parts: Any) -> Any:
    metadata = {"name": name, **dict(meta)}
    return decode_object({"apiVersion": version, "kind": kind, "metadata": metadata, **parts})


def random_cluster(
    seed: int, filters: Collection[str] = (), waiting: int = 4, more: int = 0
) -> list[Any]:
    """Nodes, pods that run and up to so many that wait, with rules for these filters or for any."""
    dice = Random(seed)
    filters = filters or dice.sample(FILTERS, dice.randint(1, 3))
    names = [f"n{i}" for i in range(dice.choice([2, 3, 3, 4]) + more)]
    objects = [random_node(name, dice, filters) for name in names]
    if "volumes" in filters:
        objects += random_storage(names, dice)
    for app in "abc":
        spec = random_pod_spec(app, dice, filters)
        labels = {"app": app, "tier": dice.choice("xy")}
        meta = {"namespace": dice.choice(["default"] * 7 + ["other"]), "labels": labels}
        on = [""] * min(dice.randint(0, 2) + (app == "a"), waiting)
        waiting -= len(on)
        for number, name in enumerate(on + dice.choices(names, k=dice.choice([0, 0, 1, 2]))):
            stops = name and dice.random() < 0.1
            ends = {"deletionTimestamp": "2026-01-01T00:00:00Z"} if stops else {}
            own = spec | {"nodeName": name}
            objects.append(make_object("Pod", f"{app}{number}", meta=meta | ends, spec=own))
    return objects


def random_node(name: str, dice: Random, filters: Collection[str]) -> Any:
    labels = {HOST: name, "size": str(dice.randint(1, 3))}
    if dice.random() < 0.9:
        labels[ZONE] = dice.choice("ab")
    has, spec = {"cpu": "100", "pods": "110"}, {}
    if "resources" in filters:
        most = {"cpu": 8, "example.org/gpu": 3, "pods": 5}
        has = {name: str(dice.randint(each // 3, each)) for name, each in most.items()}
    if "taints" in filters:
        effect = dice.choice(["NoSchedule", "NoExecute", "PreferNoSchedule"])
        taints = [{"key": "t", "value": dice.choice("uv"), "effect": effect}]
        spec = {"taints": taints, "unschedulable": dice.random() < 0.2}
    return make_object(
        "Node", name, meta={"labels": labels}, spec=spec, status={"allocatable": has}
    )


def random_storage(nodes: list[str], dice: Random) -> Iterator[Any]:
    for name in nodes:
        driver = {"name": "disk", "nodeID": name, "allocatable": {"count": dice.randint(1, 2)}}
        yield make_object("CSINode", name, "storage.k8s.io/v1", spec={"drivers": [driver]})
    for name in "pqrs":
        modes = {"accessModes": [dice.choice(["ReadWriteMany"] * 4 + ["ReadWriteOncePod"])]}
        spec: dict[str, Any] = {"csi": {"driver": "disk", "volumeHandle": name}, **modes}
        if dice.random() < 0.3:
            zone = {"key": ZONE, "operator": "In", "values": [dice.choice("ab")]}
            spec["nodeAffinity"] = {
                "required": {"nodeSelectorTerms": [{"matchExpressions": [zone]}]}
            }
        labels = {ZONE: dice.choice(["a", "a__b"])} if dice.random() < 0.2 else {}
        yield make_object("PersistentVolume", name, meta={"labels": labels}, spec=spec)
        bound = {"spec": {"volumeName": name, **modes}, "status": {"phase": "Bound"}}
        yield make_object("PersistentVolumeClaim", name, meta={"namespace": "default"}, **bound)


def random_pod_spec(app: str, dice: Random, filters: Collection[str]) -> dict[str, Any]:
    def term() -> dict[str, Any]:
        others = {"key": "app", "operator": dice.choice(["In", "NotIn"]), "values": ["a", "b"]}
        labels = dice.choice([{"app": app}, {"app": dice.choice("abc")}, {"tier": "x"}])
        selector = (
            {"matchLabels": labels} if dice.random() < 0.7 else {"matchExpressions": [others]}
        )
        keys = {"matchLabelKeys": ["tier"]} if dice.random() < 0.15 else {}
        return {"labelSelector": selector, "topologyKey": dice.choice([HOST, ZONE]), **keys}

    def has(name: str) -> bool:
        return name in filters and dice.random() < 0.7

    container: dict[str, Any] = {"name": "c", "image": "i"}
    spec: dict[str, Any] = {"containers": [container], "affinity": {}}
    spec["priority"] = dice.randint(0, 2)
    if "resources" in filters:
        asked = {"cpu": str(dice.randint(1, 4)), "example.org/gpu": dice.choice("001")}
        container["resources"] = {"requests": asked}
    if has("taints"):
        stood = [{"operator": "Exists"}, {"key": "t", "value": "u"}]
        spec["tolerations"] = [dice.choice(stood) | dice.choice([{}, {"effect": "NoSchedule"}])]
    if has("nodes"):
        size = {
            "key": "size",
            "operator": dice.choice(["In", "NotIn", "Gt", "Lt"]),
            "values": ["2"],
        }
        name = {"key": "metadata.name", "operator": dice.choice(["In", "NotIn"]), "values": ["n0"]}
        terms = dice.sample([{"matchExpressions": [size]}, {"matchFields": [name]}, {}], 2)
        spec["affinity"]["nodeAffinity"] = {REQUIRED: {"nodeSelectorTerms": terms}}
        spec["nodeSelector"] = dice.choice([{}, {}, {ZONE: "a"}])
    if has("ports"):
        where = {"hostIP": dice.choice(["", "10.0.0.1", "10.0.0.2"]), "hostPort": 80}
        container["ports"] = [
            {"containerPort": 80, "protocol": dice.choice(["TCP", "TCP", "UDP"]), **where}
        ]
    for word, key in (("near", "podAffinity"), ("apart", "podAntiAffinity")):
        if has(word):
            spaces = dice.choice([{}, {}, {"namespaceSelector": {}}, {"namespaces": ["default"]}])
            spec["affinity"][key] = {
                REQUIRED: [term() | spaces for _ in range(dice.choice([1, 1, 2]))]
            }
    if has("spread"):
        options = [
            {},
            {"minDomains": 3},
            {"nodeTaintsPolicy": "Honor"},
            {"nodeAffinityPolicy": "Ignore"},
            {"maxSkew": 2},
        ]
        hard = {"maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule"}
        spec["topologySpreadConstraints"] = [
            term() | hard | {"topologyKey": key} | dice.choice(options)
            for key in dice.sample([HOST, ZONE], dice.randint(1, 2))
        ]
    if has("volumes"):
        claims = dice.sample("pqrs", dice.randint(1, 2))
        spec["volumes"] = [{"name": c, "persistentVolumeClaim": {"claimName": c}} for c in claims]
    return spec


def placement_problem(objects: list[Any]) -> PlacementProblem:
    manifests = Manifests(tuple(objects))
    return PodDemand(manifests, manifests.of_kind("Node")).problem


def with_node_name(pod: Pod, node: str) -> Pod:
    return evolve(pod, spec=evolve(pod.spec, node_name=node))


def pods_on(objects: list[Any], *nodes: str) -> list[Pod]:
    """Those on these nodes; on "" those that wait."""
    return [obj for obj in objects if obj.kind == "Pod" and obj.spec.node_name in nodes]


def without_objects(objects: list[Any], *gone: Any) -> list[Any]:
    return [obj for obj in objects if not any(obj is each for each in gone)]


def clusters_after_binding(objects: list[Any]) -> Iterator[list[Any]]:
    """The cluster after each binding that the scheduler's filters allow now."""
    snapshot = snapshot_of_objects(objects)
    for pod in {pod.metadata.labels: pod for pod in pods_on(objects, "")}.values():
        for info in snapshot.nodes:
            if not DEFAULT_PROFILE.refuses(pod, info, snapshot):
                yield [*without_objects(objects, pod), with_node_name(pod, info.name)]


def reachable_clusters(
    objects: list[Any], after: Any = clusters_after_binding
) -> Iterator[list[Any]]:
    """Each cluster that it can become, once."""
    frontier, seen = [objects], set()
    while frontier:
        now = frontier.pop()
        where = ((o.metadata.name, o.spec.node_name) for o in now if o.kind == "Pod")
        if (key := frozenset(where)) not in seen:
            seen.add(key)
            yield now
            frontier += after(now)


def can_be_placed(objects: list[Any]) -> bool:
    return any(not pods_on(each, "") for each in reachable_clusters(objects))
