# The admission plugins, each at its bounds. They read caches: hence the waits.

parts:
  - &merge merge-patch+json
  - &smp strategic-merge-patch+json
  - &x {name: x}
  - &a {name: a, image: a}
  - &b {name: b, image: b}
  - &bare {containers: [*a]}
  - &try "create pods?dryRun=All"
  - &pod [create pods, {metadata: *x, spec: *bare}]
  - &small [create pods, {metadata: *x, spec: {containers: [{<<: *a, resources: {requests: {cpu: 200m}, limits: {cpu: 400m}}}]}}]
  - &amounts {requests: {cpu: !each [omit, 0, 199m, 200m, 400m]}, limits: {cpu: !each [omit, 400m, 401m]}}
  - &gig {accessModes: [ReadWriteOnce], resources: {requests: {storage: 2Gi}}}
  - &claim create persistentvolumeclaims
  - &tryclaim "create persistentvolumeclaims?dryRun=All"
  - &bind [patch persistentvolumeclaims/x/status, {status: {phase: Bound, capacity: {storage: 2Gi}}}, *merge]
  - &grow [patch persistentvolumeclaims/x, {metadata: {labels: {a: b}}, spec: {resources: {requests: {storage: !each [2Gi, 3Gi, 4Gi]}}}}, *merge]
  - &growing [create storageclasses, {metadata: {name: s}, provisioner: e.io/a, allowVolumeExpansion: true}]
  - &quota [create resourcequotas, {metadata: {name: q}}]
  - &count update resourcequotas/q/status
  - &q {name: q}
  - &used get resourcequotas/q
  - &no-pods [patch resourcequotas/q/status, {status: {hard: {pods: 0, count/configmaps: 0}, used: {pods: 0, count/configmaps: 0}}}, *merge]
  - &map [create configmaps, {metadata: *x}]
  - &trymap ["create configmaps?dryRun=All", {metadata: {name: z}}]
  - &label {metadata: {labels: {a: b}}}
  - &ingress {defaultBackend: {service: {name: a, port: {number: 80}}}}
  - &mutating create mutatingwebhookconfigurations
  - &validating create validatingwebhookconfigurations
  - &rule {apiGroups: [""], apiVersions: [v1], operations: ["*"], resources: [configmaps, pods]}
  - &hook {admissionReviewVersions: [v1], sideEffects: None, rules: [*rule]}
  - &signs {<<: *hook, name: a.example.com, clientConfig: {url: HOOKS/a.example.com, caBundle: BUNDLE}}
  - &signs-too {<<: *hook, name: b.example.com, clientConfig: {url: HOOKS/b.example.com, caBundle: BUNDLE}}
  - &allows {<<: *hook, name: allows.example.com, clientConfig: {url: HOOKS/allows.example.com, caBundle: BUNDLE}}
  - &denies {<<: *hook, name: denies.example.com, clientConfig: {url: HOOKS/denies.example.com, caBundle: BUNDLE}}
  - &injects {<<: *hook, name: injects.example.com, clientConfig: {url: HOOKS/injects.example.com, caBundle: BUNDLE}}
  - &obeys {<<: *hook, name: obeys.example.com, clientConfig: {url: HOOKS/obeys.example.com, caBundle: BUNDLE}}
  - &slow {<<: *hook, name: slow.example.com, clientConfig: {url: HOOKS/slow.example.com, caBundle: BUNDLE}}
  - &down {<<: *hook, name: down.example.com, clientConfig: {url: NO_SERVER/}}
  - &rehook patch validatingwebhookconfigurations/x

limits-by-default:
  - *pod
  - [create limitranges, {metadata: *x, spec: {limits: [{type: Pod}, {type: PersistentVolumeClaim, max: {storage: 1Gi}, default: {storage: 1Gi}}, {type: Container, default: {cpu: 1, memory: 1Gi}, defaultRequest: {cpu: 500m}}]}}]
  - settle
  - [*try, {metadata: {name: z}, spec: {initContainers: !each [omit, [*b]], containers: [{<<: *a, resources: !each [omit, {requests: {cpu: !each [1, 2]}}, {limits: {cpu: 2, memory: 2Gi}}]}]}}]
  - [!each [patch pods/x, patch pods/x/status, patch pods/x/resize], *label, *merge]
