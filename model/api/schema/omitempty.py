"""The ``omitempty`` rules: which empty values Kubernetes leaves out of serialized objects.

Models ``omitempty`` on the Go types in k8s.io/api. An empty list, an empty map, 0, false and "" are
omitted on serialization, so they disappear once an object is stored. Pointer fields are the
exception, because for them unset and zero differ. The published schema does not mark pointers, so
they are listed here. Required fields are always serialized.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache
from typing import Any

from wavetank.model.api.schema.openapi import FieldSchema
from wavetank.model.grouping import group_pairs

_POINTER_FIELDS_TABLE = """
admissionregistration/v1/MatchResources matchPolicy
admissionregistration/v1/MutatingWebhook failurePolicy matchPolicy timeoutSeconds reinvocationPolicy
admissionregistration/v1/NamedRuleWithOperations scope
admissionregistration/v1/ParamRef parameterNotFoundAction
admissionregistration/v1/RuleWithOperations scope
admissionregistration/v1/ServiceReference path port
admissionregistration/v1/ValidatingAdmissionPolicySpec failurePolicy
admissionregistration/v1/ValidatingWebhook failurePolicy matchPolicy timeoutSeconds
admissionregistration/v1/Validation reason
admissionregistration/v1/WebhookClientConfig url
apiextensions/v1/CustomResourceDefinitionVersion deprecationWarning
apiextensions/v1/CustomResourceSubresourceScale labelSelectorPath
apiextensions/v1/JSONSchemaProps $ref x-kubernetes-list-type x-kubernetes-map-type
apiregistration/v1/ServiceReference port
apps/v1/DaemonSetSpec revisionHistoryLimit
apps/v1/DaemonSetStatus collisionCount
apps/v1/DeploymentSpec replicas revisionHistoryLimit progressDeadlineSeconds
apps/v1/DeploymentStatus collisionCount terminatingReplicas
apps/v1/ReplicaSetSpec replicas
apps/v1/ReplicaSetStatus terminatingReplicas
apps/v1/RollingUpdateStatefulSetStrategy partition
apps/v1/StatefulSetSpec replicas revisionHistoryLimit
apps/v1/StatefulSetStatus collisionCount
autoscaling/v1/HorizontalPodAutoscalerSpec minReplicas targetCPUUtilizationPercentage
autoscaling/v1/HorizontalPodAutoscalerStatus currentCPUUtilizationPercentage observedGeneration
autoscaling/v2/HPAScalingRules stabilizationWindowSeconds selectPolicy
autoscaling/v2/HorizontalPodAutoscalerSpec minReplicas
autoscaling/v2/HorizontalPodAutoscalerStatus observedGeneration
autoscaling/v2/MetricTarget averageUtilization
batch/v1/CronJobSpec startingDeadlineSeconds suspend successfulJobsHistoryLimit
batch/v1/CronJobSpec failedJobsHistoryLimit timeZone
batch/v1/JobSpec activeDeadlineSeconds backoffLimit backoffLimitPerIndex completionMode
batch/v1/JobSpec completions managedBy
batch/v1/JobSpec manualSelector maxFailedIndexes parallelism podReplacementPolicy suspend
batch/v1/JobSpec ttlSecondsAfterFinished
batch/v1/JobStatus ready terminating failedIndexes
batch/v1/PodFailurePolicyOnExitCodesRequirement containerName
batch/v1/SuccessPolicyRule succeededCount succeededIndexes
certificates/v1/CertificateSigningRequestSpec expirationSeconds
coordination/v1/LeaseSpec holderIdentity leaseDurationSeconds leaseTransitions preferredHolder
coordination/v1/LeaseSpec strategy
core/v1/AppArmorProfile localhostProfile
core/v1/AzureDiskVolumeSource cachingMode fsType readOnly kind
core/v1/CSIVolumeSource readOnly fsType
core/v1/ClientIPConfig timeoutSeconds
core/v1/ConfigMap immutable
core/v1/ConfigMapEnvSource optional
core/v1/ConfigMapKeySelector optional
core/v1/ConfigMapProjection optional
core/v1/ConfigMapVolumeSource optional defaultMode
core/v1/ContainerStatus started
core/v1/DownwardAPIVolumeFile mode
core/v1/DownwardAPIVolumeSource defaultMode
core/v1/EndpointAddress nodeName
core/v1/EndpointPort appProtocol
core/v1/FCVolumeSource lun
core/v1/FileKeySelector optional
core/v1/GRPCAction service
core/v1/ISCSIPersistentVolumeSource initiatorName
core/v1/ISCSIVolumeSource initiatorName
core/v1/KeyToPath mode
core/v1/LocalVolumeSource fsType
core/v1/PersistentVolumeClaimSpec storageClassName volumeMode volumeAttributesClassName
core/v1/PersistentVolumeClaimStatus currentVolumeAttributesClassName
core/v1/PersistentVolumeSpec volumeMode volumeAttributesClassName
core/v1/PodDNSConfigOption value
core/v1/PodResourceClaim resourceClaimName resourceClaimTemplateName
core/v1/PodSecurityContext runAsUser runAsGroup runAsNonRoot fsGroup fsGroupChangePolicy
core/v1/PodSecurityContext supplementalGroupsPolicy
core/v1/PodSecurityContext seLinuxChangePolicy
core/v1/PodSpec activeDeadlineSeconds automountServiceAccountToken enableServiceLinks hostUsers
core/v1/PodSpec hostnameOverride
core/v1/PodSpec preemptionPolicy priority runtimeClassName setHostnameAsFQDN shareProcessNamespace
core/v1/PodSpec terminationGracePeriodSeconds
core/v1/PortStatus error
core/v1/Probe terminationGracePeriodSeconds
core/v1/ProjectedVolumeSource defaultMode
core/v1/ReplicationControllerSpec replicas
core/v1/SeccompProfile localhostProfile
core/v1/Secret immutable
core/v1/SecretEnvSource optional
core/v1/SecretKeySelector optional
core/v1/SecretProjection optional
core/v1/SecretVolumeSource optional defaultMode
core/v1/SecurityContext allowPrivilegeEscalation privileged procMount readOnlyRootFilesystem
core/v1/SecurityContext runAsGroup
core/v1/SecurityContext runAsNonRoot runAsUser
core/v1/ServiceAccount automountServiceAccountToken
core/v1/ServiceAccountTokenProjection expirationSeconds
core/v1/ServicePort appProtocol
core/v1/ServiceSpec allocateLoadBalancerNodePorts internalTrafficPolicy ipFamilyPolicy
core/v1/ServiceSpec loadBalancerClass
core/v1/ServiceSpec trafficDistribution
core/v1/Toleration tolerationSeconds
core/v1/TopologySpreadConstraint minDomains nodeAffinityPolicy nodeTaintsPolicy
core/v1/TypedLocalObjectReference apiGroup
core/v1/TypedObjectReference apiGroup namespace
core/v1/VolumeMount recursiveReadOnly mountPropagation
core/v1/WindowsSecurityContextOptions gmsaCredentialSpecName gmsaCredentialSpec runAsUserName
core/v1/WindowsSecurityContextOptions hostProcess
discovery/v1/Endpoint hostname nodeName zone
discovery/v1/EndpointConditions ready serving terminating
discovery/v1/EndpointPort name protocol port appProtocol
flowcontrol/v1/ExemptPriorityLevelConfiguration nominalConcurrencyShares lendablePercent
flowcontrol/v1/LimitedPriorityLevelConfiguration nominalConcurrencyShares lendablePercent
flowcontrol/v1/LimitedPriorityLevelConfiguration borrowingLimitPercent
meta/v1/ObjectMeta deletionGracePeriodSeconds
meta/v1/OwnerReference controller blockOwnerDeletion
networking/v1/HTTPIngressPath pathType
networking/v1/IngressClassParametersReference scope
networking/v1/IngressClassParametersReference apiGroup namespace
networking/v1/IngressSpec ingressClassName
networking/v1/NetworkPolicyPort endPort protocol
policy/v1/PodDisruptionBudgetSpec unhealthyPodEvictionPolicy
resource/v1/Device nodeName allNodes bindsToNode allowMultipleAllocations
resource/v1/DeviceAttribute bool int string version
resource/v1/DeviceClassSpec extendedResourceName
resource/v1/DeviceConstraint matchAttribute distinctAttribute
resource/v1/DeviceToleration tolerationSeconds
resource/v1/ExactDeviceRequest adminAccess
resource/v1/ResourceSliceSpec nodeName allNodes perDeviceNodeSelection
scheduling/v1/PriorityClass preemptionPolicy
storage/v1/CSIDriverSpec attachRequired fsGroupPolicy nodeAllocatableUpdatePeriodSeconds
storage/v1/StorageClass allowVolumeExpansion reclaimPolicy volumeBindingMode
storage/v1/TokenRequest expirationSeconds
storage/v1/VolumeAttachmentSource persistentVolumeName
storage/v1/VolumeNodeResources count
"""


@cache
def _pointer_fields_by_struct() -> Mapping[str, list[str]]:
    rows = map(str.split, _POINTER_FIELDS_TABLE.strip().splitlines())
    return group_pairs((name, field) for name, *fields in rows for field in fields)


_ZERO_VALUES = {"string": "", "byte": "", "bool": False, "int32": 0, "int64": 0, "number": 0}


def is_serialized(value: Any, name: str, key: str, field: FieldSchema) -> bool:
    """Return whether Kubernetes serializes this value of the field ``key`` of struct ``name``."""
    if value is None:
        return False
    # The JSONSchemaProps fields matched here, such as minimum, maxLength and
    # x-kubernetes-preserve-unknown-fields, are pointers.
    if field.required or (
        name.endswith("JSONSchemaProps") and key.startswith(("m", "x-kubernetes-p"))
    ):
        return True
    if field.type.startswith(("[]", "{}")):
        return bool(value != ([] if field.type.startswith("[]") else {}))
    zero = _ZERO_VALUES.get(field.type)
    if type(value) is not type(zero) or value != zero:  # a zero of the wrong type is an error
        return True
    return key in _pointer_fields_by_struct().get(name, ())
