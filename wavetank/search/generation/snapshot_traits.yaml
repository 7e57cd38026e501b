# The words of a snapshot (see snapshots.py), as NAME or NAME=DEFAULT.
# A trait is a part of a manifest, other words, or both (`is`). `pods` has words for its pods.
# $value is the argument, and $text the same as a string. $app is the name of the topmost owner.

# Any object
object: {metadata: {name: $name, generation: 1, creationTimestamp: t-3000, labels: {app: $app}}}
name: metadata.name=$text
app: metadata.labels.app=$text
age: metadata.creationTimestamp=t-$text
elsewhere: metadata.namespace=other
owned: {metadata: {ownerReferences: [{apiVersion: $version, kind: $kind, name: $owner, uid: uid-$owner, controller: true, blockOwnerDeletion: true}]}}
orphan: metadata.ownerReferences=null
of-predecessor: {metadata: {ownerReferences: [{apiVersion: $version, kind: $kind, name: $owner, uid: uid-gone, controller: true}]}}
weakly-owned: {metadata: {ownerReferences: [{apiVersion: $version, kind: $kind, name: $owner, uid: uid-$owner}]}}
of-operator=true: {metadata: {ownerReferences: [{apiVersion: example.com/v1, kind: Widget, name: w, uid: uid-w, controller: $value}]}}
of-map: {metadata: {ownerReferences: [{apiVersion: v1, kind: ConfigMap, name: $text, uid: uid-$text, blockOwnerDeletion: true}]}}
of-pod: {metadata: {ownerReferences: [{apiVersion: v1, kind: Pod, name: $text, uid: uid-$text, controller: true}]}}
finalizer=example.com/hold: {metadata: {finalizers: [$text]}}
deleted=example.com/hold: finalizer=$text metadata.deletionTimestamp=t-5 metadata.deletionGracePeriodSeconds=0
annotated=a: {metadata: {annotations: {example.com/note: $text}}}
applied: {metadata: {annotations: {kubectl.kubernetes.io/last-applied-configuration: "{}"}}}
condition: {status: {conditions: [{type: $text, status: "True", reason: Set, message: set, lastTransitionTime: t-100}]}}
decorated: annotated metadata.labels.team=a finalizer
lacks: {is: condition=$text, status: {conditions: [{type: $text, status: "False"}]}}
long-name: repeated=abcdefghijklmnopqrstuvwxy
repeated: metadata.name=$text$text$text$text$text$text$text$text$text$textabc
foreign: decorated condition=example.com/Audited
map: {kind: ConfigMap}
secret: {kind: Secret}
role: {kind: ClusterRole}
namespace: {kind: Namespace, spec: {finalizers: [kubernetes]}, status: {phase: Active}}
emptying: metadata.deletionTimestamp=t-5 status.phase=Terminating

# Pods
image=1: {spec: {containers: [{name: c, image: "web:$text"}]}}
pod: {kind: Pod, is: image pending}
pending: status.phase=Pending
at=n1: nodeName=$text
ip: {status: {podIP: $text}}
unready=600:
  is: at ip=10.1.0.$number
  status:
    phase: Running
    startTime: t-900
    conditions: [{type: Ready, status: "False", lastTransitionTime: t-$text}]
    containerStatuses: [{name: c, image: "web:1"}]
