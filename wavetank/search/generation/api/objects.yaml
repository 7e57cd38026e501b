# Objects to send to a real API server. NAMESPACE is replaced by the sequence's namespace. Timestamps
# are in 2020. Cluster IPs and node ports come from the static band of their ranges.

parts:
  - &c {name: c, image: "nginx:1"}
  - &web {metadata: {labels: {app: web}}, spec: {containers: [*c]}}
  - &web2 {metadata: {labels: {app: web}}, spec: {containers: [{name: c, image: "nginx:2"}]}}
  - &db {metadata: {labels: {app: db}}, spec: {containers: [*c]}}
  - &once {spec: {restartPolicy: Never, containers: [*c]}}
  - &ofweb {matchLabels: {app: web}}
  - &ofdb {matchLabels: {app: db}}
  - &among {matchExpressions: [{key: app, operator: In, values: [web]}]}
  - &zoned {matchExpressions: [{key: zone, operator: In, values: [a]}]}
  - &claim {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  - &then "2020-01-01T00:00:00Z"
  - &pod {apiVersion: v1, kind: Pod}
  - &service {apiVersion: v1, kind: Service}
  - &deployment {apiVersion: apps/v1, kind: Deployment}
  - &replicaset {apiVersion: apps/v1, kind: ReplicaSet}
  - &job {apiVersion: batch/v1, kind: Job}
  - &budget {apiVersion: policy/v1, kind: PodDisruptionBudget}
  - &lease {apiVersion: coordination.k8s.io/v1, kind: Lease}
  - &pvc {apiVersion: v1, kind: PersistentVolumeClaim}
  - &quota {apiVersion: v1, kind: ResourceQuota}
  - &rbac {apiVersion: rbac.authorization.k8s.io/v1}

gag:  # the API server's IP repair controller can write Events at any time
  - apiVersion: admissionregistration.k8s.io/v1
    kind: ValidatingWebhookConfiguration
    metadata: {name: no-events}
    webhooks:
      - {name: nobody.example.com, admissionReviewVersions: [v1], sideEffects: None, clientConfig: {url: NO_SERVER},
         rules: [{apiGroups: [events.k8s.io], apiVersions: ["*"], operations: ["*"], resources: [events]}],
         namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: default}}}

small:  # Pods and PodDisruptionBudgets first: some requests involve both
  - {<<: *pod, spec: {containers: [*c]}, status: {phase: Running}}
  - {<<: *pod, spec: {containers: [*c], nodeName: n1}, status: {phase: Running, conditions: [{type: Ready, status: "True"}]}}
  - {<<: *pod, spec: {containers: [{name: c, image: "nginx:2"}], nodeName: n2, terminationGracePeriodSeconds: 10}, status: {phase: Succeeded}}
  - {<<: *pod, spec: {containers: [*c], nodeName: n1, terminationGracePeriodSeconds: 0}, status: {phase: Failed}}
  - {<<: *budget, spec: {minAvailable: 1, selector: *ofweb}, status: {observedGeneration: 9, disruptionsAllowed: 1, currentHealthy: 2, desiredHealthy: 1, expectedPods: 2}}
  - {<<: *budget, spec: {maxUnavailable: 0, selector: *ofweb}, status: {observedGeneration: 1, disruptionsAllowed: 0, currentHealthy: 1, desiredHealthy: 2, expectedPods: 2}}
  - {<<: *budget, spec: {minAvailable: 50%, selector: *ofdb}, status: {observedGeneration: 1, disruptionsAllowed: 2, currentHealthy: 2, desiredHealthy: 1, expectedPods: 2}}
  - {apiVersion: v1, kind: ConfigMap, data: {k: a}}
  - {apiVersion: v1, kind: ConfigMap, data: {k: b}, immutable: true}
  - {apiVersion: v1, kind: Secret, data: {k: YQ==}}
  - {apiVersion: v1, kind: Secret, stringData: {k: b}}
  - {<<: *service, spec: {selector: {app: web}, ports: [{port: 80}]}}
  - {<<: *service, spec: {selector: {app: db}, ports: [{port: 81}], clusterIP: None}}
  - {<<: *service, spec: {selector: {app: db}, ports: [{port: 80}], clusterIP: 10.0.0.7}}
  - {<<: *deployment, spec: {replicas: 1, selector: *ofweb, template: *web}, status: {replicas: 2, readyReplicas: 1}}
  - {<<: *deployment, spec: {replicas: 0, selector: *ofweb, template: *web2}, status: {replicas: 1, readyReplicas: 2}}
  - {<<: *deployment, spec: {selector: *ofdb, template: *db, strategy: {type: Recreate}}, status: {observedGeneration: 1}}
  - {<<: *deployment, spec: {selector: *ofdb, template: *web}}
  - {<<: *replicaset, spec: {replicas: 3, selector: *ofweb, template: *web}, status: {replicas: 2, readyReplicas: 1}}
  - {<<: *replicaset, spec: {replicas: 0, selector: *ofweb, template: *web2}, status: {replicas: 0, availableReplicas: 1}}
  - {<<: *replicaset, spec: {selector: *ofdb, template: *web}}
  - {<<: *job, spec: {template: *once}, status: {active: 1}}
  - {<<: *job, spec: {completions: 2, parallelism: 2, template: *once}, status: {succeeded: 1}}
  - {<<: *job, spec: {parallelism: 2, template: {spec: {restartPolicy: Always, containers: [*c]}}}}
  - {<<: *lease, spec: {holderIdentity: a, leaseDurationSeconds: 15, leaseTransitions: 0}}
  - {<<: *lease, spec: {holderIdentity: b, leaseDurationSeconds: 15, leaseTransitions: 1}}

