# Variations, by group and name. A group that is named after a kind changes objects of that kind.
# Boundary values of a field that a manifest already has need no entry (boundaries.py).
#
# A variation maps paths to values. An object is merged, one level deep, and null unsets a field.
#   a.0.b, a.*.b    in the first item of a list, or in each
#   a?.b            only if there is an a
#   a+              append to a list
#   $name, $name:N  in a value: the object's name, or that name padded to N characters
#   $kinds          only objects of these kinds
#   $copy           add the changed object, and keep the original
#   $objects, $controllers, $behaviours   add these to the cluster

# What else a cluster with pods may hold.
neighbours:
  service:
    $objects: [{kind: Service, name: web, spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}}]
    $controllers: [endpoint-controller]
  budget: {$objects: [{kind: PodDisruptionBudget, name: any, spec: {selector: {}, maxUnavailable: 1}}]}
  strict budget: {$objects: [{kind: PodDisruptionBudget, name: any, spec: {selector: {}, minAvailable: 1}}]}
  quota: {$objects: [{kind: ResourceQuota, name: any, spec: {hard: {pods: "2", requests.cpu: "4"}}}]}
  default limits:
    $objects:
      - {kind: LimitRange, name: any, spec: {limits: [{type: Container, default: {memory: 64Mi}, defaultRequest: {cpu: 20m}}]}}
  default priority: {$objects: [{kind: PriorityClass, name: usual, value: 5, globalDefault: true}]}
  node lifecycle: {$controllers: [node-lifecycle-controller, pod-garbage-collector]}
  pod collector: {$controllers: [pod-garbage-collector]}
  preemptor:
    $objects:
      - kind: Pod
        name: urgent
        spec:
          priorityClassName: top
          containers: [{name: web, image: "web:1", resources: {requests: {cpu: "2"}}}]
      - &top {kind: PriorityClass, name: top, value: 1000000000}

# Pods and pod templates.
containers:
  sidecar: {spec.initContainers+: [&sidecar {name: mesh, image: "proxy:1", restartPolicy: Always, resources: {requests: {cpu: 50m}}}]}
  probed sidecar:
    spec.initContainers+:
      - {<<: *sidecar, startupProbe: &probe {tcpSocket: {port: 8080}}, readinessProbe: *probe, livenessProbe: *probe}
  unready sidecar: {spec.initContainers+: [{<<: *sidecar, image: "web:bad", readinessProbe: *probe}]}
  lingering sidecar: {spec.initContainers+: [{<<: *sidecar, lifecycle: &lingers {preStop: {sleep: {seconds: 5}}}}]}
  init: {spec.initContainers+: [&init {name: setup, image: "helper:1", resources: {requests: {cpu: 300m}}}]}
  init between sidecars: {spec.initContainers+: [*sidecar, *init, {<<: *sidecar, name: logs}]}
  init out of memory:
    spec.initContainers+: [{name: setup, image: "hog:1", resources: {limits: {memory: 1Mi}}}]
    $behaviours: &hog {"hog:1": {leaks: 300000, ends_after: 20}}
  sidecar out of memory:
    spec.initContainers+: [{<<: *sidecar, image: "hog:1", resources: {limits: {memory: 1Mi}}}]
    $behaviours: *hog
  sidecar exits:
    spec.initContainers+: [{<<: *sidecar, image: "brief:1", startupProbe: *probe}]
    $behaviours: {"brief:1": {ends_after: 25, exit_code: 1}}
  repeated variable and port:
    spec.containers.0.env+: [{name: LEVEL, value: "1"}, {name: LEVEL, value: ""}]
    spec.containers.0.ports+: [{containerPort: 7000}, {containerPort: 7000, name: again}]
  second: {spec.containers+: [{name: aux, image: "helper:1"}]}
  best effort: {spec.containers.*.resources: null}
  guaranteed: {spec.containers.*.resources: {requests: &size {cpu: 100m, memory: 64Mi}, limits: *size}}
  limits only: {spec.containers.*.resources: {requests: null, limits: *size}}
  tiny requests: {spec.containers.0.resources.requests: {cpu: 1m, memory: "1"}}
  huge pages: {spec.containers.0.resources.limits: {hugepages-2Mi: 2Mi, memory: 4Gi}}
  pod-level requests: {spec.resources.requests: {cpu: "1"}}
  pod-level only: {spec.containers.*.resources: null, spec.resources: {requests: *size, limits: *size}}
  pod-level limits: {spec.resources.limits: {cpu: "2", memory: 1Gi}}
  restart on resize: {spec.containers.0.resizePolicy: [{resourceName: cpu, restartPolicy: RestartContainer}, {resourceName: memory, restartPolicy: NotRequired}]}
  host network: {spec.hostNetwork: true, spec.containers.0.ports+: [{containerPort: 9100}]}
  port in two protocols:
    spec.containers.0.ports+: [{containerPort: 53, hostPort: 53}, {containerPort: 53, hostPort: 53, protocol: UDP}]
  mapped port: {spec.containers.0.ports: [{name: http, containerPort: 8080, hostPort: 80}]}
  optional variables:
    spec.containers.0.envFrom+: [{configMapRef: &optional {name: keys, optional: true}}, {secretRef: *optional}]
    spec.containers.0.env+:
      - {name: A, valueFrom: {configMapKeyRef: {<<: *optional, key: a}}}
      - {name: B, valueFrom: {secretKeyRef: {<<: *optional, name: token, key: b}}}
      - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
  linux: {spec.os.name: linux}
  never pulls: {spec.containers.0.imagePullPolicy: Never}
  sleeps: {spec.containers.0.command: [sleep, "20"]}
  non-root: {spec.securityContext: {runAsNonRoot: true, runAsUser: 1000}}
  refused as root: {spec.securityContext.runAsNonRoot: true, spec.containers.0.securityContext.runAsUser: 0}
  allowed as root:
    spec.securityContext: {runAsNonRoot: true, runAsUser: 0}
    spec.containers.*.securityContext.runAsNonRoot: false
  windows: {spec.os.name: windows}
  downward variable: {spec.containers.0.env+: [{name: POD, valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.name}}}]}

