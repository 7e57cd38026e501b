"""Kind table entries for resources that manifests include but the model mostly just stores.

These entries are part of the table in ``rows`` and follow its conventions.
"""

from __future__ import annotations

from typing import Any

from attrs import fields_dict

from wavetank.model.api import (
    defaults,
    devices,
    endpoints,
    network_policy,
    runtime_class,
    stored_kinds,
    workload_validation,
)
from wavetank.model.api import rbac as access
from wavetank.model.api.kind import Kind, row
from wavetank.model.api.storage import CSINode
from wavetank.model.api.validation import Rule, nothing, path_segment_name
from wavetank.model.api.workloads import ReplicationController

_DEVICE_ROWS: tuple[tuple[str, Any, Rule], ...] = (
    ("deviceclasses", devices.DeviceClass, nothing),
    ("resourceclaims", devices.ResourceClaim, devices.claim_is_good),
    ("resourceclaimtemplates", devices.ResourceClaimTemplate, devices.claim_is_good),
    ("resourceslices", devices.ResourceSlice, devices.slice_is_good),
)


def _stored(group: str, plural: str, cls: Any, short_names: str = "", **others: Any) -> Kind:
    """Return the table entry of a kind in ``stored_kinds``."""
    settings: dict[str, Any] = {
        "subresources": "status" * ("status" in fields_dict(cls)),
        "defaults": stored_kinds.with_spec_defaults,
        "validate": stored_kinds.stored_object,
        "validate_change": stored_kinds.stored_object_change,
        "namespaced": cls.kind in stored_kinds.NAMESPACED_STORED_KINDS,
    }
    return row(group and f"{group}.k8s.io", plural, cls, short_names, **settings | others)


_POLICY: dict[str, Any] = {"has_generation": True, "conditional": True}
_STORAGE: dict[str, Any] = {"returns_deleted": True, "conditional": True}

_STORED = (
    _stored(
        "",
        "podtemplates",
        stored_kinds.StoredPodTemplate,
        has_generation=True,
        returns_deleted=True,
    ),
    _stored("storage", "csidrivers", stored_kinds.CSIDriver, **_STORAGE),
    _stored("storage", "csistoragecapacities", stored_kinds.CSIStorageCapacity, conditional=True),
    _stored("storage", "volumeattachments", stored_kinds.VolumeAttachment, **_STORAGE),
    _stored(
        "storage",
        "volumeattributesclasses",
        stored_kinds.VolumeAttributesClass,
        "vac",
        returns_deleted=True,
    ),
    _stored("networking", "servicecidrs", stored_kinds.ServiceCIDR),
    _stored(
        "certificates",
        "certificatesigningrequests",
        stored_kinds.CertificateSigningRequest,
        "csr",
        subresources="status approval",
        validate_name=path_segment_name,
    ),
    _stored(
        "admissionregistration",
        "validatingadmissionpolicies",
        stored_kinds.ValidatingAdmissionPolicy,
        **_POLICY,
    ),
    _stored(
        "admissionregistration",
        "validatingadmissionpolicybindings",
        stored_kinds.ValidatingAdmissionPolicyBinding,
        **_POLICY,
    ),
    _stored(
        "apiregistration",
        "apiservices",
        stored_kinds.APIService,
        validate_name=path_segment_name,
        conditional=True,
    ),
    _stored("flowcontrol.apiserver", "flowschemas", stored_kinds.FlowSchema, **_POLICY),
    _stored(
        "flowcontrol.apiserver",
        "prioritylevelconfigurations",
        stored_kinds.PriorityLevelConfiguration,
        **_POLICY,
    ),
)

CARRIED = (
    row(
        "",
        "endpoints",
        endpoints.Endpoints,
        "ep",
        subresources="",
        defaults=endpoints.with_protocols,
        validate=endpoints.endpoints,
        made_by_update=True,
    ),
    row(
        "",
        "replicationcontrollers",
        ReplicationController,
        "rc",
        subresources="status scale",
        defaults=defaults.replication_controller,
        validate=workload_validation.replication_controller,
        validate_status=workload_validation.replica_set_status,
        has_generation=True,
        orphans=True,
    ),
    row(
        "storage.k8s.io",
        "csinodes",
        CSINode,
        subresources="",
        gone="storage.k8s.io/v1beta1",
        acted_on=True,
        namespaced=False,
        conditional=True,
    ),
    row(
        "node.k8s.io",
        "runtimeclasses",
        runtime_class.RuntimeClass,
        subresources="",
        gone="node.k8s.io/v1beta1",
        validate=runtime_class.runtime_class,
        immutable="handler",
        acted_on=True,
        namespaced=False,
        conditional=True,
        made_by_update=True,
    ),
    *(
        row(
            access.GROUP,
            f"{cls.kind.lower()}s",
            cls,
            subresources="",
            gone=f"{access.GROUP}/v1alpha1 {access.GROUP}/v1beta1",
            validate=access.role,
            validate_name=path_segment_name,
            namespaced=cls is access.Role,
            made_by_update=True,
        )
        for cls in (access.Role, access.ClusterRole)
    ),
    *(
        row(
            access.GROUP,
            f"{cls.kind.lower()}s",
            cls,
            subresources="",
            gone=f"{access.GROUP}/v1alpha1 {access.GROUP}/v1beta1",
            defaults=access.bound,
            validate=access.binding,
            validate_change=access.binding_change,
            validate_name=path_segment_name,
            namespaced=cls is access.RoleBinding,
            made_by_update=True,
        )
        for cls in (access.RoleBinding, access.ClusterRoleBinding)
    ),
    row(
        "networking.k8s.io",
        "networkpolicies",
        network_policy.NetworkPolicy,
        "netpol",
        subresources="",
        gone="extensions/v1beta1",
        defaults=network_policy.with_directions,
        validate=network_policy.network_policy,
        acted_on=True,
        has_generation=True,
    ),
    row(
        "networking.k8s.io",
        "ingressclasses",
        network_policy.IngressClass,
        subresources="",
        gone="networking.k8s.io/v1beta1",
        defaults=defaults.ingress_class,
        validate=network_policy.ingress_class,
        validate_change=network_policy.ingress_class_change,
        namespaced=False,
        has_generation=True,
    ),
    *(
        row(
            devices.GROUP,
            plural,
            cls,
            subresources="status" * (cls is devices.ResourceClaim),
            defaults=devices.with_request_defaults,
            validate=validate,
            validate_change=stored_kinds.stored_object_change,
            immutable="spec" * (cls.kind in devices.CLAIM_KINDS),
            namespaced=cls.kind in devices.CLAIM_KINDS,
            has_generation=cls.kind not in devices.CLAIM_KINDS,
            acted_on=True,
            returns_deleted=True,
        )
        for plural, cls, validate in _DEVICE_ROWS
    ),
    *_STORED,
)
"""One table entry per kind."""