limits-of-containers:
  - [create limitranges, {metadata: *x, spec: {limits: [{type: Container, min: {cpu: 200m}, max: {cpu: 400m}}]}}]
  - settle
  - [*try, {metadata: *x, spec: {containers: [{<<: *a, resources: *amounts}]}}]
  - [*try, {metadata: {generateName: g-}, spec: {initContainers: [{<<: *b, resources: {limits: {cpu: 1}}}], containers: [*a]}}]
  - [*try, {metadata: *x, spec: {containers: [{<<: *b, resources: {limits: {cpu: 1}}}, {<<: *a, resources: {limits: {cpu: 1}}}]}}]
  - *small
  - [patch pods/x/resize, {spec: {containers: [{name: a, resources: {requests: {cpu: !each [100m, 300m]}}}]}}, *smp]
limits-of-pods:
  - *pod
  - [create limitranges, {metadata: *x, spec: {limits: [{type: Pod, min: {cpu: 200m}, max: {cpu: 400m}}]}}]
  - settle
  - [!each [patch pods/x, patch pods/x/status], *label, *merge]
  - delete pods/x
  - [*try, {metadata: *x, spec: {containers: [{<<: *a, resources: {requests: {cpu: !each [omit, 200m, 201m]}}}, {<<: *b, resources: {limits: {cpu: !each [omit, 199m, 200m, 401m]}}}]}}]
  - [*try, {metadata: *x, spec: {initContainers: [{<<: *b, restartPolicy: !each [omit, Always], resources: {requests: {cpu: 1m}, limits: {cpu: !each [300m, 500m]}}}], containers: [{<<: *a, resources: {limits: {cpu: 200m}}}]}}]
  - [*try, {metadata: *x, spec: {<<: *bare, resources: {requests: {cpu: 200m}, limits: {cpu: !each [400m, 500m]}}}}]
  - [*claim, {metadata: *x, spec: *gig}]
limits-of-ratios:
  - [create limitranges, {metadata: *x, spec: {limits: [{type: Container, maxLimitRequestRatio: {cpu: 2}}]}}]
  - settle
  - [*try, {metadata: *x, spec: {containers: [{<<: *a, resources: !each [*amounts, {requests: {cpu: 10}, limits: {cpu: 20001m}}]}]}}]
limits-of-claims:
  - *growing
  - [create limitranges, {metadata: *x, spec: {limits: [{type: PersistentVolumeClaim, min: {storage: 2Gi}, max: {storage: 3Gi}}]}}]
  - settle
  - [*claim, {metadata: *x, spec: {<<: *gig, storageClassName: s, resources: {requests: {storage: !each [1Gi, 4Gi, 2Gi]}}}}]
  - *pod
  - *bind
  - *grow
  - [patch limitranges/x, {spec: {limits: [{type: PersistentVolumeClaim, max: {storage: 1Gi}}]}}, *merge]
  - settle
  - [!each [patch persistentvolumeclaims/x, patch persistentvolumeclaims/x/status], {metadata: {labels: {c: d}}}, *merge]
  - delete persistentvolumeclaims/x
  - [patch persistentvolumeclaims/x, {metadata: {finalizers: null}}, *merge]

claims-grow:
  - [*claim, {metadata: *x, spec: {<<: *gig, storageClassName: s}}]
  - *grow
  - *bind
  - *grow
  - [create storageclasses, {metadata: {name: s}, provisioner: e.io/a, allowVolumeExpansion: false}]
  - settle
  - *grow
  - [patch storageclasses/s, {allowVolumeExpansion: true}, *merge]
  - settle
  - *grow
claims-grow-by-annotation:
  - *growing
  - [*claim, {metadata: {name: x, annotations: {volume.beta.kubernetes.io/storage-class: s}}, spec: *gig}]
  - *bind
  - settle
  - *grow
claims-without-class:
  - *growing
  - [*claim, {metadata: {name: x, finalizers: [kubernetes.io/pvc-protection, e.io/a]}, spec: *gig}]
  - *bind
  - *grow
  - [patch persistentvolumeclaims/x, {spec: {storageClassName: s, resources: {requests: {storage: 3Gi}}}}, *merge]
