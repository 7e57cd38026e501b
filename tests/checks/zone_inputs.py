"""Applications without Nodes, in each of which something else keeps a pod in its zone."""

from tests.checks.small_inputs import claim, claim_volumes, container, obj, service, workload

ZONE = "topology.kubernetes.io/zone"
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
OVER_ZONES = {"topologyKey": ZONE, "labelSelector": {"matchLabels": {"app": "web"}}}
SPREAD = {**OVER_ZONES, "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule"}
GRACEFUL = {
    "readinessProbe": {"tcpSocket": {"port": 80}},
    "lifecycle": {"preStop": {"sleep": {"seconds": 5}}},
}


def application(*others, replicas=1, pod=None, **spec):
    pod = dict(pod or {})
    main = pod.pop("containers", [container()])[0] | GRACEFUL
    return [workload(main, replicas=replicas, pod=pod, **spec), service(), *others]


def disk(mode="WaitForFirstConsumer", **fields):
    provisioner = "disk.csi.example.com"
    return obj("StorageClass", "disk", provisioner=provisioner, volumeBindingMode=mode, **fields)


def with_claim(*others, pod=None, **spec):
    return application(claim(**spec), *others, pod=claim_volumes() | (pod or {}))


def in_values(key, *values, operator="In"):
    requirement = {"key": key, "operator": operator, "values": values}
    return {"nodeSelectorTerms": [{"matchExpressions": [requirement]}]}


def volume(labels=None, **spec):
    spec |= {"accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1Gi"}}
    spec |= {"csi": {"driver": "disk.csi.example.com", "volumeHandle": "v"}}
    found = obj("PersistentVolume", "v", spec=spec)
    found["metadata"]["labels"] = labels or {}
    return found


def with_affinity(kind, required, replicas=1):
    return application(replicas=replicas, pod={"affinity": {kind: {REQUIRED: required}}})


_TEMPLATE = {"metadata": {"name": "data"}, "spec": claim(storageClassName="disk")["spec"]}
_ALLOWED = [{"matchLabelExpressions": [{"key": ZONE, "values": ["x", "y", "z"]}]}]
_CSI_ZONE = {"required": in_values("topology.disk.csi.example.com/zone", "x")}

TIED_TO_A_ZONE = {
    "provisioned volume": with_claim(disk(), storageClassName="disk"),
    "claim template": application(disk(), kind="StatefulSet", volumeClaimTemplates=[_TEMPLATE]),
    "allowed topologies": with_claim(disk(allowedTopologies=_ALLOWED), storageClassName="disk"),
    "named volume": with_claim(volume(nodeAffinity=_CSI_ZONE), storageClassName="", volumeName="v"),
    "labelled volume": with_claim(volume({ZONE: "zone-b"}), storageClassName=""),
    "node selector": application(pod={"nodeSelector": {ZONE: "zone-b"}}),
    "node affinity": with_affinity(
        "nodeAffinity", in_values(ZONE, "zone-a", "zone-b", operator="NotIn")
    ),
    "pod affinity": with_affinity("podAffinity", [OVER_ZONES], replicas=2),
    "pod anti-affinity": with_affinity("podAntiAffinity", [OVER_ZONES], replicas=3),
    "topology spread": application(replicas=3, pod={"topologySpreadConstraints": [SPREAD]}),
}
