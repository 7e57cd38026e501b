"""Classifies kinds that the model does not support by whether they can lead to pods."""

from __future__ import annotations

PODLESS_BUILTIN_KINDS = frozenset(
    {
        *("Binding", "ComponentStatus", "PodTemplate", "Scale", "Eviction", "ServiceCIDR"),
        *("CSIDriver", "CSIStorageCapacity", "VolumeAttachment", "VolumeAttributesClass"),
        *("ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding", "APIService"),
        *("MutatingAdmissionPolicy", "MutatingAdmissionPolicyBinding", "LeaseCandidate"),
        *("FlowSchema", "PriorityLevelConfiguration", "CertificateSigningRequest"),
        *("ClusterTrustBundle", "PodSecurityPolicy"),
    }
)
"""Built-in Kubernetes kinds that neither create nor move pods."""

_CONFIG_ONLY_SUFFIXES = (
    *("ServiceMonitor.monitoring.coreos.com", "PodMonitor.monitoring.coreos.com"),
    *("PrometheusRule.monitoring.coreos.com", "SealedSecret.bitnami.com"),
    *(".cert-manager.io", ".external-secrets.io", ".networking.istio.io", ".security.istio.io"),
    *(".traefik.io", ".route.openshift.io", "Route.gateway.networking.k8s.io"),
)
"""Name suffixes of common custom kinds that only hold configuration."""


def may_create_pods(kind: str) -> bool:
    """Return whether a controller may create or scale pods for a kind like
    ``Website.example.com``.
    """
    name, _, group = kind.partition(".")
    is_built_in = name in PODLESS_BUILTIN_KINDS and (not group or group.endswith(".k8s.io"))
    return not is_built_in and not kind.endswith(_CONFIG_ONLY_SUFFIXES)
