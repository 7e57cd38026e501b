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
    get_api_field,
    immutable_except,
    only_grows_rule,
)


def _immutable_field_rules(names: str) -> FieldRules:
    """Return rules that make each of these space-separated fields immutable."""
    return dict.fromkeys(names.split(), IMMUTABLE)


def _containers_differ_only_in_mutable_fields(old: Any, new: Any) -> bool:
    return len(old) == len(new) and all(
        differ_only_in(old_container, new_container, "image", "resources", "resizePolicy")
        for old_container, new_container in zip(old, new, strict=True)
    )


_CONTAINERS_RULE = FieldRule(
    "are immutable except for images and resources", _containers_differ_only_in_mutable_fields
)
_IMMUTABLE_UNLESS_GATED = IMMUTABLE.unless(
    lambda event: get_api_field(event.before.spec, "schedulingGates")
)
_IMMUTABLE_IF_FLAGGED = IMMUTABLE.unless(lambda event: not event.before.immutable)
"""The rule for fields of a ConfigMap or Secret that has ``immutable: true``."""

_VOLUME_MODE_RULE = FieldRule(  # a provisioned volume is stored without its default
    "is immutable", lambda old, new: (old or "Filesystem") == (new or "Filesystem")
)
_FIRST_ENTRY_IMMUTABLE = FieldRule(
    "keeps its first entry", lambda old, new: not (old and new) or old[0] == new[0]
)

_MUTABLE_POD_SPEC_RULES: FieldRules = {
    "containers": _CONTAINERS_RULE,
    "initContainers": _CONTAINERS_RULE,
    "ephemeralContainers": only_grows_rule(
        "a container", lambda each: (c.get("name") for c in each)
    ),
    "tolerations": only_grows_rule(
        "an entry", lambda each: ((t.key, t.value, t.effect) for t in each)
    ),
    "schedulingGates": FieldRule("only shrinks", lambda old, new: {*(new or ())} <= {*(old or ())}),
    "activeDeadlineSeconds": NEVER_INCREASES,
    "terminationGracePeriodSeconds": FieldRule("is immutable", lambda old, new: old < 0 < new < 2),
    "nodeSelector": _IMMUTABLE_UNLESS_GATED,
    "affinity": {
        "nodeAffinity": _IMMUTABLE_UNLESS_GATED,
        **_immutable_field_rules("podAffinity podAntiAffinity"),
    },
}
"""The fields of a pod's spec that can change in restricted ways.

The only change allowed to terminationGracePeriodSeconds is from a negative value to 1.
"""


UPDATE_VALIDATION_RULES: Mapping[str, FieldRules] = {
    "Pod": {
        "spec": {
            "": immutable_except("nodeName", "resources", *_MUTABLE_POD_SPEC_RULES),
            **_MUTABLE_POD_SPEC_RULES,
        },
    },
    **{
        kind: {"spec": _immutable_field_rules("selector")}
        for kind in ("Deployment", "ReplicaSet", "DaemonSet")
    },
    "StatefulSet": {
        "spec": _immutable_field_rules(
            "selector serviceName podManagementPolicy volumeClaimTemplates"
        )
    },
    "ControllerRevision": _immutable_field_rules("data"),
    "Job": {
        "spec": {
            **_immutable_field_rules("selector completionMode podFailurePolicy successPolicy"),
            **_immutable_field_rules("backoffLimitPerIndex managedBy"),
            "completions": IMMUTABLE.unless(
                lambda e: e.obj.spec.is_indexed and e.obj.spec.completions == e.obj.spec.parallelism
            ),
            "template": IMMUTABLE.unless(lambda event: event.before.spec.suspend),
        }
    },
    "Node": {"spec": {"podCIDRs": SET_ONCE, "providerID": SET_ONCE, "externalID": IMMUTABLE}},
    "IPAddress": {"spec": _immutable_field_rules("parentRef")},
    "Service": {
        "spec": {
            "clusterIPs": _FIRST_ENTRY_IMMUTABLE,
            "ipFamilies": _FIRST_ENTRY_IMMUTABLE.unless(
                lambda event: event.obj.spec.cluster_ip == "None"
            ),
            "healthCheckNodePort": NEVER_REPLACED,
            "loadBalancerClass": IMMUTABLE.unless(lambda e: e.before.spec.type != e.obj.spec.type),
        }
    },
    "EndpointSlice": _immutable_field_rules("addressType"),
    "IngressClass": {"spec": _immutable_field_rules("controller")},
    "ConfigMap": dict.fromkeys(("immutable", "data", "binaryData"), _IMMUTABLE_IF_FLAGGED),
    "Secret": {
        "type": IMMUTABLE,
        "immutable": _IMMUTABLE_IF_FLAGGED,
        "data": _IMMUTABLE_IF_FLAGGED,
    },
    "PersistentVolume": {
        "spec": {
            **_immutable_field_rules("hostPath local nfs iscsi"),
            "volumeMode": _VOLUME_MODE_RULE,
            "csi": {
                **_immutable_field_rules("driver volumeHandle readOnly fsType volumeAttributes"),
                **_immutable_field_rules("controllerPublishSecretRef nodeStageSecretRef"),
                **_immutable_field_rules("nodePublishSecretRef nodeExpandSecretRef"),
                "controllerExpandSecretRef": SET_ONCE,
            },
        }
    },
    "PersistentVolumeClaim": {
        "spec": {
            **_immutable_field_rules("accessModes selector volumeMode dataSource dataSourceRef"),
            "volumeName": SET_ONCE,
            "storageClassName": SET_ONCE,
            "resources": IMMUTABLE.unless(lambda event: event.before.status.phase == "Bound"),
        }
    },
    "StorageClass": _immutable_field_rules(
        "provisioner parameters reclaimPolicy volumeBindingMode"
    ),
    "VolumeAttachment": _immutable_field_rules("spec"),
    "VolumeAttributesClass": _immutable_field_rules("driverName parameters"),
    "CSIDriver": {"spec": _immutable_field_rules("attachRequired volumeLifecycleModes")},
    "CSIStorageCapacity": _immutable_field_rules("nodeTopology storageClassName"),
    "ResourceQuota": {
        "spec": {
            "scopes": FieldRule("is immutable", lambda old, new: {*(old or ())} == {*(new or ())})
        }
    },
    "PriorityClass": _immutable_field_rules("value preemptionPolicy"),
    "RuntimeClass": _immutable_field_rules("handler"),
    "RoleBinding": _immutable_field_rules("roleRef"),
    "ClusterRoleBinding": _immutable_field_rules("roleRef"),
    "ResourceClaim": _immutable_field_rules("spec"),
    "ResourceClaimTemplate": _immutable_field_rules("spec"),
    "ResourceSlice": {
        "spec": {
            **_immutable_field_rules("driver nodeName"),
            "pool": _immutable_field_rules("name"),
        }
    },
    "CustomResourceDefinition": {
        "spec": {
            **_immutable_field_rules("group scope"),
            "names": _immutable_field_rules("plural kind"),
        }
    },
}
"""By kind, the rules that the API server enforces on every writer."""
