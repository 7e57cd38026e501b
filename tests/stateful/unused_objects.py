"""An object of each kind that no other object of a test uses, and that uses none."""

import yaml

from wavetank.model.api.kind_table import KINDS

_POD = "{containers: [{name: c, image: 'unused:1'}], restartPolicy: %s, schedulerName: %s}"
_TEMPLATE = "template: {metadata: {labels: {app: unused}}, spec: %s}"
_SELECTOR = "selector: {matchLabels: {app: unused}}"
_PODS = f"{_SELECTOR}, {_TEMPLATE % (_POD % ('Always', 'default-scheduler'))}"
_RUN = f"suspend: true, {_TEMPLATE % (_POD % ('Never', 'other'))}"
_DISK = "accessModes: [ReadWriteOnce], storageClassName: unused"
_BINDING = "roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: unused}"
_WEBHOOK = """webhooks: [{name: unused.example.com, sideEffects: None, rules: [],
  admissionReviewVersions: [v1], clientConfig: {service: {name: unused, namespace: unused}}}]"""
_DEVICES = "{devices: {requests: [{name: r, exactly: {deviceClassName: unused}}]}}"

_FIELDS = {
    "ReplicaSet": f"spec: {{replicas: 0, {_PODS}}}",
    "Deployment": f"spec: {{replicas: 0, {_PODS}}}",
    "StatefulSet": f"spec: {{replicas: 0, serviceName: unused, {_PODS}}}",
    "DaemonSet": f"spec: {{{_PODS.replace('{containers', '{nodeSelector: {a: b}, containers')}}}",
    "ReplicationController": f"spec: {{replicas: 0, {_PODS.partition('}}, ')[2]}}}",
    "PodTemplate": _PODS.partition("}}, ")[2],
    "Job": f"spec: {{{_RUN}}}",
    "CronJob": f"spec: {{schedule: '0 0 1 1 *', suspend: true, jobTemplate: {{spec: {{{_RUN}}}}}}}",
    "ControllerRevision": "revision: 1, data: {a: b}",
    "Service": """spec: {selector: {app: unused}, ports: [{port: 80}],
      trafficDistribution: PreferClose}""",
    "EndpointSlice": "addressType: IPv4, endpoints: []",
    "Ingress": "spec: {defaultBackend: {service: {name: unused, port: {number: 80}}}}",
    "IngressClass": "spec: {controller: example.com/unused}",
    "NetworkPolicy": "spec: {podSelector: {matchLabels: {app: unused}}}",
    "ServiceCIDR": "spec: {cidrs: [10.200.0.0/24]}",
    "PersistentVolume": f"spec: {{{_DISK}, capacity: {{storage: 1Gi}}, hostPath: {{path: /a}}}}",
    "PersistentVolumeClaim": f"spec: {{{_DISK}, resources: {{requests: {{storage: 1Gi}}}}}}",
    "StorageClass": "provisioner: ebs.csi.aws.com, volumeBindingMode: WaitForFirstConsumer",
    "CSINode": "spec: {drivers: []}",
    "CSIDriver": "spec: {attachRequired: false}",
    "CSIStorageCapacity": "storageClassName: unused",
    "VolumeAttachment": "spec: {attacher: a, nodeName: z, source: {persistentVolumeName: unused}}",
    "VolumeAttributesClass": "driverName: unused, parameters: {a: b}",
    "ResourceQuota": "spec: {hard: {pods: '1000'}}",
    "LimitRange": "spec: {limits: [{type: PersistentVolumeClaim, max: {storage: 1Ti}}]}",
    "PriorityClass": "value: 1000",
    "RuntimeClass": "handler: unused",
    "PodDisruptionBudget": f"spec: {{minAvailable: 1, {_SELECTOR}}}",
    "HorizontalPodAutoscaler": """spec: {maxReplicas: 1,
      scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: unused}}""",
    "CustomResourceDefinition": """spec: {group: example.com, scope: Namespaced,
      names: {plural: unused, kind: Unused}, versions: [{name: v1, served: true, storage: true,
      schema: {openAPIV3Schema: {type: object}}}]}""",
    "RoleBinding": _BINDING,
    "ClusterRoleBinding": _BINDING,
    "DeviceClass": "spec: {}",
    "ResourceClaim": f"spec: {_DEVICES}",
    "ResourceClaimTemplate": f"spec: {{spec: {_DEVICES}}}",
    "ResourceSlice": """spec: {driver: unused.example.com, allNodes: true,
      pool: {name: unused, generation: 1, resourceSliceCount: 1}}""",
    "MutatingWebhookConfiguration": _WEBHOOK,
    "ValidatingWebhookConfiguration": _WEBHOOK,
    "ValidatingAdmissionPolicy": """spec: {validations: [{expression: 'true'}], matchConstraints:
      {resourceRules: [{apiGroups: [a.io], apiVersions: [v1], operations: [CREATE],
      resources: [a]}]}}""",
    "ValidatingAdmissionPolicyBinding": "spec: {policyName: unused, validationActions: [Deny]}",
    "APIService": "spec: {group: a.io, version: v1, groupPriorityMinimum: 1, versionPriority: 1}",
    "FlowSchema": "spec: {priorityLevelConfiguration: {name: unused}}",
    "PriorityLevelConfiguration": "spec: {type: Limited, limited: {limitResponse: {type: Reject}}}",
    **dict.fromkeys(("Namespace", "ServiceAccount", "ConfigMap", "Secret", "Lease"), ""),
    **dict.fromkeys(("Endpoints", "Role", "ClusterRole"), ""),
}
_NAMES = {"CustomResourceDefinition": "unused.example.com", "APIService": "v1.a.io"}
_NAMES |= {"ReplicationController": "unused-rc"}  # it is read as a ReplicaSet

WITHOUT_UNUSED_FORM = {"Node", "Pod", "Event", "IPAddress", "CertificateSigningRequest"}
"""Nodes and pods change the capacity. The other kinds are written by the cluster."""

UNUSED = [
    {
        "apiVersion": KINDS[kind].api_version,
        "kind": kind,
        "metadata": {"name": _NAMES.get(kind, "unused"), "labels": {"unused": "true"}},
        **yaml.safe_load(f"{{{fields}}}"),
    }
    for kind, fields in _FIELDS.items()
]
