"""The changes to each kind that the API server rejects.

Sources: the Kubernetes API reference, and the ``Validate...Update`` functions in
``pkg/apis/*/validation``. Where releases differ, the table states the most permissive rule.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from wavetank.invariants.kube.oracle.field_changes import (
    IMMUTABLE,
    NEVER_INCREASES,
    NEVER_REPLACED,
    SET_ONCE,
    FieldRule,
    FieldRules,
    differ_only_in,
    field_of,
    immutable_except,
    only_grows,
)


def _immutable(names: str) -> FieldRules:
    return dict.fromkeys(names.split(), IMMUTABLE)


def _same_containers(old: Any, new: Any) -> bool:
    return len(old) == len(new) and all(
        differ_only_in(was, now, "image", "resources", "resizePolicy")
        for was, now in zip(old, new, strict=True)
    )


_CONTAINERS = FieldRule("are immutable except for images and resources", _same_containers)
_UNLESS_GATED = IMMUTABLE.unless(lambda event: field_of(event.before.spec, "schedulingGates"))
_UNLESS_MUTABLE = IMMUTABLE.unless(lambda event: not event.before.immutable)
_VOLUME_MODE = FieldRule(  # a provisioned volume is stored without its default
    "is immutable", lambda old, new: (old or "Filesystem") == (new or "Filesystem")
)
_PRIMARY = FieldRule(
    "keeps its first entry", lambda old, new: not (old and new) or old[0] == new[0]
)

_MUTABLE_IN_POD_SPEC: FieldRules = {
    "containers": _CONTAINERS,
    "initContainers": _CONTAINERS,
    "ephemeralContainers": only_grows("a container", lambda each: (c.get("name") for c in each)),
    "tolerations": only_grows("an entry", lambda each: ((t.key, t.value, t.effect) for t in each)),
    "schedulingGates": FieldRule("only shrinks", lambda old, new: {*(new or ())} <= {*(old or ())}),
    "activeDeadlineSeconds": NEVER_INCREASES,
    "terminationGracePeriodSeconds": FieldRule("is immutable", lambda old, new: old < 0 < new < 2),
    "nodeSelector": _UNLESS_GATED,
    "affinity": {"nodeAffinity": _UNLESS_GATED, **_immutable("podAffinity podAntiAffinity")},
}


VALIDATED: Mapping[str, FieldRules] = {
    "Pod": {
        "spec": {
            "": immutable_except("nodeName", "resources", *_MUTABLE_IN_POD_SPEC),
            **_MUTABLE_IN_POD_SPEC,
        },
    },
    **{
        kind: {"spec": _immutable("selector")} for kind in ("Deployment", "ReplicaSet", "DaemonSet")
    },
    "StatefulSet": {
        "spec": _immutable("selector serviceName podManagementPolicy volumeClaimTemplates")
    },
    "ControllerRevision": _immutable("data"),
    "Job": {
        "spec": {
            **_immutable("selector completionMode podFailurePolicy successPolicy"),
            **_immutable("backoffLimitPerIndex managedBy"),
            "completions": IMMUTABLE.unless(
                lambda e: e.obj.spec.is_indexed and e.obj.spec.completions == e.obj.spec.parallelism
            ),
            "template": IMMUTABLE.unless(lambda event: event.before.spec.suspend),
        }
    },
    "Node": {"spec": {"podCIDRs": SET_ONCE, "providerID": SET_ONCE, "externalID": IMMUTABLE}},
    "IPAddress": {"spec": _immutable("parentRef")},
    "Service": {
        "spec": {
            "clusterIPs": _PRIMARY,
            "ipFamilies": _PRIMARY.unless(lambda event: event.obj.spec.cluster_ip == "None"),
            "healthCheckNodePort": NEVER_REPLACED,
            "loadBalancerClass": IMMUTABLE.unless(lambda e: e.before.spec.type != e.obj.spec.type),
        }
    },
    "EndpointSlice": _immutable("addressType"),
    "IngressClass": {"spec": _immutable("controller")},
    "ConfigMap": dict.fromkeys(("immutable", "data", "binaryData"), _UNLESS_MUTABLE),
    "Secret": {"type": IMMUTABLE, "immutable": _UNLESS_MUTABLE, "data": _UNLESS_MUTABLE},
    "PersistentVolume": {
        "spec": {
            **_immutable("hostPath local nfs iscsi"),
            "volumeMode": _VOLUME_MODE,
            "csi": {
                **_immutable("driver volumeHandle readOnly fsType volumeAttributes"),
                **_immutable("controllerPublishSecretRef nodeStageSecretRef"),
                **_immutable("nodePublishSecretRef nodeExpandSecretRef"),
                "controllerExpandSecretRef": SET_ONCE,
            },
        }
    },
    "PersistentVolumeClaim": {
        "spec": {
            **_immutable("accessModes selector volumeMode dataSource dataSourceRef"),
            "volumeName": SET_ONCE,
            "storageClassName": SET_ONCE,
            "resources": IMMUTABLE.unless(lambda event: event.before.status.phase == "Bound"),
        }
    },
    "StorageClass": _immutable("provisioner parameters reclaimPolicy volumeBindingMode"),
    "VolumeAttachment": _immutable("spec"),
    "VolumeAttributesClass": _immutable("driverName parameters"),
    "CSIDriver": {"spec": _immutable("attachRequired volumeLifecycleModes")},
    "CSIStorageCapacity": _immutable("nodeTopology storageClassName"),
    "ResourceQuota": {
        "spec": {
            "scopes": FieldRule("is immutable", lambda old, new: {*(old or ())} == {*(new or ())})
        }
    },
    "PriorityClass": _immutable("value preemptionPolicy"),
    "RuntimeClass": _immutable("handler"),
    "RoleBinding": _immutable("roleRef"),
    "ClusterRoleBinding": _immutable("roleRef"),
    "ResourceClaim": _immutable("spec"),
    "ResourceClaimTemplate": _immutable("spec"),
    "ResourceSlice": {"spec": {**_immutable("driver nodeName"), "pool": _immutable("name")}},
    "CustomResourceDefinition": {
        "spec": {**_immutable("group scope"), "names": _immutable("plural kind")}
    },
}
"""By kind, the rules that the API server enforces on every writer."""
