# Macros for scenes, by kind. `word=a:b` sets the macro's fields, with a as $1 and b as $2; $0 is the
# object's name. An object that does not exist yet starts from the macro `new`.
kinds: {Claim: PersistentVolumeClaim, Volume: PersistentVolume, Class: StorageClass, Budget: PodDisruptionBudget, Scaler: HorizontalPodAutoscaler}
short:
  OLDZONE: failure-domain.beta.kubernetes.io/zone
  ZONE: topology.kubernetes.io/zone
  REGION: topology.kubernetes.io/region
  HOST: kubernetes.io/hostname
  REQUIRED: requiredDuringSchedulingIgnoredDuringExecution
  PREFERRED: preferredDuringSchedulingIgnoredDuringExecution
  RWOP: ReadWriteOncePod
  RWO: ReadWriteOnce
  RWX: ReadWriteMany
  ROX: ReadOnlyMany
moves:
  try: Pod p $; delete Pod p
  nodes: Node n1 cpu=2 zone=a $; Node n2 cpu=4 zone=a $; Node n3 cpu=8 zone=b $
  look: next 40
  web: Pod $ app=web cpu=100m memory=100 started=-1000 ready=True:-900
any:
  new: ""
  label: "metadata.labels: {$1: '$2'}"
  unlabel: "metadata.labels: {$1: null}"
  app: "metadata.labels.app: $1"
  zone: "metadata.labels: {ZONE: $1}"
  note: "metadata.annotations.note: '$1'"
  deleting: "metadata.deletionTimestamp: T+0"  # the stored word for `terminating`
  finalizer: "metadata.finalizers: [$1]"
  phase: "status.phase: $1"
  load: "metadata.annotations: {load.wavetank.dev/$1: '$2'}"
  unload: "metadata.annotations: {load.wavetank.dev/$1: null}"
  class: "spec.storageClassName: '$1'"
  mode: "spec.accessModes: [$1]"
  block: "spec.volumeMode: Block"
config:
  backoff: "podInitialBackoffSeconds: $1, podMaxBackoffSeconds: $2"
  percent: "percentageOfNodesToScore: $1"
  named: "profiles: [{schedulerName: $1}]"
  beside: "profiles: [{schedulerName: default-scheduler}, {schedulerName: $1}]"
  without: "profiles: [{plugins: {$1: {disabled: [{name: '$2'}]}}}]"
  weight: "profiles: [{plugins: {score: {enabled: [{name: $1, weight: $2}]}}}]"
  strategy: "profiles: [{pluginConfig: [{name: NodeResourcesFit, args: {scoringStrategy: {type: $1}}}]}]"
  resource: "profiles: [{pluginConfig: [{name: NodeResourcesFit, args: {scoringStrategy: {resources: [{name: $1, weight: $2}]}}}]}]"
  point: "profiles: [{pluginConfig: [{name: NodeResourcesFit, args: {scoringStrategy: {requestedToCapacityRatio: {shape: [{utilization: $1, score: $2}]}}}}]}]"
  ignore: "profiles: [{pluginConfig: [{name: NodeResourcesFit, args: {ignoredResources: [$1], ignoredResourceGroups: [$2]}}]}]"
  balance: "profiles: [{pluginConfig: [{name: NodeResourcesBalancedAllocation, args: {resources: [{name: $1, weight: 1}]}}]}]"
  requires: "profiles: [{pluginConfig: [{name: NodeAffinity, args: {addedAffinity: {REQUIRED: {nodeSelectorTerms: [{matchExpressions: [{key: $1, operator: In, values: [$2]}]}]}}}}]}]"
  prefers: "profiles: [{pluginConfig: [{name: NodeAffinity, args: {addedAffinity: {PREFERRED: [{weight: $3, preference: {matchExpressions: [{key: $1, operator: In, values: [$2]}]}}]}}}]}]"
  hard: "profiles: [{pluginConfig: [{name: InterPodAffinity, args: {hardPodAffinityWeight: $1}}]}]"
  spread: "profiles: [{pluginConfig: [{name: PodTopologySpread, args: {defaultingType: List, defaultConstraints: [{topologyKey: $1, maxSkew: $2, whenUnsatisfiable: $3}]}}]}]"
  timeout: "profiles: [{pluginConfig: [{name: VolumeBinding, args: {bindTimeoutSeconds: $1}}]}]"
  candidates: "profiles: [{pluginConfig: [{name: DefaultPreemption, args: {minCandidateNodesPercentage: $1, minCandidateNodesAbsolute: $2}}]}]"