large:
  - <<: *pod
    spec:
      initContainers: [{name: side, image: proxy, restartPolicy: Always}]
      containers:
        - name: c
          image: "nginx:1"
          imagePullPolicy: Never
          ports: [{name: http, containerPort: 80, hostPort: 8080, protocol: TCP}]
          env: [{name: A, value: a}, {name: B, valueFrom: {fieldRef: {fieldPath: metadata.name}}}, {name: C, valueFrom: {secretKeyRef: {name: s, key: k}}}]
          envFrom: [{prefix: P, configMapRef: {name: m}}]
          resources: {requests: {cpu: "0.5"}, limits: {cpu: 1000m, memory: 1G}}
          readinessProbe: {httpGet: {path: /ok, port: http}, periodSeconds: 5}
          livenessProbe: {exec: {command: [ok]}, failureThreshold: 2}
          startupProbe: {tcpSocket: {port: 80}}
          lifecycle: {preStop: {sleep: {seconds: 5}}}
    status: {phase: Running, podIP: 10.1.0.1, hostIP: 10.2.0.1, conditions: [{type: Ready, status: "True"}]}
  - <<: *pod
    spec:
      serviceAccountName: robot
      hostname: h
      activeDeadlineSeconds: 100
      terminationGracePeriodSeconds: 20
      dnsPolicy: Default
      securityContext: {runAsUser: 1000, fsGroup: 1, supplementalGroups: [5], seccompProfile: {type: RuntimeDefault}}
      containers: [{<<: *c, volumeMounts: [{name: a, mountPath: /a}, {name: b, mountPath: /b, subPath: k}], securityContext: {capabilities: {drop: [ALL]}, allowPrivilegeEscalation: false}}]
      volumes:
        - {name: a, emptyDir: {sizeLimit: 1024Mi}}
        - {name: b, configMap: {name: m, items: [{key: k, path: k, mode: 256}]}}
        - {name: c, persistentVolumeClaim: {claimName: data}}
        - {name: d, projected: {sources: [{secret: {name: s}}, {serviceAccountToken: {path: t}}]}}
        - {name: e, hostPath: {path: /e, type: Directory}}
  - <<: *pod
    spec:
      containers: [*c]
      nodeSelector: {disk: ssd}
      schedulingGates: [{name: example.com/gate}]
      tolerations: [{key: k, operator: Equal, value: v, effect: NoExecute, tolerationSeconds: 5}]
      topologySpreadConstraints: [{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule, labelSelector: *ofweb}]
      affinity:
        nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [*zoned]}}
        podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1, podAffinityTerm: {topologyKey: zone, labelSelector: *among}}]}
  - <<: *deployment
    spec:
      {replicas: 2, minReadySeconds: 5, progressDeadlineSeconds: 60, revisionHistoryLimit: 2, paused: true, selector: *ofweb,
       strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 50%, maxUnavailable: 0}},
       template: {metadata: {labels: {app: web}}, spec: {containers: [*c, {name: d, image: d, ports: [{containerPort: 80}], resources: {limits: {memory: 1.5Gi}}}]}}}
    status: {observedGeneration: 1, replicas: 2, updatedReplicas: 1, conditions: [{type: Available, status: "True"}]}
  - {<<: *replicaset, spec: {minReadySeconds: 1, selector: *among, template: *web}, status: {replicas: 1, observedGeneration: 1}}
  - apiVersion: apps/v1
    kind: StatefulSet
    spec:
      {replicas: 2, serviceName: web, podManagementPolicy: Parallel, selector: *ofweb, template: *web, ordinals: {start: 1},
       updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 1}}, persistentVolumeClaimRetentionPolicy: {whenScaled: Delete},
       volumeClaimTemplates: [{metadata: {name: data}, spec: *claim}]}
    status: {replicas: 2, readyReplicas: 1, currentReplicas: 1, availableReplicas: 1, collisionCount: 0}
  - apiVersion: apps/v1
    kind: DaemonSet
    spec: {selector: *ofweb, template: *web, minReadySeconds: 1, updateStrategy: {type: RollingUpdate, rollingUpdate: {maxUnavailable: 2}}}
    status: {currentNumberScheduled: 1, desiredNumberScheduled: 2, numberMisscheduled: 0, numberReady: 1}
  - {apiVersion: apps/v1, kind: ControllerRevision, revision: 1, data: {spec: {a: 1}}}
  - <<: *job
    spec:
      {completions: 3, parallelism: 2, completionMode: Indexed, backoffLimitPerIndex: 1, maxFailedIndexes: 2, suspend: true,
       activeDeadlineSeconds: 60, ttlSecondsAfterFinished: 5, template: *once, successPolicy: {rules: [{succeededCount: 2}]},
       podFailurePolicy: {rules: [{action: FailJob, onExitCodes: {containerName: c, operator: In, values: [1, 2]}}, {action: Ignore, onPodConditions: [{type: DisruptionTarget}]}]}}
    status: {active: 1, ready: 1, failed: 1, startTime: *then}
  - apiVersion: batch/v1
    kind: CronJob
    spec: {schedule: "5 * * * *", timeZone: Europe/Amsterdam, concurrencyPolicy: Forbid, startingDeadlineSeconds: 10, failedJobsHistoryLimit: 2, jobTemplate: {spec: {template: *once}}}
    status: {lastScheduleTime: *then}
  - {<<: *service, spec: {type: NodePort, selector: {app: web}, sessionAffinity: ClientIP, ports: [{name: a, port: 80, targetPort: http, nodePort: 30007}, {name: b, port: 53, protocol: UDP, appProtocol: dns}]}}
  - {<<: *service, spec: {type: LoadBalancer, externalTrafficPolicy: Local, ipFamilyPolicy: PreferDualStack, loadBalancerSourceRanges: [10.0.0.0/8], ports: [{port: 80}]}, status: {loadBalancer: {ingress: [{ip: 192.0.2.9}]}}}
  - {<<: *service, spec: {type: ExternalName, externalName: example.com}}
  - {apiVersion: v1, kind: Endpoints, subsets: [{addresses: [{ip: 10.1.0.2, hostname: h, nodeName: n1}, {ip: 10.1.0.1}], notReadyAddresses: [{ip: 10.1.0.3}], ports: [{name: http, port: 80}, {name: dns, port: 53, protocol: UDP}]}]}
  - {apiVersion: v1, kind: ReplicationController, spec: {replicas: 2, minReadySeconds: 1, selector: {app: web}, template: *web}, status: {replicas: 1, readyReplicas: 1}}
  - {apiVersion: v1, kind: ReplicationController, spec: {template: *web2}}
  - {apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, addressType: IPv4, ports: [{name: http, port: 80}], endpoints: [{addresses: [10.1.0.1], conditions: {ready: true}, nodeName: n1, hostname: h}]}
  - apiVersion: networking.k8s.io/v1
    kind: Ingress
    spec: {ingressClassName: c, tls: [{hosts: [example.com], secretName: s}], rules: [{host: example.com, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}
    status: {loadBalancer: {ingress: [{ip: 192.0.2.9}]}}
  - {apiVersion: networking.k8s.io/v1, kind: IngressClass, spec: {controller: example.com/c, parameters: {kind: K, name: p}}}
  - {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, spec: {podSelector: *ofweb, ingress: [{from: [{podSelector: *ofdb}], ports: [{port: 80, endPort: 90}]}], egress: [{to: [{ipBlock: {cidr: 10.0.0.0/8, except: [10.1.0.0/16]}}]}]}}
  - apiVersion: v1
    kind: ConfigMap
    metadata: {labels: {a: b}, finalizers: [example.com/f], ownerReferences: [{apiVersion: v1, kind: Pod, name: p, uid: u, controller: true}]}
    data: {k: c, l: d}
    binaryData: {b: YQ==}
  - {apiVersion: v1, kind: Secret, type: kubernetes.io/tls, data: {tls.crt: YQ==, tls.key: Yg==}}
  - {apiVersion: v1, kind: ServiceAccount, automountServiceAccountToken: false, secrets: [{name: s}], imagePullSecrets: [{name: p}]}
  - {apiVersion: v1, kind: Node, spec: {podCIDR: 10.1.0.0/24, providerID: p, unschedulable: true, taints: [{key: k, value: v, effect: NoSchedule}]}, status: {capacity: {cpu: "2", pods: "10"}, addresses: [{type: InternalIP, address: 10.2.0.1}]}}
  - {<<: *pvc, spec: {<<: *claim, storageClassName: fast, volumeMode: Block, selector: *ofweb}, status: {phase: Bound, capacity: {storage: 1Gi}}}
  - {apiVersion: v1, kind: PersistentVolume, spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], persistentVolumeReclaimPolicy: Delete, local: {path: /v}, nodeAffinity: {required: {nodeSelectorTerms: [*zoned]}}}, status: {phase: Available}}
  - {apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: example.com/p, parameters: {a: b}, reclaimPolicy: Retain, volumeBindingMode: WaitForFirstConsumer}
  - {<<: *quota, spec: {hard: {pods: "2", requests.cpu: "1.5"}, scopes: [NotTerminating]}, status: {hard: {pods: "2"}, used: {pods: "1"}}}
  - {apiVersion: v1, kind: LimitRange, spec: {limits: [{type: Container, min: {cpu: 100m}, max: {cpu: "2"}, default: {cpu: "1"}, maxLimitRequestRatio: {cpu: "4"}}, {type: PersistentVolumeClaim, max: {storage: 2Gi}}]}}
  - {apiVersion: v1, kind: Event, involvedObject: {kind: Pod, name: p, namespace: NAMESPACE}, reason: R, message: m, type: Normal, count: 1}
  - {apiVersion: events.k8s.io/v1, kind: Event, regarding: {kind: Pod, name: p, namespace: NAMESPACE}, reason: R, note: m, type: Normal, action: A, eventTime: "2020-01-01T00:00:00.000001Z", reportingController: example.com/c, reportingInstance: i}
  - apiVersion: autoscaling/v2
    kind: HorizontalPodAutoscaler
    spec:
      {scaleTargetRef: &scaled {apiVersion: apps/v1, kind: Deployment, name: web}, minReplicas: 2, maxReplicas: 5,
       metrics: [{type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 50}}}, {type: Pods, pods: {metric: {name: m}, target: {type: AverageValue, averageValue: "1000"}}}],
       behavior: {scaleDown: {stabilizationWindowSeconds: 60, policies: [{type: Pods, value: 1, periodSeconds: 30}]}}}
    status: {currentReplicas: 2, desiredReplicas: 3}
  - {apiVersion: autoscaling/v1, kind: HorizontalPodAutoscaler, spec: {scaleTargetRef: *scaled, maxReplicas: 5, targetCPUUtilizationPercentage: 50}, status: {currentReplicas: 2, desiredReplicas: 3}}
  - {<<: *budget, spec: {maxUnavailable: 10%, selector: *among, unhealthyPodEvictionPolicy: AlwaysAllow}}
  - {<<: *lease, spec: {holderIdentity: c, leaseDurationSeconds: 5, renewTime: "2020-01-01T00:00:00.000001Z"}}
  - {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, value: 10, preemptionPolicy: Never, description: d}
  - {apiVersion: node.k8s.io/v1, kind: RuntimeClass, handler: h, overhead: {podFixed: {cpu: 100m}}, scheduling: {nodeSelector: {a: b}}}
  - {<<: *rbac, kind: Role, rules: [{apiGroups: [""], resources: [pods], verbs: [get]}]}
  - {<<: *rbac, kind: ClusterRole, rules: [{nonResourceURLs: [/healthz], verbs: [get]}]}
  - {<<: *rbac, kind: RoleBinding, roleRef: {kind: Role, name: r}, subjects: [{kind: User, name: u}]}
  - {<<: *rbac, kind: ClusterRoleBinding, roleRef: {kind: ClusterRole, name: r}, subjects: [{kind: ServiceAccount, name: s, namespace: default}]}
  - apiVersion: admissionregistration.k8s.io/v1
    kind: ValidatingWebhookConfiguration
    webhooks:
      - {name: a.example.com, admissionReviewVersions: [v1], sideEffects: None, failurePolicy: Ignore, timeoutSeconds: 5,
         clientConfig: {service: {name: s, namespace: default, path: /p, port: 443}},
         rules: [{apiGroups: [nobody.example.com], apiVersions: [v1], operations: [CREATE], resources: [things]}]}

