# Themes defined as data: the `first` requests are sent, followed by a sample of those in `then`.
# Requests have the same form as under `odd` in search/generation/api/objects.yaml.
# VERSION is a resourceVersion from an
# earlier response; HOOKS and BUNDLE are the webhook server's URL and CA bundle, and NO_SERVER is a
# URL that refuses connections.
# `managed`: compare managedFields. `cached`: wait until admission has observed each write.

parts:
  - &c {name: c, image: "nginx:1"}
  - &x {name: x}
  - &merge merge-patch+json
  - &smp strategic-merge-patch+json
  - &apply apply-patch+yaml
  - &pod [POST pods, {metadata: {name: x, labels: {app: web}}, spec: {containers: [*c]}}]
  - &ofweb {matchLabels: {app: web}}
  - &web {metadata: {labels: {app: web}}, spec: {containers: [*c]}}
  - &a {name: a, image: a}
  - &b {name: b, image: b, env: [{name: A, value: a}, {name: B, value: b}], args: [one, two]}
  - &d {name: d, image: d}
  - &held [e.com/a, e.com/b, e.com/c]
  - &some-held !some [e.com/a, e.com/b, e.com/c, e.com/d]
  - &three [POST deployments, {metadata: {name: x, finalizers: *held, labels: {a/b: c, d: e}}, spec: {selector: *ofweb, template: {<<: *web, spec: {containers: [*a, *b, *c], volumes: [{name: v, emptyDir: {}}]}}}}]
  - &wrong !or [1, text, null, [], {}, [1], [[]], [null], true]

merges:
  first: [*three]
  then:
    - - &try PATCH deployments/x?dryRun=All
      - metadata: !or
          - {finalizers: !or [omit, *some-held, *some-held, *wrong], $setElementOrder/finalizers: !or [omit, *some-held, [e.com/d, e.com/c, e.com/b, e.com/a], *wrong]}
          - {$deleteFromPrimitiveList/finalizers: !or [*some-held, *some-held, *wrong], $deleteFromPrimitiveList/ownerReferences: !or [omit, [a]]}
          - {labels: {$patch: !or [omit, delete, replace, merge], d: !or [null, f]}, annotations: !or [omit, {$patch: !or [omit, delete, replace], a: b, c: null}]}
      - *smp
    - &of-lists
      - *try
      - spec:
          template:
            spec: !or
              - {containers: &items !some [{name: a, image: z}, *d, !or [{name: c, $patch: delete}, {name: e, image: e, env: [{name: A, $patch: delete}, {name: B, value: null}]}, {$patch: !or [replace, merge, delete]}],
                                           {name: b, args: !or [omit, [three]], env: !some [{name: C, value: c}, {name: B, $patch: delete}, {name: A, value: null}]}]}
              - {containers: !or [omit, omit, [*d], [*d, *a], *items, []], $setElementOrder/containers: !or [&order !some [{name: a}, {name: b}, {name: c}, {name: d}], *order, *order, *wrong]}
              - {initContainers: !or [omit, [*d], [], *wrong], $setElementOrder/initContainers: !or [omit, [{name: d}]]}
              - {containers: !or [*wrong, [*d, 1]], tolerations: !or [omit, [{key: k}]]}
              - {volumes: [{name: !or [v, w], $retainKeys: !or [[name, hostPath], [name, hostPath], [name], *wrong], hostPath: {path: /p}, emptyDir: !or [omit, null]}]}
      - *smp
    - *of-lists
    - *of-lists
    - [*try, !or [*wrong, {nothing: {a: b}}, {spec: {strategy: {type: Recreate, rollingUpdate: !or [null, {$patch: delete}]}}}, {metadata: {finalizers: [e.com/d, null]}}], !or [*smp, *merge]]

pointers:
  first: [*three]
  then:
    - - *try
      - - &operation
          op: !or [add, add, remove, replace, move, copy, test]
          path: &pointer !or [/metadata/finalizers/0, /metadata/finalizers/2, /metadata/finalizers/3, /metadata/finalizers/4, /metadata/finalizers/-, /metadata/finalizers/-1, /metadata/finalizers/-3,
                              /metadata/finalizers/-4, /metadata/finalizers/x, /metadata/labels/a~1b, /metadata/labels/none, /metadata/name/x, /spec/template/spec/containers/1/image, /spec/template/spec/containers/3/image]
          from: !or [*pointer, /metadata/finalizers/1]
          value: !or [e.com/a, e.com/c, e.com/z, c]
      - json-patch+json
    - [*try, !or [[*operation, *operation], *wrong, [{<<: *operation, path: !or ["", metadata, /, 1, omit]}], [{<<: *operation, value: !or [omit, null]}], [{op: copy, from: /metadata/labels, path: /metadata/annotations}],
                  [{op: test, path: !or [/metadata/finalizers, /metadata/labels, /spec/replicas], value: !or [*held, [e.com/a], {a/b: c, d: e}, {d: e}, 1, true]}]], json-patch+json]

