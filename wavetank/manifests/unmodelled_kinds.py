"""Classifies kinds that the model does not support by whether they can lead to pods."""

from __future__ import annotations

import re

from wavetank.manifests.adapters import adapter_for
from wavetank.model.api.next_release import NEW_KINDS

PODLESS_BUILTIN_KINDS = frozenset(
    {
        *("Binding", "ComponentStatus", "PodTemplate", "Scale", "Eviction", "ServiceCIDR"),
        *("CSIDriver", "CSIStorageCapacity", "VolumeAttachment", "VolumeAttributesClass"),
        *("ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding", "APIService"),
        *("MutatingAdmissionPolicy", "MutatingAdmissionPolicyBinding", "LeaseCandidate"),
        *("FlowSchema", "PriorityLevelConfiguration", "CertificateSigningRequest"),
        *("ClusterTrustBundle", "PodSecurityPolicy", "PodMetrics", "NodeMetrics"),
    }
)
"""Built-in Kubernetes kinds that neither create nor move pods."""

KARPENTER_NODE_POOL_KIND = "NodePool.karpenter.sh"

_CONFIG_ONLY_GROUPS = (
    *(".cert-manager.io", ".external-secrets.io", ".networking.istio.io", ".security.istio.io"),
    *(".traefik.io", ".traefik.containo.us", ".route.openshift.io", ".karpenter.sh"),
    *(".cilium.io", ".projectcalico.org", ".metallb.io", ".kyverno.io", ".gatekeeper.sh"),
    *(".smi-spec.io", ".argocd-image-updater.argoproj.io"),
)
"""API groups whose kinds only hold configuration."""

_CONFIG_ONLY_KIND_SUFFIX = re.compile(
    r"(Monitor|Probe|Rules?|Secret|Route|Policy|Params|Parameters|Class|Configuration"
    r"|Template|Binding|Grant|Issuer|Certificate|Dashboard|Constraints|Profile|Middleware"
    r"|(?<!^Deployment)Config|VerticalPodAutoscaler|Instrumentation|StorageContainer)$"
)
"""The endings of kinds that, by convention, only hold configuration."""


def may_create_pods(kind: str) -> bool:
    """Return whether a kind like ``Website.example.com`` may have pods that are not simulated."""
    name, _, group = kind.partition(".")
    if name in PODLESS_BUILTIN_KINDS and (not group or group.endswith(".k8s.io")):
        return False
    if any(re.fullmatch(f"{re.escape(group)}/.*/{re.escape(name)}", each) for each in NEW_KINDS):
        return False
    is_config = kind.endswith(_CONFIG_ONLY_GROUPS) or _CONFIG_ONLY_KIND_SUFFIX.search(name)
    return not is_config and adapter_for(kind) is None


def is_gitops_kind(kind: str) -> bool:
    """Return whether Flux or Argo CD installs releases with it. Those are read or listed unread."""
    return kind.endswith(".toolkit.fluxcd.io") or (
        kind.startswith("App") and kind.endswith(".argoproj.io")
    )