Node:
  new: "metadata.labels: {HOST: $0}, spec: {}, status.allocatable: {cpu: '2', memory: 4Gi, pods: '20'}"
  cpu: "status.allocatable.cpu: '$1'"
  has: "status.allocatable: {$1: '$2'}"
  lacks: "status.allocatable: {$1: null}"
  taint: "spec.taints: [{key: $1, effect: $2}]"
  untainted: "spec.taints: null"
  cordoned: "spec.unschedulable: $1"
  image: "status.images: [{names: ['$1:$2'], sizeBytes: $3}]"
  managed: "metadata.annotations: {volumes.kubernetes.io/controller-managed-attach-detach: 'true'}"
  ready: "status.conditions: [{type: Ready, status: '$1'}]"
  uses: "status.volumesInUse: [$1]"
Pod:
  new: "spec: {schedulerName: default-scheduler, priority: 0, containers: [{name: c, image: app}]}, status.phase: Pending"
  "on": "spec.nodeName: $1, status.phase: Running"
  cpu: "spec.containers: [{name: c, resources: {requests: {cpu: '$1'}}}]"
  memory: "spec.containers: [{name: c, resources: {requests: {memory: '$1'}}}]"
  asks: "spec.containers: [{name: c, resources: {requests: {$1: '$2'}}}]"
  image: "spec.containers: [{name: c, image: '$1:$2'}]"
  second: "spec.containers: [{name: d, image: more, resources: {requests: {$1: '$2'}}}]"
  init: "spec.initContainers: [{name: i, image: first, resources: {requests: {cpu: '$1'}}}]"
  sidecar: "spec.initContainers: [{name: i, restartPolicy: Always}]"
  initport: "spec.initContainers: [{name: i, ports: [{containerPort: 1, hostPort: $1, protocol: TCP}]}]"
  port: "spec.containers: [{name: c, ports: [{containerPort: 1, hostPort: $1, protocol: $2, hostIP: '$3'}]}]"
  whole: "spec.resources.requests: {$1: '$2'}"
  overhead: "spec.overhead.cpu: '$1'"
  priority: "spec.priority: $1"
  polite: "spec.preemptionPolicy: Never"
  by: "spec.schedulerName: $1"
  gated: "spec.schedulingGates: [{name: wait}]"
  ungated: "spec.schedulingGates: null"
  tolerates: "spec.tolerations: [{key: $1, operator: Exists}]"
  selects: "spec.nodeSelector: {$1: $2}"
  requires: "spec.affinity.nodeAffinity: {REQUIRED: {nodeSelectorTerms: [{matchExpressions: [{key: $1, operator: In, values: [$2]}]}]}}"
  prefers: "spec.affinity.nodeAffinity: {PREFERRED: [{weight: $3, preference: {matchExpressions: [{key: $1, operator: In, values: [$2]}]}}]}"
  near: "spec.affinity.podAffinity: {REQUIRED: [{topologyKey: $2, labelSelector: {matchLabels: {app: $1}}, namespaces: [$3]}]}"
  away: "spec.affinity.podAntiAffinity: {REQUIRED: [{topologyKey: $2, labelSelector: {matchLabels: {app: $1}}, namespaces: [$3]}]}"
  shuns: "spec.affinity.podAntiAffinity: {REQUIRED: [{topologyKey: HOST, labelSelector: {matchExpressions: [{key: app, operator: $1, values: [$2]}]}}]}"
  shunsnobody: "spec.affinity.podAntiAffinity: {REQUIRED: [{topologyKey: HOST}]}"
  shunsteam: "spec.affinity.podAntiAffinity: {REQUIRED: [{topologyKey: HOST, labelSelector: {}, namespaceSelector: {matchLabels: {team: $1}}, namespaces: [$2]}]}"
  likes: "spec.affinity.podAffinity: {PREFERRED: [{weight: $3, podAffinityTerm: {topologyKey: $2, labelSelector: {matchLabels: {app: $1}}}}]}"
  dislikes: "spec.affinity.podAntiAffinity: {PREFERRED: [{weight: $3, podAffinityTerm: {topologyKey: $2, labelSelector: {matchLabels: {app: $1}}}}]}"
  spread: "spec.topologySpreadConstraints: [{topologyKey: $1, maxSkew: $2, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}]"
  spreadwith: "spec.topologySpreadConstraints: [{topologyKey: ZONE, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}, $1: $2}]"
  spreadall: "spec.topologySpreadConstraints: [{topologyKey: ZONE, maxSkew: 1, whenUnsatisfiable: $1, labelSelector: $2, matchLabelKeys: [$3]}]"
  spreadany: "spec.topologySpreadConstraints: [{topologyKey: ZONE, maxSkew: 1, whenUnsatisfiable: $1, labelSelector: {matchExpressions: [{key: app, operator: Exists}]}}]"
  soft: "spec.topologySpreadConstraints: [{topologyKey: $1, maxSkew: $2, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: web}}}]"
  of: "metadata.ownerReferences: [{apiVersion: apps/v1, kind: $1, name: $2, uid: $2-1, controller: true}]"
  started: "status: {startTime: T$1, phase: Running}"
  ready: "status.conditions: [{type: Ready, status: '$1', lastTransitionTime: T$2}]"
  disrupted: "status.conditions: [{type: DisruptionTarget, status: 'True', reason: $1}]"
  nominated: "status.nominatedNodeName: $1"
  uses: "metadata.annotations: {usage.wavetank.dev/$1: '$2'}"
  timeless: "status.conditions: [{type: Ready, lastTransitionTime: null}]"
  claim: "spec.volumes: [{name: $1, persistentVolumeClaim: {claimName: $1}}]"
  ephemeral: "spec.volumes: [{name: $1, ephemeral: {}}]"
  scratch: "spec.volumes: [{name: scratch, emptyDir: {}}]"
  ebs: "spec.volumes: [{name: $1, awsElasticBlockStore: {volumeID: $1, readOnly: $2}}]"
  gce: "spec.volumes: [{name: $1, gcePersistentDisk: {pdName: $1, readOnly: $2}}]"
  iscsi: "spec.volumes: [{name: $1, iscsi: {iqn: $1, readOnly: $2}}]"
  rbd: "spec.volumes: [{name: $1, rbd: {image: $1, pool: $2, monitors: [m]}}]"
