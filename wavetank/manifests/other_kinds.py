"""Kinds that the model has no row for, and whether pods may come of them."""

from __future__ import annotations

BUILT_IN = frozenset(
    {
        *("Binding", "ComponentStatus", "PodTemplate", "Scale", "Eviction", "ServiceCIDR"),
        *("CSIDriver", "CSIStorageCapacity", "VolumeAttachment", "VolumeAttributesClass"),
        *("ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding", "APIService"),
        *("MutatingAdmissionPolicy", "MutatingAdmissionPolicyBinding", "LeaseCandidate"),
        *("FlowSchema", "PriorityLevelConfiguration", "CertificateSigningRequest"),
        *("ClusterTrustBundle", "PodSecurityPolicy"),
    }
)
"""Kinds of Kubernetes itself that make no pod, and move none."""

_SETTINGS = (
    *("ServiceMonitor.monitoring.coreos.com", "PodMonitor.monitoring.coreos.com"),
    *("PrometheusRule.monitoring.coreos.com", "SealedSecret.bitnami.com"),
    *(".cert-manager.io", ".external-secrets.io", ".networking.istio.io", ".security.istio.io"),
    *(".traefik.io", ".route.openshift.io", "Route.gateway.networking.k8s.io"),
)
"""How the names of common custom kinds end that only configure something."""


def may_bring_pods(kind: str) -> bool:
    """Whether somebody may make or scale pods for an object of ``Website.example.com``."""
    name, _, group = kind.partition(".")
    is_built_in = name in BUILT_IN and (not group or group.endswith(".k8s.io"))
    return not is_built_in and not kind.endswith(_SETTINGS)