default-storage-classes:
  - [*claim, {metadata: {name: old}, spec: *gig}]
  - &default-storage [create storageclasses, {metadata: {name: a, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}, provisioner: e.io/a}]
  - SECOND
  - [*tryclaim, {metadata: {name: x, annotations: !each [omit, {volume.beta.kubernetes.io/storage-class: z}]}, spec: {<<: *gig, storageClassName: !each [omit, "", z]}}]
  - [create storageclasses, {metadata: !each [{name: b, annotations: {storageclass.beta.kubernetes.io/is-default-class: "true"}}, {name: a2, annotations: {storageclass.kubernetes.io/is-default-class: "false"}}], provisioner: e.io/a}]
  - settle
  - [*claim, {metadata: *x, spec: *gig}]
  - [patch persistentvolumeclaims/old, {metadata: {finalizers: null}}, *merge]
default-ingress-classes:
  - [create ingresses, {metadata: {name: old}, spec: *ingress}]
  - &default-ingress [create ingressclasses, {metadata: {name: a, annotations: {ingressclass.kubernetes.io/is-default-class: "true"}}, spec: {controller: e.io/a}}]
  - settle
  - ["create ingresses?dryRun=All", {metadata: {name: x, annotations: !each [omit, {kubernetes.io/ingress.class: z}]}, spec: {<<: *ingress, ingressClassName: !each [omit, z]}}]
new-nodes:
  - ["create nodes?dryRun=All", {metadata: *x, spec: {taints: !each [omit, [{key: a, effect: NoSchedule}, {key: node.kubernetes.io/not-ready, effect: !each [NoSchedule, NoExecute]}]]}}]
default-tolerations:
  - [*try, {metadata: *x, spec: {<<: *bare, tolerations: [{operator: Exists, key: !each [omit, a, node.kubernetes.io/unreachable], effect: !each [omit, NoExecute, NoSchedule]}]}}]
ending-namespaces:
  - *map
  - delete namespaces/NAMESPACE
  - jump 1
  - [!each [create configmaps, create roles], {metadata: !each [{name: z}, {generateName: z-}]}]
  - [create pods, {metadata: *x, spec: *bare}]
  - [patch configmaps/x, *label, *merge]
  - delete configmaps/x
many-replicas:
  - [create replicationcontrollers, {metadata: *x, spec: {replicas: 2000, template: {<<: *label, spec: *bare}}}]
  - ["patch replicationcontrollers/x?dryRun=All", {spec: {replicas: 2001}}, *merge]

priorities-by-name:
  - [create priorityclasses, {metadata: {name: p}, value: 1, preemptionPolicy: Never}]
  - settle
  - [*try, {metadata: *x, spec: {<<: *bare, priorityClassName: !each [omit, p], priority: !each [omit, 0, 1], preemptionPolicy: !each [omit, Never, PreemptLowerPriority]}}]
  - [*try, {metadata: !each [*x, {generateName: g-}], spec: {<<: *bare, priorityClassName: none}}]
  - [*try, {metadata: *x, spec: {<<: *bare, priorityClassName: !each [system-node-critical, system-cluster-critical]}}]
priorities-stay:
  - *pod
  - [create priorityclasses, {metadata: {name: p}, value: 5, globalDefault: true, preemptionPolicy: Never}]
  - settle
  - [create pods, {metadata: {name: z}, spec: *bare}]
  - [!each [patch pods/x, patch pods/z], {spec: !each [{priority: !each [null, 0, 1]}, {preemptionPolicy: !each [null, Never]}]}, *merge]
  - [create priorityclasses, {metadata: {name: !each [p, o]}, value: 1, globalDefault: !each [true, false]}]
  - settle
  - [!each [patch priorityclasses/o, patch priorityclasses/p], {globalDefault: true, description: d}, *merge]
  - delete priorityclasses/p
priorities-two-defaults:
  - suspend_handler priorityclasses/o
  - [create priorityclasses, {metadata: {name: o}, value: 7, globalDefault: true}]
  - [create priorityclasses, {metadata: {name: p}, value: 5, globalDefault: true}]
  - release
  - settle
  - *pod

runtimes-while-caches-lag:
  - [create runtimeclasses, {metadata: {name: old}, handler: h}]
  - hold caches
  - delete runtimeclasses/old
  - [create runtimeclasses, {metadata: {name: new}, handler: h}]
  - [*try, {metadata: *x, spec: {<<: *bare, runtimeClassName: !each [old, new]}}]
  - release caches