lifecycle:
  finalizer: {metadata.finalizers+: [example.com/hold]}
  lingers: {spec.containers.0.lifecycle: *lingers}
  no sleep: {spec.containers.0.lifecycle: {preStop: {sleep: {seconds: 0}}}}
  tcp hook: {spec.containers.0.lifecycle: {preStop: *probe}}
  slow start: {spec.containers.0.lifecycle: {postStart: {sleep: {seconds: 15}}}}
  no grace: {spec.terminationGracePeriodSeconds: 0}
  short grace: {spec.terminationGracePeriodSeconds: 1}
  negative grace: {spec.terminationGracePeriodSeconds: -1}
  deadline: {spec.activeDeadlineSeconds: 15}
  latest deadline: {spec.activeDeadlineSeconds: &max 2147483647}
  restarts on failure: {spec.restartPolicy: OnFailure}
  readiness gate: {spec.readinessGates+: [{conditionType: example.com/ready}]}
  late readiness: {spec.containers.0.readinessProbe: {tcpSocket: {port: 8080}, initialDelaySeconds: 15}}
  startup and liveness: {spec.containers.0.startupProbe: *probe, spec.containers.0.livenessProbe: *probe}
  probe details:
    spec.containers.0.livenessProbe: {httpGet: {port: 8080, path: /healthz, scheme: HTTPS, host: localhost}}
    spec.containers.0.startupProbe: {grpc: {port: 8080, service: web}}
    spec.containers.0.readinessProbe: {tcpSocket: {port: 8080, host: localhost}}
  probe timing:
    spec.containers.0.readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1, successThreshold: 2, timeoutSeconds: 5}
    spec.containers.0.livenessProbe: {exec: {command: [check]}, failureThreshold: 1, terminationGracePeriodSeconds: 1}
  command hooks:
    spec.containers.0.lifecycle: {postStart: {httpGet: {port: 8080}}, preStop: {exec: {command: [sh, -c, "drain || sleep 5"]}}}
  hostname: {spec.hostname: host, spec.subdomain: web}
  lowest deletion cost: {metadata.annotations: {controller.kubernetes.io/pod-deletion-cost: "-2147483648"}}
  highest deletion cost: {metadata.annotations: {controller.kubernetes.io/pod-deletion-cost: "2147483647"}}
  controllers' labels:
    metadata.labels: {pod-template-hash: old, controller-revision-hash: old, apps.kubernetes.io/pod-index: "7"}
  empty label: {metadata.labels: {version: ""}}