custom:  # the CustomResourceDefinition first
  - apiVersion: apiextensions.k8s.io/v1
    kind: CustomResourceDefinition
    metadata: {name: ships.NAMESPACE.example.com}
    spec:
      group: NAMESPACE.example.com
      scope: Namespaced
      names: {plural: ships, kind: Ship, shortNames: [sh]}
      versions:
        - name: v1
          served: true
          storage: true
          additionalPrinterColumns: [{name: Flag, type: string, jsonPath: .spec.flag}]
          subresources: {status: {}, scale: {specReplicasPath: .spec.replicas, statusReplicasPath: .status.replicas}}
          schema:
            openAPIV3Schema:
              type: object
              properties:
                status: {type: object, properties: {replicas: {type: integer, minimum: 0}, phase: {type: string}}}
                spec:
                  type: object
                  required: [flag]
                  properties:
                    flag: {type: string, pattern: "^[a-z0-9]+$", maxLength: 5}
                    replicas: {type: integer, default: 1, maximum: 10}
                    size: {type: string, enum: [small, large], default: small}
                    port: {x-kubernetes-int-or-string: true}
                    built: {type: string, format: date-time, nullable: true}
                    tags: {type: array, maxItems: 2, x-kubernetes-list-type: set, items: {type: string, minLength: 1}}
                    cargo: {type: object, additionalProperties: {type: number}}
                    free: {type: object, x-kubernetes-preserve-unknown-fields: true}
                    crew:
                      {type: array, x-kubernetes-list-type: map, x-kubernetes-list-map-keys: [name],
                       items: {type: object, required: [name], properties: {name: {type: string}, rank: {type: integer, default: 0}}}}
        - {name: v2, served: true, storage: false, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
  - {apiVersion: NAMESPACE.example.com/v1, kind: Ship, spec: {flag: nl, crew: [{name: b}], tags: [c]}, status: {replicas: 1}}
  - {apiVersion: NAMESPACE.example.com/v1, kind: Ship, spec: {flag: de, replicas: 2, size: large, port: 80, built: *then, tags: [a, b], cargo: {tea: 1.5}, free: {a: {b: [1]}}, crew: [{name: a, rank: 1}]}, status: {replicas: 2, phase: Sailing}}
  - {apiVersion: NAMESPACE.example.com/v1, kind: Ship, spec: {flag: fr, built: null, unknown: 1}}
  - {apiVersion: NAMESPACE.example.com/v2, kind: Ship, spec: {flag: uk, replicas: 3}, status: {phase: Moored}}

governing:
  - {apiVersion: v1, kind: LimitRange, metadata: {name: a}, spec: {limits: [{type: Container, max: {cpu: "1"}, default: {cpu: 500m, memory: 100M}, defaultRequest: {cpu: 200m}}]}}
  - {apiVersion: v1, kind: LimitRange, metadata: {name: b}, spec: {limits: [{type: Pod, min: {cpu: 150m}}, {type: PersistentVolumeClaim, max: {storage: 2Gi}}]}}
  - {<<: *quota, metadata: {name: a}, spec: {hard: {pods: "3", services: "2", services.nodeports: "1", count/configmaps: "1", requests.storage: 4Gi}}}
  - {<<: *quota, metadata: {name: a}, spec: {hard: {requests.cpu: "1", limits.memory: 1Gi}}}
  - {<<: *quota, metadata: {name: a}, spec: {hard: {pods: "1"}, scopes: [BestEffort]}}
  - {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: high}, value: 100, preemptionPolicy: Never}
  - {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: usual}, value: 5, globalDefault: true}
  - {apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: {name: safe}, handler: h, overhead: {podFixed: {cpu: 100m}}, scheduling: {nodeSelector: {a: b}, tolerations: [{key: k, operator: Exists}]}}
  - {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: usual, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}, provisioner: example.com/p}