runtimes-cost:
  - [create runtimeclasses, !each [{metadata: {name: free}, handler: h}, {metadata: {name: r}, handler: h, overhead: {podFixed: {cpu: 1}}, scheduling: {nodeSelector: {a: b}}}]]
  - settle
  - [*try, {metadata: *x, spec: {<<: *bare, runtimeClassName: !each [omit, none, free, r], overhead: !each [omit, {cpu: 1}, {cpu: 2}]}}]
  - [create pods, {metadata: *x, spec: {<<: *bare, runtimeClassName: r, nodeSelector: !each [{a: c}, {c: d}, {a: b}]}}]
  - delete runtimeclasses/r
  - settle
  - [patch pods/x, *label, *merge]
runtimes-tolerate:
  - [create runtimeclasses, {metadata: {name: r}, handler: h, scheduling: {tolerations: [{key: a, operator: Equal, value: v, effect: NoExecute, tolerationSeconds: 5}, {key: b, operator: Exists, effect: NoSchedule}, {key: c, value: v}]}}]
  - settle
  - [*try, {metadata: *x, spec: {<<: *bare, runtimeClassName: r, tolerations: [!each [{key: a, operator: !each [Equal, omit], value: !each [v, w], effect: NoExecute, tolerationSeconds: !each [omit, 4, 5, 6]}, {key: !each [omit, a, b], operator: Exists, effect: !each [omit, NoSchedule, NoExecute]}, {key: a, operator: Exists, effect: NoExecute, tolerationSeconds: 5}, {key: b, operator: Equal}, {key: c, value: v, operator: !each [omit, Equal]}]]}}]
runtimes-within-bounds:
  - [create runtimeclasses, {metadata: {name: r}, handler: h, overhead: {podFixed: {cpu: 1, memory: 1Gi}}}]
  - [create limitranges, {metadata: *x, spec: {limits: [{type: Pod, max: {cpu: 1}}]}}]
  - *quota
  - [*count, {metadata: *q, status: {hard: {cpu: 9, limits.cpu: 9}, used: {cpu: 0, limits.cpu: 0}}}]
  - settle
  - [create pods, {metadata: *x, spec: {runtimeClassName: r, containers: [{<<: *a, resources: {limits: {cpu: 1}}}]}}]
  - *used

quota-of-numbers:
  - *quota
  - [*count, {metadata: *q, status: {hard: {configmaps: 1, count/configmaps: 2, count/roles.rbac.authorization.k8s.io: 1, count/serviceaccounts: 1, count/pods: 1, pods: 1}, used: {configmaps: 0, count/configmaps: 0, count/roles.rbac.authorization.k8s.io: 0, count/serviceaccounts: 0, count/pods: 0, pods: 0}}}]
  - settle
  - *trymap
  - [!each [create configmaps, create roles, create serviceaccounts, create secrets], {metadata: {name: !each [x, z]}}]
  - *pod
  - *pod
  - [patch configmaps/x, *label, *merge]
  - delete configmaps/x
  - *used
quota-races:
  - [create resourcequotas, {metadata: !each [{name: p}, *q]}]
  - [!each [patch resourcequotas/p/status, &recount patch resourcequotas/q/status], {status: {hard: {configmaps: 5}, used: {configmaps: 0}}}, *merge]
  - settle
  - suspend_handler NAMESPACE/q
  - *map
  - [patch resourcequotas/q, *label, *merge]
  - settle
  - release
  - [patch resourcequotas/p, *label, *merge]
  - delete resourcequotas/p
  - settle
  - suspend_handler NAMESPACE/q
  - [create configmaps, {metadata: {name: z}}]
  - [*recount, {status: {used: {configmaps: 5}}}, *merge]
  - settle
  - release
quota-not-counted-yet:
  - *quota
  - [create configmaps, {metadata: {name: old}}]
  - [*count, {metadata: *q, status: {hard: {pods: 1, ephemeral-storage: 1, limits.ephemeral-storage: 1, hugepages-2Mi: 2Mi, requests.hugepages-2Mi: 2Mi, requests.e.io/gpu: 1, limits.e.io/gpu: 1, e.io/cpu: 1, requests.storage: 1, s.storageclass.storage.k8s.io/requests.storage: 1, s.storageclass.storage.k8s.io/persistentvolumeclaims: 1, persistentvolumeclaims: 1, services: 1, services.nodeports: 1, services.loadbalancers: 1, configmaps: 1, count/configmaps: 1}, used: {configmaps: 0}}}]
  - settle
  - *pod
  - *map
  - [patch configmaps/old, *label, *merge]
  - [*claim, {metadata: *x, spec: *gig}]
  - [create services, {metadata: *x, spec: {clusterIP: None}}]
  - [!each [create secrets, create roles], {metadata: *x}]