managers:
  managed: true
  first:
    - - POST configmaps?fieldManager=first
      - {metadata: {name: x, annotations: !or [omit, &last {kubectl.kubernetes.io/last-applied-configuration: '{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"x"},"data":{"k":"a","l":"b"}}'}, *last, {kubectl.kubernetes.io/last-applied-configuration: "?"}]},
         data: {k: a, l: a, m: a}}
  then:
    - &applies
      - !or ["PATCH configmaps/x?fieldManager=kubectl", "PATCH configmaps/x?fieldManager=kubectl", "PATCH configmaps/x?fieldManager=b", "PATCH configmaps/x?fieldManager=b&force=true"]
      - {apiVersion: v1, kind: ConfigMap, data: !or [null, {}, &data {k: !or [omit, a, z], l: !or [omit, omit, z], m: !or [omit, a]}, *data, *data, *data],
         metadata: {name: x, finalizers: !or [omit, *some-held], annotations: !or [omit, omit, *last], creationTimestamp: !or [omit, null]}}
      - *apply
    - *applies
    - &applies-pods
      - !or ["PATCH deployments/x?fieldManager=a", "PATCH deployments/x?fieldManager=b", "PATCH deployments/x?fieldManager=b&force=true"]
      - {apiVersion: apps/v1, kind: Deployment, metadata: *x, status: !or [omit, {replicas: 1}],
         spec: {replicas: !or [omit, 2], selector: {matchExpressions: [{key: app, operator: Exists}, {key: old, operator: DoesNotExist}]}, strategy: !or [omit, {}],
                template: {<<: *web, spec: {containers: !some [*a, !or [*b, {name: b, image: b, env: !or [null, [{name: B}, {name: B}], [{value: a}], [{name: B}]]}], *c, {<<: *d, ports: [{containerPort: 80}]}]}}}}
      - *apply
    - *applies-pods
    - !or
      - ["PATCH deployments/x/scale?fieldManager=s", {spec: {replicas: !or [3, null, many]}}, *merge]
      - ["PATCH configmaps/x?fieldManager=u", {metadata: {managedFields: !or [[], [{}], [{manager: m, operation: !or [Apply, Update, Other], apiVersion: v1, fieldsType: !or [FieldsV1, FieldsV1, V2], fieldsV1: {"f:data": {"f:k": {}}}}]]}}, *merge]
      - ["PATCH configmaps/x?fieldManager=a", !or [*wrong, {apiVersion: v1, kind: ConfigMap, metadata: {name: x, managedFields: [{manager: a}]}}, {apiVersion: v1, kind: ConfigMap, binaryData: {b: "?"}}], *apply]

