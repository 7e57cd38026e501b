"""The columns that ``kubectl get`` prints for each kind.

Models ``AddHandlers`` (pkg/printers/internalversion/printers.go). A kind that is not in the table
gets Name and Age. A custom kind gets the printer columns from its CRD.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from wavetank.programs.serve.ages import format_age
from wavetank.programs.serve.cells import (
    AGE,
    NAME,
    NONE,
    Column,
    Data,
    access_modes_cell,
    bound_claim,
    container_columns,
    controller,
    count_column,
    endpoints,
    external_ip,
    format_selector,
    get_path,
    hpa_targets,
    involved_object,
    job_duration,
    job_state,
    joined_cell,
    last_seen,
    length_cell,
    node_address_cell,
    node_state,
    ports,
    quota_cell,
    reference_cell,
    roles,
    subjects_column,
    subsets,
    text_column,
)
from wavetank.programs.serve.json_path import first_match
from wavetank.programs.serve.pod_cells import (
    format_pod_ready,
    format_pod_restarts,
    format_pod_status,
)

_CREATED = text_column("Created At", "metadata.creationTimestamp", "")
_REPLICAS = Column(
    "Ready",
    lambda data, now: (
        f"{get_path(data, 'status.readyReplicas', 0)}/{get_path(data, 'spec.replicas', 0)}"
    ),
)


_ROLE = Column(
    "Role", lambda data, now: f"{get_path(data, 'roleRef.kind')}/{get_path(data, 'roleRef.name')}"
)
"""The role that a binding grants."""


_SUBJECTS = tuple(map(subjects_column, ("User", "Group", "ServiceAccount")))
_ATTRIBUTES = text_column("VolumeAttributesClass", "spec.volumeAttributesClassName", "<unset>")
_MODE = text_column("VolumeMode", "spec.volumeMode", wide=True)
_WEBHOOK_COLUMNS = (NAME, Column("Webhooks", length_cell("webhooks"), type="integer"), AGE)

COLUMNS: Mapping[str, tuple[Column, ...]] = {
    "Pod": (
        NAME,
        Column("Ready", lambda data, now: format_pod_ready(data)),
        Column("Status", lambda data, now: format_pod_status(data)),
        Column("Restarts", format_pod_restarts),
        AGE,
        text_column("IP", "status.podIP", wide=True),
        text_column("Node", "spec.nodeName", wide=True),
        text_column("Nominated Node", "status.nominatedNodeName", wide=True),
        Column("Readiness Gates", lambda data, now: NONE, wide=True),
    ),
    "Deployment": (
        NAME,
        _REPLICAS,
        count_column("Up-to-date", "status.updatedReplicas"),
        count_column("Available", "status.availableReplicas"),
        AGE,
        *container_columns("spec.template.spec", selected_by="spec.selector"),
    ),
    **dict.fromkeys(
        ("ReplicaSet", "ReplicationController"),
        (
            NAME,
            count_column("Desired", "spec.replicas"),
            count_column("Current", "status.replicas"),
            count_column("Ready", "status.readyReplicas"),
            AGE,
            *container_columns("spec.template.spec", selected_by="spec.selector"),
        ),
    ),
    "StatefulSet": (NAME, _REPLICAS, AGE, *container_columns("spec.template.spec")),
    "DaemonSet": (
        NAME,
        count_column("Desired", "status.desiredNumberScheduled"),
        count_column("Current", "status.currentNumberScheduled"),
        count_column("Ready", "status.numberReady"),
        count_column("Up-to-date", "status.updatedNumberScheduled"),
        count_column("Available", "status.numberAvailable"),
        Column(
            "Node Selector",
            lambda data, now: format_selector(get_path(data, "spec.template.spec.nodeSelector")),
        ),
        AGE,
        *container_columns("spec.template.spec", selected_by="spec.selector"),
    ),
    "Job": (
        NAME,
        Column("Status", job_state),
        Column(
            "Completions",
            lambda data, now: (
                f"{get_path(data, 'status.succeeded', 0)}/{get_path(data, 'spec.completions', 1)}"
            ),
        ),
        Column("Duration", job_duration),
        AGE,
        *container_columns("spec.template.spec", selected_by="spec.selector"),
    ),
    "CronJob": (
        NAME,
        text_column("Schedule", "spec.schedule", ""),
        text_column("Timezone", "spec.timeZone"),
        Column("Suspend", lambda data, now: str(get_path(data, "spec.suspend", False))),
        Column("Active", length_cell("status.active"), type="integer"),
        Column(
            "Last Schedule",
            lambda data, now: (
                format_age(get_path(data, "status.lastScheduleTime"), now)
                if get_path(data, "status.lastScheduleTime")
                else NONE
            ),
        ),
        AGE,
        *container_columns(
            "spec.jobTemplate.spec.template.spec", selected_by="spec.jobTemplate.spec.selector"
        ),
    ),
    "Service": (
        NAME,
        text_column("Type", "spec.type", "ClusterIP"),
        text_column("Cluster-IP", "spec.clusterIP"),
        Column("External-IP", external_ip),
        Column("Port(s)", ports),
        AGE,
        Column(
            "Selector",
            lambda data, now: format_selector(get_path(data, "spec.selector")),
            wide=True,
        ),
    ),
    "Endpoints": (NAME, Column("Endpoints", subsets), AGE),
    "EndpointSlice": (
        NAME,
        text_column("AddressType", "addressType", ""),
        Column("Ports", joined_cell("ports", "port")),
        Column("Endpoints", endpoints),
        AGE,
    ),
    "Ingress": (
        NAME,
        text_column("Class", "spec.ingressClassName"),
        Column(
            "Hosts",
            lambda data, now: joined_cell("spec.rules", "host")(data, now).replace(NONE, "*"),
        ),
        Column("Address", lambda data, now: external_ip(data, now).replace(NONE, "")),
        Column("Ports", lambda data, now: "80, 443" if get_path(data, "spec.tls") else "80"),
        AGE,
    ),
    "Node": (
        NAME,
        Column("Status", node_state),
        Column("Roles", roles),
        AGE,
        text_column("Version", "status.nodeInfo.kubeletVersion", "<unknown>"),
        Column("Internal-IP", node_address_cell("InternalIP"), wide=True),
        Column("External-IP", node_address_cell("ExternalIP"), wide=True),
        text_column("OS-Image", "status.nodeInfo.osImage", "<unknown>", wide=True),
        text_column("Kernel-Version", "status.nodeInfo.kernelVersion", "<unknown>", wide=True),
        text_column(
            "Container-Runtime", "status.nodeInfo.containerRuntimeVersion", "<unknown>", wide=True
        ),
    ),
    "Namespace": (NAME, text_column("Status", "status.phase", ""), AGE),
    "ConfigMap": (NAME, Column("Data", length_cell("data binaryData"), type="integer"), AGE),
    "Secret": (
        NAME,
        text_column("Type", "type", ""),
        Column("Data", length_cell("data"), type="integer"),
        AGE,
    ),
    "Lease": (NAME, text_column("Holder", "spec.holderIdentity", ""), AGE),
    "PodDisruptionBudget": (
        NAME,
        text_column("Min Available", "spec.minAvailable", "N/A"),
        text_column("Max Unavailable", "spec.maxUnavailable", "N/A"),
        count_column("Allowed Disruptions", "status.disruptionsAllowed"),
        AGE,
    ),
    "HorizontalPodAutoscaler": (
        NAME,
        Column("Reference", reference_cell("spec.scaleTargetRef")),
        Column("Targets", hpa_targets),
        Column("MinPods", lambda data, now: str(get_path(data, "spec.minReplicas", 1))),
        count_column("MaxPods", "spec.maxReplicas"),
        count_column("Replicas", "status.currentReplicas"),
        AGE,
    ),
    "PersistentVolume": (
        NAME,
        text_column("Capacity", "spec.capacity.storage", ""),
        Column("Access Modes", access_modes_cell("spec.accessModes")),
        text_column("Reclaim Policy", "spec.persistentVolumeReclaimPolicy", ""),
        text_column("Status", "status.phase", ""),
        Column("Claim", bound_claim),
        text_column("StorageClass", "spec.storageClassName", ""),
        _ATTRIBUTES,
        text_column("Reason", "status.reason", ""),
        AGE,
        _MODE,
    ),
    "PersistentVolumeClaim": (
        NAME,
        text_column("Status", "status.phase", ""),
        text_column("Volume", "spec.volumeName", ""),
        text_column("Capacity", "status.capacity.storage", ""),
        Column("Access Modes", access_modes_cell("status.accessModes")),
        text_column("StorageClass", "spec.storageClassName", ""),
        _ATTRIBUTES,
        AGE,
        _MODE,
    ),
    "StorageClass": (
        NAME,
        text_column("Provisioner", "provisioner", ""),
        text_column("ReclaimPolicy", "reclaimPolicy", "Delete"),
        text_column("VolumeBindingMode", "volumeBindingMode", "Immediate"),
        Column(
            "AllowVolumeExpansion",
            lambda data, now: str(get_path(data, "allowVolumeExpansion", False)).lower(),
        ),
        AGE,
    ),
    "ResourceQuota": (
        NAME,
        Column("Request", quota_cell("requests")),
        Column("Limit", quota_cell("limits")),
        AGE,
    ),
    "LimitRange": (NAME, _CREATED),
    "CustomResourceDefinition": (NAME, _CREATED),
    "PriorityClass": (
        NAME,
        count_column("Value", "value"),
        Column(
            "Global-Default", lambda data, now: str(get_path(data, "globalDefault", False)).lower()
        ),
        AGE,
        text_column("PreemptionPolicy", "preemptionPolicy", "PreemptLowerPriority"),
    ),
    "CSINode": (
        NAME,
        Column("Drivers", lambda data, now: len(get_path(data, "spec.drivers") or ())),
        AGE,
    ),
    "ResourceSlice": (
        NAME,
        text_column("Node", "spec.nodeName", ""),
        text_column("Driver", "spec.driver", ""),
        text_column("Pool", "spec.pool.name", ""),
        AGE,
    ),
    "RuntimeClass": (NAME, text_column("Handler", "handler", ""), AGE),
    "Role": (NAME, _CREATED),
    "ClusterRole": (NAME, _CREATED),
    "RoleBinding": (NAME, _ROLE, AGE, *_SUBJECTS),
    "ClusterRoleBinding": (NAME, _ROLE, AGE, *_SUBJECTS),
    "ControllerRevision": (
        NAME,
        Column("Controller", controller),
        count_column("Revision", "revision"),
        AGE,
    ),
    "MutatingWebhookConfiguration": _WEBHOOK_COLUMNS,
    "ValidatingWebhookConfiguration": _WEBHOOK_COLUMNS,
    "NetworkPolicy": (
        NAME,
        Column(
            "Pod-Selector", lambda data, now: format_selector(get_path(data, "spec.podSelector"))
        ),
        AGE,
    ),
    "IngressClass": (
        NAME,
        text_column("Controller", "spec.controller", ""),
        text_column("Parameters", "spec.parameters.name"),
        AGE,
    ),
    "Event": (
        Column("Last Seen", last_seen),
        text_column("Type", "type", ""),
        text_column("Reason", "reason", ""),
        Column("Object", involved_object),
        text_column("Subobject", "involvedObject.fieldPath", "", wide=True),
        Column(
            "Source",
            lambda data, now: (
                get_path(data, "source.component") or get_path(data, "reportingComponent", "")
            ),
            wide=True,
        ),
        Column("Message", lambda data, now: str(get_path(data, "message", "")).strip()),
        Column(
            "First Seen",
            lambda data, now: format_age(
                get_path(data, "firstTimestamp") or get_path(data, "eventTime"), now
            ),
            wide=True,
        ),
        Column("Count", lambda data, now: get_path(data, "count", 1), wide=True, type="integer"),
        Column("Name", NAME.cell, wide=True, format="name"),
    ),
}

DEFAULT_COLUMNS = (NAME, AGE)


def columns_of(kind: str, defined: Iterable[Data] = ()) -> tuple[Column, ...]:
    """Return a kind's columns. ``defined`` is a CRD's ``additionalPrinterColumns``."""
    own = tuple(_printer_column(each) for each in defined)
    return (NAME, *own) if own else COLUMNS.get(kind, DEFAULT_COLUMNS)


def _printer_column(entry: Data) -> Column:
    """Build a column from one ``additionalPrinterColumns`` entry."""
    path, kind = str(entry.get("jsonPath", "")), str(entry.get("type", "string"))

    def cell(data: Data, now: int) -> Any:
        value = first_match(data, path)
        if kind == "date":
            return format_age(value, now)
        return value if kind != "string" or value is None else str(value)

    return Column(
        str(entry.get("name", "")), cell, bool(entry.get("priority")), kind, entry.get("format", "")
    )