quota-of-amounts:
  - *quota
  - [*count, {metadata: *q, status: {hard: {cpu: 1, requests.memory: 1Gi, limits.cpu: 2, ephemeral-storage: 1Gi, limits.ephemeral-storage: 1Gi, hugepages-2Mi: 4Mi, requests.e.io/gpu: 1, limits.e.io/gpu: 0, e.io/gpu: 0}, used: {cpu: 100m, requests.memory: 0, limits.cpu: 0, ephemeral-storage: 0, limits.ephemeral-storage: 0, hugepages-2Mi: 0, requests.e.io/gpu: 0, limits.e.io/gpu: 0, e.io/gpu: 0}}}]
  - settle
  - [*try, {metadata: *x, spec: {initContainers: !each [omit, [*b]], containers: [{<<: *a, resources: !each [omit, {requests: {cpu: 1, memory: 1}}, {limits: {cpu: !each [900m, 901m, 3], memory: 1Gi}}]}]}}]
  - [*try, {metadata: *x, spec: {<<: *bare, resources: {requests: {cpu: 1m, memory: 1Mi}, limits: {cpu: !each [1, 3]}}}}]
  - [create pods, {metadata: *x, spec: {containers: [{<<: *a, resources: {requests: {cpu: 100m}, limits: {cpu: 1, memory: 1Mi, ephemeral-storage: 1Mi, hugepages-2Mi: 2Mi, e.io/gpu: 1}}}]}}]
  - *used
  - [patch pods/x/resize, {spec: {containers: [{name: a, resources: {requests: {cpu: !each [1, 900m, 100m]}}}]}}, *smp]
  - *used
quota-after-the-pod:
  - *small
  - *quota
  - [*count, {metadata: *q, status: {hard: {cpu: 1, memory: 1}, used: {cpu: 0, memory: 0}}}]
  - settle
  - [!each [patch pods/x, patch pods/x/status], {metadata: {labels: {a: !each [b, c]}}}, *merge]
  - [patch pods/x/resize, {spec: {containers: [{name: a, resources: {requests: {cpu: 300m}}}]}}, *smp]
quota-of-ports:
  - [create services, {metadata: *x, spec: {ports: &ports [{name: a, port: 1}, {name: b, port: 2}]}}]
  - *quota
  - [*count, {metadata: *q, status: {hard: {services.nodeports: 0, services.loadbalancers: 0, services: 0}, used: {services.nodeports: 0, services.loadbalancers: 0, services: 1}}}]
  - settle
  - [!each ["create services?dryRun=All", "update services/x?dryRun=All"], {metadata: *x, spec: !each [{type: !each [ClusterIP, NodePort, LoadBalancer], ports: *ports}, {type: LoadBalancer, allocateLoadBalancerNodePorts: false, ports: [{name: a, port: 1, nodePort: !each [omit, 30007]}, {name: b, port: 2}]}]}]
  - [*count, {metadata: *q, status: {hard: {services: 0}}}]
  - settle
  - [!each [patch services/x, patch services/x/status], *label, *merge]
quota-of-storage:
  - *growing
  - *quota
  - [*count, {metadata: *q, status: {hard: {requests.storage: 9Gi, s.storageclass.storage.k8s.io/requests.storage: 3Gi, s.storageclass.storage.k8s.io/persistentvolumeclaims: 1}, used: {requests.storage: 0, s.storageclass.storage.k8s.io/requests.storage: 0, s.storageclass.storage.k8s.io/persistentvolumeclaims: 0}}}]
  - settle
  - [*claim, {metadata: {name: !each [x, z]}, spec: {<<: *gig, storageClassName: s}}]
  - [*claim, {metadata: {name: z, annotations: !each [{volume.beta.kubernetes.io/storage-class: s}, omit]}, spec: *gig}]
  - *bind
  - *grow
  - *used
