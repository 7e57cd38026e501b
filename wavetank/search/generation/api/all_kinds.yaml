# Valid objects to mutate, besides the `large` ones of objects.yaml. Together they
# contain every kind and, outside `status`, nearly every struct of the schema.

parts:
  - &c {name: c, image: "nginx:1"}
  - &ofweb {matchLabels: {app: web}}
  - &web {labels: {app: web}}
  - &zoned {nodeSelectorTerms: [{matchExpressions: [{key: zone, operator: In, values: [a]}]}]}
  - &claim {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  - &pod {apiVersion: v1, kind: Pod}
  - &deployment {apiVersion: apps/v1, kind: Deployment}
  - &service {apiVersion: v1, kind: Service}
  - &pv {apiVersion: v1, kind: PersistentVolume}
  - &sized {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce]}
  - &storage {apiVersion: storage.k8s.io/v1}
  - &dra {apiVersion: resource.k8s.io/v1}
  - &admission {apiVersion: admissionregistration.k8s.io/v1}
  - &flow {apiVersion: flowcontrol.apiserver.k8s.io/v1}
  - &cel [{cel: {expression: "true"}}]
  - &opaque {driver: gpu.example.com, parameters: {a: 1}}
  - &secret {name: s, namespace: default}
  - &iscsi {targetPortal: "10.2.0.1:3260", iqn: "iqn.2001-04.com.example:disk", lun: 0}
  - &rule {apiGroups: [nobody.example.com], apiVersions: [v1], operations: [CREATE], resources: [things]}