placement:
  top priority: {spec.priorityClassName: top, $objects: [*top]}
  bottom priority: {spec.priorityClassName: bottom, $objects: [{kind: PriorityClass, name: bottom, value: -2147483648}]}
  critical: {spec.priorityClassName: system-node-critical, $objects: [*top]}
  stated priority:
    spec: {priorityClassName: patient, priority: 7, preemptionPolicy: Never}
    $objects: [{kind: PriorityClass, name: patient, value: 7, preemptionPolicy: Never}]
  runtime overhead:
    spec.runtimeClassName: sandbox
    $objects: [{kind: RuntimeClass, name: sandbox, handler: sandbox, overhead: {podFixed: {cpu: 500m, memory: 64Mi}}}]
  runtime scheduling:
    spec.runtimeClassName: zonal
    $objects:
      - kind: RuntimeClass
        name: zonal
        handler: runc
        scheduling: {nodeSelector: {topology.kubernetes.io/zone: zone-a}, tolerations: [{key: dedicated, operator: Exists}]}
  two gates: {spec.schedulingGates: [{name: example.com/gate}, {name: example.com/quota}]}
  bound: {spec.nodeName: n1, $kinds: [Pod, Job]}  # others replace rejected pods without end
  empty affinity: {spec.affinity: {nodeAffinity: {}, podAffinity: {}, podAntiAffinity: {}}}
  named node:
    spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms+:
      - matchFields: [{key: metadata.name, operator: In, values: [n1]}]
  named missing node:
    spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms+:
      - matchFields: [{key: metadata.name, operator: In, values: [n9]}]
  empty selector value: {spec.nodeSelector: {pool: ""}}
  two spreads on one key:
    spec.topologySpreadConstraints:
      - &spread {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}
      - {<<: *spread, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: db}}}
  spread by revision: {spec.topologySpreadConstraints: [{<<: *spread, matchLabelKeys: [pod-template-hash]}]}
  away in named namespace:
    spec.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution+:
      - {topologyKey: kubernetes.io/hostname, labelSelector: {}, namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: default}}}
  repeated toleration: {spec.tolerations+: [&spot {key: spot, operator: Exists}, *spot]}
  leaves at once: {spec.tolerations+: [&brief {operator: Exists, effect: NoExecute, tolerationSeconds: 0}]}
  two toleration times: {spec.tolerations+: [{<<: *brief, tolerationSeconds: 40}, {<<: *brief, tolerationSeconds: 10}]}
  tolerates preference: {spec.tolerations+: [{key: dedicated, operator: Equal, value: web, effect: PreferNoSchedule}]}