quota-by-deadline:
  - [create resourcequotas, {metadata: *q, spec: {scopes: [Terminating, BestEffort]}}]
  - *no-pods
  - settle
  - &sorts [*try, {metadata: *x, spec: {activeDeadlineSeconds: !each [omit, 5], containers: [{<<: *a, resources: !each [omit, {requests: {cpu: 1}}]}]}}]
  - *map
  - *pod
  - [patch pods/x, {spec: {activeDeadlineSeconds: 5}}, *merge]
quota-without-deadline:
  - [create resourcequotas, {metadata: *q, spec: {scopes: [NotTerminating, NotBestEffort]}}]
  - *no-pods
  - settle
  - *sorts
quota-by-priority:
  - [create resourcequotas, {metadata: *q, spec: {scopeSelector: {matchExpressions: [{scopeName: PriorityClass, operator: In, values: [system-node-critical]}]}}}]
  - *no-pods
  - settle
  - &ranks [*try, {metadata: *x, spec: {<<: *bare, priorityClassName: !each [omit, system-node-critical, system-cluster-critical]}}]
  - [patch resourcequotas/q, {spec: {scopeSelector: {matchExpressions: [{scopeName: PriorityClass, operator: DoesNotExist}]}}}, *merge]
  - settle
  - *ranks
  - [patch resourcequotas/q, {spec: {scopeSelector: {matchExpressions: [{scopeName: VolumeAttributesClass, operator: Exists}]}}}, *merge]
  - settle
  - *pod
quota-of-any-priority:
  - [create resourcequotas, {metadata: *q, spec: {scopes: [PriorityClass]}}]
  - *no-pods
  - settle
  - *ranks
quota-across-namespaces:
  - [create resourcequotas, {metadata: *q, spec: {scopes: [CrossNamespacePodAffinity]}}]
  - *no-pods
  - settle
  - [*try, {metadata: *x, spec: {<<: *bare, affinity: !each [omit, {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: z}, &term {topologyKey: z, namespaces: !each [omit, [a]], namespaceSelector: !each [omit, {}]}]}}, {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1, podAffinityTerm: *term}]}}]}}]

hooks-refuse:
  - [*validating, {metadata: *x, webhooks: [*allows, *obeys]}]
  - settle
  - &verdicts ["create configmaps?dryRun=All", {metadata: {name: x, annotations: {verdict: !each ['{}', '{"allowed":false}', '{"allowed":false,"reason":"Why"}', '{"allowed":false,"message":"not in $namespace","code":399}', '{"allowed":false,"message":"no","reason":"Conflict","code":401}']}}}]
hooks-patch:
  - [*mutating, {metadata: *x, webhooks: [*obeys, *allows]}]
  - settle
  - *verdicts
  - [*try, {metadata: {name: x, annotations: {verdict: !each ['{"patch":[{"op":"remove","path":"/none"}]}', '{"patch":[{"op":"add","path":"/spec","value":1}]}', '{"patch":[{"op":"add","path":"/spec/priorityClassName","value":"none"}]}', '{"patch":[{"op":"remove","path":"/spec/tolerations"}]}', '{"patch":[{"op":"add","path":"/spec/other","value":1}]}', '{"patch":[{"op":"add","path":"/spec/containers/0/resources","value":{"requests":{"cpu":"1"}}}]}']}}, spec: *bare}]
hooks-of-deletions:
  - [create configmaps, {metadata: !each [*x, {name: d, annotations: {verdict: '{"allowed":false}'}}, {name: p, annotations: {verdict: '{"patch":[{"op":"add","path":"/data","value":{}}]}'}}]}]
  - [*mutating, {metadata: *x, webhooks: [*obeys]}]
  - settle
  - !each [delete configmaps/x, delete configmaps/d, delete configmaps/p, delete configmaps/none]
  - [delete configmaps/d, {preconditions: {uid: other}}]
  - [patch configmaps/d, *label, *merge]
hooks-of-no-change:
  - [create configmaps, {metadata: {name: x, finalizers: [e.io/a]}}]
  - delete configmaps/x
  - *pod
  - [create pods, {metadata: {name: z}, spec: {<<: *bare, nodeName: a}}]
  - delete pods/z
  - [*validating, {metadata: *x, webhooks: [*denies]}]
  - settle
  - [!each [patch configmaps/x, patch pods/x/status], !each [{}, *label], *merge]
  - [patch configmaps/x, {data: {"?": a}}, *merge]
  - !each [delete configmaps/x, delete pods/x, delete pods/z]