webhooks:
  cached: true
  first:
    - *pod
    - [POST limitranges, {metadata: *x, spec: {limits: [{type: Container, default: {cpu: "1"}}]}}]
    - - POST /apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations
      - metadata: *x
        webhooks: !some
          - <<: &hook
              admissionReviewVersions: [v1]
              sideEffects: !or [None, NoneOnDryRun]
              failurePolicy: !or [Fail, Ignore]
              objectSelector: !or [omit, omit, *ofweb]
              namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: NAMESPACE, app: !or [omit, omit, omit, web]}}
              rules: !some
                - &rule
                  {apiGroups: !or [[""], ["*"], ["", apps], [apps]], apiVersions: !or [[v1], ["*"], [v1], [v9]], scope: !or [omit, omit, Namespaced, Cluster],
                   operations: !or [["*"], [CREATE, UPDATE], !some [CREATE, UPDATE, DELETE]], resources: !or [[pods, configmaps], [pods, namespaces], ["*"], ["*/*"], ["*/status"], [pods/status, pods]]}
                - *rule
            name: a.example.com
            reinvocationPolicy: !or [Never, IfNeeded]
            clientConfig: {url: HOOKS/a.example.com, caBundle: BUNDLE}
          - {<<: *hook, name: b.example.com, reinvocationPolicy: !or [Never, IfNeeded], clientConfig: {url: HOOKS/b.example.com, caBundle: BUNDLE}}
          - !or
            - {<<: *hook, name: injects.example.com, clientConfig: {url: HOOKS/injects.example.com, caBundle: BUNDLE}, rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]}
            - {<<: *hook, name: spoils.example.com, clientConfig: {url: HOOKS/spoils.example.com, caBundle: BUNDLE}}
            - &judge !or
              - {<<: *hook, name: allows.example.com, clientConfig: {url: HOOKS/allows.example.com, caBundle: BUNDLE}}
              - {<<: *hook, name: denies.example.com, clientConfig: {url: HOOKS/denies.example.com, caBundle: BUNDLE}}
              - {<<: *hook, name: curt.example.com, clientConfig: {url: HOOKS/curt.example.com, caBundle: BUNDLE}}
              - {<<: *hook, name: down.example.com, clientConfig: !or [{url: NO_SERVER}, {service: {name: none, namespace: NAMESPACE}}]}
    - [POST /apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations, {metadata: *x, webhooks: [*judge]}]
  then:
    - [!or [POST pods, "POST pods?dryRun=All"], {metadata: {name: !or [x, z], labels: &labels {app: !or [web, db]}}, spec: {containers: [*c]}}]
    - [POST configmaps, {metadata: {name: x, labels: *labels}}]
    - [!or [PATCH pods/x, PATCH pods/x/status, PATCH configmaps/x, PATCH /api/v1/namespaces/NAMESPACE], {metadata: {labels: *labels}}, *merge]
    - [!or [DELETE pods/z, DELETE configmaps/x]]

runtimes:
  first:
    - - POST /apis/node.k8s.io/v1/runtimeclasses
      - metadata: {name: NAMESPACE}
        handler: h
        overhead: !or [omit, {podFixed: {cpu: 100m}}]
        scheduling: !or
          - omit
          - &scheduling
            nodeSelector: {a: b}
            tolerations:
              - &toleration !or
                - {key: !or [k, l], value: !or [v, v, w], effect: !or [omit, NoSchedule, NoExecute]}
                - {key: !or [k, k, omit], operator: Exists, effect: !or [omit, NoSchedule, NoExecute]}
                - {key: k, operator: !or [Exists, Equal], effect: NoExecute, tolerationSeconds: !or [5, 6]}
          - *scheduling
          - *scheduling
  then:
    - ["POST pods?dryRun=All", {metadata: *x, spec: {containers: [*c], runtimeClassName: NAMESPACE, tolerations: [*toleration, *toleration, *toleration]}}]
    - ["POST pods?dryRun=All", {metadata: *x, spec: {containers: [*c], runtimeClassName: !or [NAMESPACE, NAMESPACE, omit], nodeSelector: {a: !or [omit, b, c]}, overhead: !or [omit, {cpu: !or [100m, 200m]}]}}]

classes:
  cached: true
  first:
    - [POST /apis/storage.k8s.io/v1/storageclasses, {metadata: {name: s, annotations: {storageclass.kubernetes.io/is-default-class: !or ["true", "true", "false"]}}, provisioner: e.com/p, allowVolumeExpansion: !or [true, true, false]}]
    - [POST /apis/networking.k8s.io/v1/ingressclasses, {metadata: {name: i, annotations: {ingressclass.kubernetes.io/is-default-class: "true"}}, spec: {controller: e.com/c}}]
    - [POST persistentvolumeclaims, &claim {metadata: {name: x, annotations: !or [omit, omit, {volume.beta.kubernetes.io/storage-class: s}], finalizers: !or [omit, [kubernetes.io/pvc-protection]]}, spec: {accessModes: [ReadWriteOnce], resources: &size {requests: {storage: !or [1Gi, 2Gi, 3Gi]}}}}]
    - &priority [POST /apis/scheduling.k8s.io/v1/priorityclasses, {metadata: {name: !or [p, q]}, value: !or [1, 2], globalDefault: !or [true, false], preemptionPolicy: !or [omit, Never]}]
    - *pod
  then:
    - *priority
    - [PATCH /apis/scheduling.k8s.io/v1/priorityclasses/p, {globalDefault: !or [true, true, false], description: !or [a, b]}, *merge]
    - ["POST pods?dryRun=All", {metadata: {name: z}, spec: {containers: [*c], priorityClassName: !or [omit, p, q], priority: !or [omit, omit, 0, 1], preemptionPolicy: !or [omit, Never, PreemptLowerPriority]}}]
    - [PATCH pods/x, {spec: {priority: !or [omit, null, 7], preemptionPolicy: !or [omit, null, Never]}}, *merge]
    - [PATCH persistentvolumeclaims/x/status, {status: {phase: Bound}}, *merge]
    - ["PATCH persistentvolumeclaims/x?dryRun=All", {spec: {resources: {requests: {storage: !or [3Gi, 4Gi]}}}}, *merge]
    - ["POST /apis/networking.k8s.io/v1/namespaces/NAMESPACE/ingresses?dryRun=All", {metadata: {name: x, annotations: !or [omit, {kubernetes.io/ingress.class: j}]}, spec: {defaultBackend: {service: {name: s, port: {number: 80}}}}}]