volumes:
  claim:
    spec.volumes+: [{name: shared, persistentVolumeClaim: {claimName: shared}}]
    $objects: &storage
      - {kind: StorageClass, name: standard, provisioner: disk.example.com, volumeBindingMode: WaitForFirstConsumer}
      - kind: PersistentVolumeClaim
        name: shared
        spec: &claim {storageClassName: standard, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  claim twice:
    spec.volumes+:
      - {name: shared, persistentVolumeClaim: {claimName: shared}}
      - {name: again, persistentVolumeClaim: {claimName: shared, readOnly: true}}
    $objects: *storage
  ephemeral: {spec.volumes+: [{name: own, ephemeral: {volumeClaimTemplate: {spec: *claim}}}]}
  labelled ephemeral:
    spec.volumes+:
      - {name: own, ephemeral: {volumeClaimTemplate: {metadata: {labels: {tier: own}}, spec: {<<: *claim, volumeMode: Block}}}}
  claim by another name: {spec.volumes+: [{name: store, persistentVolumeClaim: {claimName: shared}}], $objects: *storage}
  optional files:
    spec.volumes+:
      - {name: config, configMap: {<<: *optional, items: &items [{key: a, path: file}]}}
      - {name: token, secret: {secretName: token, optional: true, items: *items}}
      - {name: both, projected: {sources: [{configMap: *optional}, {secret: *optional}]}}
    spec.containers.0.volumeMounts+: [{name: config, mountPath: /config, subPath: file}, {name: token, mountPath: /token, subPathExpr: file}]
  host path: {spec.volumes+: [{name: disk, hostPath: {path: /var/log, type: Directory}}]}
  image: {spec.volumes+: [{name: disk, image: {reference: "data:1"}}]}
  gce: {spec.volumes+: [{name: disk, gcePersistentDisk: {pdName: one, readOnly: true}}]}
  ebs: {spec.volumes+: [{name: disk, awsElasticBlockStore: {volumeID: one, readOnly: true}}]}
  iscsi: {spec.volumes+: [{name: disk, iscsi: {targetPortal: 192.0.2.1, iqn: "iqn.2026-01.com.example:one", lun: 0, readOnly: false}}]}
  rbd: {spec.volumes+: [{name: disk, rbd: {monitors: [192.0.2.1], pool: rbd, image: one, readOnly: false}}]}
  azure: {spec.volumes+: [{name: disk, azureDisk: {diskName: one, diskURI: "https://example.com/one"}}]}
  cinder: {spec.volumes+: [{name: disk, cinder: {volumeID: one}}]}
  inline csi: {spec.volumes+: [{name: disk, csi: {driver: disk.example.com}}]}
  projected keys:
    spec.volumes+:
      - name: keys
        projected: {sources: [{configMap: {name: keys, items: [{key: a, path: first}]}}, {secret: {name: keys, items: [{key: b, path: second}]}}]}
    spec.containers.0.volumeMounts+: [{name: keys, mountPath: /keys, readOnly: true}]
    $objects: [{kind: ConfigMap, name: keys, data: {a: "1"}}, {kind: Secret, name: keys, stringData: {b: "2"}}]

Node:
  other hostname: {metadata.labels: {kubernetes.io/hostname: host-$name}}
  same hostname: {metadata.labels: {kubernetes.io/hostname: n1}}
  no hostname: {metadata.labels: {kubernetes.io/hostname: null}}
  no zone: {metadata.labels: {topology.kubernetes.io/zone: null}}
  empty zone: {metadata.labels: {topology.kubernetes.io/zone: ""}}
  own region: {metadata.labels: {topology.kubernetes.io/region: region-$name}}
  old topology labels:
    metadata.labels: {failure-domain.beta.kubernetes.io/zone: zone-b, failure-domain.beta.kubernetes.io/region: region-n1}
  odd labels: {metadata.labels: {pool: "", rank: high}}
  cordoned: {spec.unschedulable: true}
  avoided: {spec.taints+: [{key: spot, effect: PreferNoSchedule}]}
  one key, two effects: {spec.taints+: [{key: dedicated, effect: NoSchedule}, {key: dedicated, value: web, effect: NoExecute}]}
  huge pages: {status.allocatable: {hugepages-2Mi: 2Mi}}
  no network: {spec.taints+: [{key: node.kubernetes.io/network-unavailable, effect: NoSchedule}]}
  no gpus left: {status.allocatable: {example.com/gpu: "0"}}
  small image: {status.images+: [{names: ["web:1", "helper:1"], sizeBytes: 1}]}

Deployment:
  default strategy: {spec.strategy: null}
  percentages round to zero: {spec.strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 0%, maxUnavailable: 1%}}}
  deadline just after ready: {spec: {minReadySeconds: 10, progressDeadlineSeconds: 11}}
  restored annotations:
    metadata.annotations:
      deployment.kubernetes.io/revision: "7"
      deployment.kubernetes.io/revision-history: "3,5"
      deployment.kubernetes.io/desired-replicas: "9"
      kubectl.kubernetes.io/last-applied-configuration: "{}"

ReplicaSet:
  malformed annotations:
    metadata.annotations: {deployment.kubernetes.io/revision: x, deployment.kubernetes.io/desired-replicas: "-1"}
  zero maximum: {metadata.annotations: {deployment.kubernetes.io/max-replicas: "0"}}

StatefulSet:
  no rolling parameters: {spec.updateStrategy: {type: RollingUpdate, rollingUpdate: null}}
  partition within ordinals: {spec.ordinals.start: 2, spec.updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 1}}}
  slow parallel: {spec: {podManagementPolicy: Parallel, minReadySeconds: 10}}

DaemonSet:
  full surge: {spec.updateStrategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 100%, maxUnavailable: 0}}}

Job:
  replaces terminating: {spec.podReplacementPolicy: TerminatingOrFailed}
  explicit defaults: {spec: {completionMode: NonIndexed, manualSelector: false}}
  suspended with deadline: {spec: {suspend: true, activeDeadlineSeconds: 15}}
  more parallel than complete: {spec: {parallelism: 100000, completions: 2}}

