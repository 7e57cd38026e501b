"""Kind table entries for resources in manifests that the model mostly just stores.

These entries are part of the table in ``kind_table`` and follow its conventions. :class:`Kind`
documents each keyword; for example, ``conditional`` means that an update must give a
resourceVersion, and ``gone`` lists removed API versions.
"""

from __future__ import annotations

from typing import Any

from attrs import fields_dict

from wavetank.model.api import (
    defaults,
    devices,
    endpoints,
    network_policy,
    rbac,
    runtime_class,
    stored_kinds,
    workload_validation,
)
from wavetank.model.api.kind import Kind, define_kind
from wavetank.model.api.storage import CSINode
from wavetank.model.api.validation import Validator, accept_any_object, path_segment_name_error
from wavetank.model.api.workloads import ReplicationController

_DRA_KIND_ENTRIES: tuple[tuple[str, Any, Validator], ...] = (
    ("deviceclasses", devices.DeviceClass, accept_any_object),
    ("resourceclaims", devices.ResourceClaim, devices.validate_resource_claim),
    ("resourceclaimtemplates", devices.ResourceClaimTemplate, devices.validate_resource_claim),
    ("resourceslices", devices.ResourceSlice, devices.validate_resource_slice),
)
"""(plural, class, validator) of each Dynamic Resource Allocation kind."""


def _stored_kind_entry(
    group: str, plural: str, cls: Any, short_names: str = "", **overrides: Any
) -> Kind:
    """Return the table entry of a kind in ``stored_kinds``."""
    settings: dict[str, Any] = {
        "subresources": "status" if "status" in fields_dict(cls) else "",
        "defaults": stored_kinds.with_spec_defaults,
        "validate": stored_kinds.validate_stored_kind,
        "validate_change": stored_kinds.validate_stored_kind_update,
        "namespaced": cls.kind in stored_kinds.NAMESPACED_STORED_KINDS,
    }
    return define_kind(
        group and f"{group}.k8s.io", plural, cls, short_names, **settings | overrides
    )


_POLICY_KIND_OPTIONS: dict[str, Any] = {"has_generation": True, "conditional": True}
_STORAGE_KIND_OPTIONS: dict[str, Any] = {"returns_deleted": True, "conditional": True}

_STORED_KIND_ENTRIES = (
    _stored_kind_entry(
        "",
        "podtemplates",
        stored_kinds.StoredPodTemplate,
        defaults=defaults.set_stored_pod_template_defaults,
        has_generation=True,
        returns_deleted=True,
    ),
    _stored_kind_entry("storage", "csidrivers", stored_kinds.CSIDriver, **_STORAGE_KIND_OPTIONS),
    _stored_kind_entry(
        "storage", "csistoragecapacities", stored_kinds.CSIStorageCapacity, conditional=True
    ),
    _stored_kind_entry(
        "storage", "volumeattachments", stored_kinds.VolumeAttachment, **_STORAGE_KIND_OPTIONS
    ),
    _stored_kind_entry(
        "storage",
        "volumeattributesclasses",
        stored_kinds.VolumeAttributesClass,
        "vac",
        returns_deleted=True,
    ),
    _stored_kind_entry("networking", "servicecidrs", stored_kinds.ServiceCIDR),
    _stored_kind_entry(
        "certificates",
        "certificatesigningrequests",
        stored_kinds.CertificateSigningRequest,
        "csr",
        subresources="status approval",
        validate_name=path_segment_name_error,
    ),
    _stored_kind_entry(
        "admissionregistration",
        "validatingadmissionpolicies",
        stored_kinds.ValidatingAdmissionPolicy,
        **_POLICY_KIND_OPTIONS,
    ),
    _stored_kind_entry(
        "admissionregistration",
        "validatingadmissionpolicybindings",
        stored_kinds.ValidatingAdmissionPolicyBinding,
        **_POLICY_KIND_OPTIONS,
    ),
    _stored_kind_entry(
        "apiregistration",
        "apiservices",
        stored_kinds.APIService,
        validate_name=path_segment_name_error,
        conditional=True,
    ),
    _stored_kind_entry(
        "flowcontrol.apiserver", "flowschemas", stored_kinds.FlowSchema, **_POLICY_KIND_OPTIONS
    ),
    _stored_kind_entry(
        "flowcontrol.apiserver",
        "prioritylevelconfigurations",
        stored_kinds.PriorityLevelConfiguration,
        **_POLICY_KIND_OPTIONS,
    ),
)