limits:
  cached: true
  first:
    - [POST pods, {metadata: *x, spec: {containers: [{<<: *c, resources: {requests: {cpu: 200m}, limits: {cpu: 400m}}}]}}]
    - [POST limitranges, {metadata: *x, spec: {limits: [{type: !or [Container, Pod], min: {cpu: !or [omit, 200m]}, max: {cpu: !or [omit, 800m]}, maxLimitRequestRatio: {cpu: !or [omit, "2"]}}, {type: PersistentVolumeClaim, min: {storage: 2Gi}, max: {storage: 2Gi}}]}}]
  then:
    - &limited ["POST pods?dryRun=All", {metadata: {name: z}, spec: {initContainers: !or [omit, omit, [{<<: *d, resources: &amounts {requests: {cpu: !or [omit, "0", 100m, 200m, 400m, 400m]}, limits: {cpu: !or [omit, 400m, 800m, 900m]}}, restartPolicy: !or [omit, Always]}]], containers: !some [{<<: *c, resources: *amounts}, {<<: *a, resources: *amounts}]}}]
    - *limited
    - *limited
    - !or [["POST persistentvolumeclaims?dryRun=All", *claim], [PATCH pods/x, {metadata: {labels: *labels}}, *merge], [PATCH pods/x/resize, {spec: {containers: [{name: c, resources: *amounts}]}}, *smp]]

scopes:
  cached: true
  first:
    - [POST resourcequotas, {metadata: *x, spec: {hard: {pods: "9"}, scopes: !or [omit, omit, [CrossNamespacePodAffinity], [NotBestEffort]]}}]
    - [PATCH resourcequotas/x/status, {status: !or [{hard: {pods: "9"}}, {hard: {pods: "9"}, used: {pods: "0"}}, &charged {hard: {requests.cpu: "2", hugepages-2Mi: 4Mi, services.nodeports: "4"}, used: {requests.cpu: "0", hugepages-2Mi: "0", services.nodeports: "0"}}, *charged]}, *merge]
  then:
    - [POST pods, {metadata: {name: !or [x, x, a, b, c, d]}, spec: {containers: [{<<: *c, resources: !or [*amounts, {limits: {cpu: 100m, hugepages-2Mi: 2Mi}}]}],
        affinity: !or [omit, {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: zone, labelSelector: *ofweb, namespaces: !or [omit, [a]], namespaceSelector: !or [omit, {}]}]}}]}}]
    - !or [[PATCH pods/x/resize, {spec: {containers: [{name: c, resources: *amounts}]}}, *smp], [POST services, {metadata: {name: !or [x, z]}, spec: {type: LoadBalancer, allocateLoadBalancerNodePorts: !or [true, false], ports: [{port: 80}]}}]]
    - [GET resourcequotas/x]

services:
  first:
    - &service
      - POST services
      - metadata: {name: !or [x, x, x, z], finalizers: !or [omit, omit, omit, [e.com/f]]}
        spec: !or
          - {ports: [{port: 80}], selector: !or [omit, {a: b}], clusterIP: !or [omit, None, None, 10.0.0.5, 10.0.0.0, 10.0.0.255, 10.9.0.1], ipFamilyPolicy: &policy !or [omit, SingleStack, PreferDualStack, RequireDualStack], ipFamilies: !or [omit, omit, !some [IPv4, IPv6]]}
          - {type: NodePort, ipFamilyPolicy: *policy, externalTrafficPolicy: !or [omit, Local], ports: &ports !some [{name: a, port: 53, nodePort: !or [omit, 30001]}, {name: b, port: 53, protocol: UDP}, {name: c, port: 80, nodePort: !or [omit, omit, 30002, 80]}]}
          - {type: LoadBalancer, ports: *ports, externalTrafficPolicy: Local, healthCheckNodePort: !or [omit, 30003], allocateLoadBalancerNodePorts: !or [omit, false]}
  then:
    - *service
    - [PATCH services/x, {spec: !or [{type: !or [ClusterIP, NodePort, LoadBalancer]}, {type: !or [ClusterIP, NodePort, LoadBalancer]}, {type: ExternalName, externalName: e.com}, {externalTrafficPolicy: !or [Local, Cluster]}]}, *merge]
    - [PATCH services/x, {spec: !or [{ipFamilyPolicy: *policy}, {ipFamilyPolicy: *policy}, {ports: *ports}, {clusterIP: !or [omit, null], clusterIPs: null, healthCheckNodePort: null}]}, *merge]
    - !or [[DELETE services/x], ["DELETE services/x?dryRun=All"], [PATCH services/x, {metadata: {finalizers: null}}, *merge], [PATCH services/x/status, {status: {loadBalancer: {ingress: [{ip: 192.0.2.9}]}}}, *merge]]

evictions:
  first:
    - &guarded [POST pods, {metadata: {name: x, labels: {app: web}, finalizers: !or [omit, omit, [e.com/f]]}, spec: {containers: [*c], nodeName: n}}]
    - &runs [PATCH pods/x/status, {status: {phase: Running, conditions: [{type: Ready, status: !or ["True", "False"]}]}}, *merge]
    - [POST poddisruptionbudgets, {metadata: *x, spec: {minAvailable: 1, selector: *ofweb, unhealthyPodEvictionPolicy: !or [omit, omit, AlwaysAllow]}}]
    - &counted [PATCH poddisruptionbudgets/x/status, {status: {observedGeneration: !or [0, 1, 1, 1], disruptionsAllowed: !or [0, 0, 1, 2], currentHealthy: !or [0, 1, 2], desiredHealthy: !or [0, 1]}}, *merge]
  then:
    [*guarded, *runs, *counted, *counted, [GET poddisruptionbudgets/x], [GET pods/x],
     &evicts [!or [POST pods/x/eviction, "POST pods/x/eviction?dryRun=All"], {apiVersion: policy/v1, kind: Eviction, metadata: *x, deleteOptions: !or [omit, {dryRun: [All]}, {dryRun: [All]}, {gracePeriodSeconds: 0}, {preconditions: {resourceVersion: VERSION}}]}], *evicts, *evicts,
     [DELETE pods/x, {gracePeriodSeconds: !or [-5, 0, 0, 1, 30], preconditions: !or [omit, {resourceVersion: VERSION}]}]]

definitions:
  first:
    - &define
      - POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions
      - metadata: {name: ships.NAMESPACE.e.com, finalizers: !or [omit, omit, [e.com/f]]}
        spec:
          {group: NAMESPACE.e.com, scope: Namespaced, names: {plural: ships, kind: Ship, categories: !or [omit, [all]]},
           versions: [{name: v2, served: true, storage: false, schema: &open {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}},
                      {name: v1, served: true, storage: true, schema: *open, subresources: !or [omit, {scale: {specReplicasPath: .spec.size, statusReplicasPath: .status.size, labelSelectorPath: .status.of}}]}]}
    - &ship [POST /apis/NAMESPACE.e.com/v1/namespaces/NAMESPACE/ships, {apiVersion: NAMESPACE.e.com/v1, kind: Ship, metadata: {name: !or [x, x, z], finalizers: !or [omit, [e.com/f]]}, spec: {size: !or [omit, 1]}, status: {of: a=b}}]
  then:
    - *ship
    - [!or [GET /apis/NAMESPACE.e.com/v1/namespaces/NAMESPACE/ships/x/scale, GET /apis/NAMESPACE.e.com/v1/namespaces/NAMESPACE/ships/x/status, GET /apis/NAMESPACE.e.com/v2/namespaces/NAMESPACE/ships/x]]
    - [PATCH /apis/NAMESPACE.e.com/v1/namespaces/NAMESPACE/ships/x, {metadata: {finalizers: null}}, !or [*merge, *merge, *smp]]
    - [GET /apis/apiextensions.k8s.io/v1/customresourcedefinitions/ships.NAMESPACE.e.com]
    - !or [*ship, [!or [DELETE /apis/apiextensions.k8s.io/v1/customresourcedefinitions/ships.NAMESPACE.e.com, "DELETE /apis/apiextensions.k8s.io/v1/customresourcedefinitions/ships.NAMESPACE.e.com?dryRun=All"]]]