governed:
  - {<<: *pod, spec: {containers: [*c]}}
  - {<<: *pod, spec: {containers: [*c], priorityClassName: high}}
  - {<<: *pod, spec: {containers: [*c], priorityClassName: system-node-critical, tolerations: [{operator: Exists}]}}
  - {<<: *pod, spec: {containers: [*c], priority: 7}}
  - {<<: *pod, spec: {containers: [*c], runtimeClassName: safe}}
  - {<<: *pod, spec: {containers: [{<<: *c, resources: {requests: {cpu: 600m}}}]}}
  - {<<: *pod, spec: {initContainers: [{name: i, image: i}], containers: [{<<: *c, resources: {limits: {cpu: "2"}}}]}}
  - {<<: *pod, spec: {containers: [{<<: *c, resources: {limits: {cpu: 400m, memory: 512Mi}}}]}}
  - {<<: *pvc, spec: *claim}
  - {<<: *pvc, spec: {<<: *claim, storageClassName: "", resources: {requests: {storage: 3Gi}}}}
  - {<<: *service, spec: {type: NodePort, ports: [{port: 80}]}}
  - {apiVersion: v1, kind: ConfigMap}

odd:  # method and target, body, content type
  - [GET /api/v1/nothings]
  - [GET /api/v1/pods/x]
  - [GET nodes]
  - [GET pods/x/nothing]
  - [GET pods/x/binding]
  - [GET pods/none/status]
  - [GET configmaps/x/status]
  - [GET deployments/none/scale]
  - [GET /api/v1/namespaces/none/pods]
  - [GET /api/v1/namespaces/none/pods/x]
  - [GET /api/v1/namespaces/NAMESPACE/status]
  - ["GET pods?limit=many"]
  - ["GET pods?limit=-1"]
  - ["GET pods?timeoutSeconds=soon"]
  - ["GET pods?continue=nonsense"]
  - ["GET pods?continue=nonsense&resourceVersionMatch=Exact"]
  - ["GET pods?resourceVersion=new"]
  - ["GET pods/x?resourceVersion=new"]
  - ["GET pods?resourceVersionMatch=Exact"]
  - ["GET pods?resourceVersionMatch=Near"]
  - ["GET pods?resourceVersionMatch=Exact&resourceVersion=0"]
  - ["GET pods?resourceVersionMatch=Exact&resourceVersion=99999999"]
  - ["GET pods?sendInitialEvents=true"]
  - ["GET pods?labelSelector=app in ()"]
  - ["GET pods?labelSelector=app=web,"]
  - ["GET pods?labelSelector=app notin (db),!old"]
  - ["GET pods?labelSelector=a b"]
  - ["GET pods?labelSelector=size>1"]
  - ["GET pods?fieldSelector=spec.nothing=1"]
  - ["GET pods?fieldSelector=spec.nodeName=,"]
  - ["GET pods?fieldSelector=spec.nodeName=a=b"]
  - ["GET pods?fieldSelector=spec.hostNetwork==false"]
  - ["GET /api/v1/pods?fieldSelector=metadata.namespace=NAMESPACE"]
  - ["GET /api/v1/namespaces?fieldSelector=metadata.name=NAMESPACE"]
  - ["GET /api/v1/nodes?fieldSelector=metadata.namespace=a"]
  - ["GET /apis/events.k8s.io/v1/namespaces/NAMESPACE/events?fieldSelector=regarding.name=x"]
  - ["WATCH pods?resourceVersion=0"]
  - ["WATCH pods?resourceVersion=new"]
  - ["WATCH pods?sendInitialEvents=true"]
  - ["WATCH pods?resourceVersionMatch=Exact"]
  - ["WATCH pods?labelSelector=a b"]
  - [POST configmaps]
  - [POST configmaps, []]
  - [POST configmaps, {}]
  - [POST configmaps, {metadata: null}]
  - [POST configmaps, {metadata: {generateName: a-}}]
  - [POST configmaps, {metadata: {generateName: A_}}]
  - [POST configmaps, {metadata: {name: a/b}}]
  - [POST configmaps, {metadata: {name: a, namespace: other}}]
  - [POST configmaps, {metadata: {name: a, generation: 5, deletionTimestamp: *then}}]
  - [POST configmaps, {metadata: {name: a, finalizers: [plain]}}]
  - [POST configmaps, {metadata: {name: a, labels: {"": a, a/b/c: d}}}]
  - [POST configmaps, {metadata: {name: a}, data: {k: 1}}]
  - [POST configmaps, {metadata: {name: a}, data: {k: null}, Data: {}}]
  - [POST configmaps, {metadata: {name: a}, kind: Secret}]
  - [POST configmaps, {metadata: {name: a}, kind: "", apiVersion: ""}]
  - [POST configmaps, {metadata: {name: a}, apiVersion: v2}]
  - [POST configmaps, {metadata: {name: a}}, xml]
  - ["POST configmaps?fieldValidation=Strict", {metadata: {name: a}, more: 1}]
  - ["POST configmaps?fieldValidation=Harsh", {metadata: {name: a}}]
  - ["POST configmaps?dryRun=Some", {metadata: {name: a}}]
  - [POST configmaps/x, {}]
  - [POST /api/v1/configmaps, {metadata: {name: a}}]
  - [POST /api/v1/namespaces/none/configmaps, {metadata: {name: a}}]
  - [POST /api/v1/namespaces, {metadata: {name: a, namespace: b}, spec: {finalizers: [example.com/f]}}]
  - [POST /api/v1/namespaces, {metadata: {name: a.b}}]
  - [POST deployments, {metadata: {name: a, finalizers: [plain]}, spec: {selector: *ofweb, template: *web}}]
  - [POST pods/x/binding, {metadata: {name: x}}]
  - [POST pods/x/binding, {metadata: {name: other}, target: {name: n1}}]
  - [POST bindings, {metadata: {name: x}, target: {name: n1}}]
  - [POST pods/x/eviction, {apiVersion: policy/v1, kind: Eviction, metadata: {name: other}}]
  - [PUT configmaps, {}]
  - [PUT configmaps/x, {}]
  - [PUT configmaps/x, {metadata: {name: x, resourceVersion: new}}]
  - [PUT configmaps/x, {metadata: {name: x, deletionTimestamp: *then}}]
  - [PUT /api/v1/namespaces/none/configmaps/x, {metadata: {name: x}}]
  - [PUT /api/v1/namespaces/NAMESPACE/finalize, {metadata: {name: NAMESPACE}, spec: {finalizers: [example.com/f]}}]
  - [PUT /api/v1/namespaces/NAMESPACE/status, {metadata: {name: NAMESPACE}, status: {phase: Terminating}}]
  - [PATCH configmaps/x, {}]
  - [PATCH configmaps/none, {}]
  - [PATCH configmaps/x, [], merge-patch+json]
  - [PATCH configmaps/x, {metadata: {name: other}}, merge-patch+json]
  - [PATCH configmaps/x, {kind: Secret}, merge-patch+json]
  - [PATCH configmaps/x, {data: 1}, merge-patch+json]
  - ["PATCH configmaps/x?fieldValidation=Strict", {more: 1}, merge-patch+json]
  - ["PATCH configmaps/x?force=true", {}, merge-patch+json]
  - [PATCH configmaps/x, {}, json-patch+json]
  - [PATCH configmaps/x, [{op: move, from: /data/k, path: /data/l}], json-patch+json]
  - [PATCH configmaps/x, [{op: copy, from: /data/none, path: /data/l}], json-patch+json]
  - [PATCH configmaps/x, [{op: add, path: /data/l}], json-patch+json]
  - [PATCH configmaps/x, [{op: swap, path: /data}], json-patch+json]
  - [PATCH configmaps/x, {data: {$patch: replace, l: b}}, &smp strategic-merge-patch+json]
  - [PATCH configmaps/x, {data: {$patch: nonsense}}, *smp]
  - [PATCH configmaps/x, {data: 1}, *smp]
  - [PATCH deployments/x, {spec: {strategy: {$retainKeys: [type], type: Recreate}}}, *smp]
  - [PATCH deployments/x, {spec: {template: {spec: {containers: [{image: i}]}}}}, *smp]
  - [PATCH deployments/x, {spec: {template: {spec: {containers: [{name: c, $patch: delete}, {name: d, image: d}]}}}}, *smp]
  - [PATCH deployments/x, {spec: {template: {spec: {$setElementOrder/containers: [{name: c}, {name: d}], containers: [{name: d, image: d}]}}}}, *smp]
  - [PATCH pods/x/ephemeralcontainers, {spec: {ephemeralContainers: [{name: e, image: e}]}}, *smp]
  - [PATCH pods/x/resize, {spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}, *smp]
  - [PATCH configmaps/x, {apiVersion: v1, kind: ConfigMap}, &apply apply-patch+yaml]
  - ["PATCH configmaps/x?fieldManager=a", {data: {l: b}}, *apply]
  - ["PATCH configmaps/x?fieldManager=a", {apiVersion: v1, kind: ConfigMap, data: {l: b}}, *apply]
  - ["PATCH configmaps/a?fieldManager=a", {apiVersion: v1, kind: ConfigMap, data: {l: b}}, *apply]
  - ["PATCH configmaps/a?fieldManager=a", {apiVersion: v1, kind: ConfigMap, metadata: {name: a, uid: u}}, *apply]
  - ["PATCH configmaps/x?fieldManager=a", {apiVersion: v1, kind: ConfigMap, more: 1}, *apply]
  - ["PATCH configmaps/x?fieldManager=a", {apiVersion: v1, kind: ConfigMap, data: {k: null}}, *apply]
  - ["DELETE pods/x?gracePeriodSeconds=soon"]
  - ["DELETE configmaps/x?propagationPolicy=Sideways"]
  - ["DELETE configmaps/x?orphanDependents=true"]
  - ["DELETE configmaps/x?orphanDependents=false"]
  - ["DELETE configmaps/x?orphanDependents=true&propagationPolicy=Orphan"]
  - [DELETE configmaps/x, []]
  - [DELETE pods/x/status]
  - [DELETE /api/v1/configmaps]
  - [DELETE /api/v1/namespaces]
  - [DELETE /api/v1/namespaces/default]
  - ["DELETE /api/v1/namespaces/NAMESPACE?propagationPolicy=Foreground"]

