# Sessions of HTTP requests. A step is `VERB[/SUBRESOURCE][?QUERY]: BODY`, and addresses the current
# object. Each body is valid, or breaks a rule that invariants/kube/oracle/api_*.py restates.
#
#   create, use    make a manifest the current object; `use` sends nothing
#   try            create it in a dry run, under another name and with these changes
#   container      the same, with changes to a pod's container
#   mistake        create this body in a dry run; it may break any rule
#   put            replace it by its manifest with these changes, or by what was read
#   merge, strategic, json, apply, post, get, delete, list, deleteall

parts:
  - &c {name: c, image: "web:1"}
  - &spec {containers: [*c]}
  - &pod {kind: Pod, spec: *spec}
  - &ofweb {matchLabels: {app: web}}
  - &web {metadata: {labels: {app: web}}, spec: *spec}
  - &workload {selector: *ofweb, template: *web}
  - &once {spec: {restartPolicy: Never, containers: [*c]}}
  - &claim {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  - &ports [{port: 80}]
  - &hold {metadata: {finalizers: [example.com/a]}}
  - &release {metadata: {finalizers: null}}
  - &label {metadata: {labels: {tier: a}}}
  - &binding {kind: Binding, target: {name: n1}}
  - &eviction {apiVersion: policy/v1, kind: Eviction}
  - &running {status: {phase: Running, conditions: [{type: Ready, status: "True"}]}}
  - &default {storageclass.kubernetes.io/is-default-class: "true"}

dependent: >-  # patterns for fields whose valid values depend on rules that are not restated
  \w+.extendedResourceName \w+.perDeviceNodeSelection \w+.allNodes Device.nodeName DeviceAttribute.\w+
  APIServiceSpec.(group|version) CronJobSpec.(schedule|timeZone) PriorityLevelConfigurationSpec.type
  EndpointPort.port Event.deprecatedCount Device(Sub)?Request.name PodSpec.containers JobSpec.selector
  \w+.(adminAccess|conditions|allocatedResourceStatuses|observedGeneration)
  DeviceRequestAllocationResult.\w+ PodSpec.hostnameOverride
selectable:
  core/v1/Pod: spec.serviceAccountName status.podIP status.phase
  core/v1/Node: spec.unschedulable
  core/v1/Secret: type
  resource/v1/ResourceSlice: spec.driver spec.nodeName
  certificates/v1/CertificateSigningRequest: spec.signerName
  core/v1/Service: spec.type spec.clusterIP
  core/v1/Event: involvedObject.kind involvedObject.name involvedObject.namespace reason type
  events/v1/Event: regarding.name regarding.namespace reportingController reason
  core/v1/ReplicationController: status.replicas
statuses:  # for the kinds whose sample objects have none
  APIService: &conditions {conditions: [{type: Tested, status: "True", reason: R, message: m, lastTransitionTime: "2020-01-01T00:00:00Z"}]}
  CertificateSigningRequest: *conditions
  FlowSchema: *conditions
  Namespace: *conditions
  PodDisruptionBudget: *conditions
  PriorityLevelConfiguration: *conditions
  ResourceClaim: {allocation: {devices: {results: [{request: a, driver: example.com, pool: p, device: d}]}}, reservedFor: [{resource: pods, name: p, uid: u}]}
  ServiceCIDR: *conditions
  ValidatingAdmissionPolicy: *conditions
  VolumeAttachment: {attached: true}
objects:  # more samples: small ones make probes cheap
  - {apiVersion: v1, kind: Pod, spec: {containers: [{<<: *c, securityContext: {}}], securityContext: {}}}
  - {apiVersion: v1, kind: Pod, spec: {containers: [{<<: *c, livenessProbe: {httpGet: {port: 80}}, lifecycle: {postStart: {sleep: {seconds: 1}}}, ports: [{name: a, containerPort: 80, hostPort: 80}]}]}}
  - {apiVersion: v1, kind: Pod, spec: {containers: [{<<: *c, lifecycle: {preStop: {sleep: {seconds: 1}}}}], initContainers: [{name: i, image: i}]}}
  - apiVersion: autoscaling/v2
    kind: HorizontalPodAutoscaler
    spec:
      scaleTargetRef: &scaled {apiVersion: apps/v1, kind: Deployment, name: x}
      maxReplicas: 2
      metrics:
        - {type: Object, object: {describedObject: *scaled, metric: &metric {name: m, selector: *ofweb}, target: {type: Value, value: "1"}}}
        - {type: External, external: {metric: *metric, target: &average {type: AverageValue, averageValue: "1"}}}
        - {type: Pods, pods: {metric: *metric, target: *average}}
        - {type: Resource, resource: {name: cpu, target: *average}}
        - {type: Resource, resource: {name: memory, target: &share {type: Utilization, averageUtilization: 150}}}
        - {type: ContainerResource, containerResource: {name: cpu, container: c, target: *share}}
    status: {<<: *conditions, desiredReplicas: 1, currentMetrics: [{type: Pods, pods: {metric: *metric, current: {averageValue: "2"}}}]}
schemas:  # the schema of a custom resource's field, a valid value, and more values
  - [{type: integer, minimum: 0, maximum: 0}, 0, -1, 1]
  - [{type: number, minimum: 1, maximum: 2, exclusiveMinimum: true, exclusiveMaximum: true}, 1.5, 1, 2]
  - [{type: number, multipleOf: 0.1}, 0.3, 1.25]
  - [{type: integer, format: int32}, 2147483647, -2147483648, true, 1.5]
  - [{type: integer, format: int64}, 9223372036854775807, "1"]
  - [{type: boolean, default: true}, false, 0]
  - [{type: integer, default: 0, enum: [0, 1]}, 1, 2]
  - [{type: string, maxLength: 0, default: ""}, "", a]
  - [{type: string, minLength: 2, pattern: b, format: unknown}, ab, b, ac]
  - [{type: string, format: date}, "2020-02-29", a]
  - [{type: string, format: date-time}, "2020-01-01T00:00:00.5+01:00", "2020-01-01"]
  - [{type: string, format: duration}, 1h0.5s, a]
  - [{type: string, format: ipv4}, 10.2.0.1, "::1"]
  - [{type: string, format: cidr}, "fd00::/8", 10.2.0.1]
  - [{type: string, format: byte}, +/8=, a]
  - [{type: string, format: uuid}, 00000000-0000-0000-0000-00000000000a, a]
  - [{type: integer, allOf: [{minimum: 1}], not: {enum: [2]}}, 1, 0, 2]
  - [{type: integer, oneOf: &either [{multipleOf: 2}, {multipleOf: 3}]}, 2, 1, 6]
  - [{type: integer, anyOf: *either}, 6, 1]
  - [{x-kubernetes-int-or-string: true, anyOf: [{type: integer}, {type: string}]}, a, 1, 1.5]
  - [{type: object, minProperties: 1, maxProperties: 1, additionalProperties: {type: integer}}, {a: 1}, {}, {a: 1, b: 1}, {a: b}]
  - [{type: object, default: {}, properties: {metadata: {type: integer, default: 1}}}, {metadata: 2, kind: a}, {metadata: a}]
  - [{type: object, x-kubernetes-embedded-resource: true, properties: {a: {type: integer}}}, {apiVersion: v1, kind: A, metadata: {name: a}, b: 1}, {kind: A}, {apiVersion: v1, kind: A, a: b}]
  - [{type: array, minItems: 1, items: {type: integer, default: 1, minimum: 1}}, [1, null], [], [0]]
  - [{type: array, x-kubernetes-list-type: set, items: {type: integer}}, [2, 1], [1, a]]
  - [{type: array, items: {type: string, nullable: true}}, [a, null], [1]]
  - - {type: array, x-kubernetes-list-type: map, x-kubernetes-list-map-keys: [a, b],
       items: &keyed {type: object, required: [a], properties: {a: {type: integer}, b: {type: integer, default: 1}, c: {type: integer, maximum: 1}}}}
    - [{a: 1}, {a: 1, b: 2}]
    - [{a: 1}, {a: 1, b: 1}]
    - [{a: 2, b: 1, c: 2}]
odd_schemas:
  - {description: untyped}
  - {type: array}
  - {type: array, items: *keyed, uniqueItems: true}
  - {type: array, items: *keyed, x-kubernetes-list-type: map}
  - {type: array, items: *keyed, x-kubernetes-list-map-keys: [a]}
  - {type: array, items: *keyed, x-kubernetes-list-type: map, x-kubernetes-list-map-keys: [c]}
  - {type: string, x-kubernetes-list-type: set}
  - {type: string, x-kubernetes-map-type: atomic}
  - {type: string, anyOf: [{default: a}]}
  - {type: integer, minimum: 1, default: 0}
  - {<<: *keyed, default: {}}
  - {<<: *keyed, additionalProperties: {type: string}}
  - {<<: *keyed, additionalProperties: true, x-kubernetes-map-type: atomic, oneOf: [{required: [c]}]}
  - {type: object, x-kubernetes-preserve-unknown-fields: false}
controllers:
  budgets: [disruption-controller]
  mirroring: [endpointslice-mirroring-controller]
  aggregation: [clusterrole-aggregation-controller]
  publishing: [root-ca-certificate-publisher-controller, ephemeral-volume-controller]

sessions:
  patches:
    - create: {kind: Deployment, spec: *workload}
    - create: {kind: Deployment, spec: *workload}
    - strategic: {spec: {template: {spec: {containers: [{name: d, image: d, args: [a, b, c], env: [{name: A, value: a}]}]}}}}
    - json: [{op: replace, path: /spec/template/spec/containers/0/args/-1, value: d}]
    - json: [{op: add, path: /spec/template/spec/containers/0/args/-, value: e}, {op: add, path: /spec/template/spec/containers/0/args/-1, value: f}, {op: remove, path: /spec/template/spec/containers/-2/args/-3}]
    - json: [{op: remove, path: /spec/template/spec/containers/0/args/9}]
    - json: [{op: add, path: /metadata/annotations, value: {a/b: c}}, {op: copy, from: /metadata/annotations, path: /metadata/labels}, {op: move, from: /metadata/labels/a~1b, path: /metadata/labels/d}]
    - json: [{op: replace, path: /spec/replicas, value: 2}, {op: test, path: /spec/replicas, value: 3}]
    - json: [{op: test, path: /spec/paused, value: null}, {op: replace, path: /spec/replicas, value: 0}]
    - strategic: {spec: {template: {spec: {containers: [{name: d, image: d, args: [z], env: [{name: B, value: b}, {name: A, value: null}]}]}}}}
    - strategic: {spec: {template: {metadata: {annotations: {a: null, b: c}}, spec: {nodeSelector: {a: null}}}}}
    - strategic: {spec: {template: {spec: {containers: [{name: d, $patch: delete}]}}}}
    - strategic?dryRun=All: {spec: {template: {spec: {$setElementOrder/containers: [{name: c}, {name: e}], containers: [{name: e, image: e}]}}}}
    - strategic: {spec: {strategy: {type: Recreate}}}
    - strategic: {spec: {strategy: {$retainKeys: [type], type: Recreate}}}
    - strategic: {metadata: {finalizers: [example.com/a, example.com/b]}, spec: {template: {metadata: {labels: {$patch: replace, app: web, e: ""}}}}}
    - strategic: {metadata: {finalizers: [example.com/b, example.com/c]}}
    - strategic: {metadata: {$deleteFromPrimitiveList/finalizers: [example.com/a]}}
    - merge: {spec: {strategy: null, replicas: null, template: {spec: {nodeSelector: {a: null, b: c}}}}}
    - merge: {}
    - merge: &unknown {spec: {unknown: 1, minReadySeconds: 2}}
    - strategic?fieldValidation=Strict: *unknown
    - create?fieldValidation=Strict: {kind: Deployment, unknown: 1, spec: *workload}
    - use: {kind: Deployment, spec: *workload}
    - strategic?fieldValidation=Strict: {spec: {template: {spec: {containers: [*c]}}}}
    - merge: {metadata: {resourceVersion: "1"}, spec: {replicas: 4}}
    - merge: {metadata: {generation: 40, creationTimestamp: "2020-01-01T00:00:00Z"}, status: {replicas: 7}}
    - merge: {spec: {selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}}}}
    - merge?dryRun=All: {spec: {replicas: 5}}
    - merge/status: {spec: {replicas: 9}, status: {replicas: 2}}
    - merge/status?dryRun=All: {status: {replicas: 3}}
    - merge/status: {status: {readyReplicas: 4}}
    - merge/scale: {spec: {replicas: 3}}
    - merge/scale?dryRun=All: {spec: {replicas: 4}}
    - merge/scale: {metadata: {resourceVersion: "1"}, spec: {replicas: 4}}
    - merge/scale: {spec: {replicas: -1}}
    - strategic/scale: {spec: {replicas: 0}}
    - put: {metadata: {uid: other}}
    - put?dryRun=All: {spec: {paused: true}}
    - put: {spec: {minReadySeconds: 1}}
    - try: {metadata: {uid: mine, generation: 7, deletionTimestamp: "2020-01-01T00:00:00Z"}, status: {replicas: 1}}
    - try: {metadata: {name: x}}
    - try: {metadata: {labels: {a: Not Good}}}
    - try: {spec: {template: {spec: {hostNetwork: true, containers: [{<<: *c, ports: [{containerPort: 80}], resources: {limits: {cpu: "1"}}}]}}}}
    - try: {spec: {strategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 0%}}}}
    - try: {spec: {template: {spec: {activeDeadlineSeconds: 5}}}}

  apply:
    - use: {kind: Deployment}
    - apply/status?fieldManager=a: {status: {replicas: 1}}
    - apply?fieldManager=a&dryRun=All: {spec: *workload}
    - apply?fieldManager=a: &first {<<: *label, spec: {<<: *workload, replicas: 2, minReadySeconds: 1}, status: {replicas: 5}}
    - apply?fieldManager=a: *first
    - apply?fieldManager=b: {spec: {replicas: 3}}
    - apply?fieldManager=b&force=false: {spec: {replicas: 3}}
    - apply?fieldManager=b: {spec: {minReadySeconds: 1, template: {spec: {containers: [{name: d, image: d}]}}}}
    - apply/status?fieldManager=c: {spec: {replicas: 7}, status: {replicas: 1}}
    - merge/scale: {spec: {replicas: 4}}
    - apply?fieldManager=a: *first
    - apply?fieldManager=a&force=true: *first
    - merge: {metadata: {labels: {tier: b}}}
    - apply?fieldManager=a: *first
    - apply?fieldManager=a: {spec: *workload}
    - apply?fieldManager=b: {}
    - use: {kind: ConfigMap}
    - apply?fieldManager=a: {<<: *hold, data: {a: b, c: ""}}
    - apply?fieldManager=b: {metadata: {finalizers: [example.com/b]}, data: {d: e}}
    - apply?fieldManager=a: {data: {a: c}}
    - apply?fieldManager=a: {metadata: {resourceVersion: "1"}, data: {a: d}}
    - use: {kind: Service}
    - apply?fieldManager=a: &served {spec: {type: NodePort, selector: {a: b}, ports: [{port: 80, protocol: TCP}]}}
    - apply?fieldManager=a: *served
    - apply?fieldManager=b: {spec: {selector: {c: d}}}

    - apply?fieldManager=a: {spec: {type: NodePort, ports: *ports}}
    - create: {kind: ConfigMap, metadata: {name: old, annotations: {kubectl.kubernetes.io/last-applied-configuration: '{"apiVersion":"v1","kind":"ConfigMap","data":{"a":"b"}}'}}, data: {a: b, c: d}}
    - apply?fieldManager=kubectl&dryRun=All: {data: {c: e}}
    - apply?fieldManager=kubectl&dryRun=All: {data: {a: c}}
    - merge?dryRun=All: {metadata: {managedFields: [{}]}}
  families:
    - create: {kind: Service, spec: {type: LoadBalancer, loadBalancerClass: a, externalTrafficPolicy: Local, ipFamilyPolicy: PreferDualStack, ports: *ports}}
    - try: {spec: {ipFamilyPolicy: SingleStack, ipFamilies: [IPv4, IPv6]}}
    - try: {spec: {ipFamilyPolicy: null, ipFamilies: [IPv6], clusterIP: 10.0.0.9}}
    - try: {spec: {ipFamilyPolicy: RequireDualStack, ipFamilies: [IPv6], loadBalancerSourceRanges: [" 10.0.0.0/8 "]}}
    - try: {spec: {loadBalancerClass: a/b/c}}
    - try: {spec: {ports: [&tcp {name: a, port: 53, nodePort: 30053}, {<<: *tcp, name: b, protocol: UDP}, {name: c, port: 1, protocol: SCTP}]}}
    - try: {spec: {ports: [*tcp, {<<: *tcp, name: b, port: 54}]}}
    - merge?dryRun=All: {spec: {ipFamilies: [IPv4]}}
    - merge?dryRun=All: {spec: {ipFamilies: [IPv6, IPv4]}}
    - merge?dryRun=All: {spec: {clusterIP: 10.0.0.9}}
    - merge?dryRun=All: {spec: {loadBalancerClass: b}}
    - merge?dryRun=All: {spec: {healthCheckNodePort: 30054}}
    - merge?dryRun=All: {spec: {allocateLoadBalancerNodePorts: false}}
    - merge?dryRun=All: {spec: {type: NodePort}}
    - merge?dryRun=All: {spec: {type: ClusterIP, externalIPs: [192.0.2.1]}}
    - merge?dryRun=All: {spec: {type: ExternalName, externalName: a}}
    - put: {spec: {ipFamilyPolicy: null}}
    - merge: {spec: {ports: [{port: 81, nodePort: 30055}]}}
    - delete:
    - create: {kind: Service, metadata: {name: headless}, spec: {clusterIP: None, selector: {a: b}, externalIPs: [192.0.2.1]}}
    - merge: {spec: {externalIPs: null, ipFamilyPolicy: RequireDualStack}}
  collections:
    - create: {kind: Pod, metadata: {name: a, labels: {app: web, size: "2"}}, spec: {<<: *spec, nodeName: n1, terminationGracePeriodSeconds: 5}}
    - create: {kind: Pod, metadata: {name: a, namespace: kube-system, labels: {app: web}}, spec: *spec}
    - create: {kind: Pod, metadata: {name: b, labels: {app: ""}}, spec: {<<: *spec, nodeName: n2, hostNetwork: true}}
    - create: {kind: Pod, metadata: {name: ab}, spec: *spec}
    - merge: {metadata: {labels: {app: web}}}
    - merge: {metadata: {labels: {app: null}}}
    - get?resourceVersion=0:
    - list?labelSelector=app:
    - list?labelSelector=!app:
    - list?labelSelector=app=:
    - list?labelSelector=app!=web&resourceVersion=0:
    - list?labelSelector=app in (web,db),size notin (1):
    - list?fieldSelector=spec.nodeName=:
    - list?fieldSelector=spec.nodeName=0:
    - list?fieldSelector=spec.nodeName!=n1,status.phase=Pending&resourceVersion=0:
    - list?fieldSelector=spec.hostNetwork=false:
    - list?fieldSelector=metadata.name=a:
    - list?fieldSelector=metadata.name!=a&limit=1:
    - list?limit=2:
    - list?limit=3:
    - list?limit=1&continue=:
    - list?limit=2&continue=:
    - list?limit=1&labelSelector=!app:
    - list?resourceVersion=4&resourceVersionMatch=Exact:
    - list?resourceVersion=2&resourceVersionMatch=NotOlderThan:
    - list?resourceVersion=999999:
    - list?watch=true:
    - list?watch=true&resourceVersion=0&fieldSelector=metadata.name=a:
    - list?watch=true&sendInitialEvents=true&allowWatchBookmarks=true&resourceVersionMatch=NotOlderThan&resourceVersion=2:
    - list?watch=true&sendInitialEvents=true&allowWatchBookmarks=true&resourceVersionMatch=NotOlderThan&labelSelector=none:
    - list?watch=true&sendInitialEvents=false&resourceVersionMatch=NotOlderThan:
    - deleteall?dryRun=All:
    - deleteall?labelSelector=!app:
    - deleteall:
    - list?watch=true&resourceVersion=2:
    - list?watch=true&resourceVersion=2&labelSelector=app=web:
    - deleteall?fieldSelector=spec.nodeName=n1: {gracePeriodSeconds: 0}

  deletions:
    - create: {kind: ConfigMap, data: {a: b}, immutable: true}
    - merge: {data: {a: c}}
    - merge: {immutable: false}
    - delete: {preconditions: {uid: other}}
    - delete: {preconditions: {resourceVersion: "1"}}
    - delete: {dryRun: [All]}
    - delete?dryRun=All:
    - delete: {propagationPolicy: Foreground}
    - merge: *hold
    - delete:
    - delete: {propagationPolicy: Orphan}
    - merge?dryRun=All: *release
    - merge: *release
    - delete:
    - put: {}
    - create: {kind: Job, spec: {template: *once}}
    - delete:
    - delete: {propagationPolicy: Background}
    - create: {<<: *hold, kind: Pod, spec: {<<: *spec, nodeName: n1}}
    - delete: {gracePeriodSeconds: 60}
    - delete: {gracePeriodSeconds: 90}
    - merge: *release
    - delete: {gracePeriodSeconds: -1}
    - delete: {gracePeriodSeconds: 0}
    - create: {kind: Namespace, metadata: {name: team}}
    - merge: {metadata: {labels: {kubernetes.io/metadata.name: other}}}
    - delete?dryRun=All:
    - delete: {preconditions: {uid: other}}
    - delete:
    - merge: *label
    - create: {kind: ConfigMap, metadata: {namespace: team}}
    - create: {kind: ConfigMap, metadata: {namespace: missing}}
    - apply?fieldManager=a: {}

  pods:
    - create: {kind: Pod, spec: {<<: *spec, schedulingGates: [{name: a}], nodeSelector: {a: b}}}
    - try: {spec: {nodeName: n1}}
    - try: {spec: {terminationGracePeriodSeconds: -1}}
    - try: {spec: {hostNetwork: true, containers: [{name: c, image: "host:5000/web", ports: [{containerPort: 80}]}]}}
    - try: {spec: {hostNetwork: true, containers: [{<<: *c, ports: [{containerPort: 80, hostPort: 81}]}]}}
    - try: {spec: {containers: [&exact {<<: *c, resources: {limits: {cpu: "1", memory: 1Gi}}}]}}
    - try: {spec: {containers: [*exact], initContainers: [{name: i, image: i}]}}
    - try: {spec: {containers: [{<<: *c, resources: {requests: {cpu: "0"}}}]}}
    - try: {spec: {containers: [{<<: *c, resources: {requests: {cpu: "2"}, limits: {cpu: "1"}}}]}}
    - try: {spec: {containers: [{<<: *c, env: [{name: A}, {name: A}, {name: 1 b.c}], ports: [{containerPort: 53}, {containerPort: 53, protocol: UDP}]}]}}
    - try: {spec: {containers: [{<<: *c, volumeMounts: [{name: a, mountPath: /a}]}]}}
    - try: {spec: {initContainers: [*c]}}
    - try: {spec: {initContainers: [&probed {name: i, image: i, startupProbe: {tcpSocket: {port: 80}}, lifecycle: {preStop: {sleep: {seconds: 0}}}}]}}
    - try: {spec: {initContainers: [{<<: *probed, restartPolicy: Always}]}}
    - try: {spec: {tolerations: [{operator: Exists, effect: NoSchedule}, {key: node.kubernetes.io/not-ready, operator: Exists}]}}
    - post/binding: *binding
    - merge: {spec: {schedulingGates: [{name: b}]}}
    - merge: {spec: {nodeSelector: {a: c}}}
    - merge: {spec: {nodeSelector: {c: d}, schedulingGates: null}}
    - merge: {spec: {nodeSelector: {e: f}}}
    - merge/status: {status: {nominatedNodeName: n2}}
    - post/binding: {<<: *binding, metadata: {uid: other}}
    - post/binding: {<<: *binding, metadata: {resourceVersion: "1"}}
    - post/binding?dryRun=All: *binding
    - post/binding: {<<: *binding, metadata: {annotations: {a: b}}}
    - post/binding: *binding
    - strategic: {spec: {activeDeadlineSeconds: 600, containers: [{name: c, image: "web:2"}]}}
    - merge: {spec: {activeDeadlineSeconds: 700}}
    - merge: {spec: {activeDeadlineSeconds: null}}
    - merge: {spec: {priority: null, preemptionPolicy: null}}
    - strategic: {spec: {containers: [{name: c, args: [a]}]}}
    - strategic: &debug {spec: {ephemeralContainers: [{name: e, image: e}]}}
    - strategic/ephemeralcontainers: {<<: [*debug, *label]}
    - merge/ephemeralcontainers: {spec: {ephemeralContainers: null}}
    - merge/status: {status: {qosClass: Guaranteed}}
    - merge/status: {status: {qosClass: null}}
    - merge/status: {<<: [*running, *label]}
    - create: {kind: PodDisruptionBudget, spec: {minAvailable: 1, selector: {}}}
    - try: {spec: {maxUnavailable: 1}}
    - use: *pod
    - post/eviction: *eviction
    - use: {kind: PodDisruptionBudget}
    - merge/status: {status: {observedGeneration: 1, disruptionsAllowed: 2, currentHealthy: 3, desiredHealthy: 1, expectedPods: 3}}
    - use: *pod
    - post/eviction?dryRun=All: *eviction
    - post/eviction: {<<: *eviction, deleteOptions: {dryRun: [All]}}
    - post/eviction: {<<: *eviction, deleteOptions: {gracePeriodSeconds: 7}}
    - create: {kind: Pod, metadata: {name: pending}, spec: {<<: *spec, nodeName: n1}}
    - post/eviction: {<<: *eviction, deleteOptions: {preconditions: {uid: other}}}
    - post/eviction: {<<: *eviction, deleteOptions: {preconditions: {resourceVersion: "1"}}}
    - post/eviction: *eviction

  services:
    - create: {kind: Service, spec: {ports: *ports}}
    - try: {spec: {type: NodePort}}
    - try: {spec: {clusterIP: None, ports: null}}
    - try: {spec: {clusterIP: None, type: LoadBalancer}}
    - try: {spec: {externalTrafficPolicy: Local}}
    - try: {spec: {externalTrafficPolicy: Local, externalIPs: [192.0.2.1]}}
    - try: {spec: {externalIPs: [127.0.0.1]}}
    - try: {spec: {ports: [{port: 80, nodePort: 30009}]}}
    - put: {}
    - merge/status: &balanced {status: {loadBalancer: {ingress: [{ip: 192.0.2.9}]}}}
    - merge?dryRun=All: {spec: {type: NodePort}}
    - merge: {spec: {type: NodePort, selector: {a: Not Good}}}
    - merge: {spec: {ipFamilyPolicy: RequireDualStack, sessionAffinity: ClientIP}}
    - merge: {spec: {ipFamilyPolicy: SingleStack, sessionAffinity: None}}
    - merge: &local {spec: {type: LoadBalancer, externalTrafficPolicy: Local}}
    - put: *local
    - merge/status: *balanced
    - merge: {spec: {externalTrafficPolicy: Cluster}}
    - merge: {spec: {type: ClusterIP}}
    - merge: {spec: {type: ExternalName, externalName: example.com.}}
    - merge: {<<: *hold, spec: {type: NodePort, externalName: null}}
    - delete:
    - merge/status: *release
    - create: {<<: *hold, kind: Service, spec: {type: LoadBalancer, externalTrafficPolicy: Local, allocateLoadBalancerNodePorts: false, ports: *ports}}
    - delete:
    - merge?dryRun=All: *release
    - merge: *release
    - create: &dns {kind: Service, metadata: {name: dns}, spec: {type: NodePort, ipFamilies: [IPv6], ports: [{name: a, port: 53}, {name: b, port: 53, protocol: UDP}]}}
    - create: *dns
    - create: {kind: Service, metadata: {name: bad, labels: {a: Not Good}}, spec: {type: NodePort, ports: *ports}}
    - create: {kind: Service, metadata: {name: a}, spec: &fixed {type: LoadBalancer, allocateLoadBalancerNodePorts: false, ports: [{port: 80, nodePort: 30070}]}}
    - delete?dryRun=All:
    - create: {kind: Service, metadata: {name: b}, spec: *fixed}
    - deleteall:

  workloads:
    - create: {kind: Job, spec: {suspend: true, completionMode: Indexed, completions: 2, parallelism: 2, template: *once}}
    - try: {spec: {completions: null}}
    - try: {spec: {completionMode: null, completions: null}}
    - try: {spec: {completionMode: null, backoffLimitPerIndex: 1}}
    - try: {spec: {manualSelector: true, selector: *ofweb, template: {metadata: {labels: {app: web}}}}}
    - try: {spec: {template: {spec: {restartPolicy: Always}}}}
    - merge: {spec: {template: {metadata: {annotations: {a: b}}, spec: {nodeSelector: {a: b}, tolerations: [{operator: Exists}], schedulingGates: [{name: a}]}}}}
    - merge: {spec: {template: {spec: {hostname: h}}}}
    - merge: {spec: {template: {spec: {affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: zone}]}}}}}}
    - merge: {spec: {completions: 3, parallelism: 3, backoffLimit: 1, activeDeadlineSeconds: 900, ttlSecondsAfterFinished: 9}}
    - merge: {spec: {completions: 4}}
    - merge: {spec: {managedBy: example.com/a}}
    - merge/status: {status: {startTime: "2020-01-01T00:00:00Z", failed: 1, conditions: [{type: Suspended, status: "True"}]}}
    - merge: {spec: {suspend: false}}
    - merge/status: {status: {startTime: "2020-01-02T00:00:00Z", conditions: [{type: Suspended, status: "False"}]}}
    - merge/status: {status: {startTime: null}}
    - merge/status: {status: {failed: 0}}
    - merge/status: {status: {ready: 1}}
    - merge: {spec: {template: {spec: {nodeSelector: {a: c}}}}}
    - create: {kind: CronJob, spec: {schedule: "@hourly", jobTemplate: {spec: {template: *once}}}}
    - try: {spec: {schedule: "TZ=UTC 0 0 * * *"}}
    - try: {spec: {timeZone: Local}}
    - try: {metadata: {name: a-name-with-fifty-three-characters-which-is-too-large}}
    - merge: {spec: {schedule: "*/5 1-3 ? JAN sun", timeZone: Etc/GMT+1}}
    - create: {kind: StatefulSet, spec: *workload}
    - merge: {spec: {minReadySeconds: 1, revisionHistoryLimit: 1, ordinals: {start: 2}, persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}, updateStrategy: {type: OnDelete, rollingUpdate: null}}}
    - merge: {spec: {serviceName: other}}
    - merge: {spec: {podManagementPolicy: Parallel}}
    - merge/scale: {spec: {replicas: 2}}
    - merge/status: {status: {replicas: 1, availableReplicas: 1}}
    - create: {kind: DaemonSet, spec: *workload}
    - merge: {spec: {updateStrategy: {rollingUpdate: {maxSurge: 1}}}}
    - merge: {spec: {updateStrategy: {rollingUpdate: {maxSurge: 10%, maxUnavailable: 0}}}}
    - create: {kind: ReplicationController, spec: {template: *web}}
    - merge/scale: {spec: {replicas: 0}}
    - create: {kind: HorizontalPodAutoscaler, spec: {scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: x}, maxReplicas: 2}}
    - merge: {spec: {minReplicas: 3}}
    - merge: {spec: {behavior: {scaleUp: {selectPolicy: Min}}}}
    - create: {kind: Node}
    - merge: {spec: {providerID: a}}
    - merge: {spec: {providerID: b}}
    - delete:
    - create: {kind: Secret, data: {a: YQ==}, stringData: {a: b, c: ""}}
    - merge: {type: example.com/a}
    - create: {kind: Event, apiVersion: events.k8s.io/v1, regarding: {kind: Node, name: a}, reason: R, type: Normal, action: A, eventTime: "2020-01-01T00:00:00.000001Z", reportingController: example.com/c, reportingInstance: i}
    - try: {series: {count: 2, lastObservedTime: "2020-01-01T00:00:01.000001Z"}}
    - list?fieldSelector=reportingController=example.com/c,regarding.kind=Node:

  admission:
    - create: {kind: PersistentVolumeClaim, spec: *claim}
    - merge: {spec: {storageClassName: a}}
    - merge: {spec: {storageClassName: b}}
    - create: {kind: StorageClass, metadata: {name: a, annotations: *default}, provisioner: example.com/p, allowVolumeExpansion: true}
    - create: {kind: StorageClass, metadata: {name: b, annotations: *default}, provisioner: example.com/p}
    - merge: {provisioner: example.com/q}
    - use: {kind: PersistentVolumeClaim, spec: *claim}
    - try: {}
    - try: {spec: {storageClassName: ""}}
    - try: {metadata: {annotations: {volume.beta.kubernetes.io/storage-class: ""}}}
    - try: {spec: {accessModes: [ReadWriteOncePod, ReadWriteOnce]}}
    - merge: &grow {spec: {resources: {requests: {storage: 2Gi}}}}
    - merge/status: {status: {phase: Bound, capacity: {storage: 1Gi}}}
    - merge: *grow
    - merge: {spec: {resources: {requests: {storage: 1Mi}}}}
    - merge: {spec: {volumeAttributesClassName: a, resources: {requests: {storage: 1536Mi}}}}
    - create: {kind: IngressClass, metadata: {name: a, annotations: &ingress {ingressclass.kubernetes.io/is-default-class: "true"}}, spec: {controller: example.com/c}}
    - create: {kind: IngressClass, metadata: {name: b, annotations: *ingress}, spec: {controller: example.com/c}}
    - create: {kind: Ingress, spec: {rules: [{host: "*.example.com"}]}}
    - try: {metadata: {annotations: {kubernetes.io/ingress.class: b}}}
    - try: {metadata: {annotations: {kubernetes.io/ingress.class: b}}, spec: {ingressClassName: b}}
    - try: &classes {metadata: {annotations: {kubernetes.io/ingress.class: a}}, spec: {ingressClassName: b}}
    - merge: *classes
    - create: {kind: PriorityClass, metadata: {name: usual}, value: -5, globalDefault: true, preemptionPolicy: Never}
    - merge: {description: d}
    - merge: {value: 6}
    - try: {}
    - create: {kind: RuntimeClass, handler: h, overhead: {podFixed: {cpu: 100m}}, scheduling: {nodeSelector: {a: b}}}
    - create: *pod
    - try: {spec: {priorityClassName: system-node-critical}}
    - try: {spec: {priorityClassName: missing}}
    - try: {spec: {priority: 7}}
    - try: {spec: {priorityClassName: usual, priority: -5}}
    - try: {spec: {runtimeClassName: x, overhead: {cpu: "1"}}}
    - try: {spec: {runtimeClassName: x, nodeSelector: {c: d}}}
    - try: {spec: {runtimeClassName: x, nodeSelector: {a: c}}}
    - create: {kind: LimitRange, spec: {limits: [{type: Container, min: {cpu: 100m}, max: {cpu: "2"}, default: {cpu: "1"}, defaultRequest: {cpu: 200m}}]}}
    - use: *pod
    - merge: *label
    - try: {spec: {initContainers: [{name: i, image: i, resources: {limits: {cpu: "2"}}}, {name: j, image: j}]}}
    - try: {spec: {initContainers: [{name: i, image: i, resources: {limits: {cpu: "3"}}}]}}
    - try: {spec: {containers: [{<<: *c, resources: {requests: {cpu: 50m}}}]}}
    - create: {kind: Namespace, metadata: {name: safe, labels: {pod-security.kubernetes.io/enforce: baseline}}}
    - create: {kind: Deployment, metadata: {namespace: safe}, spec: {selector: *ofweb, template: {<<: *web, spec: {<<: *spec, hostPID: true}}}}
    - create: {<<: *pod, metadata: {namespace: safe}}
    - try: {spec: {hostPID: true}}
    - try: {spec: {initContainers: [{name: i, image: i, securityContext: {privileged: true}}]}}
    - try: {spec: {securityContext: {sysctls: [{name: net.ipv4.tcp_keepalive_time, value: "9"}, {name: net.ipv4.ip_local_reserved_ports, value: "9"}, {name: net.ipv4.tcp_rmem, value: "9"}]}}}
    - try: {spec: {securityContext: {sysctls: [{name: kernel/msgmax, value: "9"}]}}}

  custom:
    - create:
        kind: CustomResourceDefinition
        metadata: {name: boats.example.com}
        spec:
          group: example.com
          scope: Namespaced
          names: {plural: boats, kind: Boat}
          versions:
            - name: v1
              served: true
              storage: true
              selectableFields: [{jsonPath: .spec.size}]
              subresources: {status: {}, scale: {specReplicasPath: .spec.replicas, statusReplicasPath: .status.replicas}}
              schema:
                openAPIV3Schema:
                  type: object
                  properties:
                    spec: &fields
                      type: object
                      properties:
                        replicas: {type: integer, default: 1, minimum: 0, maximum: 10}
                        size: {type: string, enum: [small, large], default: small}
                        flag: {type: string, pattern: "^[a-zä]+$", maxLength: 2}
                        note: {type: string, nullable: true, default: none}
                        zero: {type: number, multipleOf: 0}
                        port: {x-kubernetes-int-or-string: true}
                        tags: {type: array, maxItems: 2, x-kubernetes-list-type: set, items: {type: string}}
                        crew: {type: array, x-kubernetes-list-type: map, x-kubernetes-list-map-keys: [name], items: &member {type: object, required: [name], properties: {name: {type: string}, rank: {type: number, default: 1}}}}
                        cabins: {type: object, additionalProperties: *member}
                        free: {type: object, x-kubernetes-preserve-unknown-fields: true, properties: {known: *member}}
                        any: {type: array, items: {x-kubernetes-preserve-unknown-fields: true}}
                    status: *fields
    - create: {apiVersion: example.com/v1, kind: Boat, spec: {size: null, note: null, flag: null, unknown: 1}, status: {replicas: 2}}
    - put:
    - try: {spec: {replicas: 0, flag: ää, port: 50%, cabins: {a: {name: a, b: c}}, free: {a: {b: 1}, known: {name: a, b: c}}, any: [{a: b}, [{c: d}]]}}
    - try: {spec: {replicas: 11}}
    - try: {spec: {replicas: "1"}}
    - try: {spec: {flag: abc}}
    - try: {spec: {flag: A}}
    - try: {spec: {port: true}}
    - try: {spec: {zero: 1}}
    - try: {spec: {tags: [a, a]}}
    - try: {spec: {tags: [a, b, c]}}
    - try: {spec: {cabins: {a: {}}}}
    - try: {metadata: {labels: {a: Not Good}}}
    - merge: {spec: {crew: &twins [{name: a}, {name: a, rank: 2}]}}
    - merge: {spec: {crew: [{name: a}, {name: b, rank: 1.5}], replicas: 10}, status: {flag: a}}
    - merge: {spec: {unknown: 1}}
    - merge: *label
    - merge/status: {status: {crew: *twins}}
    - merge/status: {status: {tags: [a, a]}}
    - merge/status: {status: {size: huge}}
    - merge/status: {metadata: {labels: {a: b}}, spec: {flag: b}, status: {flag: a, unknown: 1}}
    - merge/scale: {spec: {replicas: 11}}
    - merge/scale: {spec: {replicas: 0}}
    - apply?fieldManager=a: {spec: {port: 80, replicas: 2}}
    - apply?fieldManager=a&force=true: {spec: {port: 80, replicas: 2}}
    - apply?fieldManager=a: {spec: {flag: b}}
    - apply?fieldManager=b: {spec: {tags: [a], free: {a: {b: 1}}}}
    - apply?fieldManager=c&dryRun=All: {spec: {tags: [b], crew: [{name: c}], free: {a: {c: 1}}}}
    - apply/status?fieldManager=c: {spec: {flag: c}, status: {port: 1}}
    - put: {}
    - list?fieldSelector=spec.size=small:
    - list?watch=true&fieldSelector=spec.size=small:
    - delete?dryRun=All:
    - deleteall:

  versions:
    - create: {kind: HorizontalPodAutoscaler, spec: {scaleTargetRef: *scaled, maxReplicas: 2}}
    - use: {kind: HorizontalPodAutoscaler, apiVersion: autoscaling/v1}
    - merge: {spec: {targetCPUUtilizationPercentage: 60}}
    - merge: {metadata: {annotations: {a: b}}}
    - merge/status: {status: {currentCPUUtilizationPercentage: 1, currentReplicas: 1}}
    - create:
        kind: CustomResourceDefinition
        metadata: {name: canoes.example.com}
        spec:
          group: example.com
          scope: Namespaced
          names: {plural: canoes, kind: Canoe}
          versions:
            - &v1 {name: v1, served: true, storage: true, selectableFields: [{jsonPath: .spec.replicas}], schema: {openAPIV3Schema: {type: object, properties: {spec: *fields, status: *fields}}}}
            - {<<: *v1, name: v2, storage: false}
    - merge: {spec: {versions: [{<<: *v1, name: v2}]}}
    - delete?dryRun=All:
    - delete: {preconditions: {uid: other}}
    - create: {apiVersion: example.com/v2, kind: Canoe, metadata: {finalizers: [plain]}, spec: {}, status: {flag: a}}
    - put:
    - merge: {status: {flag: b}}
    - list?fieldSelector=spec.replicas=1:
    - list?watch=true&fieldSelector=spec.replicas=1:
    - use: {apiVersion: example.com/v1, kind: Canoe}
    - put:
    - merge: *label
    - delete:
    - merge: *release
  quotas:
    - create: {kind: StorageClass, metadata: {name: a}, provisioner: example.com/p, allowVolumeExpansion: true}
    - create: {kind: ResourceQuota, spec: {hard: &hard {cpu: "2", limits.memory: 1Gi, requests.example.com/gpu: "1", hugepages-2Mi: 2Mi, ephemeral-storage: 1Gi, count/configmaps: "0", services.nodeports: "1", services.loadbalancers: "1", a.storageclass.storage.k8s.io/requests.storage: 2Gi}}}
    - merge/status: {status: {hard: *hard, used: {cpu: "0", limits.memory: "0", requests.example.com/gpu: "0", hugepages-2Mi: "0", ephemeral-storage: "0", count/configmaps: "0", services.nodeports: "0", services.loadbalancers: "0", a.storageclass.storage.k8s.io/requests.storage: "0"}}}
    - create: {kind: ConfigMap}
    - apply?fieldManager=a: {}
    - create: {kind: Pod, spec: {containers: [&sized {<<: *c, resources: {requests: {cpu: "1", memory: 1Mi}, limits: {memory: 1Mi}}}]}}
    - container: {resources: null}
    - container: {resources: {requests: {cpu: 1001m}}}
    - container: {resources: {limits: {example.com/gpu: "2"}}}
    - container: {resources: {limits: {hugepages-2Mi: 4Mi}}}
    - container: {resources: {limits: {ephemeral-storage: 2Gi}}}
    - try: {spec: {initContainers: [{<<: *sized, name: i}]}}
    - try: {spec: {initContainers: [&sidecar {<<: *sized, name: s, restartPolicy: Always}]}}
    - try: {spec: {initContainers: [{name: i, image: i}]}}
    - try: {spec: {<<: *spec, resources: {requests: {cpu: "1", memory: 1Mi}, limits: {memory: 1Mi}}}}
    - strategic/resize: {spec: {containers: [{name: c, resources: {requests: {cpu: "3"}}}]}}
    - strategic/resize: &two {spec: {containers: [{name: c, resources: {requests: {cpu: "2"}}}]}}
    - merge: *label
    - create: {kind: ResourceQuota, metadata: {name: scoped}, spec: {hard: {pods: "0"}, scopes: [Terminating]}}
    - merge/status: {status: {hard: {pods: "0"}, used: {pods: "0"}}}
    - use: *pod
    - merge: {spec: {activeDeadlineSeconds: 900}}
    - create: {kind: Service, spec: {ports: [{name: a, port: 80}, {name: b, port: 81}]}}
    - merge: {spec: {type: NodePort}}
    - try: {spec: {type: NodePort, ports: *ports}}
    - try: {spec: {type: LoadBalancer}}
    - merge: &unallocated {spec: {type: LoadBalancer, allocateLoadBalancerNodePorts: false}}
    - try: *unallocated
    - create: {kind: PersistentVolumeClaim, spec: {<<: *claim, storageClassName: a}}
    - merge/status: {status: {phase: Bound, capacity: {storage: 2Gi}}}
    - merge: {spec: {resources: {requests: {storage: 3Gi}}}}
    - merge: *grow
    - try: {metadata: {annotations: {volume.beta.kubernetes.io/storage-class: a}}, spec: {storageClassName: null}}
  limits:
    - create: {kind: PersistentVolumeClaim, metadata: {name: old, finalizers: [example.com/a]}, spec: *claim}
    - create: {kind: LimitRange, spec: {limits: [{type: Pod, max: {memory: 1Mi}, min: {cpu: "1"}}, {type: Container, maxLimitRequestRatio: {memory: "2"}}, {type: PersistentVolumeClaim, min: {storage: 2Gi}, max: {storage: 2Gi}}]}}
    - try: {spec: {limits: [{type: Container, max: {cpu: "1"}}]}}
    - try: {spec: {limits: [{type: Container, min: {cpu: "1"}}]}}
    - try: {spec: {limits: [{type: Container, min: {ephemeral-storage: 1Mi}, max: {cpu: "1"}, default: {memory: 1Mi}}]}}
    - use: {kind: PersistentVolumeClaim, metadata: {name: old}, spec: *claim}
    - try: {}
    - try: *grow
    - try: {spec: {resources: {requests: {storage: 3Gi}}}}
    - delete:
    - merge: *release
    - create: {kind: Pod, spec: {containers: [*sized]}}
    - container: {resources: {requests: {memory: 512Ki}}}
    - container: {resources: {requests: {memory: 511Ki}}}
    - container: {resources: {requests: {cpu: null}}}
    - container: {resources: {limits: null}}
    - try: {spec: {initContainers: [{<<: *sized, name: i}]}}
    - try: {spec: {initContainers: [*sidecar]}}
    - try: {spec: {resources: {requests: {memory: 1Mi}, limits: {memory: 2Mi}}}}
    - strategic/resize: {spec: {containers: [{name: c, resources: {limits: {memory: 2Mi}}}]}}
  security:
    - create: &safe {kind: Namespace, metadata: {name: safe}}
    - create: &unsafe {kind: Pod, metadata: {name: old, namespace: safe}, spec: {<<: *spec, hostIPC: true}}
    - use: *safe
    - merge: {metadata: {labels: {pod-security.kubernetes.io/enforce: strict}}}
    - merge: {metadata: {labels: {pod-security.kubernetes.io/enforce: restricted}}}
    - use: *unsafe
    - merge: {<<: *label, spec: {activeDeadlineSeconds: 900}}
    - strategic: {spec: {containers: [{name: c, image: "web:2"}]}}
    - create: {kind: Pod, metadata: {namespace: safe}, spec: {securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}, containers: [{<<: *c, securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL], add: [NET_BIND_SERVICE]}, seLinuxOptions: {type: container_engine_t}}}]}}
    - strategic/ephemeralcontainers: *debug
    - container: {securityContext: {allowPrivilegeEscalation: null}}
    - container: {securityContext: {capabilities: {drop: null}}}
    - container: {securityContext: {capabilities: {add: [CHOWN]}}}
    - container: {securityContext: {runAsUser: 0}}
    - container: {securityContext: {runAsNonRoot: false}}
    - container: {securityContext: {seccompProfile: {type: Unconfined}}}
    - container: {securityContext: {appArmorProfile: {type: Unconfined}}}
    - container: {securityContext: {seLinuxOptions: {user: u}}}
    - container: {ports: [{containerPort: 80, hostPort: 80}]}
    - container: {startupProbe: {tcpSocket: {port: 80, host: a}}}
    - container: {lifecycle: {preStop: {httpGet: {port: 80, host: a}}}}
    - try: {spec: {securityContext: {seccompProfile: null}}}
    - try: {spec: {<<: *spec, os: {name: windows}, securityContext: {seccompProfile: null}}}
    - try: {spec: {hostUsers: false, securityContext: {runAsNonRoot: null, runAsUser: 0}}}
    - try: {spec: {volumes: [{name: a, nfs: {server: a, path: /a}}]}}
    - try: {spec: {volumes: [{name: a, image: {reference: "a:1"}}, {name: b, csi: {driver: a}}, {name: c, ephemeral: {volumeClaimTemplate: {spec: *claim}}}]}}
  subresources:
    - create: {kind: Pod, spec: {restartPolicy: OnFailure, containers: [*sized], initContainers: [{<<: *sized, name: i}, *sidecar], volumes: [{name: a, emptyDir: {}}]}}
    - try: *debug
    - strategic: *two
    - strategic/resize?dryRun=All: {<<: *label, spec: {hostname: h, containers: [{name: c, image: other, resources: {requests: {cpu: "2"}}}]}}
    - strategic/resize: {spec: {initContainers: [{name: i, resources: {requests: {cpu: "2"}}}]}}
    - strategic/resize: {spec: {initContainers: [{name: s, resources: {requests: {memory: 1Ki}, limits: {memory: 1Ki}}}]}}
    - strategic/resize: {spec: {initContainers: [{name: s, resources: {limits: null}}]}}
    - strategic/resize: {spec: {containers: [{name: c, resources: {requests: {cpu: null}}}]}}
    - strategic/resize: {spec: {containers: [{name: c, resources: {requests: {ephemeral-storage: 1Gi}}}]}}
    - strategic: {spec: {initContainers: [{name: i, image: other}]}}
    - merge/ephemeralcontainers: {spec: {ephemeralContainers: [{name: i, image: e}]}}
    - merge/ephemeralcontainers: {spec: {ephemeralContainers: [{name: e, image: e, targetContainerName: none}]}}
    - merge/ephemeralcontainers: {spec: {ephemeralContainers: [{name: e, image: e, ports: [{containerPort: 80}]}]}}
    - merge/ephemeralcontainers: {spec: {ephemeralContainers: [{name: e, image: e, resources: {limits: {cpu: "1"}}}]}}
    - merge/ephemeralcontainers: {spec: {ephemeralContainers: [{name: e, image: e, volumeMounts: [{name: a, mountPath: /a, subPath: a}]}]}}
    - merge/ephemeralcontainers: {spec: {ephemeralContainers: [{name: e, image: e, targetContainerName: s, volumeMounts: [{name: a, mountPath: /a}], securityContext: {privileged: true}}]}}
    - merge/ephemeralcontainers: *debug
    - create: {kind: Pod, metadata: {name: once}, spec: {<<: *spec, restartPolicy: OnFailure, initContainers: [*sidecar]}}
    - merge/status: {status: {containerStatuses: [{<<: *c, state: {terminated: {exitCode: 1}}}], initContainerStatuses: [{<<: *c, name: s, state: {terminated: {exitCode: 0}}}]}}
    - merge/status?dryRun=All: &restarted {status: {containerStatuses: [{<<: *c, state: {waiting: {reason: R}}}], initContainerStatuses: [{<<: *c, name: s, state: {waiting: {reason: R}}}]}}
    - merge/status: {metadata: {ownerReferences: [&owner {apiVersion: v1, kind: Node, name: a, uid: a, controller: true}]}, status: {containerStatuses: [{<<: *c, state: {terminated: {exitCode: 0}}}]}}
    - merge/status?dryRun=All: *restarted
    - create: {kind: Pod, metadata: {name: static, annotations: {kubernetes.io/config.mirror: a}}, spec: {nodeName: n1, containers: [*sized]}}
    - strategic/resize: *two
    - strategic/ephemeralcontainers: *debug
    - strategic: {spec: {containers: [{name: d, image: d}]}}
    - create: {kind: Pod, metadata: {name: whole}, spec: {containers: [*sized], resources: {requests: {cpu: "1", memory: 1Mi}, limits: {memory: 2Mi}}}}
    - merge/resize?dryRun=All: {spec: {resources: {requests: {cpu: "2"}}}}
    - merge/resize?dryRun=All: {spec: {resources: {limits: null}}}
    - strategic/resize?dryRun=All: *two
    - create: {kind: Pod, metadata: {name: exact}, spec: {containers: [*exact]}}
    - strategic/resize: {spec: {containers: [{name: c, resources: {limits: {cpu: "2"}}}]}}
    - create: {kind: Pod, metadata: {name: windows}, spec: {os: {name: windows}, containers: [*sized]}}
    - strategic/resize: *two
    - create: {kind: Pod, metadata: {name: gated}, spec: {<<: *spec, schedulingGates: [{name: a}], tolerations: [&tolerated {operator: Exists, effect: NoExecute, tolerationSeconds: 5}]}}
    - strategic/resize: *two
    - merge: {spec: {tolerations: [{key: a}, {<<: *tolerated, tolerationSeconds: 9}]}}
    - merge: {spec: {tolerations: [*tolerated]}}
    - merge: &zoned {spec: {affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [&term {matchExpressions: [&zone {key: zone, operator: Exists}]}]}}}}}
    - merge: {spec: {affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [*term, *term]}}}}}
    - merge: {spec: {affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [*zone, *zone]}]}}}}}
    - merge: *zoned
    - merge: {spec: {affinity: null}}
    - merge: {spec: {affinity: &near {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: zone}]}}}}
  evictions:
    - create: {kind: PodDisruptionBudget, metadata: {namespace: kube-system}, spec: {minAvailable: 1, selector: {}}}
    - create: {kind: Pod, spec: {<<: *spec, nodeName: n1}}
    - merge/status: {status: {phase: Running}}
    - create: &budget {kind: PodDisruptionBudget, spec: {minAvailable: 1, selector: {}}}
    - use: *pod
    - post/eviction?dryRun=All: *eviction
    - use: *budget
    - merge/status: {status: {observedGeneration: 1, currentHealthy: 1, desiredHealthy: 1, expectedPods: 2}}
    - use: *pod
    - post/eviction?dryRun=All: *eviction
    - use: *budget
    - merge/status: {status: {currentHealthy: 0, disruptionsAllowed: 1}}
    - merge: {spec: {unhealthyPodEvictionPolicy: AlwaysAllow}}
    - use: *pod
    - post/eviction?dryRun=All: *eviction
    - merge/status: *running
    - post/eviction?dryRun=All: *eviction
    - create: {<<: *budget, metadata: {name: other}}
    - use: *pod
    - post/eviction?dryRun=All: *eviction
    - delete:
    - post/eviction: {<<: *eviction, deleteOptions: {gracePeriodSeconds: 0}}
  options:
    - create: {kind: Service, spec: {clusterIP: 10.0.0.7, ports: *ports}}
    - create: {kind: Service, metadata: {name: twin}, spec: {clusterIP: 10.0.0.7, ports: *ports}}
    - use: {kind: Service, spec: {ports: *ports}}
    - list?resourceVersionMatch=Exact:
    - list?resourceVersionMatch=Exact&resourceVersion=0:
    - list?sendInitialEvents=true&resourceVersionMatch=NotOlderThan&resourceVersion=1:
    - list?watch=true&sendInitialEvents=true:
    - list?watch=true&resourceVersionMatch=NotOlderThan:
    - merge?dryRun=Some: *label
    - merge?force=true: *label
    - merge?fieldValidation=Harsh: *label
    - merge?fieldValidation=Ignore: {spec: {unknown: 1}}
    - merge?fieldManager=b: {spec: {sessionAffinity: ClientIP}}
    - apply: {spec: {ports: *ports}}
    - delete: {propagationPolicy: Sideways}
    - delete: {propagationPolicy: Orphan, orphanDependents: true}
    - delete: {orphanDependents: true}
    - delete: {orphanDependents: false}
    - use: {kind: Lease, spec: {holderIdentity: a}}
    - put?dryRun=All: {}
    - use: {kind: RuntimeClass, handler: a}
    - put?dryRun=All: {}
  relations:  # between the items of lists and maps, which probes do not vary
    - use: *pod
    - container: {image: "web@sha256:0000000000000000000000000000000000000000000000000000000000000000", ports: [&host {containerPort: 80, hostPort: 80}, {<<: *host, protocol: UDP}, {<<: *host, hostIP: 10.2.0.1}]}
    - container: {ports: [{name: a, containerPort: 80}, {name: a, containerPort: 81}]}
    - container: {ports: [*host, {<<: *host, containerPort: 81}]}
    - container: {resources: {requests: {example.com/gpu: "1"}}}
    - container: {resources: {limits: {example.com/gpu: 500m}}}
    - container: {resources: {requests: {hugepages-2Mi: 2Mi}, limits: {hugepages-2Mi: 4Mi, cpu: "1"}}}
    - container: {resources: {claims: [{name: a}]}}
    - try: {spec: {containers: [*sized], resources: {requests: {cpu: 500m}}}}
    - try: {spec: {containers: [*sized], resources: {requests: {memory: 1Mi}, limits: {memory: 1Mi, hugepages-2Mi: 2Mi}}}}
    - try: {spec: {serviceAccount: a, dnsConfig: {searches: [., _a._tcp.example.com, a, b, c, d, e], nameservers: [10.2.0.1, 10.2.0.2, 10.2.0.3]}}}
    - try: {spec: {dnsConfig: {nameservers: [10.2.0.1, 10.2.0.2, 10.2.0.3, 10.2.0.4]}}}
    - try: {spec: {volumes: [{name: a, projected: {sources: [{secret: &file {name: a, items: [{key: a, path: a}]}}, {configMap: *file}]}}]}}
    - try: {spec: {runtimeClassName: missing}}
    - try: {metadata: {generateName: a-, annotations: {controller.kubernetes.io/pod-deletion-cost: "-2147483648"}}}
    - container: {env: [{name: A, valueFrom: {fieldRef: {fieldPath: "metadata.annotations['Example.com/A']"}}}, {name: B, valueFrom: {fieldRef: {fieldPath: status.hostIPs}}}, {name: C, valueFrom: {resourceFieldRef: {resource: limits.hugepages-2Mi, divisor: 1Mi}}}]}
    - try: {spec: {affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: zone, labelSelector: *ofweb, matchLabelKeys: [a], mismatchLabelKeys: [a]}]}}}}
    - try: {spec: {overhead: {cpu: "1"}}}
    - try: {spec: {preemptionPolicy: Never}}
    - try: &questionable
        spec:
          {terminationGracePeriodSeconds: -1, nodeSelector: {beta.kubernetes.io/os: a, kubernetes.io/os: a}, imagePullSecrets: [{name: a}, {name: a}], affinity: *near,
           hostAliases: [{ip: 10.2.0.1}, {ip: 10.2.0.1}], topologySpreadConstraints: [{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule}],
           initContainers: [{name: i, image: i, resources: {limits: {memory: 100m, cpu: 100m}}, env: [{name: A}, {name: A, value: "$(A):b"}, {name: A, value: $(A)}, {name: A, value: b}]}]}
    - create: {kind: Deployment, spec: *workload}
    - merge: {spec: {template: *questionable}}
    - apply?fieldManager=a: {spec: {minReadySeconds: 1}}
    - merge/status: {<<: *label, status: {collisionCount: 2}}
    - merge/status: {status: {collisionCount: 1}}
    - try: {spec: {selector: {matchLabels: {app: db}}}}
    - use: {kind: CronJob, spec: {schedule: "@every 1h", jobTemplate: {spec: {template: *once}}}}
    - try: {spec: {jobTemplate: {spec: {template: *questionable}}}}
    - try: {spec: {schedule: "CRON_TZ=UTC 0 0 * * *"}}
    - try: {spec: {schedule: "0 0 0 * * *"}}
    - create: {kind: Job, spec: {completionMode: Indexed, completions: 3, template: *once, successPolicy: {rules: [{succeededIndexes: "0,1-2", succeededCount: 3}]}}}
    - try: {spec: {successPolicy: {rules: [{succeededIndexes: 1-3}]}}}
    - try: {spec: {successPolicy: {rules: [{succeededIndexes: "1,0"}]}}}
    - try: {spec: {podFailurePolicy: {rules: [{action: Count, onExitCodes: {operator: NotIn, values: [1, 1]}}]}}}
    - try: {spec: {template: {spec: {initContainers: [*sidecar]}}, podFailurePolicy: {rules: [{action: Count, onExitCodes: {containerName: s, operator: NotIn, values: [0, 1]}}]}}}
    - merge: {spec: {template: *label}}
    - merge/status: {status: {succeeded: 2, completedIndexes: "0,1"}}
    - merge/status?dryRun=All: &fewer {status: {succeeded: 1, completedIndexes: "0"}}
    - merge: {spec: {parallelism: 3}}
    - merge/status?dryRun=All: *fewer
    - create: {kind: ConfigMap, metadata: {annotations: {Example.com/A: a}}, data: {.a_B: ""}, binaryData: {b: YQ==}, immutable: true}
    - merge: {binaryData: {b: Yg==}}
    - merge: *label
    - try: {data: {b: a}}
    - try: {data: {..a: a}}
    - try: {metadata: {annotations: {a b: a}}}
    - try: {metadata: {finalizers: [orphan, foregroundDeletion]}}
    - try: {metadata: {ownerReferences: [*owner, {<<: *owner, uid: b}]}}
    - create: {kind: ResourceQuota, spec: {scopes: [BestEffort]}}
    - merge: {spec: {scopes: [Terminating]}}
    - create: {kind: PersistentVolumeClaim, spec: {<<: *claim, dataSource: &source {kind: PersistentVolumeClaim, name: a}, dataSourceRef: *source}}
    - try: {spec: {dataSource: {name: b}}}
    - create: {kind: Secret, type: kubernetes.io/ssh-auth}
    - create: {kind: Node, spec: {taints: [{key: a, effect: NoSchedule}, {key: a, value: b, effect: NoSchedule}]}}
    - create: {kind: PersistentVolume, spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, csi: {driver: a, volumeHandle: a}}}
    - merge: {spec: {csi: {controllerExpandSecretRef: {name: a, namespace: a}}, nodeAffinity: {required: {nodeSelectorTerms: [*term]}}}}
    - merge: {spec: {csi: {controllerExpandSecretRef: {name: b, namespace: a}}}}
    - merge: {spec: {csi: {volumeHandle: b}}}
    - merge: {spec: {nodeAffinity: null}}
    - create: {kind: ResourceClaimTemplate, spec: {spec: {}}}
    - merge: *label
    - try: {spec: {spec: {devices: {requests: [{name: a, exactly: {deviceClassName: a, adminAccess: true}}]}}}}
  budgets:
    - create: {<<: *pod, spec: {<<: *spec, nodeName: n1}}
    - merge/status: *running
    - create: {kind: PodDisruptionBudget, spec: {minAvailable: 2, selector: {}}}
    - merge: {spec: {minAvailable: 1}}
    - merge: {spec: {minAvailable: 0}}
    - use: *pod
    - delete: {gracePeriodSeconds: 0}

  mirroring:
    - create: &endpoints {kind: Endpoints, subsets: [{addresses: [{ip: 10.1.0.1, hostname: h}, {ip: "fd00::1"}], notReadyAddresses: [{ip: 10.1.0.2}], ports: *ports}]}
    - create: &service {kind: Service, spec: {ports: *ports}}
    - merge: {spec: {selector: {a: b}}}
    - merge: {spec: {selector: null}}
    - use: *endpoints
    - merge: *label
    - merge: {metadata: {annotations: {a: b, kubectl.kubernetes.io/last-applied-configuration: "{}", endpoints.kubernetes.io/last-change-trigger-time: "2020-01-01T00:00:00Z"}}}
    - merge: {subsets: [{addresses: [{ip: 10.1.0.2}], ports: *ports}, {addresses: [{ip: 10.1.0.3}], ports: *ports}, {notReadyAddresses: [{ip: 10.1.0.2}], ports: [{port: 81, appProtocol: http}]}]}
    - merge: {metadata: {labels: {endpointslice.kubernetes.io/skip-mirror: "true"}}}
    - merge: {metadata: {labels: null}}
    - use: {kind: EndpointSlice}
    - deleteall:
    - use: *endpoints
    - delete:
    - create: *endpoints
    - use: *service
    - delete:
    - get:

  aggregation:
    - create: {kind: ClusterRole, aggregationRule: {clusterRoleSelectors: [*ofweb, {matchLabels: {tier: a}}]}}
    - create: {kind: ClusterRole, metadata: {name: a, labels: {app: web}}, rules: [&read {apiGroups: [""], resources: [pods], verbs: [get]}]}
    - create: {kind: ClusterRole, metadata: {name: b}, rules: [*read, {nonResourceURLs: [/healthz], verbs: [get]}]}
    - merge: *label
    - merge: {metadata: {labels: null}}
    - deleteall?labelSelector=app:
    - get:

  publishing:
    - create: {kind: Namespace, metadata: {name: team}}
    - use: {kind: ConfigMap, metadata: {name: kube-root-ca.crt, namespace: team}}
    - merge: {data: {ca.crt: null, a: b}}
    - delete:
    - create: {kind: Pod, spec: {containers: [{<<: *c, volumeDevices: [{name: a, devicePath: /a}]}], volumes: [{name: a, ephemeral: {volumeClaimTemplate: {<<: *label, spec: {<<: *claim, volumeMode: Block}}}}, {name: b, ephemeral: {volumeClaimTemplate: {spec: *claim}}}]}}
    - use: {kind: PersistentVolumeClaim, metadata: {name: x-a}}
    - delete:
    - get:
