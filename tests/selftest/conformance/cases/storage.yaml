# The lives of objects: creation, change, deletion, subresources, and races between them.

parts:
  - &x {name: x}
  - &m merge-patch+json
  - &c [{name: c, image: "i:1"}]
  - &web {app: web}
  - &held {name: x, finalizers: [e.com/f]}
  - &then "2019-01-01T00:00:00Z"
  - &template {metadata: {labels: *web}, spec: {containers: *c}}
  - &workload {selector: {matchLabels: *web}, template: *template}
  - &once {template: {spec: {restartPolicy: Never, containers: *c}}}
  - &map [POST configmaps, {metadata: *x, data: {k: a}}]
  - &pod [POST pods, {metadata: {name: x, labels: *web}, spec: {containers: *c}}]
  - &bound [POST pods, {metadata: {name: x, labels: *web}, spec: &on-node {containers: *c, nodeName: n1, terminationGracePeriodSeconds: 7200}}]
  - &ready [PATCH pods/x/status, {status: {phase: Running, conditions: [{type: Ready, status: "True"}]}}, *m]
  - &unready [PATCH pods/x/status, {status: {phase: Running}}, *m]
  - &touch [PATCH pods/x, {metadata: {labels: {a: b}}}, *m]
  - &deployment [POST deployments, {metadata: *x, spec: *workload}]
  - &budget [POST poddisruptionbudgets, {metadata: {name: b}, spec: &guards {minAvailable: 1, selector: {matchLabels: *web}}}]
  - &counted PATCH poddisruptionbudgets/b/status
  - &one-left [*counted, {status: {observedGeneration: 1, disruptionsAllowed: 1, currentHealthy: 2, desiredHealthy: 1}}, *m]
  - &eviction {apiVersion: policy/v1, kind: Eviction, metadata: *x}
  - &evict [POST pods/x/eviction, *eviction]
  - &try-evict ["POST pods/x/eviction?dryRun=All", *eviction]
  - &look !each [GET pods, GET poddisruptionbudgets]
  - &bind [POST pods/x/binding, {metadata: *x, target: {name: n1}}]
  - &policies !each [omit, Background, Foreground, Orphan]
  - &graces !each [omit, -1, 0, 1, 3600, 7200, 10800]
  - &owner [{apiVersion: v1, kind: Pod, name: p, uid: u}]
  - &metadata {metadata: !each [{labels: {a: b}}, {annotations: {a: b}}, {ownerReferences: *owner}, {finalizers: [e.com/g]}, {generation: 7}, {creationTimestamp: *then}, {uid: null}, {uid: other},
                                {deletionTimestamp: *then}, {deletionGracePeriodSeconds: 5}, {labels: {"?": b}}, {annotations: {"?": b}}, {namespace: other}]}
  - &ways !each ["/x?dryRun=All", "/x/status?dryRun=All"]
  - &version {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
  - &kind {group: NAMESPACE.e.com, scope: Namespaced, names: {plural: ships, kind: Ship}, versions: [*version]}
  - &defined {name: ships.NAMESPACE.e.com}
  - &ships /apis/NAMESPACE.e.com/v1/namespaces/NAMESPACE/ships
  - &ship {apiVersion: NAMESPACE.e.com/v1, kind: Ship, metadata: *x}

# -- creation
new-metadata:
  - ["POST configmaps?dryRun=All", {metadata: &new !each [omit, null, {generateName: a-}, {generateName: A_}, {name: x, generateName: a-}, {name: x, generateName: A_}, {generateName: a-, labels: {"?": a}}, {generateName: "<a*70>"},
      {name: x, generation: 5, uid: u, creationTimestamp: *then, deletionTimestamp: *then, deletionGracePeriodSeconds: 5}, {name: x, resourceVersion: !each ["0", "99999", new]}, {name: x, namespace: !each [NAMESPACE, other]}]}]
  - ["POST deployments?dryRun=All", {metadata: *new, spec: *workload, status: {replicas: 1}}]
  - ["POST nodes?dryRun=All", {metadata: *new}]
  - [POST configmaps, {metadata: {name: x, resourceVersion: !each ["99999", new, "99999"]}}]
name-is-taken:
  - [POST configmaps, {metadata: *held}]
  - &twice [!each [POST configmaps, "POST configmaps?dryRun=All"], {metadata: *x}]
  - DELETE configmaps/x
  - *twice
  - [["POST /api/v1/namespaces/", !each [none, default, kube-node-lease], "/configmaps?dryRun=All"], {metadata: *x}]
new-pods:
  - ["POST pods?dryRun=All", {metadata: *x, spec: {containers: *c, terminationGracePeriodSeconds: !each [-1, 0, 1], schedulingGates: !each [omit, [{name: g}]]}, status: {phase: Running}}]
  - ["POST jobs?dryRun=All", {metadata: *x, spec: {<<: *once, selector: !each [omit, {matchLabels: *web}]}}]
  - ["POST namespaces?dryRun=All", {metadata: *x, spec: {finalizers: !each [omit, [e.com/f], [kubernetes, e.com/f]]}}]
made-by-put:
  - MANAGED
  - [["PUT ", !each [leases, configmaps, limitranges, endpoints, roles], "/x?dryRun=All"], {metadata: {name: x, uid: !each [omit, u]}}]
  - [PUT /apis/coordination.k8s.io/v1/namespaces/none/leases/x, {metadata: *x}]
  - [PUT leases/x, {metadata: {name: x, resourceVersion: !each ["99999", omit, "99999", new]}}]
  - [EDIT leases/x, {spec: {holderIdentity: a}}]

# -- changes
of-pods: [*pod, [[PATCH pods, *ways], *metadata, *m]]
of-deployments: [*deployment, [[PATCH deployments, *ways], *metadata, *m]]
of-replica-sets: [[POST replicasets, {metadata: *x, spec: *workload}], [[PATCH replicasets, *ways], *metadata, *m]]
of-budgets: [[POST poddisruptionbudgets, {metadata: *x, spec: *guards}], [[PATCH poddisruptionbudgets, *ways], *metadata, *m]]
of-cron-jobs: [[POST cronjobs, {metadata: *x, spec: {schedule: "@daily", jobTemplate: {spec: *once}}}], [[PATCH cronjobs, *ways], *metadata, *m]]
of-slices: [[POST endpointslices, {metadata: *x, addressType: IPv4}], ["PATCH endpointslices/x?dryRun=All", !each [*metadata, {ports: [{port: 1}]}], *m]]
of-classes: [[POST priorityclasses, {metadata: *x, value: 1}], [PATCH priorityclasses/x, {description: d}, *m]]
of-maps: [[POST configmaps, {metadata: {name: x, generation: 3}}], ["PATCH configmaps/x?dryRun=All", !each [*metadata, {data: {a: b}}], *m], [DELETE configmaps/x, {propagationPolicy: Orphan}]]
of-all-kinds:  # how often each tells what is wrong with its metadata
  - [["POST ", !each [configmaps, secrets, serviceaccounts, endpoints, leases, limitranges, resourcequotas, nodes, roles, clusterroles, networkpolicies, validatingwebhookconfigurations, mutatingwebhookconfigurations]], {metadata: *x}]
  - [POST services, {metadata: *x, spec: {clusterIP: None}}]
  - [POST events, {metadata: *x, involvedObject: {namespace: NAMESPACE}}]
  - [["POST ", !each [daemonsets, statefulsets, deployments]], {metadata: *x, spec: *workload}]
  - [POST jobs, {metadata: *x, spec: *once}]
  - [POST replicationcontrollers, {metadata: *x, spec: {template: *template}}]
  - [POST controllerrevisions, {metadata: *x, data: {}}]
  - [POST priorityclasses, {metadata: *x, value: 1}]
  - [POST storageclasses, {metadata: *x, provisioner: e.com/p}]
  - [POST runtimeclasses, {metadata: *x, handler: h}]
  - [POST ingressclasses, {metadata: *x, spec: {controller: e.com/c}}]
  - [POST ingresses, {metadata: *x, spec: {defaultBackend: {service: {name: s, port: {number: 1}}}}}]
  - [POST rolebindings, {metadata: *x, roleRef: {kind: Role, name: r}}]
  - [POST clusterrolebindings, {metadata: *x, roleRef: {kind: ClusterRole, name: r}}]
  - [POST horizontalpodautoscalers, {metadata: *x, spec: {maxReplicas: 1, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: d}}}]
  - [POST persistentvolumeclaims, {metadata: *x, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
  - [POST persistentvolumes, {metadata: *x, spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /v}}}]
  - [["PATCH ", !each [configmaps, secrets, serviceaccounts, endpoints, leases, limitranges, resourcequotas, nodes, roles, clusterroles, networkpolicies, validatingwebhookconfigurations, mutatingwebhookconfigurations, services, events, daemonsets, statefulsets, deployments, jobs, replicationcontrollers, controllerrevisions, priorityclasses, storageclasses, runtimeclasses, ingressclasses, ingresses, rolebindings, clusterrolebindings, horizontalpodautoscalers, persistentvolumeclaims, persistentvolumes], /x], &spoiled {metadata: {labels: {"?": a}, deletionGracePeriodSeconds: 1, finalizers: [plain]}}, *m]
  - [["PATCH ", !each [resourcequotas, nodes, services, daemonsets, statefulsets, jobs, replicationcontrollers, ingresses, horizontalpodautoscalers, persistentvolumeclaims, persistentvolumes], /x/status], *spoiled, *m]
of-what-is-going:
  - [POST pods, {metadata: *held, spec: *on-node}]
  - DELETE pods/x
  - [[PATCH pods, *ways], {metadata: !each [{finalizers: [e.com/f, e.com/g]}, {finalizers: null}, {deletionTimestamp: !each [null, *then]}, {deletionGracePeriodSeconds: !each [null, 0]}]}, *m]
of-ships:
  - MANAGED
  - [POST customresourcedefinitions, {metadata: *defined, spec: {<<: *kind, versions: [{<<: *version, subresources: {status: {}}}, {<<: *version, name: v2, storage: false}]}}]
  - OTHERS
  - [["POST ", *ships], {<<: *ship, status: {a: 1}}]
  - [["PATCH ", *ships, *ways], *metadata, *m]
  - [["PATCH ", *ships, /x/status], {spec: {a: 1}, status: !each [{}, {a: 1}, {}, null]}, *m]
  - [["GET /apis/NAMESPACE.e.com/", !each [v1, v2, v3], /namespaces/NAMESPACE/ships, !each ["", /x/status, /x/scale, /x/other]]]
  - [PATCH /apis/NAMESPACE.e.com/v2/namespaces/NAMESPACE/ships/x, !each [{metadata: {labels: {a: b}}}, {status: {a: 2}}], *m]
  - [POST /apis/NAMESPACE.e.com/v2/namespaces/NAMESPACE/ships, {<<: *ship, apiVersion: NAMESPACE.e.com/v2, metadata: {name: z}, status: {a: 1}}]
  - [["PATCH ", *ships, /x], {}, strategic-merge-patch+json]
  - [["PUT ", *ships, /x], *ship]
  - [["DELETE ", *ships, !each [/x, ""]]]
pod-statuses:
  - *bound
  - ["PATCH pods/x/status?dryRun=All", {status: !each [{qosClass: null}, {qosClass: Guaranteed}, {podIP: 10.1.0.1}, {podIPs: [{ip: 10.1.0.2}]}, {podIP: x}, {}]}, *m]
  - ["PUT pods/x/status?dryRun=All", {metadata: *x, spec: {containers: [{name: c, image: i, resources: {limits: {cpu: "1"}}}]}, status: {phase: Running}}]
job-labels:
  - MANAGED
  - [POST jobs, {metadata: *x, spec: {template: {metadata: {labels: *web}, spec: {restartPolicy: Never, containers: *c}}}}]
  - [PATCH jobs/x, {metadata: {labels: null}}, *m]
  - [PATCH jobs/x/status, {status: {succeeded: !each [1, 0]}}, *m]
template-generations:
  - MANAGED
  - ["POST daemonsets?dryRun=All", {metadata: {name: x, annotations: {deprecated.daemonset.template.generation: !each ["0", "5", "<1*18>", "<1*19>"]}}, spec: *workload}]
  - [POST daemonsets, {metadata: *x, spec: *workload}]
  - ["PATCH daemonsets/x?fieldManager=b", !each [{spec: {minReadySeconds: 1}}, {spec: {template: {spec: {hostname: h}}}}, {metadata: {annotations: null}}], *m]
  - ["PUT daemonsets/x/status?fieldManager=c", {metadata: *x, spec: *workload, status: {numberReady: 1}}]
volume-phases:
  - [POST persistentvolumes, {metadata: *x, spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /v}}}]
  - [PATCH persistentvolumes/x/status, {status: {lastPhaseTransitionTime: *then}}, *m]
  - ["PATCH persistentvolumes/x/status?dryRun=All", {status: {phase: !each [omit, Bound], lastPhaseTransitionTime: !each [omit, null, "2019-02-02T00:00:00Z"]}}, *m]
told-in-warnings:
  - WARNINGS
  - [["POST configmaps?dryRun=All&fieldValidation=", &validations !each ["", Ignore, Warn, Strict]], {metadata: *x, more: 1}]
  - *map
  - [["PUT configmaps/x?fieldValidation=", *validations], {metadata: *x, more: 1}]
  - [["PATCH configmaps/x?fieldValidation=", *validations], {more: 1}, *m]

told-of-new-ones:
  - WARNINGS
  - [POST pods, {metadata: *x, spec: {containers: [{name: c, image: i, env: [{name: A}, {name: A}]}]}}]
  - GET pods/x
  - [POST serviceaccounts, {metadata: *x, secrets: [{name: s, uid: u}, {kind: Secret}]}]
  - [PATCH serviceaccounts/x, {secrets: [{name: t, uid: u}]}, *m]
unchanged:
  - [POST configmaps, {metadata: {name: x, annotations: {deprecated.daemonset.template.generation: "1"}}}]
  - [PATCH configmaps/x, !each [{}, {metadata: {labels: {a: null}}}, {metadata: {ownerReferences: [{apiVersion: a/b/c, kind: K, name: p, uid: u}]}}], strategic-merge-patch+json]
  - [PATCH configmaps/none, {}]
  - *pod
  - [PATCH pods/x/ephemeralcontainers, {spec: {ephemeralContainers: [{name: e, image: e}]}}, *m]
  - [DELETE pods/x, {orphanDependents: false}]
definitions:
  - ["POST customresourcedefinitions?dryRun=All", &definition {metadata: *defined, spec: {<<: *kind, versions: [{<<: *version, subresources: {status: {}}}]}}]
  - [POST customresourcedefinitions, *definition]
  - OTHERS
  - [POST customresourcedefinitions, *definition]
  - [["POST ", *ships], {<<: *ship, status: {a: 1}, secrets: [{uid: u}]}]
  - [PATCH customresourcedefinitions/ships.NAMESPACE.e.com, {metadata: {labels: {a: b}}}, *m]

# -- deletion
held-job:
  - [POST jobs, {metadata: *held, spec: *once}]
  - DELETE jobs/x
graces: [*bound, &try-graces [DELETE pods/x, {dryRun: [All], gracePeriodSeconds: *graces}], DELETE pods/x, *try-graces, [DELETE pods/x, {gracePeriodSeconds: !each [7200, 3600, 0, 0], propagationPolicy: Foreground}], *try-graces, [DELETE pods/x, {propagationPolicy: Background}], GET pods]
graces-unbound: [OPEN pods, *pod, *try-graces, DELETE pods/x, *bound, [PATCH pods/x/status, {status: {phase: Failed}}, *m], *try-graces, DELETE pods/x, GET pods]
graces-shortened: [OPEN pods, *bound, [["DELETE pods/x?gracePeriodSeconds=", !each [10800, 3600, 0, 0]]], [POST pods, {metadata: *x, spec: {<<: *on-node, terminationGracePeriodSeconds: 0}}], DELETE pods/x]
graces-held: [[POST pods, {metadata: *held, spec: *on-node}], "DELETE pods/x?gracePeriodSeconds=0", *try-graces, DELETE pods/x, [PATCH pods/x/status, {metadata: {finalizers: null}}, *m], GET pods]
dependents:
  - [POST configmaps, {metadata: !each [{name: a}, {name: b, finalizers: [orphan, e.com/f]}, {name: c, finalizers: [foregroundDeletion]}]}]
  - [POST jobs, {metadata: *x, spec: *once}]
  - [POST events, {metadata: *x, involvedObject: {namespace: NAMESPACE}}]
  - [["DELETE ", !each [configmaps/a, configmaps/c, jobs/x, events/x]], !each [{dryRun: [All], gracePeriodSeconds: 5, propagationPolicy: *policies}, {dryRun: [All], orphanDependents: !each [true, false]}]]
  - [DELETE configmaps/b, !each [{}, {propagationPolicy: Orphan}, {orphanDependents: false}, {propagationPolicy: Background}]]
preconditions:
  - TYPED
  - *map
  - AS a
  - [EDIT configmaps/x, {data: {k: b}}]
  - AS b
  - [DELETE configmaps/x, {preconditions: !each [{uid: other}, {uid: ""}, {resourceVersion: !each [<a.rv>, "", new]}, {uid: <a.uid>, resourceVersion: <b.rv>}, {uid: <a.uid>}]}]
last-finalizer:
  - [POST configmaps, {metadata: {name: x, finalizers: [orphan]}}]
  - [DELETE configmaps/x, {propagationPolicy: Background, preconditions: {resourceVersion: <last.rv>}}]
  - DELETE configmaps/x
  - [DELETE configmaps/x, {propagationPolicy: Background, preconditions: {resourceVersion: !each [<last.rv>, omit]}}]
  - *pod
  - [DELETE pods/x, {preconditions: {resourceVersion: <last.rv>}}]
  - GET pods
collections:
  - [POST pods, {metadata: {name: a}, spec: {containers: *c}}]
  - [POST pods, {metadata: {name: !each [b, c], labels: *web}, spec: *on-node}]
  - [["DELETE pods?", !each [dryRun=All, "labelSelector=?", "resourceVersion=99999&resourceVersionMatch=Exact", propagationPolicy=No]]]
  - [DELETE pods, {preconditions: {uid: other}}]
  - DELETE pods?limit=2
  - GET pods
  - ["DELETE pods?labelSelector=app", {gracePeriodSeconds: 3600}]
  - GET pods

# -- namespaces
namespace-ends:
  - TYPED
  - *pod
  - [DELETE namespaces/NAMESPACE, {preconditions: {uid: other}}]
  - [["DELETE namespaces/", !each [default, kube-system, kube-public, none, NAMESPACE, NAMESPACE]]]
  - WAIT
  - [POST configmaps, {metadata: !each [*x, {generateName: a-}]}]
  - [EDIT namespaces/NAMESPACE/finalize, {spec: {finalizers: !each [[e.com/f], [e.com/f], []]}}]
  - GET namespaces/NAMESPACE
namespace-refuses: [*pod, DELETE namespaces/NAMESPACE, WAIT, *bind, *evict, *touch, [PUT leases/x, {metadata: *x}], [PATCH namespaces/NAMESPACE, {metadata: {labels: {a: b}}, spec: {finalizers: null}}, *m], GET namespaces/NAMESPACE]
namespace-held:
  - [PATCH namespaces/NAMESPACE, {metadata: {finalizers: [orphan]}}, *m]
  - &try-policies [DELETE namespaces/NAMESPACE, {dryRun: [All], propagationPolicy: *policies}]
  - DELETE namespaces/NAMESPACE
  - *try-policies
  - &finalize [EDIT namespaces/NAMESPACE/finalize, {spec: {finalizers: []}}]
  - DELETE namespaces/NAMESPACE
  - [PATCH namespaces/NAMESPACE, {metadata: {finalizers: null}}, *m]
  - GET namespaces/NAMESPACE
namespace-free: [TYPED, *finalize, DELETE namespaces/NAMESPACE, DELETE namespaces/NAMESPACE, GET namespaces/NAMESPACE]
namespace-finalized:
  - MANAGED
  - ["EDIT namespaces/NAMESPACE/finalize?dryRun=All&fieldManager=b", !each [{metadata: !each [{labels: {a: b}}, {uid: other}, {name: other}, {resourceVersion: "99999"}]}, {spec: {finalizers: !each [[plain], [e.com/f], 1]}}, {status: {phase: Terminating}}]]
  - ["PUT namespaces/NAMESPACE?fieldManager=c", {metadata: {name: NAMESPACE, labels: {a: b}}, spec: {finalizers: !each [omit, [e.com/f]]}}]
  - ["POST namespaces?dryRun=All", {metadata: *x, spec: {finalizers: !each [omit, [e.com/f]]}}]
  - [PUT namespaces/none/finalize, {metadata: {name: none}}]

# -- bindings
bindings:
  - TYPED
  - *bind
  - *pod
  - AS a
  - [PATCH pods/x/status, {status: {conditions: [{type: PodScheduled, status: "False", reason: Unschedulable, lastTransitionTime: *then}, {type: Other, status: "False"}]}}, *m]
  - [POST pods/x/binding, {metadata: {name: x, uid: !each [other, <a.uid>, omit]}, target: {name: n1}}]
  - GET pods/x
bindings-made:
  - *pod
  - ["POST bindings?dryRun=All", {metadata: {name: x, uid: other}, target: {name: n1}}]
  - [PATCH pods/x/status, {status: {conditions: [{type: PodScheduled, status: "False"}, {type: Other, status: "False"}]}}, *m]
  - TYPED
  - *bind
  - GET pods/x
bindings-odd:
  - *pod
  - [!each ["POST pods/x/binding?dryRun=All", "POST bindings?dryRun=All"], !each [[], {}, {metadata: 1}, {kind: Pod, metadata: *x}, {metadata: *x, target: !each [omit, 1, {kind: !each [Node, Pod, ""], name: n1}]},
      {metadata: !each [{name: none}, {name: 1}, {name: a/b}, {name: ""}, {name: x, uid: ""}, {name: x, namespace: other}, {name: x, resourceVersion: "99999"}], target: {name: n1}}]]
  - [["POST ", !each [/apis/apps/v1/namespaces/NAMESPACE/bindings, pods/bindings, /api/bindings]], {metadata: *x, target: {name: n1}}]
  - [POST bindings, {metadata: {name: x, annotations: {a: b}, labels: {c: d}}, target: {name: n1}}]
  - GET pods/x
bindings-refused:
  - [POST pods, {metadata: *held, spec: {containers: *c, schedulingGates: [{name: g}]}}]
  - *bind
  - [PATCH pods/x, {spec: {schedulingGates: null}}, *m]
  - DELETE pods/x
  - *bind
bindings-nominated: [*pod, [PATCH pods/x/status, {status: {nominatedNodeName: n2, conditions: [{type: PodScheduled, status: "True", lastTransitionTime: *then}]}}, *m], *bind, GET pods/x]

# -- evictions
evict-unguarded: [TYPED, *evict, *bound, *ready, [POST poddisruptionbudgets, {metadata: {name: b}, spec: {selector: {matchLabels: {a: b}}}}], *try-evict, GET pods, *evict, *evict, *look]
evict-guarded: [TYPED, *bound, *ready, *budget, *evict, [*counted, {status: {observedGeneration: 1}}, *m], *evict, *one-left, *try-evict, *look, *evict, *evict, *look]
evict-one-of-two: [*bound, *ready, *budget, [*counted, {status: {observedGeneration: 2, disruptionsAllowed: 2, disruptedPods: {z: *then}}}, *m], *evict, *look]
evict-conditions:
  - *bound
  - [PATCH pods/x/status, {status: {phase: Running, conditions: [{type: DisruptionTarget, status: "True", reason: Other, lastTransitionTime: *then}, {type: Ready, status: "True"}]}}, *m]
  - *budget
  - *one-left
  - [*counted, {status: {conditions: [{type: DisruptionAllowed, status: "True", reason: R, message: "", lastTransitionTime: *then}, {type: Other, status: "True", reason: R, message: "", lastTransitionTime: *then}]}}, *m]
  - *evict
  - *look
evict-twice-guarded: [TYPED, *bound, *budget, [POST poddisruptionbudgets, {metadata: {name: c}, spec: {selector: {}}}], *try-evict, *ready, *evict, [PATCH pods/x/status, {status: {phase: Succeeded}}, *m], *evict, *look]
evict-unready:
  - *bound
  - *unready
  - *budget
  - [*counted, {status: {observedGeneration: 1}}, *m]
  - *try-evict
  - [*counted, {status: {desiredHealthy: 1}}, *m]
  - *try-evict
  - [*counted, {status: {currentHealthy: 1}}, *m]
  - *try-evict
  - [*counted, {status: {currentHealthy: 0}}, *m]
  - [PATCH poddisruptionbudgets/b, {spec: {unhealthyPodEvictionPolicy: AlwaysAllow}}, *m]
  - [POST pods/x/eviction, {<<: *eviction, deleteOptions: {preconditions: !each [{uid: other}, {resourceVersion: "99999"}, omit]}}]
  - *look
evict-crowded:
  - *bound
  - *ready
  - *budget
  - [*counted, {status: {observedGeneration: 1, disruptedPods: !numbered [2000, *then]}}, *m]
  - *evict
  - [*counted, {status: {disruptedPods: {z: *then}}}, *m]
  - *evict
evict-options:
  - *bound
  - [POST pods/x/eviction, {<<: *eviction, deleteOptions: !each [1, {dryRun: [All]}, {preconditions: !each [{uid: other}, {resourceVersion: "99999"}]}]}]
  - GET pods/x
  - [POST pods/x/eviction, {<<: *eviction, deleteOptions: {gracePeriodSeconds: 3600, propagationPolicy: Orphan, preconditions: {resourceVersion: <last.rv>}}}]
  - GET pods/x

# -- scales
scales:
  - MANAGED
  - GET deployments/x/scale
  - [PUT deployments/x/scale, {metadata: *x}]
  - [POST deployments, {metadata: *x, spec: {template: *template, selector: {matchLabels: *web, matchExpressions: [{key: z, operator: DoesNotExist}, {key: b, operator: NotIn, values: [d, c]}]}}}]
  - ["PUT deployments/x/scale?dryRun=All", !each [{metadata: *x, spec: !each [omit, 1, {replicas: !each [-1, 0, 1, a, null]}]}, {metadata: !each [{}, {name: z}, {name: x, uid: other}, {name: x, namespace: other}, {name: x, resourceVersion: !each ["99999", new]}]}]]
  - ["PATCH deployments/x/scale?fieldManager=b", {spec: {replicas: !each [a, -1, 2]}}, "merge-patch+json; charset=utf-8"]
  - GET deployments/x
  - [["PATCH deployments/x/scale?fieldManager=c", !each ["", "&force=true"]], &scale {apiVersion: autoscaling/v1, kind: Scale, metadata: *x, spec: {replicas: 3}}, apply-patch+yaml]
  - GET deployments/x
  - ["PUT deployments/x/scale?fieldManager=d", {metadata: *x}]
  - GET deployments/x
scales-of-others:
  - [POST replicationcontrollers, {metadata: *x, spec: {template: *template}}]
  - [!each [POST replicasets, POST statefulsets], {metadata: *x, spec: {template: *template, selector: {matchExpressions: [{key: app, operator: Exists}]}}}]
  - [["GET ", &scaled !each [replicationcontrollers, replicasets, statefulsets], /x/scale]]
  - [["PATCH ", *scaled, /x/status], {status: {replicas: 2}}, *m]
  - [["PUT ", *scaled, /x/scale], *scale]
scales-owned:
  - MANAGED
  - [POST customresourcedefinitions, {metadata: *defined, spec: {<<: *kind, versions: [{<<: *version, subresources: {scale: {specReplicasPath: .spec.size, statusReplicasPath: .status.size}}}]}}]
  - OTHERS
  - [["POST ", *ships], {<<: *ship, spec: {size: 1}}]
  - [["PUT ", *ships, "/x/scale?fieldManager=b"], !each [{<<: *scale, metadata: {name: z}}, *scale]]
  - [["GET ", *ships, /x]]
scales-of-ships:
  - MANAGED
  - [POST customresourcedefinitions, {metadata: *defined, spec: {<<: *kind, versions: [{<<: *version, subresources: {scale: {specReplicasPath: .spec.crew.size, statusReplicasPath: .status.size, labelSelectorPath: .status.by}}}]}}]
  - OTHERS
  - [["POST ", *ships], *ship]
  - [["GET ", *ships, /x/scale]]
  - [["PUT ", *ships, "/x/scale?fieldManager=b"], *scale]
  - [["PATCH ", *ships, /x], {spec: {a: 1, crew: {b: 2}}, status: {size: 2, by: a=b}}, *m]
  - [["PATCH ", *ships, "/x/scale?fieldManager=c"], {spec: {replicas: !each [-1, 0, 4]}}, *m]
  - [["GET ", *ships, /x]]

# -- races, and caches that lag
raced-changes:
  - &hold HOLD NAMESPACE/x
  - *map
  - *map
  - RELEASE
  - *hold
  - &change [PATCH configmaps/x, {data: {l: b}}, *m]
  - &back [PUT configmaps/x, {metadata: *x, data: {k: b}}]
  - RELEASE
  - *hold
  - [EDIT configmaps/x, {data: {k: c}}]
  - *back
  - RELEASE
  - *hold
  - *change
  - *change
  - RELEASE
  - *hold
  - *back
  - DELETE configmaps/x
  - RELEASE
raced-deletions: [*map, *hold, DELETE configmaps/x, *change, RELEASE, *map, *hold, DELETE configmaps/x, DELETE configmaps/x, RELEASE, *map, *hold, DELETE configmaps, DELETE configmaps/x, RELEASE]
raced-namesake: [*map, *hold, [DELETE configmaps/x, {preconditions: {uid: <last.uid>}}], DELETE configmaps/x, *map, RELEASE]
raced-finalizer: [*map, *hold, DELETE configmaps/x, [PATCH configmaps/x, {metadata: *held}, *m], RELEASE, GET configmaps]
raced-bindings: [*pod, *hold, *bind, [POST pods/x/binding, {metadata: *x, target: {name: n2}}], RELEASE, *hold, DELETE pods/x, *touch, RELEASE]
raced-scale: [*deployment, *hold, [PUT deployments/x/scale, *scale], [PATCH deployments/x, {spec: {paused: true}}, *m], RELEASE, GET deployments/x]
raced-budget: [*bound, *ready, *budget, *one-left, HOLD NAMESPACE/b, *evict, [*counted, {status: {disruptionsAllowed: 0}}, *m], RELEASE, *one-left, HOLD NAMESPACE/b, *evict, [*counted, {status: {disruptionsAllowed: 3}}, *m], RELEASE, *look]
raced-pending: [*bound, *budget, *hold, *evict, *ready, RELEASE, *look]
raced-still-pending: [*bound, *budget, *hold, *evict, *touch, RELEASE, *look]
raced-unready: [*bound, *unready, *budget, *one-left, *hold, *evict, *ready, RELEASE, *look]
raced-ready: [*bound, *ready, *budget, *one-left, *hold, *evict, *touch, RELEASE, *look]
raced-going: [*bound, DELETE pods/x, *hold, *evict, *touch, RELEASE, *look]
raced-gone: [*bound, *ready, *hold, *evict, "DELETE pods/x?gracePeriodSeconds=0", RELEASE, *look]
lagging:
  - *map
  - AS a
  - LAG
  - *change
  - [["GET configmaps/x?resourceVersion=", !each ["", "0", <a.rv>]]]
  - GET configmaps?resourceVersion=0
  - ["PATCH configmaps/x?dryRun=All", {data: {m: c}}, *m]
  - [EDIT configmaps/x, {data: {k: c}}]
  - [PUT configmaps/x, {metadata: {name: x, resourceVersion: !each [<a.rv>, omit]}, data: {k: a}}]
  - DELETE configmaps/x
  - *change
  - [PATCH configmaps/x, {}, *m]
  - [POST namespaces, {metadata: {name: NAMESPACE-2}}]
  - [POST /api/v1/namespaces/NAMESPACE-2/configmaps, {metadata: *x}]
  - FOLLOW

# -- as controllers ask
typed-workloads:
  - TYPED
  - GET deployments/x
  - [POST deployments, {metadata: !each [{}, {name: X_}, {generateName: X_}, {<<: *held, generation: 4}, *x], spec: *workload, status: {replicas: 1}}]
  - AS a
  - &edits [!each [EDIT deployments/x, EDIT deployments/x/status], !each [{}, {spec: {replicas: !each [2, -1]}}, {status: {replicas: !each [1, -1]}}, {metadata: !each [{uid: other}, {resourceVersion: "99999"}, {uid: null, resourceVersion: null}, {labels: {a: b}}]}]]
  - DELETE deployments/x
  - [EDIT deployments/x, {metadata: {finalizers: !each [[e.com/g], null]}}]
  - GET deployments
raced-twice:  # the cache is old, and then the race is lost
  - *map
  - LAG
  - *change
  - *hold
  - [PATCH configmaps/x, {data: {l: null}}, *m]
  - *back
  - RELEASE
  - FOLLOW
typed-pods:
  - TYPED
  - [POST configmaps, {metadata: {generateName: a-}}]
  - *bound
  - DELETE pods/x
  - GET pods/x
  - [DELETE pods/x, {gracePeriodSeconds: 0}]
  - GET pods/x
  - *bound
  - *evict
  - GET pods/x
typed-elsewhere:
  - [POST limitranges, {metadata: *x, spec: {limits: [{type: Container, max: {cpu: "1"}}]}}]
  - [POST namespaces, {metadata: {name: NAMESPACE-2}}]
  - WAIT
  - TYPED
  - [POST /api/v1/namespaces/NAMESPACE-2/pods, {metadata: *x, spec: {containers: *c}}]
typed-accounts:
  - PLUGINS +ServiceAccount
  - [POST serviceaccounts, {metadata: {name: default}, automountServiceAccountToken: false}]
  - [POST customresourcedefinitions, {metadata: *defined, spec: {<<: *kind, versions: [{<<: *version, schema: {openAPIV3Schema: {type: object, required: [spec], properties: {spec: {type: object}}}}}]}}]
  - OTHERS
  - TYPED
  - [POST pods, {metadata: *x, spec: {containers: *c, serviceAccountName: !each [none, omit]}}]
  - GET pods/x
  - [["POST ", *ships], *ship]
typed-governed:
  - [POST limitranges, {metadata: *x, spec: {limits: [{type: Container, max: {cpu: "1"}}]}}]
  - WAIT
  - TYPED
  - [POST pods, {metadata: *x, spec: {containers: [{name: c, image: i, resources: !each [{limits: {cpu: "2"}}, omit]}]}}]
  - *deployment
  - *edits
  - GET deployments/x
typed-ships:
  - [POST customresourcedefinitions, {metadata: *defined, spec: {<<: *kind, versions: [{<<: *version, subresources: {status: {}}, schema: {openAPIV3Schema: {type: object, properties: {
      spec: &sized {type: object, properties: {size: {type: integer, maximum: 3}, flag: {type: string, default: nl}}}, status: *sized}}}}]}}]
  - OTHERS
  - TYPED
  - [["POST ", *ships], {<<: *ship, spec: {size: !each [4, 1], more: 1}}]
  - [["EDIT ", *ships, /x], {spec: {size: !each [4, 2], flag: null}}]
  - [["EDIT ", *ships, /x/status], {status: {size: !each [4, 2]}}]
  - *map
  - [[!each ["GET ", "DELETE "], *ships, /x]]