Namespace: {}
Service:
  selects: "spec.selector: {$1: $2}"
ReplicaSet: &owner
  selects: "spec.selector.matchLabels: {$1: $2}"
  having: "spec.selector.matchExpressions: [{key: $1, operator: Exists}]"
StatefulSet: *owner
Budget:
  selects: "spec.selector.matchLabels.app: $1"
  all: "spec.selector: {}"
  but: "spec.selector.matchExpressions: [{key: app, operator: NotIn, values: [$1]}]"
  allows: "status.disruptionsAllowed: $1"
  evicted: "status.disruptedPods: {$1: T+0}"
CSINode:
  limit: "spec.drivers: [{name: $1, nodeID: $0, allocatable: {count: $2}}]"
  migrated: "metadata.annotations: {storage.alpha.kubernetes.io/migrated-plugins: kubernetes.io/aws-ebs}"
Class:
  new: "provisioner: kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer"
  by: "provisioner: $1"
  immediate: "volumeBindingMode: Immediate"
  within: "allowedTopologies: [{matchLabelExpressions: [{key: ZONE, values: [$1]}]}]"
Claim:
  new: "spec: {storageClassName: '', volumeMode: Filesystem, resources: {requests: {storage: 1Gi}}}, status.phase: Pending"
  size: "spec.resources.requests.storage: $1Gi"
  wants: "spec.volumeName: $1"
  bound: "spec.volumeName: $1, status.phase: Bound, metadata.annotations: {pv.kubernetes.io/bind-completed: 'yes'}"
  selected: "metadata.annotations: {volume.kubernetes.io/selected-node: $1}"
  selects: "spec.selector.matchLabels.app: $1"
  of: "metadata.ownerReferences: [{apiVersion: v1, kind: Pod, name: $1, uid: $1-1, controller: true}]"