ruled:  # a field schema with CEL validation rules, and values to try
  - [{type: integer, x-kubernetes-validations: [{rule: self >= oldSelf}, {rule: 10 / self > 1, reason: FieldValueForbidden}]}, 0, 1, 3, 7, a]
  - [{type: number, maximum: 5, x-kubernetes-validations: [{rule: self * 2.0 < 5}]}, 1, 2.25, 3, 6]
  - [{type: string, maxLength: 4, x-kubernetes-validations: [{rule: "self.matches('^[a-zä]+$') && self.size() < 3"}]}, a, ab, abc, A, abcde]
  - [{type: string, maxLength: 9, x-kubernetes-validations: [{rule: "self.split('.').size() == 2 && self.lowerAscii() == self"}]}, a.b, A.b, a]
  - [{type: string, enum: [a, b], x-kubernetes-validations: [{rule: self == oldSelf}]}, a, b, c]
  - [{type: integer, x-kubernetes-validations: [{rule: self > oldSelf}]}, 1, 2]
  - [{type: integer, x-kubernetes-validations: [{rule: "oldSelf.hasValue() ? self >= oldSelf.value() : self == 1", optionalOldSelf: true}]}, 0, 1, 2]
  - [{type: string, format: duration, x-kubernetes-validations: [{rule: "self <= duration('1h')"}]}, 30m, 2h, 1h0m1s]
  - [{type: string, format: date-time, x-kubernetes-validations: [{rule: "self < timestamp('2020-06-01T00:00:00Z')"}]}, "2020-01-01T00:00:00Z", "2020-07-01T00:00:00Z"]
  - [{type: string, maxLength: 9, x-kubernetes-validations: [{rule: "isQuantity(self) && quantity(self).isLessThan(quantity('1Gi'))"}]}, 1G, 2Gi, 500m, much]
  - [{type: string, maxLength: 20, x-kubernetes-validations: [{rule: isIP(self) || isCIDR(self)}]}, 10.0.0.1, 10.0.0.0/8, "::1", 10.0.0.256, a]
  - [{x-kubernetes-int-or-string: true, x-kubernetes-validations: [{rule: "type(self) == string ? self.endsWith('%') : self < 5"}]}, 1, 9, 5%, a]
  - [{type: array, maxItems: 4, items: {type: integer}, x-kubernetes-validations: [{rule: "self.all(a, self.exists_one(b, a == b))", reason: FieldValueDuplicate}, {rule: self.isSorted()}, {rule: self.sum() < 6}]}, [], [1, 2], [2, 1], [3, 3]]
  - [{type: array, maxItems: 4, x-kubernetes-list-type: set, items: {type: integer}, x-kubernetes-validations: [{rule: self == oldSelf}]}, [1, 2], [2, 1], [1]]
  - [{type: object, maxProperties: 3, additionalProperties: {type: integer, x-kubernetes-validations: [{rule: self > 0}]}, x-kubernetes-validations: [{rule: "'a' in self"}]}, {a: 1}, {a: 0}, {b: 1}]
  - [{type: object, properties: {min: {type: integer}, max: {type: integer, nullable: true}}, x-kubernetes-validations: [{rule: "!has(self.max) || self.min <= self.max", fieldPath: .min}]}, {min: 1, max: 2}, {min: 3, max: 2}, {max: 1}, {min: 1, max: null}]
  - [{type: object, properties: {a-b: {type: integer}, namespace: {type: integer}}, x-kubernetes-validations: [{rule: self.a__dash__b < self.__namespace__}]}, {a-b: 1, namespace: 2}, {a-b: 2, namespace: 2}]
  - - {type: array, maxItems: 4, x-kubernetes-list-type: map, x-kubernetes-list-map-keys: [id],
       items: {type: object, required: [id], properties: {id: {type: integer}, size: {type: integer, x-kubernetes-validations: [{rule: self >= oldSelf}]}}}}
    - [{id: 1, size: 2}]
    - [{id: 2, size: 1}, {id: 1, size: 1}]
    - [{id: 2, size: 3}]