warnings:
  first: [*pod]
  then:
    - - POST pods?dryRun=All
      - metadata: {name: !or [z, z, a.b]}
        spec: &doubtful
          containers: [{<<: *c, env: [{name: A, value: a}, !or [{name: B}, {name: A}, {name: A, value: $(A)}, {name: A, value: $(A)b}, {name: A, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]]}]
          terminationGracePeriodSeconds: !or [omit, 0, 1, -1]
          imagePullSecrets: !or [omit, [{name: s}, {}]]
          topologySpreadConstraints: !or [omit, [{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule, labelSelector: !or [omit, *ofweb]}]]
          affinity: !or [omit, {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [&term {topologyKey: zone, labelSelector: !or [omit, *ofweb]}]}}, {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1, podAffinityTerm: *term}]}}]
    - ["POST deployments?dryRun=All", {metadata: {name: z}, spec: {selector: *ofweb, template: {<<: *web, spec: *doubtful}}}]
    - [!or ["POST configmaps?dryRun=All", "POST configmaps?dryRun=All&fieldValidation=Ignore", "POST configmaps?dryRun=All&fieldValidation=Strict"], {metadata: {name: z, more: !or [omit, 1]}, less: !or [omit, 1]}]
    - [!or [PATCH pods/x, "PATCH pods/x?fieldValidation=Strict"], {spec: {more: !or [omit, 1, null]}}, !or [*merge, *smp]]

corners:
  cached: true
  first:
    - [POST pods, {metadata: {name: x, labels: {app: web, size: "3"}}, spec: {containers: [*c], schedulingGates: !or [omit, [{name: e.com/gate}]]}}]
    - [POST pods, {metadata: {name: z}, spec: {containers: [*c]}}]
    - [PATCH pods/x/status, {status: {conditions: [{type: PodScheduled, status: "False"}, {type: Other, status: "False"}]}}, *merge]
    - [POST daemonsets, {metadata: {name: x, annotations: !or [omit, {deprecated.daemonset.template.generation: !or ["0", "7"]}]}, spec: {selector: *ofweb, template: *web}}]
  then:
    - [!or ["GET pods/x?resourceVersion=0", "GET pods/none?resourceVersion=0", "GET pods/x?resourceVersion=VERSION", "GET pods?resourceVersion=VERSION&limit=1", "GET pods?limit=1&fieldSelector=spec.nodeName=", "GET pods?limit=1&labelSelector=app",
            "GET pods?fieldSelector=metadata.name=x,status.phase=Running", "GET pods?labelSelector=size<4", "GET pods?labelSelector=size>a", "GET pods?limit=99999999999999999999", "GET pods?watch=false", "GET pods/x/status/more", "GET /apis/storage.k8s.io/v1/storageclasses"]]
    - [!or ["WATCH nothings", "WATCH pods?fieldSelector=metadata.name=z", "WATCH /api/v1/namespaces/default/pods?resourceVersion=VERSION", "DELETE pods?labelSelector=a b"]]
    - [!or ["POST bindings?dryRun=All", "POST pods/x/binding?dryRun=All", POST pods/x/binding], !or [*wrong, {metadata: {name: !or [x, x, x, omit, a/b], uid: !or [omit, omit, other]}, kind: !or [omit, Binding, Binding, Pod], target: {kind: !or [omit, Node, Pod], name: n}}]]
    - ["DELETE pods/z?dryRun=All", {dryRun: [All], kind: !or [omit, omit, Pod], gracePeriodSeconds: !or [omit, soon, 1], preconditions: !or [omit, omit, 1], orphanDependents: !or [omit, true]}]
    - ["POST configmaps?dryRun=All", {metadata: {name: x, deletionGracePeriodSeconds: !or [omit, 5], ownerReferences: [{apiVersion: !or [v1, a/v1, a/b/c, a/], kind: K, name: n, uid: u}]}}]
    - [PATCH daemonsets/x, {metadata: {annotations: !or [omit, null]}, spec: {template: {metadata: {labels: {a: !or [b, c]}}}}}, *merge]
    - [PATCH pods/x/status, {status: {podIP: !or [omit, 10.1.0.1], podIPs: !or [omit, null, [{ip: 10.1.0.2}], [{ip: 10.1.0.1}, {ip: "fd00::1"}]]}}, *merge]
    - ["POST /api/v1/nodes?dryRun=All", {metadata: *x, spec: {taints: [{key: !or [k, "?", node.kubernetes.io/not-ready], effect: NoSchedule}, {key: l, effect: NoExecute}]}}]
    - &namespace !or
      - [POST /api/v1/namespaces, {metadata: {name: NAMESPACE-2, finalizers: !or [omit, [e.com/f]]}}]
      - [DELETE /api/v1/namespaces/NAMESPACE-2, {propagationPolicy: !or [omit, Orphan], preconditions: !or [omit, omit, {uid: other}]}]
      - [PUT /api/v1/namespaces/NAMESPACE-2/finalize, {metadata: {name: NAMESPACE-2}, spec: {finalizers: !or [omit, [kubernetes]]}}]
      - [PATCH /api/v1/namespaces/NAMESPACE-2, {metadata: {finalizers: null}}, *merge]
    - *namespace
    - *namespace