ready=600: {is: unready=$text, status: {conditions: [{type: Ready, status: "True"}]}}
ended: unready=$text stopped=$text
exit: {status: {containerStatuses: [{name: c, state: {terminated: {exitCode: $value}}}]}}
succeeded=700: ended=$text exit=0 status.phase=Succeeded
failed=700: ended=$text exit=1 status.phase=Failed
rejected: at status.phase=Failed status.reason=OutOfcpu
evicted: failed status.reason=Evicted
terminating: metadata.deletionTimestamp=t--28 metadata.deletionGracePeriodSeconds=30
restarts: {status: {containerStatuses: [{name: c, restartCount: $value}]}}
init: {spec: {initContainers: [{name: i, image: "init:1", ports: [{name: http, containerPort: 7000}]}]}}
init-exit: {is: init, status: {initContainerStatuses: [{name: i, restartCount: 2, state: {terminated: {exitCode: $value}}}]}}
variable=MODE: {spec: {containers: [{name: c, env: [{name: $text, value: "1"}]}]}}
duplicates: {is: variable variable tolerates-unready tolerates-unready, spec: {containers: [{name: c, ports: [{containerPort: 53}, {containerPort: 53}]}]}}
second: {spec: {containers: [{name: d, image: "web:1"}]}, status: {containerStatuses: [{name: d, state: {terminated: {exitCode: 3, finishedAt: t-$text}}}]}}
stopped: {status: {containerStatuses: [{name: c, state: {terminated: {finishedAt: t-$text}}}]}}
sidecar: {spec: {initContainers: [{name: s, image: "proxy:1", restartPolicy: Always, ports: [{name: http, containerPort: 9000}], resources: {requests: {cpu: 100m}}}]}}
disrupted=True: {status: {conditions: [{type: DisruptionTarget, status: $text, reason: EvictionByEvictionAPI, lastTransitionTime: t-50}]}}
cost: {metadata: {annotations: {controller.kubernetes.io/pod-deletion-cost: $text}}}
requests=100m: {spec: {containers: [{name: c, resources: {requests: {cpu: $text, memory: 100Mi}}}]}}
limits: {spec: {containers: [{name: c, resources: {requests: &limits {example.com/gpu: "1", hugepages-2Mi: 2Mi, ephemeral-storage: 1Gi, cpu: "1"}, limits: *limits}}]}}
listens=8080: {spec: {containers: [{name: c, ports: [{name: admin, containerPort: 1}, {name: http, containerPort: $value}]}]}}
tolerates=null: {spec: {tolerations: [{key: example.com/a, operator: Exists, effect: NoExecute, tolerationSeconds: $value}]}}
tolerates-all=null: {spec: {tolerations: [{operator: Exists, effect: NoExecute, tolerationSeconds: $value}]}}
tolerates-unready: {spec: {tolerations: [{key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 5}]}}
mounts: {spec: {volumes: [{name: data, persistentVolumeClaim: {claimName: $text}}]}}
ephemeral: {spec: {volumes: [{name: tmp, ephemeral: {volumeClaimTemplate: {spec: &claim {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}}}]}}
scratch=tmp: {spec: {volumes: [{name: $text, emptyDir: {}}]}}
for: {spec: {affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchFields: [{key: metadata.name, operator: In, values: [$text]}]}]}}}}}
prefers: {spec: {affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1, preference: {matchExpressions: [{key: pool, operator: Exists}]}}]}}}}

# Nodes
node: {kind: Node, is: health=True, pods: orphan, status: {allocatable: {cpu: "2", pods: "30"}}}
health: {status: {conditions: [{type: Ready, status: $text, lastTransitionTime: t-100}]}}
zone: {metadata: {labels: {topology.kubernetes.io/zone: $text}}}
region: {metadata: {labels: {topology.kubernetes.io/region: $text}}}
pool: metadata.labels.pool=$text
no-schedule=example.com/a: {spec: {taints: [{key: $text, effect: NoSchedule}]}}
no-execute=example.com/a: {spec: {taints: [{key: $text, effect: NoExecute, timeAdded: t-10}]}}
lost: no-schedule=node.kubernetes.io/unreachable no-execute=node.kubernetes.io/unreachable
attached: {status: {volumesAttached: [{name: $text, devicePath: ""}]}}
in-use: {is: attached=$text, status: {volumesInUse: [$text]}}
heartbeat: {kind: Lease, is: orphan, metadata: {name: $owner, uid: uid-$name, namespace: kube-node-lease}, spec: {holderIdentity: $owner, renewTime: "2026-03-08T07:00:29.000000Z"}}

# ReplicaSets and Deployments
workload: selector.matchLabels.app=$app template/app=$app template/image
expressions: {spec: {selector: {matchLabels: null, matchExpressions: [{key: app, operator: In, values: [$app]}]}}}
replicaset=1: {kind: ReplicaSet, is: workload replicas=$text}
deployment=4: {kind: Deployment, is: workload replicas=$text numbered=2}
numbered: {metadata: {annotations: {deployment.kubernetes.io/revision: $text}}}
hashed: {metadata: {labels: &hash {pod-template-hash: $name}}, spec: {selector: {matchLabels: *hash}, template: {metadata: {labels: *hash}}}}
available: status.readyReplicas=$text status.availableReplicas=$text
counted: status.replicas=$text available=$text status.observedGeneration=1
complete: counted=$text status.updatedReplicas=$text
new: replicaset=$text hashed counted=$text numbered=2 age=1000
old: new=$text template/image=0 numbered=1 age=2000
older: old=$text template/image=old age=2500
sized-for: {metadata: {annotations: {deployment.kubernetes.io/desired-replicas: $text}}}
max-was: {metadata: {annotations: {deployment.kubernetes.io/max-replicas: $text}}}
recreate: strategy.type=Recreate
surge: strategy.rollingUpdate.maxSurge=$text
unavailable: strategy.rollingUpdate.maxUnavailable=$text
rollback: {metadata: {annotations: {deprecated.deployment.rollback.to: $text}}}
progress: {status: {conditions: [{type: Progressing, status: "True", reason: $text, lastTransitionTime: t-900, lastUpdateTime: t-700}]}}
timed-out: {is: progress=ProgressDeadlineExceeded, status: {conditions: [{type: Progressing, status: "False"}]}}
was-paused: {is: progress=DeploymentPaused, status: {conditions: [{type: Progressing, status: Unknown}]}}