Volume:
  new: "spec: {capacity: {storage: 1Gi}, volumeMode: Filesystem, persistentVolumeReclaimPolicy: Retain}, status.phase: Available"
  size: "spec.capacity.storage: $1Gi"
  within: "spec.nodeAffinity.required.nodeSelectorTerms: [{matchExpressions: [{key: $1, operator: In, values: [$2]}]}]"
  kept: "spec.claimRef: {apiVersion: v1, kind: PersistentVolumeClaim, namespace: default, name: $1}"
  of: "spec.claimRef: {apiVersion: v1, kind: PersistentVolumeClaim, namespace: default, name: $1, uid: $1-1}, status.phase: Bound"
  free: "spec.claimRef: null"
  csi: "spec.csi: {driver: $1, volumeHandle: $0}"
  ebs: "spec.awsElasticBlockStore.volumeID: $1"
  fibre: "spec.fc.wwids: [$0]"
Deployment:
  new: "spec.selector.matchLabels.app: $0"
  replicas: "spec.replicas: $1"
  has: "status.replicas: $1"
  selects: "spec.selector.matchLabels.app: $1"
Scaler:
  new: "spec: {scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}, minReplicas: 1, maxReplicas: 100}"
  target: "spec.scaleTargetRef: {kind: $1, name: $2}"
  between: "spec: {minReplicas: $1, maxReplicas: $2}"
  percent: "spec.metrics: [{type: Resource, resource: {name: $1, target: {type: Utilization, averageUtilization: $2}}}]"
  average: "spec.metrics: [{type: Resource, resource: {name: $1, target: {type: AverageValue, averageValue: '$2'}}}]"
  container: "spec.metrics: [{type: ContainerResource, containerResource: {name: cpu, container: c, target: {type: Utilization, averageUtilization: $1}}}]"
  pods: "spec.metrics: [{type: Pods, pods: {metric: {name: $1}, target: {type: AverageValue, averageValue: '$2'}}}]"
  object: "spec.metrics: [{type: Object, object: {describedObject: {apiVersion: apps/v1, kind: Deployment, name: $1}, metric: {name: hits}, target: {type: Value, value: '$2'}}}]"
  objecteach: "spec.metrics: [{type: Object, object: {describedObject: {apiVersion: apps/v1, kind: Deployment, name: $1}, metric: {name: hits}, target: {type: AverageValue, averageValue: '$2'}}}]"
  queue: "spec.metrics: [{type: External, external: {metric: {name: queue}, target: {type: Value, value: '$1'}}}]"
  queueeach: "spec.metrics: [{type: External, external: {metric: {name: queue}, target: {type: AverageValue, averageValue: '$1'}}}]"
  aimless: "spec.metrics: [{type: $1, $2: {name: $3, metric: {name: queue}, target: {type: Value}}}]"
  up: "spec.behavior.scaleUp: {selectPolicy: $1, stabilizationWindowSeconds: $2}"
  down: "spec.behavior.scaleDown: {selectPolicy: $1, stabilizationWindowSeconds: $2}"
  adds: "spec.behavior.scaleUp.policies: [{type: $1, value: $2, periodSeconds: $3}]"
  removes: "spec.behavior.scaleDown.policies: [{type: $1, value: $2, periodSeconds: $3}]"
  freely: "spec.behavior: {scaleUp: &it {selectPolicy: Max, stabilizationWindowSeconds: 0, policies: [{type: Pods, value: 100, periodSeconds: 1}]}, scaleDown: *it}"