hooks-among-plugins:
  - [create limitranges, {metadata: *x, spec: {limits: [{type: Pod, max: {cpu: 1}}]}}]
  - *quota
  - *no-pods
  - [*validating, {metadata: *x, webhooks: [*denies]}]
  - settle
  - *pod
  - *map
hooks-again:
  - [create limitranges, {metadata: *x, spec: {limits: [{type: Container, default: {cpu: 1}}]}}]
  - [*mutating, {metadata: *x, webhooks: [&again {<<: *signs, reinvocationPolicy: IfNeeded}, *allows]}]
  - settle
  - *trymap
  - [&remutate patch mutatingwebhookconfigurations/x, {webhooks: [*again, *signs-too]}, *merge]
  - settle
  - *trymap
  - [*remutate, {webhooks: [*again, {<<: *signs-too, reinvocationPolicy: IfNeeded}]}, *merge]
  - settle
  - *map
  - [patch configmaps/x, *label, *merge]
  - [*remutate, {webhooks: [*injects, *again]}, *merge]
  - settle
  - *pod
  - [*remutate, {webhooks: [{<<: *obeys, reinvocationPolicy: IfNeeded}, *injects]}, *merge]
  - settle
  - [*try, {metadata: {name: z, labels: {a: b}, annotations: {verdict: '{"patch":[{"op":"remove","path":"/metadata/labels"}]}'}}, spec: *bare}]
hooks-then-plugins:
  - [*mutating, {metadata: *x, webhooks: [{<<: *allows, reinvocationPolicy: IfNeeded}, *obeys]}]
  - settle
  - [*try, {metadata: {name: x, annotations: {verdict: '{"patch":[{"op":"add","path":"/spec/priority","value":1}]}'}}, spec: *bare}]
hooks-of-controllers:
  - [*validating, {metadata: {name: x, annotations: {webhook.wavetank/denies.example.com: "deny: no"}}, webhooks: [{<<: *denies, matchPolicy: Exact}]}]
  - settle
  - TYPED
  - *map
hooks-namesakes:
  - [*mutating, !each [{metadata: {name: b}, webhooks: [*signs]}, {metadata: {name: a}, webhooks: [*again]}]]
  - settle
  - *map
hooks-by-rules:
  - *pod
  - [*mutating, {metadata: *x, webhooks: [{<<: *signs, rules: [{<<: *rule, resources: ["*/status"]}, {<<: *rule, operations: [CREATE], resources: [secrets, nodes], scope: Cluster}, {<<: *rule, apiVersions: [v2]}, {<<: *rule, resources: [roles]}, {<<: *rule, apiGroups: [autoscaling], resources: ["*"]}]}, {<<: *signs-too, rules: [{<<: *rule, operations: [UPDATE], resources: ["pods/*", secrets, nodes], scope: Namespaced}, {<<: *rule, apiGroups: [admissionregistration.k8s.io], resources: ["*"]}]}]}]
  - settle
  - [!each [create secrets, create nodes, create roles, create configmaps, *validating], {metadata: *x}]
  - [!each [patch secrets/x, patch nodes/x, patch pods/x, patch pods/x/status], *label, *merge]
  - &hpa ["create horizontalpodautoscalers?dryRun=All", {metadata: *x, spec: {maxReplicas: 2, scaleTargetRef: {name: a, kind: Deployment, apiVersion: apps/v1}}}]
hooks-by-exact-version:
  - [*validating, {metadata: *x, webhooks: [{<<: *denies, rules: [{<<: *rule, apiGroups: [autoscaling], resources: ["*"]}]}]}]
  - settle
  - *hpa
  - [*rehook, {webhooks: [{name: denies.example.com, matchPolicy: Exact}]}, *smp]
  - settle
  - *hpa
  - [create /apis/autoscaling/v1/namespaces/NAMESPACE/horizontalpodautoscalers, {metadata: *x, spec: {maxReplicas: 2, scaleTargetRef: {name: a, kind: Deployment, apiVersion: apps/v1}}}]