# StatefulSets and DaemonSets. Revision 1 has the current template.
rev: metadata.labels.controller-revision-hash=$owner-r$text
revision=1: {kind: ControllerRevision, is: name=$owner-r$text rev=$text template/image=$text, revision: $value}
colliding: {collides: true}
rolling: updateStrategy.type=RollingUpdate updateStrategy.rollingUpdate.$text
on-delete: updateStrategy.type=OnDelete
statefulset=1: {kind: StatefulSet, is: workload replicas=$text serviceName=db, pods: rev=1}
updating: status.currentRevision=$name-r0
parallel: podManagementPolicy=Parallel
member: {metadata: {name: $owner-$text, labels: {statefulset.kubernetes.io/pod-name: $owner-$text}}}
storing: member=$text mounts=data-$owner-$text
with-claims: {spec: {volumeClaimTemplates: [{metadata: {name: data, labels: {tier: disk}, annotations: {example.com/note: a}}, spec: *claim}]}}
deletes: persistentVolumeClaimRetentionPolicy.$text=Delete
data: claim name=data-$owner-$text
daemonset=a: {kind: DaemonSet, is: workload template/nodeSelector.pool=$text, pods: rev=1}
surging=1: rolling=maxSurge=$text rolling=maxUnavailable=0

# Jobs and CronJobs
job: {kind: Job, is: workload manualSelector=true template/restartPolicy=Never status.startTime=t-1000, pods: tracked restartPolicy=Never}
tracked: finalizer=batch.kubernetes.io/job-tracking
untracked: metadata.finalizers=null
size: completions=$text parallelism=$text
indexed: size=$text completionMode=Indexed
per-index=1: backoffLimitPerIndex=$text
index: {metadata: {annotations: {batch.kubernetes.io/job-completion-index: $text}}}
failures: {metadata: {annotations: {batch.kubernetes.io/job-index-failure-count: $text}}}
ignored: {metadata: {annotations: {batch.kubernetes.io/job-index-ignored-failure-count: $text}}}
done-indexes: {status: {completedIndexes: $text}}
failed-indexes: {status: {failedIndexes: $text}}
uncounted-success: {status: {uncountedTerminatedPods: {succeeded: [uid-$text]}}}
uncounted-failure: {status: {uncountedTerminatedPods: {failed: [uid-$text]}}}
on-exit-1: {spec: {podFailurePolicy: {rules: [{action: $text, onExitCodes: {operator: In, values: [1]}}]}}}
unless-exit-1: {spec: {podFailurePolicy: {rules: [{action: $text, onExitCodes: {containerName: c, operator: NotIn, values: [1]}}]}}}
on-disruption: {spec: {podFailurePolicy: {rules: [{action: $text, onPodConditions: [{type: DisruptionTarget, status: "True"}]}]}}}
needs-indexes: {spec: {successPolicy: {rules: [{succeededIndexes: $text}]}}}
needs-count: {spec: {successPolicy: {rules: [{succeededCount: $value}]}}}
needs-one-of: {spec: {successPolicy: {rules: [{succeededIndexes: $text, succeededCount: 1}]}}}
completed=100: condition=SuccessCriteriaMet condition=Complete status.succeeded=1 status.completionTime=t-$text
given-up: condition=FailureTarget condition=Failed status.failed=1
cronjob:
  kind: CronJob
  spec:
    schedule: "* * * * *"
    jobTemplate:
      metadata: {labels: {team: a}, annotations: {example.com/note: a}}
      spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: "web:1"}]}}}
daily: {spec: {schedule: "0 $text * * *"}}
minutes: {spec: {schedule: "$text * * * *"}}
first-or: {spec: {schedule: "0 7 1 * $text"}}
never: {spec: {schedule: "0 0 31 2 *"}}
every: {spec: {schedule: "@every $text"}}
last-run: status.lastScheduleTime=t-$text
runs: {status: {active: [{apiVersion: batch/v1, kind: Job, namespace: default, name: $name-$text, uid: uid-$name-$text}]}}
run: job metadata.name=$owner-$text

