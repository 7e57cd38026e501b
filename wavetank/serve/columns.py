"""The columns that ``kubectl get`` prints for each kind.

Models ``AddHandlers`` (pkg/printers/internalversion/printers.go). A kind that is not in the table
gets Name and Age. A custom kind gets the printer columns from its CRD.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from wavetank.serve.ages import age
from wavetank.serve.cells import (
    AGE,
    NAME,
    NONE,
    Column,
    Data,
    access,
    address,
    at,
    claim,
    containers,
    controller,
    count,
    endpoints,
    external_ip,
    involved,
    job_duration,
    job_state,
    joined,
    last_seen,
    length,
    node_state,
    ports,
    quota,
    reference,
    roles,
    said,
    selector,
    subjects,
    subsets,
    targets,
)
from wavetank.serve.json_path import first_at
from wavetank.serve.pod_words import ready_of, restarts_of, state_of

_CREATED = said("Created At", "metadata.creationTimestamp", "")
_REPLICAS = Column(
    "Ready",
    lambda data, now: f"{at(data, 'status.readyReplicas', 0)}/{at(data, 'spec.replicas', 0)}",
)


_ROLE = Column("Role", lambda data, now: f"{at(data, 'roleRef.kind')}/{at(data, 'roleRef.name')}")
"""The role that a binding grants."""


_SUBJECTS = tuple(map(subjects, ("User", "Group", "ServiceAccount")))
_ATTRIBUTES = said("VolumeAttributesClass", "spec.volumeAttributesClassName", "<unset>")
_MODE = said("VolumeMode", "spec.volumeMode", wide=True)
_OF_WEBHOOKS = (NAME, Column("Webhooks", length("webhooks"), type="integer"), AGE)

COLUMNS: Mapping[str, tuple[Column, ...]] = {
    "Pod": (
        NAME,
        Column("Ready", lambda data, now: ready_of(data)),
        Column("Status", lambda data, now: state_of(data)),
        Column("Restarts", restarts_of),
        AGE,
        said("IP", "status.podIP", wide=True),
        said("Node", "spec.nodeName", wide=True),
        said("Nominated Node", "status.nominatedNodeName", wide=True),
        Column("Readiness Gates", lambda data, now: NONE, wide=True),
    ),
    "Deployment": (
        NAME,
        _REPLICAS,
        count("Up-to-date", "status.updatedReplicas"),
        count("Available", "status.availableReplicas"),
        AGE,
        *containers("spec.template.spec", selected_by="spec.selector"),
    ),
    **dict.fromkeys(
        ("ReplicaSet", "ReplicationController"),
        (
            NAME,
            count("Desired", "spec.replicas"),
            count("Current", "status.replicas"),
            count("Ready", "status.readyReplicas"),
            AGE,
            *containers("spec.template.spec", selected_by="spec.selector"),
        ),
    ),
    "StatefulSet": (NAME, _REPLICAS, AGE, *containers("spec.template.spec")),
    "DaemonSet": (
        NAME,
        count("Desired", "status.desiredNumberScheduled"),
        count("Current", "status.currentNumberScheduled"),
        count("Ready", "status.numberReady"),
        count("Up-to-date", "status.updatedNumberScheduled"),
        count("Available", "status.numberAvailable"),
        Column(
            "Node Selector",
            lambda data, now: selector(at(data, "spec.template.spec.nodeSelector")),
        ),
        AGE,
        *containers("spec.template.spec", selected_by="spec.selector"),
    ),
    "Job": (
        NAME,
        Column("Status", job_state),
        Column(
            "Completions",
            lambda data, now: (
                f"{at(data, 'status.succeeded', 0)}/{at(data, 'spec.completions', 1)}"
            ),
        ),
        Column("Duration", job_duration),
        AGE,
        *containers("spec.template.spec", selected_by="spec.selector"),
    ),
    "CronJob": (
        NAME,
        said("Schedule", "spec.schedule", ""),
        said("Timezone", "spec.timeZone"),
        Column("Suspend", lambda data, now: str(at(data, "spec.suspend", False))),
        Column("Active", length("status.active"), type="integer"),
        Column(
            "Last Schedule",
            lambda data, now: (
                age(at(data, "status.lastScheduleTime"), now)
                if at(data, "status.lastScheduleTime")
                else NONE
            ),
        ),
        AGE,
        *containers(
            "spec.jobTemplate.spec.template.spec", selected_by="spec.jobTemplate.spec.selector"
        ),
    ),
    "Service": (
        NAME,
        said("Type", "spec.type", "ClusterIP"),
        said("Cluster-IP", "spec.clusterIP"),
        Column("External-IP", external_ip),
        Column("Port(s)", ports),
        AGE,
        Column("Selector", lambda data, now: selector(at(data, "spec.selector")), wide=True),
    ),
    "Endpoints": (NAME, Column("Endpoints", subsets), AGE),
    "EndpointSlice": (
        NAME,
        said("AddressType", "addressType", ""),
        Column("Ports", joined("ports", "port")),
        Column("Endpoints", endpoints),
        AGE,
    ),
    "Ingress": (
        NAME,
        said("Class", "spec.ingressClassName"),
        Column(
            "Hosts", lambda data, now: joined("spec.rules", "host")(data, now).replace(NONE, "*")
        ),
        Column("Address", lambda data, now: external_ip(data, now).replace(NONE, "")),
        Column("Ports", lambda data, now: "80, 443" if at(data, "spec.tls") else "80"),
        AGE,
    ),
    "Node": (
        NAME,
        Column("Status", node_state),
        Column("Roles", roles),
        AGE,
        said("Version", "status.nodeInfo.kubeletVersion", "<unknown>"),
        Column("Internal-IP", address("InternalIP"), wide=True),
        Column("External-IP", address("ExternalIP"), wide=True),
        said("OS-Image", "status.nodeInfo.osImage", "<unknown>", wide=True),
        said("Kernel-Version", "status.nodeInfo.kernelVersion", "<unknown>", wide=True),
        said(
            "Container-Runtime", "status.nodeInfo.containerRuntimeVersion", "<unknown>", wide=True
        ),
    ),
    "Namespace": (NAME, said("Status", "status.phase", ""), AGE),
    "ConfigMap": (NAME, Column("Data", length("data binaryData"), type="integer"), AGE),
    "Secret": (
        NAME,
        said("Type", "type", ""),
        Column("Data", length("data"), type="integer"),
        AGE,
    ),
    "Lease": (NAME, said("Holder", "spec.holderIdentity", ""), AGE),
    "PodDisruptionBudget": (
        NAME,
        said("Min Available", "spec.minAvailable", "N/A"),
        said("Max Unavailable", "spec.maxUnavailable", "N/A"),
        count("Allowed Disruptions", "status.disruptionsAllowed"),
        AGE,
    ),
    "HorizontalPodAutoscaler": (
        NAME,
        Column("Reference", reference("spec.scaleTargetRef")),
        Column("Targets", targets),
        Column("MinPods", lambda data, now: str(at(data, "spec.minReplicas", 1))),
        count("MaxPods", "spec.maxReplicas"),
        count("Replicas", "status.currentReplicas"),
        AGE,
    ),
    "PersistentVolume": (
        NAME,
        said("Capacity", "spec.capacity.storage", ""),
        Column("Access Modes", access("spec.accessModes")),
        said("Reclaim Policy", "spec.persistentVolumeReclaimPolicy", ""),
        said("Status", "status.phase", ""),
        Column("Claim", claim),
        said("StorageClass", "spec.storageClassName", ""),
        _ATTRIBUTES,
        said("Reason", "status.reason", ""),
        AGE,
        _MODE,
    ),
    "PersistentVolumeClaim": (
        NAME,
        said("Status", "status.phase", ""),
        said("Volume", "spec.volumeName", ""),
        said("Capacity", "status.capacity.storage", ""),
        Column("Access Modes", access("status.accessModes")),
        said("StorageClass", "spec.storageClassName", ""),
        _ATTRIBUTES,
        AGE,
        _MODE,
    ),
    "StorageClass": (
        NAME,
        said("Provisioner", "provisioner", ""),
        said("ReclaimPolicy", "reclaimPolicy", "Delete"),
        said("VolumeBindingMode", "volumeBindingMode", "Immediate"),
        Column(
            "AllowVolumeExpansion",
            lambda data, now: str(at(data, "allowVolumeExpansion", False)).lower(),
        ),
        AGE,
    ),
    "ResourceQuota": (
        NAME,
        Column("Request", quota("requests")),
        Column("Limit", quota("limits")),
        AGE,
    ),
    "LimitRange": (NAME, _CREATED),
    "CustomResourceDefinition": (NAME, _CREATED),
    "PriorityClass": (
        NAME,
        count("Value", "value"),
        Column("Global-Default", lambda data, now: str(at(data, "globalDefault", False)).lower()),
        AGE,
        said("PreemptionPolicy", "preemptionPolicy", "PreemptLowerPriority"),
    ),
    "CSINode": (
        NAME,
        Column("Drivers", lambda data, now: len(at(data, "spec.drivers") or ())),
        AGE,
    ),
    "RuntimeClass": (NAME, said("Handler", "handler", ""), AGE),
    "Role": (NAME, _CREATED),
    "ClusterRole": (NAME, _CREATED),
    "RoleBinding": (NAME, _ROLE, AGE, *_SUBJECTS),
    "ClusterRoleBinding": (NAME, _ROLE, AGE, *_SUBJECTS),
    "ControllerRevision": (
        NAME,
        Column("Controller", controller),
        count("Revision", "revision"),
        AGE,
    ),
    "MutatingWebhookConfiguration": _OF_WEBHOOKS,
    "ValidatingWebhookConfiguration": _OF_WEBHOOKS,
    "NetworkPolicy": (
        NAME,
        Column("Pod-Selector", lambda data, now: selector(at(data, "spec.podSelector"))),
        AGE,
    ),
    "IngressClass": (
        NAME,
        said("Controller", "spec.controller", ""),
        said("Parameters", "spec.parameters.name"),
        AGE,
    ),
    "Event": (
        Column("Last Seen", last_seen),
        said("Type", "type", ""),
        said("Reason", "reason", ""),
        Column("Object", involved),
        said("Subobject", "involvedObject.fieldPath", "", wide=True),
        Column(
            "Source",
            lambda data, now: at(data, "source.component") or at(data, "reportingComponent", ""),
            wide=True,
        ),
        Column("Message", lambda data, now: str(at(data, "message", "")).strip()),
        Column(
            "First Seen",
            lambda data, now: age(at(data, "firstTimestamp") or at(data, "eventTime"), now),
            wide=True,
        ),
        Column("Count", lambda data, now: at(data, "count", 1), wide=True, type="integer"),
        Column("Name", NAME.cell, wide=True, format="name"),
    ),
}

OTHERWISE = (NAME, AGE)


def columns_of(kind: str, defined: Iterable[Data] = ()) -> tuple[Column, ...]:
    """Return a kind's columns. ``defined`` is a CRD's ``additionalPrinterColumns``."""
    own = tuple(_defined(each) for each in defined)
    return (NAME, *own) if own else COLUMNS.get(kind, OTHERWISE)


def _defined(entry: Data) -> Column:
    """Build a column from one ``additionalPrinterColumns`` entry."""
    path, kind = str(entry.get("jsonPath", "")), str(entry.get("type", "string"))

    def cell(data: Data, now: int) -> Any:
        value = first_at(data, path)
        if kind == "date":
            return age(value, now)
        return value if kind != "string" or value is None else str(value)

    return Column(
        str(entry.get("name", "")), cell, bool(entry.get("priority")), kind, entry.get("format", "")
    )