STORE_ONLY_KINDS = (
    define_kind(
        "",
        "endpoints",
        endpoints.Endpoints,
        "ep",
        subresources="",
        defaults=endpoints.set_endpoints_defaults,
        validate=endpoints.validate_endpoints,
        made_by_update=True,
    ),
    define_kind(
        "",
        "replicationcontrollers",
        ReplicationController,
        "rc",
        subresources="status scale",
        defaults=defaults.set_replication_controller_defaults,
        validate=workload_validation.validate_replication_controller,
        validate_status=workload_validation.validate_replica_set_status,
        has_generation=True,
        orphans=True,
    ),
    define_kind(
        "storage.k8s.io",
        "csinodes",
        CSINode,
        subresources="",
        gone="storage.k8s.io/v1beta1",
        acted_on=True,
        namespaced=False,
        conditional=True,
    ),
    define_kind(
        "node.k8s.io",
        "runtimeclasses",
        runtime_class.RuntimeClass,
        subresources="",
        gone="node.k8s.io/v1beta1",
        validate=runtime_class.validate_runtime_class,
        immutable="handler",
        acted_on=True,
        namespaced=False,
        conditional=True,
        made_by_update=True,
    ),
    *(
        define_kind(
            rbac.RBAC_GROUP,
            f"{cls.kind.lower()}s",
            cls,
            subresources="",
            gone=f"{rbac.RBAC_GROUP}/v1alpha1 {rbac.RBAC_GROUP}/v1beta1",
            validate=rbac.validate_role,
            validate_name=path_segment_name_error,
            namespaced=cls is rbac.Role,
            made_by_update=True,
        )
        for cls in (rbac.Role, rbac.ClusterRole)
    ),
    *(
        define_kind(
            rbac.RBAC_GROUP,
            f"{cls.kind.lower()}s",
            cls,
            subresources="",
            gone=f"{rbac.RBAC_GROUP}/v1alpha1 {rbac.RBAC_GROUP}/v1beta1",
            defaults=rbac.set_binding_defaults,
            validate=rbac.validate_role_binding,
            validate_change=rbac.validate_role_binding_update,
            validate_name=path_segment_name_error,
            namespaced=cls is rbac.RoleBinding,
            made_by_update=True,
        )
        for cls in (rbac.RoleBinding, rbac.ClusterRoleBinding)
    ),
    define_kind(
        "networking.k8s.io",
        "networkpolicies",
        network_policy.NetworkPolicy,
        "netpol",
        subresources="",
        gone="extensions/v1beta1",
        defaults=network_policy.set_network_policy_defaults,
        validate=network_policy.validate_network_policy,
        acted_on=True,
        has_generation=True,
    ),
    define_kind(
        "networking.k8s.io",
        "ingressclasses",
        network_policy.IngressClass,
        subresources="",
        gone="networking.k8s.io/v1beta1",
        defaults=defaults.set_ingress_class_defaults,
        validate=network_policy.validate_ingress_class,
        validate_change=network_policy.validate_ingress_class_update,
        namespaced=False,
        has_generation=True,
    ),
    *(
        define_kind(
            devices.DRA_GROUP,
            plural,
            cls,
            subresources="status" if cls is devices.ResourceClaim else "",
            defaults=devices.set_dra_defaults,
            validate=validate,
            validate_change=stored_kinds.validate_stored_kind_update,
            immutable="spec" if cls.kind in devices.CLAIM_KINDS else "",
            namespaced=cls.kind in devices.CLAIM_KINDS,
            has_generation=cls.kind not in devices.CLAIM_KINDS,
            acted_on=True,
            returns_deleted=True,
        )
        for plural, cls, validate in _DRA_KIND_ENTRIES
    ),
    *_STORED_KIND_ENTRIES,
)
"""One table entry per kind."""