conversions:  # the conversion webhook is unavailable
  first:
    - - POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions
      - metadata: {name: ships.NAMESPACE.e.com}
        spec:
          {group: NAMESPACE.e.com, scope: Namespaced, names: {plural: ships, kind: Ship},
           conversion: {strategy: Webhook, webhook: {conversionReviewVersions: [v1], clientConfig: {url: NO_SERVER}}},
           versions: [{name: v2, served: true, storage: false, schema: *open}, {name: v1, served: true, storage: true, schema: *open}]}
  then:
    - *ship
    - [DELETE /apis/NAMESPACE.e.com/v1/namespaces/NAMESPACE/ships/x]
    - [POST /apis/NAMESPACE.e.com/v2/namespaces/NAMESPACE/ships, {apiVersion: NAMESPACE.e.com/v2, kind: Ship, metadata: {name: w}}]
    - [!or [GET /apis/NAMESPACE.e.com/v2/namespaces/NAMESPACE/ships/x, GET /apis/NAMESPACE.e.com/v1/namespaces/NAMESPACE/ships/x]]
    - [GET /apis/NAMESPACE.e.com/v2/namespaces/NAMESPACE/ships]

spellings:  # alternative ways to write default values
  first:
    - &cron
      - POST /apis/batch/v1/namespaces/NAMESPACE/cronjobs
      - &ticks
        metadata: {name: !or [x, x, z]}
        spec:
          schedule: "@daily"
          suspend: !or [omit, false]
          jobTemplate:
            spec: &usual
              {backoffLimit: !or [omit, 6], parallelism: !or [omit, 1], completionMode: !or [omit, NonIndexed], suspend: !or [omit, false], manualSelector: !or [omit, false],
               template: {spec: {restartPolicy: Never, containers: [{<<: *c, stdin: !or [omit, false], args: !or [omit, []]}], serviceAccount: !or [omit, a], serviceAccountName: !or [omit, b], enableServiceLinks: !or [omit, true]}}}
    - [POST /api/v1/persistentvolumes, {metadata: *x, spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /v, type: Directory}}}]
    - *pod
  then:
    - *cron
    - [PUT /apis/batch/v1/namespaces/NAMESPACE/cronjobs/x, {<<: *ticks, metadata: *x}]
    - [POST /apis/batch/v1/namespaces/NAMESPACE/jobs, {metadata: {name: !or [x, z]}, spec: *usual}]
    - [PATCH /apis/batch/v1/namespaces/NAMESPACE/jobs/x, {spec: {manualSelector: !or [null, false], suspend: !or [null, false]}}, *merge]
    - [PATCH /api/v1/persistentvolumes/x/status, {status: {phase: !or [Pending, Available], lastPhaseTransitionTime: !or [omit, null]}}, *merge]
    - [PATCH pods/x/ephemeralcontainers, {metadata: {labels: *labels}, spec: {ephemeralContainers: !some [*a, *d]}}, !or [*merge, *smp]]
    - [!or [PATCH pods/x, PATCH pods/x/status], {metadata: {labels: {app: !or [null, "?", web]}, finalizers: !or [omit, [plain]]}}, *smp]
