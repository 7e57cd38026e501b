"""Hypothesis strategies for manifests with LimitRanges, quotas and classes."""

from hypothesis import strategies as st

from tests.checks.whatif.dumps import app_selector, object_json
from wavetank.model.machines.container import EXIT_CODES_ANNOTATION, NEVER_EXITS

NAMESPACES = st.sampled_from(["default", "default", "default", "team"])
CPU = st.sampled_from([100, 200, 300, 500])

CLASSES = [
    object_json("PriorityClass", "high", "scheduling.k8s.io", space="", value=100),
    object_json(
        "RuntimeClass", "vm", "node.k8s.io", space="", handler="vm",
        overhead={"podFixed": {"cpu": "100m"}},
    ),
]  # fmt: skip
DEFAULT_CLASS = object_json(
    "PriorityClass", "low", "scheduling.k8s.io", space="", value=10, globalDefault=True
)


def rarely_true(draw):
    return draw(st.sampled_from([False, False, False, True]))


@st.composite
def containers(draw, name):
    request, limit = sorted([draw(CPU), draw(CPU)])
    stated = draw(st.sampled_from([("requests", "limits")] * 3 + [("limits",), ("requests",), ()]))
    amounts = {"requests": {"cpu": f"{request}m"}, "limits": {"cpu": f"{limit}m"}}
    return {"name": name, "image": name, "resources": {key: amounts[key] for key in stated}}


@st.composite
def pod_specs(draw):
    spec = {"containers": [draw(containers(f"c{n}")) for n in range(draw(st.integers(1, 2)))]}
    if rarely_true(draw):
        sidecar = {"restartPolicy": "Always"} if draw(st.booleans()) else {}
        spec["initContainers"] = [draw(containers("init")) | sidecar]
    if rarely_true(draw):
        spec["priorityClassName"] = "high"
    if rarely_true(draw):
        spec["runtimeClassName"] = "vm"
    return spec


@st.composite
def workloads(draw, name, kinds=("Deployment", "Deployment", "StatefulSet", "DaemonSet", "Job")):
    kind, replicas = draw(st.sampled_from(kinds)), draw(st.integers(0, 3))
    template = {"metadata": {"labels": {"app": name}}, "spec": draw(pod_specs())}
    spec = {"template": template}
    if kind == "Job":
        template["metadata"]["annotations"] = {EXIT_CODES_ANNOTATION: NEVER_EXITS}
        template["spec"]["restartPolicy"] = "Never"
        template["spec"].pop("initContainers", None)
        if draw(st.booleans()):
            template["spec"]["activeDeadlineSeconds"] = 100_000
        return object_json(
            kind, name, "batch", space=draw(NAMESPACES), spec=spec | {"parallelism": 2}
        )
    spec["selector"] = app_selector(name)
    if kind != "DaemonSet":
        spec["replicas"] = replicas
    if kind == "StatefulSet" and draw(st.booleans()):
        size = {"requests": {"storage": draw(st.sampled_from(["1Gi", "2Gi"]))}}
        claim = {"accessModes": ["ReadWriteOnce"], "storageClassName": "disks", "resources": size}
        spec["volumeClaimTemplates"] = [{"metadata": {"name": "data"}, "spec": claim}]
    return object_json(kind, name, "apps", space=draw(NAMESPACES), spec=spec)


@st.composite
def limit_ranges(draw, name):
    low, request, limit, high = ({"cpu": f"{n}m"} for n in sorted(draw(CPU) for _ in range(4)))
    fields = {"default": limit, "defaultRequest": request}
    item = {key: value for key, value in fields.items() if not rarely_true(draw)}
    item |= {key: value for key, value in {"min": low, "max": high}.items() if rarely_true(draw)}
    if not item.keys() & {"min", "max"} and rarely_true(draw):
        item["maxLimitRequestRatio"] = {"cpu": "2"}
    items = [{"type": "Container", **item}]
    if rarely_true(draw):
        items.append({"type": "Pod", "max": {"cpu": "800m"}})
    if rarely_true(draw):
        items.append({"type": "PersistentVolumeClaim", "max": {"storage": "1Gi"}})
    return object_json("LimitRange", name, space=draw(NAMESPACES), spec={"limits": items})


@st.composite
def quotas(draw, name):
    pods, cpu = st.integers(1, 6).map(str), st.integers(2, 25).map(lambda n: f"{n}00m")
    limits = {"pods": pods, "requests.cpu": cpu, "limits.cpu": cpu}
    spec = {}
    scope = draw(st.sampled_from([""] * 6 + [*SCOPES, "In", "NotIn", "Exists"]))
    if scope in SCOPES:
        spec["scopes"] = [scope]
        limits = {"pods": pods} if scope == "BestEffort" else limits
    elif scope:
        values = {} if scope == "Exists" else {"values": [draw(st.sampled_from(["high", "low"]))]}
        expression = {"scopeName": "PriorityClass", "operator": scope, **values}
        spec["scopeSelector"] = {"matchExpressions": [expression]}
    else:
        limits |= {
            "count/pods": pods,
            "count/replicasets.apps": st.integers(0, 2).map(str),
            "persistentvolumeclaims": pods,
            "requests.storage": st.integers(1, 6).map("{}Gi".format),
        }
    names = draw(st.lists(st.sampled_from(sorted(limits)), min_size=1, max_size=2, unique=True))
    spec["hard"] = {name: draw(limits[name]) for name in names}
    return object_json("ResourceQuota", name, space=draw(NAMESPACES), spec=spec)


SCOPES = ("BestEffort", "NotBestEffort", "Terminating", "NotTerminating")


@st.composite
def policies(draw):
    found = [draw(quotas(f"q{n}")) for n in range(draw(st.sampled_from([1, 1, 2, 0])))]
    found += [draw(limit_ranges(f"l{n}")) for n in range(draw(st.sampled_from([1, 1, 0, 2])))]
    return [*found, *CLASSES, *[DEFAULT_CLASS] * rarely_true(draw)]