hooks-by-labels:
  - [*mutating, {metadata: *x, webhooks: [{<<: *signs, objectSelector: {matchLabels: {a: b}}}, {<<: *signs-too, namespaceSelector: {matchLabels: {a: b}}, rules: [{<<: *rule, operations: [CREATE, UPDATE], resources: [namespaces, nodes, configmaps]}]}]}]
  - settle
  - *map
  - [patch configmaps/x, {metadata: {labels: {a: !each [b, c, d]}}}, *merge]
  - ["create nodes?dryRun=All", {metadata: *x}]
  - [patch namespaces/NAMESPACE, {metadata: {labels: {a: !each [c, b]}}}, *merge]
  - settle
  - *trymap
hooks-do-not-answer:
  - [*validating, {metadata: *x, webhooks: [*down]}]
  - settle
  - *trymap
  - [*rehook, {webhooks: [{<<: *down, failurePolicy: Ignore}, {<<: *slow, sideEffects: NoneOnDryRun}]}, *merge]
  - settle
  - *trymap
  - [*rehook, {webhooks: [{<<: *slow, timeoutSeconds: 2}]}, *merge]
  - settle
  - *trymap
hooks-as-annotated:  # the annotation tells the model what listens at the address
  - [*validating, {metadata: {name: x, annotations: {webhook.wavetank/1.e.io: allow, webhook.wavetank/2.e.io: slow 2, webhook.wavetank/3.e.io: "deny: no", webhook.wavetank/4.e.io: in-cluster, webhook.wavetank/5.e.io: slow to start}}, webhooks: [{<<: *allows, name: 1.e.io}, {<<: *slow, name: 2.e.io}, {<<: *denies, name: 3.e.io, rules: [{<<: *rule, resources: [secrets]}]}, {<<: *hook, name: 4.e.io, clientConfig: {service: {namespace: NAMESPACE, name: none, path: /a}}, rules: [{<<: *rule, resources: [serviceaccounts]}]}, {<<: *down, name: 5.e.io, failurePolicy: Ignore}]}]
  - [create endpointslices, {metadata: {name: x, labels: {kubernetes.io/service-name: other}}, addressType: IPv4, endpoints: [{addresses: [10.1.0.1], conditions: {ready: true}}]}]
  - settle
  - [!each [create configmaps, create secrets, create serviceaccounts], {metadata: *x}]

accounts:
  - &others PLUGINS +ServiceAccount -NamespaceLifecycle -LimitRanger -TaintNodesByCondition -Priority -DefaultTolerationSeconds -DefaultStorageClass -StorageObjectInUseProtection -PersistentVolumeClaimResize -RuntimeClass -DefaultIngressClass -MutatingAdmissionWebhook -ValidatingAdmissionWebhook -ResourceQuota
  - *pod
  - [*try, {metadata: {name: x, annotations: {kubernetes.io/config.mirror: a}}, spec: {<<: *bare, nodeName: a, serviceAccountName: !each [omit, a]}}]
  - [create serviceaccounts, !each [{metadata: {name: default}, automountServiceAccountToken: false}, {metadata: {name: a}, automountServiceAccountToken: false, imagePullSecrets: [{name: s}]}]]
  - [*try, {metadata: *x, spec: {<<: *bare, serviceAccountName: !each [omit, a, none], imagePullSecrets: !each [omit, [{name: own}]]}}]
  - *pod
  - delete serviceaccounts/default
  - settle
  - [patch pods/x, *label, *merge]
plugins-are-off:
  - *others
  - [create serviceaccounts, {metadata: {name: default}, automountServiceAccountToken: false}]
  - [create limitranges, {metadata: *x, spec: {limits: [{type: Container, max: {cpu: 1}}]}}]
  - [create priorityclasses, {metadata: {name: p}, value: 5, globalDefault: true}]
  - *quota
  - *no-pods
  - *default-storage
  - *default-ingress
  - [!each [*validating, *mutating], {metadata: *x, webhooks: [*denies]}]
  - delete namespaces/NAMESPACE
  - settle
  - [create priorityclasses, {metadata: {name: o}, value: 5, globalDefault: true}]
  - [create pods, {metadata: *x, spec: {<<: *bare, runtimeClassName: none}}]
  - delete pods/x
  - [create nodes, {metadata: *x}]
  - [create ingresses, {metadata: *x, spec: *ingress}]
  - [*claim, {metadata: *x, spec: *gig}]
  - *bind
  - *grow
