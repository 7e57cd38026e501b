"""Kind table entries for resources that manifests include but the model mostly just stores.

These entries are part of the table in ``rows`` and follow its conventions.
"""

from __future__ import annotations

from wavetank.model.api import (
    access,
    defaults,
    endpoints,
    network_policy,
    runtime_class,
    workload_validation,
)
from wavetank.model.api.kind import row
from wavetank.model.api.storage import CSINode
from wavetank.model.api.validation import path_segment_name
from wavetank.model.api.workloads import ReplicationController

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
)
"""One table entry per kind."""