choices:  # further values for string fields, and lists of strings, of this name
  accessModes: [ReadOnlyMany, ReadWriteMany, ReadWriteOncePod]
  action: [Count, FailIndex, FailJob, Ignore, Restart]
  add: [CAP_SYS_ADMIN, SYS_ADMIN]
  allocationMode: [All, ExactCount]
  effect: [NoSchedule, PreferNoSchedule, NoExecute]
  fieldPath: [metadata.labels, "metadata.labels['a']", "metadata.annotations[a]", spec.nodeName, spec.host, status.podIP]
  fsGroupChangePolicy: [Always, OnRootMismatch]
  host: ["*.example.com", "*", "example.com:80", 10.2.0.1]
  ipFamilies: [IPv4, IPv6]
  mountPropagation: [None, HostToContainer, Bidirectional]
  operator: [In, NotIn, Exists, DoesNotExist, Equal]
  path: [/a/.., /a/., /a//b, ..a, a/, "/a(/|$)(.*)"]
  procMount: [Default, Unmasked]
  recursiveReadOnly: [Disabled, IfPossible, Enabled]
  restartPolicy: [Always, Never, OnFailure, NotRequired, RestartContainer]
  schedule: ["@daily", "*/5 * * * * *", "60 * * * *", "0 0 * * 7", "TZ=UTC 0 0 * * *"]
  scopes: &scopes [BestEffort, NotBestEffort, Terminating, PriorityClass, CrossNamespacePodAffinity]
  scopeName: *scopes
  seLinuxChangePolicy: [Recursive, MountOption]
  supplementalGroupsPolicy: [Merge, Strict]
  timeZone: [UTC, Etc/UTC, CET, PST, "+02:00"]
  trafficDistribution: [PreferClose, PreferSameNode]

keys:  # further keys for maps of this name
  annotations:
    - controller.kubernetes.io/pod-deletion-cost
    - container.apparmor.security.beta.kubernetes.io/c
    - container.apparmor.security.beta.kubernetes.io/other
    - seccomp.security.alpha.kubernetes.io/pod
    - kubernetes.io/ingress.class
    - service.beta.kubernetes.io/load-balancer-source-ranges
  labels: [job-name, pod-security.kubernetes.io/enforce]

objects:
  - <<: *deployment
    spec:
      selector: *ofweb
      template:
        metadata: {<<: *web, annotations: {a: b}}
        spec:
          imagePullSecrets: [{name: p}]
          initContainers: [{name: i, image: i}]
          containers:
            - <<: *c
              ports: [{name: http, containerPort: 80}, {name: dns, containerPort: 53, protocol: UDP}]
              env:
                - {name: A, valueFrom: {configMapKeyRef: {name: m, key: k}}}
                - {name: B, valueFrom: {resourceFieldRef: {resource: limits.memory, divisor: 1Mi}}}
                - {name: C, valueFrom: {fileKeyRef: {volumeName: a, path: env, key: K}}}
              envFrom: [{secretRef: {name: s}}]
              resources: {requests: {cpu: 100m, memory: 64Mi}, limits: {memory: 128Mi, example.com/gpu: "1"}}
              resizePolicy: [{resourceName: cpu, restartPolicy: NotRequired}]
              readinessProbe: {grpc: {port: 81}}
              livenessProbe: {httpGet: {port: 80, httpHeaders: [{name: Host, value: a}]}}
              lifecycle: {postStart: {exec: {command: [a]}}, preStop: {httpGet: {port: http}}}
              volumeMounts: [{name: a, mountPath: /a, readOnly: true, recursiveReadOnly: Enabled}]
              volumeDevices: [{name: b, devicePath: /dev/b}]
          volumes: [{name: a, emptyDir: {}}, {name: b, persistentVolumeClaim: {claimName: b}}]
  - <<: *deployment
    spec:
      selector: *ofweb
      template:
        metadata: {labels: {app: web, tier: a}}
        spec:
          containers: [*c]
          topologySpreadConstraints: [{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: ScheduleAnyway, labelSelector: *ofweb, matchLabelKeys: [tier]}]
          affinity: &affinity
            nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1, preference: {matchExpressions: [{key: size, operator: Gt, values: ["1"]}], matchFields: [{key: metadata.name, operator: In, values: [n1]}]}}]}
            podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: zone, labelSelector: *ofweb, namespaces: [a], namespaceSelector: *ofweb, matchLabelKeys: [tier], mismatchLabelKeys: [team]}]}
  - <<: *pod
    metadata: {labels: {app: web, tier: a}}
    spec:
      containers: [*c]
      affinity: *affinity
      topologySpreadConstraints: [{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule, labelSelector: *ofweb, matchLabelKeys: [tier]}]
  - <<: *pod
    spec:
      os: {name: linux}
      dnsConfig: {nameservers: [10.2.0.1], searches: [example.com], options: [{name: ndots, value: "2"}]}
      hostAliases: [{ip: 10.2.0.1, hostnames: [a.example.com]}]
      readinessGates: [{conditionType: example.com/ready}]
      securityContext: {sysctls: [{name: net.core.somaxconn, value: "1"}], seLinuxOptions: {level: s0}, appArmorProfile: {type: RuntimeDefault}}
      containers:
        - <<: *c
          restartPolicy: Never
          restartPolicyRules: [{action: Restart, exitCodes: {operator: In, values: [42]}}]
          securityContext: {runAsUser: 1, seccompProfile: {type: Localhost, localhostProfile: p.json}, appArmorProfile: {type: Localhost, localhostProfile: p}}
  - {<<: *pod, spec: {os: {name: windows}, securityContext: {windowsOptions: {runAsUserName: u}}, containers: [{<<: *c, securityContext: {runAsNonRoot: true}}]}}
  - <<: *pod
    spec:
      resources: {requests: {cpu: "1"}, limits: {cpu: "2", memory: 1Gi}}
      resourceClaims: [{name: gpu, resourceClaimTemplateName: gpu}, {name: nic, resourceClaimName: nic}]
      containers: [{<<: *c, resources: {requests: {cpu: 500m}, claims: [{name: gpu, request: r}, {name: nic}]}}]
  - apiVersion: apps/v1
    kind: DaemonSet
    spec:
      selector: *ofweb
      template:
        metadata: *web
        spec:
          hostNetwork: true
          hostPID: true
          containers: [{<<: *c, ports: [{containerPort: 80}], securityContext: {privileged: true}, volumeMounts: [{name: a, mountPath: /a, mountPropagation: Bidirectional}]}]
          volumes:
            - {name: a, secret: {secretName: s, items: [{key: k, path: k}]}}
            - {name: b, downwardAPI: {items: [{path: a, fieldRef: {fieldPath: metadata.name}}, {path: b, resourceFieldRef: {containerName: c, resource: limits.cpu}}]}}
            - {name: c, projected: {sources: [{configMap: {name: m, items: [{key: k, path: a}]}}, {downwardAPI: {items: [{path: b, fieldRef: {fieldPath: metadata.uid}}]}}]}}
            - {name: d, ephemeral: {volumeClaimTemplate: {metadata: *web, spec: *claim}}}
            - {name: e, csi: {driver: example.com, nodePublishSecretRef: {name: s}}}
            - {name: f, nfs: {server: a, path: /a}}
            - {name: g, image: {reference: "data:1"}}
  - <<: *pod
    spec:
      containers: [*c]
      volumes:
        - {name: a, awsElasticBlockStore: {volumeID: a}}
        - {name: b, azureDisk: {diskName: a, diskURI: "https://example.com/a.vhd"}}
        - {name: c, azureFile: {secretName: s, shareName: a}}
        - {name: d, cephfs: {monitors: [a]}}
        - {name: e, cinder: {volumeID: a}}
        - {name: f, fc: {targetWWNs: [a], lun: 1}}
        - {name: g, flexVolume: {driver: a}}
        - {name: h, gcePersistentDisk: {pdName: a}}
        - {name: i, gitRepo: {repository: a}}
        - {name: j, glusterfs: {endpoints: a, path: a}}
        - {name: k, iscsi: *iscsi}
        - {name: l, portworxVolume: {volumeID: a}}
        - {name: m, rbd: {monitors: [a], image: a}}
        - {name: o, vsphereVolume: {volumePath: a}}
  - {apiVersion: apps/v1, kind: StatefulSet, spec: {selector: *ofweb, volumeClaimTemplates: [{metadata: {name: data}, spec: *claim}], template: {metadata: *web, spec: {containers: [{<<: *c, volumeMounts: [{name: data, mountPath: /a}]}]}}}}
  - {apiVersion: batch/v1, kind: Job, spec: {template: {spec: {restartPolicy: OnFailure, containers: [*c]}}}}
  - {apiVersion: v1, kind: PodTemplate, template: {spec: {containers: [*c]}}}
  - {apiVersion: v1, kind: Namespace, spec: {}}
  - {apiVersion: v1, kind: Secret, stringData: {k: v}}
  - {<<: *service, spec: {selector: {app: web}, externalIPs: [192.0.2.1], sessionAffinity: ClientIP, sessionAffinityConfig: {clientIP: {timeoutSeconds: 60}}, ports: [{port: 80}]}}
  - {<<: *service, spec: {clusterIP: None, selector: {app: web}, ports: [{name: http, port: 80, targetPort: 8080}]}}
  - {apiVersion: v1, kind: PersistentVolumeClaim, spec: {<<: *claim, dataSource: {kind: PersistentVolumeClaim, name: a}}}
  - {apiVersion: v1, kind: PersistentVolumeClaim, spec: {<<: *claim, dataSourceRef: {apiGroup: example.com, kind: Backup, name: a}}}
  - {<<: *pv, spec: {<<: *sized, claimRef: {name: a, namespace: default}, csi: {driver: example.com, volumeHandle: a, nodeStageSecretRef: *secret, controllerExpandSecretRef: *secret}}}
  - {<<: *pv, spec: {<<: *sized, hostPath: {path: /a}}}
  - {<<: *pv, spec: {<<: *sized, iscsi: *iscsi}}
  - {apiVersion: v1, kind: ResourceQuota, spec: {hard: {pods: "2"}, scopeSelector: {matchExpressions: [{scopeName: PriorityClass, operator: In, values: [high]}]}}}
  - {apiVersion: v1, kind: ResourceQuota, spec: {hard: {requests.storage: 1Gi, count/jobs.batch: "2"}}}
  - apiVersion: autoscaling/v2
    kind: HorizontalPodAutoscaler
    spec:
      scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}
      maxReplicas: 3
      metrics:
        - {type: External, external: {metric: {name: m, selector: *ofweb}, target: {type: Value, value: "1"}}}
        - {type: Object, object: {describedObject: {apiVersion: v1, kind: Service, name: web}, metric: {name: m}, target: {type: AverageValue, averageValue: "1"}}}
        - {type: ContainerResource, containerResource: {name: memory, container: c, target: {type: AverageValue, averageValue: 1Gi}}}
  - {apiVersion: networking.k8s.io/v1, kind: Ingress, spec: {defaultBackend: {resource: {apiGroup: example.com, kind: Bucket, name: a}}, rules: [{http: {paths: [{pathType: ImplementationSpecific, backend: {service: {name: web, port: {name: http}}}}]}}]}}
  - {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, spec: {podSelector: {}, policyTypes: [Egress], egress: [{to: [{namespaceSelector: *ofweb}], ports: [{port: dns, protocol: UDP}]}]}}
  - {apiVersion: networking.k8s.io/v1, kind: IPAddress, metadata: {name: 192.0.2.1}, spec: {parentRef: {resource: services, namespace: default, name: a}}}
  - {apiVersion: networking.k8s.io/v1, kind: ServiceCIDR, spec: {cidrs: [10.9.0.0/24]}}
  - {apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, addressType: IPv6, endpoints: [{addresses: ["fd00::1"], hints: {forZones: [{name: a}], forNodes: [{name: n1}]}}]}
  - {apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, aggregationRule: {clusterRoleSelectors: [*ofweb]}}
  - {<<: *storage, kind: StorageClass, provisioner: example.com, allowedTopologies: [{matchLabelExpressions: [{key: zone, values: [a]}]}]}
  - {<<: *storage, kind: CSIDriver, spec: {tokenRequests: [{audience: a, expirationSeconds: 600}]}}
  - {<<: *storage, kind: CSINode, spec: {drivers: [{name: example.com, nodeID: a, topologyKeys: [zone], allocatable: {count: 1}}]}}
  - {<<: *storage, kind: CSIStorageCapacity, storageClassName: a, capacity: 1Gi, nodeTopology: *ofweb}
  - {<<: *storage, kind: VolumeAttachment, spec: {attacher: example.com, nodeName: n1, source: {persistentVolumeName: a}}}
  - {<<: *storage, kind: VolumeAttributesClass, driverName: example.com, parameters: {a: b}}
  - {<<: *dra, kind: DeviceClass, spec: {selectors: *cel, config: [{opaque: *opaque}]}}
  - {<<: *dra, kind: ResourceClaimTemplate, spec: {metadata: *web, spec: {devices: {requests: [{name: gpu, exactly: {deviceClassName: gpu}}]}}}}
  - <<: *dra
    kind: ResourceClaim
    spec:
      devices:
        requests:
          - {name: a, exactly: {deviceClassName: gpu, count: 2, selectors: *cel, capacity: {requests: {memory: 1Gi}}, tolerations: [{key: k, operator: Equal, value: v, effect: NoSchedule}]}}
          - {name: b, firstAvailable: [{name: large, deviceClassName: gpu}, {name: small, deviceClassName: gpu, allocationMode: All}]}
        constraints: [{requests: [a, b/large], matchAttribute: example.com/numa}]
        config: [{requests: [a], opaque: *opaque}]
  - <<: *dra
    kind: ResourceSlice
    spec:
      driver: gpu.example.com
      nodeName: n1
      pool: {name: n1, generation: 1, resourceSliceCount: 1}
      devices:
        - {name: a, attributes: {model: {string: a}, example.com/driver: {version: 1.0.0}}, capacity: {memory: {value: 1Gi}}, taints: [{key: k, effect: NoSchedule}]}
        - {name: b}
  - {<<: *dra, kind: ResourceSlice, spec: {driver: example.com, nodeSelector: *zoned, pool: {name: a/b, generation: 0, resourceSliceCount: 2}}}
  - <<: *admission
    kind: MutatingWebhookConfiguration
    webhooks:
      - {name: a.example.com, admissionReviewVersions: [v1], sideEffects: None, clientConfig: {url: "https://example.com/p"},
         rules: [*rule], objectSelector: *ofweb, matchConditions: [{name: a, expression: "true"}]}
  - <<: *admission
    kind: ValidatingAdmissionPolicy
    spec:
      {matchConstraints: {resourceRules: [*rule]}, paramKind: {apiVersion: v1, kind: ConfigMap}, variables: [{name: a, expression: "1"}],
       validations: [{expression: "true", message: m, reason: Invalid}], auditAnnotations: [{key: a, valueExpression: "'a'"}]}
  - {<<: *admission, kind: ValidatingAdmissionPolicyBinding, spec: {policyName: p, validationActions: [Deny], paramRef: {name: p, parameterNotFoundAction: Allow}}}
  - {apiVersion: apiregistration.k8s.io/v1, kind: APIService, metadata: {name: v1.example.com}, spec: {group: example.com, version: v1, groupPriorityMinimum: 100, versionPriority: 10, service: *secret}}
  - {apiVersion: certificates.k8s.io/v1, kind: CertificateSigningRequest, spec: {signerName: example.com/a, usages: [client auth], request: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlHTE1EOENBUUF3RERFS01BZ0dBMVVFQXd3QllUQXFNQVVHQXl0bGNBTWhBQ1BFTEYxYW5kNzRLN1BjMWg3eApMaFoyNWpKZUhCNXZwZVU0T1d3bHFMUjFvQUF3QlFZREsyVndBMEVBR3BrRkNzaDdTVzNHREJ3MmxiNmUrWXBuCkFrbTJHb3pjcndpeDF2VElLSkFaV2ZqMnJyQmQ0T253ZE1rc1VyMFJ1Rmc3bGl6bXhGTWFqWEdCWkk3eEFnPT0KLS0tLS1FTkQgQ0VSVElGSUNBVEUgUkVRVUVTVC0tLS0tCg==}}
  - <<: *flow
    kind: FlowSchema
    spec:
      priorityLevelConfiguration: {name: a}
      distinguisherMethod: {type: ByUser}
      rules:
        - subjects: [{kind: ServiceAccount, serviceAccount: *secret}, {kind: Group, group: {name: g}}]
          resourceRules: [{verbs: [get], apiGroups: [""], resources: [pods], namespaces: [a]}]
          nonResourceRules: [{verbs: [get], nonResourceURLs: [/healthz]}]
  - {<<: *flow, kind: PriorityLevelConfiguration, spec: {type: Limited, limited: {limitResponse: {type: Queue, queuing: {queues: 8, handSize: 2}}}}}
  - apiVersion: apiextensions.k8s.io/v1
    kind: CustomResourceDefinition
    metadata: {name: ships.example.com}
    spec:
      group: example.com
      scope: Namespaced
      names: {plural: ships, kind: Ship}
      versions:
        - {name: v1, served: true, storage: true, additionalPrinterColumns: [{name: Flag, type: string, jsonPath: .flag}],
           subresources: {scale: {specReplicasPath: .spec.replicas, statusReplicasPath: .status.replicas}},
           schema: {openAPIV3Schema: {type: object, properties: {flag: {type: string}}}}}
