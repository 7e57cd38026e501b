"""What the release after the model's adds to the API.

Readers of manifests accept these additions; no component of the model acts on them. The sources are
``CHANGELOG-1.37.md``, ``pkg/features/kube_features.go`` and the types in ``k8s.io/api``. The gates
of fields and values that the schema tables already have are in ``feature_gates``.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache

from wavetank.model.values import frozen

NEXT_RELEASE = "1.37"

NEW_KINDS = (
    "certificates.k8s.io/v1/ClusterTrustBundle",
    "certificates.k8s.io/v1/PodCertificateRequest",
    "resource.k8s.io/v1/DeviceTaintRule",
    "storagemigration.k8s.io/v1/StorageVersionMigration",
)
"""The kinds that it serves by default. None of them creates pods."""

NEW_SAFE_SYSCTLS = ("net.ipv4.tcp_notsent_lowat", "net.ipv4.tcp_slow_start_after_idle")
"""The sysctls that Pod Security allows in addition (``policy/check_sysctls.go``)."""

_NEW_FIELDS = """\
- HorizontalPodAutoscalerCondition.observedGeneration NodeSystemInfo.runningInUserNamespace
AtomicWriteVolumeUserFields ConfigMapVolumeSource.defaultUser SecretVolumeSource.defaultUser
AtomicWriteVolumeUserFields DownwardAPIVolumeSource.defaultUser ProjectedVolumeSource.defaultUser
AtomicWriteVolumeUserFields ClusterTrustBundleProjection.user PodCertificateProjection.user
AtomicWriteVolumeUserFields DownwardAPIVolumeFile.user KeyToPath.user
AtomicWriteVolumeUserFields ServiceAccountTokenProjection.user
CSIVolumeHealth CSINode.status PersistentVolumeClaimStatus.healthStatus PodStatus.volumeHealth
DRADerivedAttributes DeviceSubRequest.derivedAttributes! ExactDeviceRequest.derivedAttributes!
DRADeviceCompatibilityGroups DeviceCounterConsumption.compatibilityGroups!
DRANodeAllocatableResources Device.nodeAllocatableResources!
DRAOptionalNodeOperations DeviceRequestAllocationResult.skipNodeOperations
DRAOptionalNodeOperations ResourceSliceSpec.skipNodeOperations
DRAPartitionableDevicesType ResourceSliceSpec.partitionTypeAttribute
EmptyDirVolumeMode EmptyDirVolumeSource.mode
EvictionRequestAPI PodSpec.evictionResponders
GRPCContainerProbeTLS GRPCAction.mode
H2CContainerProbe HTTPGetAction.protocol
InPlacePodVerticalScalingSchedulerPreemption NodeSpec.podPreemptionPolicy
VolumeBindMountOptions VolumeMount.bindMountOptions
WorkloadWithJob JobSpec.scheduling!
"""
"""Each line has a gate that is off by default, or ``-``, and then fields.

A ``!`` marks a field that affects where pods run. ``evictionResponders`` does not: they respond to
EvictionRequests, and a drain makes none.
"""


@frozen
class NewField:
    """The ``gate`` that a field needs ("" for none), and whether it ``affects_placement``."""

    gate: str
    affects_placement: bool


@cache
def new_fields() -> Mapping[str, NewField]:
    """Return the fields that the schema tables lack, by names such as ``KeyToPath.user``."""
    return {
        name.rstrip("!"): NewField(gate.strip("-"), name.endswith("!"))
        for gate, *names in map(str.split, _NEW_FIELDS.splitlines())
        for name in names
    }