CronJob:
  suspended jobs: {spec.jobTemplate.spec.suspend: true}
  jobs with deadline: {spec.jobTemplate.spec.activeDeadlineSeconds: 5}
  named template:
    spec.jobTemplate.metadata: {name: fixed, annotations: {batch.kubernetes.io/cronjob-scheduled-timestamp: "2020-01-01T00:00:00Z"}}
  other schedule: {spec.schedule: "*/3 * * * *"}
  time zone: {spec.timeZone: Asia/Kolkata}
  zone in schedule: {spec.schedule: "TZ=UTC * * * * *"}

HorizontalPodAutoscaler:
  default metric: {spec.metrics: null}
  lowest target: {"spec.metrics.*.resource?.target.averageUtilization?": 1}
  empty behavior: {spec.behavior: {}}
  largest steps:
    spec.behavior:
      scaleUp: {policies: [{type: Percent, value: *max, periodSeconds: 1}, {type: Pods, value: *max, periodSeconds: 1800}]}
      scaleDown: {stabilizationWindowSeconds: 0, selectPolicy: Max, policies: [{type: Percent, value: 200, periodSeconds: 1}]}
  longest windows: {spec.behavior: {scaleUp: {stabilizationWindowSeconds: 3600}, scaleDown: {stabilizationWindowSeconds: 3600}}}
  missing metric:
    spec.metrics+:
      - type: Pods
        pods: {metric: {name: absent, selector: {matchLabels: {verb: get}}}, target: {type: AverageValue, averageValue: "1"}}
  container of the helper: {"spec.metrics.*.containerResource?.container": helper}

Service:
  internal local: {spec.internalTrafficPolicy: Local}
  node port: {spec.type: NodePort, spec.ports.0.nodePort: 30080, spec.externalTrafficPolicy: Cluster}
  external local: {spec.type: LoadBalancer, spec.ports.0.nodePort: 30080, spec.externalTrafficPolicy: Local}
  both local: {spec: {type: NodePort, internalTrafficPolicy: Local, externalTrafficPolicy: Local}, spec.ports.0.nodePort: 30080}
  one node port: {spec: {type: LoadBalancer, allocateLoadBalancerNodePorts: false}, spec.ports.0.nodePort: 30080}
  affinity: {spec.sessionAffinity: ClientIP}
  short affinity: {spec: {sessionAffinity: ClientIP, sessionAffinityConfig: {clientIP: {timeoutSeconds: 15}}}}
  prefers close: {spec.trafficDistribution: PreferClose}
  one target twice: {spec.ports: [{name: a, port: 80, targetPort: 8080}, {name: b, port: 65535, targetPort: 8080}]}
  port in two protocols: {spec.ports: [{name: tcp, port: 53}, {name: udp, port: 53, protocol: UDP}]}
  managers' labels:
    metadata.labels: {endpointslice.kubernetes.io/managed-by: example.com, endpoints.kubernetes.io/managed-by: example.com}

Endpoints:
  addresses:
    subsets:
      - addresses: [{ip: 192.0.2.1, hostname: db, nodeName: n1, targetRef: {apiVersion: v1, kind: Pod, name: a, namespace: default}}]
        notReadyAddresses: [{ip: 192.0.2.2}]
        ports: [{name: sql, port: 5432, protocol: TCP, appProtocol: postgresql}]
  of the service: {metadata.name: web, metadata.labels: {endpointslice.kubernetes.io/skip-mirror: "true"}}
  leader lock: {metadata.annotations: {control-plane.alpha.kubernetes.io/leader: "{}"}}

PodDisruptionBudget:
  always allows: {spec.unhealthyPodEvictionPolicy: AlwaysAllow}
  overlapping: {$copy: true, metadata.name: $name-2}

ResourceQuota:
  overlapping: {$copy: true, metadata.name: $name-2}
  both names: {spec.hard: {cpu: "1", requests.cpu: "2", count/pods: "3"}}
  other resources: {spec.hard: {requests.example.com/gpu: "1", hugepages-2Mi: 2Mi, requests.ephemeral-storage: 1Gi}}