# Services
service: {kind: Service, pods: orphan, spec: {selector: {app: $app}, clusterIP: 10.96.0.$number}}
port=8080: {spec: {ports: [{name: web, port: 80, targetPort: $value}]}}
udp-port=53: {spec: {ports: [{name: dns, port: 53, protocol: UDP, appProtocol: dns, targetPort: $value}]}}
slice: {kind: EndpointSlice, addressType: IPv4, is: managed-by, metadata: {labels: {kubernetes.io/service-name: $owner}}}
managed-by=endpointslice-controller.k8s.io: {metadata: {labels: {endpointslice.kubernetes.io/managed-by: $text}}}
serves=8080: {ports: [{name: web, port: $value, protocol: TCP}]}
backend: ready ip=10.2.0.$text metadata.name=$owner-b$text
lists:
  endpoints:
    - addresses: [10.2.0.$text]
      nodeName: n1
      conditions: {ready: true, serving: true, terminating: false}
      targetRef: {kind: Pod, namespace: default, name: $owner-b$text, uid: uid-$owner-b$text}
endpoints: {kind: Endpoints, is: orphan, subsets: [{addresses: [{ip: 10.3.0.1}], ports: [{port: 1, protocol: TCP}]}]}
managed: {metadata: {labels: {endpoints.kubernetes.io/managed-by: endpoint-controller}}}
topology-mode: {metadata: {annotations: {service.kubernetes.io/topology-mode: Disabled}}}
headless-label: {metadata: {labels: {service.kubernetes.io/headless: ""}}}

# Budgets and quotas
budget: {kind: PodDisruptionBudget, is: selector.matchLabels.app=$app, pods: orphan}
quota: {kind: ResourceQuota, spec: {hard: {pods: "20"}}}
hard: {spec: {hard: {$text: "20"}}}
scope: {spec: {scopes: [$text]}}
priority-scope: {spec: {scopeSelector: {matchExpressions: [{scopeName: PriorityClass, operator: $text, values: [high]}]}}}

# Autoscalers, listed under their target
target: {is: replicaset=$text status.replicas=$text, pods: requests}
hpa: {kind: HorizontalPodAutoscaler, is: orphan maxReplicas=20, spec: {scaleTargetRef: {apiVersion: $version, kind: $kind, name: $owner}}}
at-once: behavior.scaleDown.stabilizationWindowSeconds=0
cpu=50: {spec: {metrics: [{type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: $value}}}]}}
memory: {spec: {metrics: [{type: Resource, resource: {name: memory, target: {type: Utilization, averageUtilization: 50}}}]}}
container-cpu: {spec: {metrics: [{type: ContainerResource, containerResource: {name: cpu, container: $text, target: {type: Utilization, averageUtilization: 50}}}]}}
per-pod: {spec: {metrics: [{type: Pods, pods: {metric: {name: qps}, target: &average {type: AverageValue, averageValue: "10"}}}]}}
external: {spec: {metrics: [{type: External, external: {metric: {name: qps}, target: &total {type: Value, value: "10"}}}]}}
external-average: {spec: {metrics: [{type: External, external: {metric: {name: qps}, target: *average}}]}}
of-object=$owner: {spec: {metrics: [{type: Object, object: {describedObject: {kind: $kind, name: $text}, metric: {name: qps}, target: *total}}]}}
object-average: {spec: {metrics: [{type: Object, object: {describedObject: {kind: $kind, name: $owner}, metric: {name: qps}, target: *average}}]}}
limited: {spec: {behavior: {$text: {policies: [{type: Pods, value: 1, periodSeconds: 60}, {type: Percent, value: 50, periodSeconds: 20}]}}}}
uses: {metadata: {annotations: {usage.wavetank.dev/cpu: $textm, usage.wavetank.dev/memory: $textMi, usage.wavetank.dev/qps: $text}}}
load: {metadata: {annotations: {load.wavetank.dev/qps: $text}}}

# Volumes
storageclass=example.com/disk: {kind: StorageClass, provisioner: $text}
default-class=true: {metadata: {annotations: {storageclass.kubernetes.io/is-default-class: $text}}}
delayed: {volumeBindingMode: WaitForFirstConsumer}
retains: {reclaimPolicy: Retain}
claim: {kind: PersistentVolumeClaim, spec: *claim, status: {phase: Pending}}
volume=1Gi: {kind: PersistentVolume, is: orphan, spec: {accessModes: [ReadWriteOnce], capacity: {storage: $text}, csi: {driver: disk.example.com, volumeHandle: $name}}, status: {phase: Available}}
class=$app: storageClassName=$text
beta-class=$app: {metadata: {annotations: {volume.beta.kubernetes.io/storage-class: $text}}}
mode=ReadWriteMany: {spec: {accessModes: [$text]}}
reserved=$owner: claimRef.namespace=default claimRef.name=$text
claimed=$owner: reserved=$text claimRef.uid=uid-$text status.phase=Bound
bound: {is: volumeName=$text, status: {phase: Bound, accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}}}
reclaimed: persistentVolumeReclaimPolicy=Delete
selected: {metadata: {annotations: {volume.kubernetes.io/selected-node: $text}}}
in-zone: {spec: {nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: topology.kubernetes.io/zone, operator: In, values: [$text]}]}]}}}}
