# Edits of objects that users do not apply: nodes, running pods, and what controllers create.
# Each entry lists a patch and, if there is one, the patch that undoes it. An object is a strategic
# merge patch, of the status if it has one. A list is a JSON patch.

Pod:
  finalizer: &finalizer
    - {metadata: {finalizers: [example.com/hold]}}
    - &release {metadata: {$deleteFromPrimitiveList/finalizers: [example.com/hold]}}
  release: [*release]
  label: &label [{metadata: {labels: {version: v2}}}, {metadata: {labels: {version: null}}}]
  no app label: [{metadata: {labels: {app: null}}}, {metadata: {labels: {app: web}}}]
  no annotations: &unannotated [{metadata: {annotations: null}}]
  no owner: &orphaned [{metadata: {ownerReferences: null}}]
  deletion cost:
    - {metadata: {annotations: {controller.kubernetes.io/pod-deletion-cost: "-1"}}}
    - {metadata: {annotations: {controller.kubernetes.io/pod-deletion-cost: null}}}
  image:
    - [{op: replace, path: /spec/containers/0/image, value: "web:bad"}]
    - [{op: replace, path: /spec/containers/0/image, value: "web:1"}]
  init image: [[{op: replace, path: /spec/initContainers/0/image, value: "helper:2"}]]
  deadline: [{spec: {activeDeadlineSeconds: 1}}, {spec: {activeDeadlineSeconds: null}}]
  late deadline: [{spec: {activeDeadlineSeconds: 3600}}, {spec: {activeDeadlineSeconds: 7200}}]
  tolerates all: [{spec: {tolerations: [{operator: Exists}]}}, {spec: {tolerations: null}}]
  tolerates cordon: [{spec: {tolerations: [{key: node.kubernetes.io/unschedulable, operator: Exists}]}}]
  toleration time:
    - [{op: add, path: /spec/tolerations/0/tolerationSeconds, value: 5}]
    - [{op: remove, path: /spec/tolerations/0/tolerationSeconds}]
  one gate less: [[{op: remove, path: /spec/schedulingGates/0}], {spec: {schedulingGates: [{name: example.com/gate}]}}]
  narrowed and ungated: [{spec: {schedulingGates: null, nodeSelector: {topology.kubernetes.io/zone: zone-b}}}]
  other node: [{spec: {nodeName: n2}}]
  short grace: [{spec: {terminationGracePeriodSeconds: 1}}]
  readiness condition:
    - {status: {conditions: [{type: example.com/ready, status: "True"}]}}
    - {status: {conditions: [{type: example.com/ready, status: "False"}]}}

Node:
  label: [{metadata: {labels: {pool: web}}}, {metadata: {labels: {pool: null}}}]
  hostname: [{metadata: {labels: {kubernetes.io/hostname: renamed}}}, {metadata: {labels: {kubernetes.io/hostname: n1}}}]
  zone: [{metadata: {labels: {topology.kubernetes.io/zone: zone-c}}}, &zone {metadata: {labels: {topology.kubernetes.io/zone: zone-a}}}]
  no zone: [{metadata: {labels: {topology.kubernetes.io/zone: null}}}, *zone]
  region: [{metadata: {labels: {topology.kubernetes.io/region: region-n1}}}, {metadata: {labels: {topology.kubernetes.io/region: null}}}]
  cordon: [{spec: {unschedulable: true}}, {spec: {unschedulable: null}}]
  taint value:
    - [{op: replace, path: /spec/taints/0/value, value: db}]
    - [{op: replace, path: /spec/taints/0/value, value: web}]
  taint: [{spec: {taints: [{key: dedicated, value: web, effect: NoExecute}]}}, {spec: {taints: null}}]
  out of service: [{spec: {taints: [{key: node.kubernetes.io/out-of-service, effect: NoExecute}]}}, {spec: {taints: null}}]
  more pods: [{status: {allocatable: {pods: "20"}, capacity: {pods: "20"}}}]
  image: [{status: {images: [{names: ["web:1"], sizeBytes: 900000000}]}}, {status: {images: null}}]

ReplicaSet:
  finalizer: *finalizer
  label: *label
  no annotations: *unannotated
  no owner: *orphaned
  ready later: [{spec: {minReadySeconds: 15}}, {spec: {minReadySeconds: 0}}]

Job:
  finalizer: *finalizer
  no annotations: *unannotated
  node selector: [{spec: {template: {spec: {nodeSelector: {topology.kubernetes.io/zone: zone-a}}}}}]
  other manager: [{spec: {managedBy: example.com/queue}}]

ControllerRevision:
  finalizer: *finalizer
  number: [{revision: 7}, {revision: 1}]

PersistentVolumeClaim:
  finalizer: *finalizer
  label: *label
  size: [{spec: {resources: {requests: {storage: 2Gi}}}}, {spec: {resources: {requests: {storage: 1Gi}}}}]
  volume: [{spec: {volumeName: v1}}]
  class: [{spec: {storageClassName: standard}}]

PersistentVolume:
  reclaim policy: [{spec: {persistentVolumeReclaimPolicy: Delete}}, {spec: {persistentVolumeReclaimPolicy: Retain}}]