LimitRange:
  minimum: {spec.limits.0.min: {cpu: 10m}}
  ratio: {spec.limits.0.maxLimitRequestRatio: {memory: "2"}}
  per pod: {spec.limits+: [{type: Pod, min: {cpu: 50m}, max: {memory: 100Mi}}]}
  per claim: {spec.limits+: [{type: PersistentVolumeClaim, min: {storage: 1Gi}, max: {storage: 1Gi}}]}

StorageClass:
  second default: {$copy: true, metadata.name: $name-2}
  gce: {provisioner: kubernetes.io/gce-pd}
  azure: {provisioner: kubernetes.io/azure-disk}
  cinder: {provisioner: kubernetes.io/cinder}
  two zones: {allowedTopologies: [{matchLabelExpressions: [{key: topology.kubernetes.io/zone, values: [zone-a, zone-c]}]}]}
  in-tree: {provisioner: kubernetes.io/aws-ebs, parameters: {type: gp3}}

PersistentVolume:
  class annotation: &annotated {spec.storageClassName: null, metadata.annotations: {volume.beta.kubernetes.io/storage-class: standard}}
  filesystem: {spec.volumeMode: Filesystem}
  region: {metadata.labels: {topology.kubernetes.io/region: region-n1}}
  old region: {metadata.labels: {failure-domain.beta.kubernetes.io/region: region-n1}}
  provisioned: {metadata.annotations: {pv.kubernetes.io/provisioned-by: disk.example.com}}
  in a pool: {spec.nodeAffinity.required.nodeSelectorTerms: [{matchExpressions: [{key: pool, operator: Exists}]}]}
  same handle: {"spec.csi?.volumeHandle": disk}
  reserved elsewhere: {spec.claimRef: {namespace: other, name: c1}}
  ebs: {spec: {csi: null, awsElasticBlockStore: {volumeID: $name}}}
  gce: {spec: {csi: null, gcePersistentDisk: {pdName: $name}}}
  azure: {spec: {csi: null, azureDisk: {diskName: $name, diskURI: "https://example.com/$name"}}}
  cinder: {spec: {csi: null, cinder: {volumeID: $name}}}
  local:
    spec: {csi: null, local: {path: /data}}
    spec.nodeAffinity.required.nodeSelectorTerms:
      - matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [host-n1, n2]}]
      - matchExpressions: [{key: pool, operator: Exists}]
  iscsi: {spec: {csi: null, iscsi: {targetPortal: 192.0.2.1, iqn: "iqn.2026-01.com.example:$name", lun: 0}}}
  rbd: {spec: {csi: null, rbd: {monitors: [192.0.2.1], image: $name}}}
  cephfs: {spec: {csi: null, cephfs: {monitors: [192.0.2.1]}}}
  glusterfs: {spec: {csi: null, glusterfs: {endpoints: gluster, path: $name}}}
  azure file: {spec: {csi: null, azureFile: {secretName: keys, shareName: $name}}}
  nfs: {spec: {csi: null, nfs: {server: example.com, path: /data}}}
  host path: {spec: {csi: null, hostPath: {path: /data}}}

PersistentVolumeClaim:
  class annotation: *annotated
  filesystem: {spec.volumeMode: Filesystem}
  limit: {spec.resources.limits: {storage: 4Gi}}
  names a volume: {spec.volumeName: v1}
  selected node: {metadata.annotations: {volume.kubernetes.io/selected-node: n1}}

CSINode:
  migrated driver: {spec.drivers+: [{name: ebs.csi.aws.com, nodeID: node, allocatable: {count: 1}}]}

ConfigMap:
  immutable: {immutable: true}

Secret:
  immutable: {immutable: true}
  typed: {type: example.com/token}

# Objects of any kind.
metadata:
  finalizer: {metadata.finalizers+: [example.com/hold]}
  orphans: {metadata.finalizers+: [orphan]}
  foreground: {metadata.finalizers+: [foregroundDeletion]}
  labelled: {metadata.labels: {team: ""}, metadata.annotations: {example.com/note: ""}}
  name prefix: {metadata.generateName: other-}
  namesake: {$copy: true, "metadata.namespace?": other}
  dotted name: {metadata.name: $name.v1}
  name of 52: {metadata.name: "$name:52"}
  name of 63: {metadata.name: "$name:63"}
  name of 253: {metadata.name: "$name:253"}
