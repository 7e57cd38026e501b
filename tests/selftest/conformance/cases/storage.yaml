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
  - &map [create configmaps, {metadata: *x, data: {k: a}}]
  - &pod [create pods, {metadata: {name: x, labels: *web}, spec: {containers: *c}}]
  - &bound [create pods, {metadata: {name: x, labels: *web}, spec: &on-node {containers: *c, nodeName: n1, terminationGracePeriodSeconds: 7200}}]
  - &ready [patch pods/x/status, {status: {phase: Running, conditions: [{type: Ready, status: "True"}]}}, *m]
  - &unready [patch pods/x/status, {status: {phase: Running}}, *m]
  - &touch [patch pods/x, {metadata: {labels: {a: b}}}, *m]
  - &deployment [create deployments, {metadata: *x, spec: *workload}]
  - &budget [create poddisruptionbudgets, {metadata: {name: b}, spec: &guards {minAvailable: 1, selector: {matchLabels: *web}}}]
  - &counted patch poddisruptionbudgets/b/status
  - &one-left [*counted, {status: {observedGeneration: 1, disruptionsAllowed: 1, currentHealthy: 2, desiredHealthy: 1}}, *m]
  - &eviction {apiVersion: policy/v1, kind: Eviction, metadata: *x}
  - &evict [create pods/x/eviction, *eviction]
  - &try-evict ["create pods/x/eviction?dryRun=All", *eviction]
  - &look !each [get pods, get poddisruptionbudgets]
  - &bind [create pods/x/binding, {metadata: *x, target: {name: n1}}]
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
  - ["create configmaps?dryRun=All", {metadata: &new !each [omit, null, {generateName: a-}, {generateName: A_}, {name: x, generateName: a-}, {name: x, generateName: A_}, {generateName: a-, labels: {"?": a}}, {generateName: "<a*70>"},
      {name: x, generation: 5, uid: u, creationTimestamp: *then, deletionTimestamp: *then, deletionGracePeriodSeconds: 5}, {name: x, resourceVersion: !each ["0", "99999", new]}, {name: x, namespace: !each [NAMESPACE, other]}]}]
  - ["create deployments?dryRun=All", {metadata: *new, spec: *workload, status: {replicas: 1}}]
  - ["create nodes?dryRun=All", {metadata: *new}]
  - [create configmaps, {metadata: {name: x, resourceVersion: !each ["99999", new, "99999"]}}]
name-is-taken:
  - [create configmaps, {metadata: *held}]
  - &twice [!each [create configmaps, "create configmaps?dryRun=All"], {metadata: *x}]
  - delete configmaps/x
  - *twice
  - [["create /api/v1/namespaces/", !each [none, default, kube-node-lease], "/configmaps?dryRun=All"], {metadata: *x}]
new-pods:
  - ["create pods?dryRun=All", {metadata: *x, spec: {containers: *c, terminationGracePeriodSeconds: !each [-1, 0, 1], schedulingGates: !each [omit, [{name: g}]]}, status: {phase: Running}}]
  - ["create jobs?dryRun=All", {metadata: *x, spec: {<<: *once, selector: !each [omit, {matchLabels: *web}]}}]
  - ["create namespaces?dryRun=All", {metadata: *x, spec: {finalizers: !each [omit, [e.com/f], [kubernetes, e.com/f]]}}]
made-by-put:
  - MANAGED
  - [["update ", !each [leases, configmaps, limitranges, endpoints, roles], "/x?dryRun=All"], {metadata: {name: x, uid: !each [omit, u]}}]
  - [update /apis/coordination.k8s.io/v1/namespaces/none/leases/x, {metadata: *x}]
  - [update leases/x, {metadata: {name: x, resourceVersion: !each ["99999", omit, "99999", new]}}]
  - [edit leases/x, {spec: {holderIdentity: a}}]

# -- changes
of-pods: [*pod, [[patch pods, *ways], *metadata, *m]]
of-deployments: [*deployment, [[patch deployments, *ways], *metadata, *m]]
of-replica-sets: [[create replicasets, {metadata: *x, spec: *workload}], [[patch replicasets, *ways], *metadata, *m]]
of-budgets: [[create poddisruptionbudgets, {metadata: *x, spec: *guards}], [[patch poddisruptionbudgets, *ways], *metadata, *m]]
of-cron-jobs: [[create cronjobs, {metadata: *x, spec: {schedule: "@daily", jobTemplate: {spec: *once}}}], [[patch cronjobs, *ways], *metadata, *m]]
of-slices: [[create endpointslices, {metadata: *x, addressType: IPv4}], ["patch endpointslices/x?dryRun=All", !each [*metadata, {ports: [{port: 1}]}], *m]]
of-classes: [[create priorityclasses, {metadata: *x, value: 1}], [patch priorityclasses/x, {description: d}, *m]]
of-maps: [[create configmaps, {metadata: {name: x, generation: 3}}], ["patch configmaps/x?dryRun=All", !each [*metadata, {data: {a: b}}], *m], [delete configmaps/x, {propagationPolicy: Orphan}]]
of-all-kinds:  # how often each tells what is wrong with its metadata
  - [["create ", !each [configmaps, secrets, serviceaccounts, endpoints, leases, limitranges, resourcequotas, nodes, roles, clusterroles, networkpolicies, validatingwebhookconfigurations, mutatingwebhookconfigurations]], {metadata: *x}]
  - [create services, {metadata: *x, spec: {clusterIP: None}}]
  - [create events, {metadata: *x, involvedObject: {namespace: NAMESPACE}}]
  - [["create ", !each [daemonsets, statefulsets, deployments]], {metadata: *x, spec: *workload}]
  - [create jobs, {metadata: *x, spec: *once}]
  - [create replicationcontrollers, {metadata: *x, spec: {template: *template}}]
  - [create controllerrevisions, {metadata: *x, data: {}}]
  - [create priorityclasses, {metadata: *x, value: 1}]
  - [create storageclasses, {metadata: *x, provisioner: e.com/p}]
  - [create runtimeclasses, {metadata: *x, handler: h}]
  - [create ingressclasses, {metadata: *x, spec: {controller: e.com/c}}]
  - [create ingresses, {metadata: *x, spec: {defaultBackend: {service: {name: s, port: {number: 1}}}}}]
  - [create rolebindings, {metadata: *x, roleRef: {kind: Role, name: r}}]
  - [create clusterrolebindings, {metadata: *x, roleRef: {kind: ClusterRole, name: r}}]
  - [create horizontalpodautoscalers, {metadata: *x, spec: {maxReplicas: 1, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: d}}}]
  - [create persistentvolumeclaims, {metadata: *x, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
  - [create persistentvolumes, {metadata: *x, spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /v}}}]
  - [["patch ", !each [configmaps, secrets, serviceaccounts, endpoints, leases, limitranges, resourcequotas, nodes, roles, clusterroles, networkpolicies, validatingwebhookconfigurations, mutatingwebhookconfigurations, services, events, daemonsets, statefulsets, deployments, jobs, replicationcontrollers, controllerrevisions, priorityclasses, storageclasses, runtimeclasses, ingressclasses, ingresses, rolebindings, clusterrolebindings, horizontalpodautoscalers, persistentvolumeclaims, persistentvolumes], /x], &spoiled {metadata: {labels: {"?": a}, deletionGracePeriodSeconds: 1, finalizers: [plain]}}, *m]
  - [["patch ", !each [resourcequotas, nodes, services, daemonsets, statefulsets, jobs, replicationcontrollers, ingresses, horizontalpodautoscalers, persistentvolumeclaims, persistentvolumes], /x/status], *spoiled, *m]
of-what-is-going:
  - [create pods, {metadata: *held, spec: *on-node}]
  - delete pods/x
  - [[patch pods, *ways], {metadata: !each [{finalizers: [e.com/f, e.com/g]}, {finalizers: null}, {deletionTimestamp: !each [null, *then]}, {deletionGracePeriodSeconds: !each [null, 0]}]}, *m]
of-ships:
  - MANAGED
  - [create customresourcedefinitions, {metadata: *defined, spec: {<<: *kind, versions: [{<<: *version, subresources: {status: {}}}, {<<: *version, name: v2, storage: false}]}}]
  - OTHERS
  - [["create ", *ships], {<<: *ship, status: {a: 1}}]
  - [["patch ", *ships, *ways], *metadata, *m]
  - [["patch ", *ships, /x/status], {spec: {a: 1}, status: !each [{}, {a: 1}, {}, null]}, *m]
  - [["get /apis/NAMESPACE.e.com/", !each [v1, v2, v3], /namespaces/NAMESPACE/ships, !each ["", /x/status, /x/scale, /x/other]]]
  - [patch /apis/NAMESPACE.e.com/v2/namespaces/NAMESPACE/ships/x, !each [{metadata: {labels: {a: b}}}, {status: {a: 2}}], *m]
  - [create /apis/NAMESPACE.e.com/v2/namespaces/NAMESPACE/ships, {<<: *ship, apiVersion: NAMESPACE.e.com/v2, metadata: {name: z}, status: {a: 1}}]
  - [["patch ", *ships, /x], {}, strategic-merge-patch+json]
  - [["update ", *ships, /x], *ship]
  - [["delete ", *ships, !each [/x, ""]]]
pod-statuses:
  - *bound
  - ["patch pods/x/status?dryRun=All", {status: !each [{qosClass: null}, {qosClass: Guaranteed}, {podIP: 10.1.0.1}, {podIPs: [{ip: 10.1.0.2}]}, {podIP: x}, {}]}, *m]
  - ["update pods/x/status?dryRun=All", {metadata: *x, spec: {containers: [{name: c, image: i, resources: {limits: {cpu: "1"}}}]}, status: {phase: Running}}]
job-labels:
  - MANAGED
  - [create jobs, {metadata: *x, spec: {template: {metadata: {labels: *web}, spec: {restartPolicy: Never, containers: *c}}}}]
  - [patch jobs/x, {metadata: {labels: null}}, *m]
  - [patch jobs/x/status, {status: {succeeded: !each [1, 0]}}, *m]
template-generations:
  - MANAGED
  - ["create daemonsets?dryRun=All", {metadata: {name: x, annotations: {deprecated.daemonset.template.generation: !each ["0", "5", "<1*18>", "<1*19>"]}}, spec: *workload}]
  - [create daemonsets, {metadata: *x, spec: *workload}]
  - ["patch daemonsets/x?fieldManager=b", !each [{spec: {minReadySeconds: 1}}, {spec: {template: {spec: {hostname: h}}}}, {metadata: {annotations: null}}], *m]
  - ["update daemonsets/x/status?fieldManager=c", {metadata: *x, spec: *workload, status: {numberReady: 1}}]
volume-phases:
  - [create persistentvolumes, {metadata: *x, spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /v}}}]
  - [patch persistentvolumes/x/status, {status: {lastPhaseTransitionTime: *then}}, *m]
  - ["patch persistentvolumes/x/status?dryRun=All", {status: {phase: !each [omit, Bound], lastPhaseTransitionTime: !each [omit, null, "2019-02-02T00:00:00Z"]}}, *m]
told-in-warnings:
  - WARNINGS
  - [["create configmaps?dryRun=All&fieldValidation=", &validations !each ["", Ignore, Warn, Strict]], {metadata: *x, more: 1}]
  - *map
  - [["update configmaps/x?fieldValidation=", *validations], {metadata: *x, more: 1}]
  - [["patch configmaps/x?fieldValidation=", *validations], {more: 1}, *m]

told-of-new-ones:
  - WARNINGS
  - [create pods, {metadata: *x, spec: {containers: [{name: c, image: i, env: [{name: A}, {name: A}]}]}}]
  - get pods/x
  - [create serviceaccounts, {metadata: *x, secrets: [{name: s, uid: u}, {kind: Secret}]}]
  - [patch serviceaccounts/x, {secrets: [{name: t, uid: u}]}, *m]
unchanged:
  - [create configmaps, {metadata: {name: x, annotations: {deprecated.daemonset.template.generation: "1"}}}]
  - [patch configmaps/x, !each [{}, {metadata: {labels: {a: null}}}, {metadata: {ownerReferences: [{apiVersion: a/b/c, kind: K, name: p, uid: u}]}}], strategic-merge-patch+json]
  - [patch configmaps/none, {}]
  - *pod
  - [patch pods/x/ephemeralcontainers, {spec: {ephemeralContainers: [{name: e, image: e}]}}, *m]
  - [delete pods/x, {orphanDependents: false}]
definitions:
  - ["create customresourcedefinitions?dryRun=All", &definition {metadata: *defined, spec: {<<: *kind, versions: [{<<: *version, subresources: {status: {}}}]}}]
  - [create customresourcedefinitions, *definition]
  - OTHERS
  - [create customresourcedefinitions, *definition]
  - [["create ", *ships], {<<: *ship, status: {a: 1}, secrets: [{uid: u}]}]
  - [patch customresourcedefinitions/ships.NAMESPACE.e.com, {metadata: {labels: {a: b}}}, *m]

# -- deletion
held-job:
  - [create jobs, {metadata: *held, spec: *once}]
  - delete jobs/x
graces: [*bound, &try-graces [delete pods/x, {dryRun: [All], gracePeriodSeconds: *graces}], delete pods/x, *try-graces, [delete pods/x, {gracePeriodSeconds: !each [7200, 3600, 0, 0], propagationPolicy: Foreground}], *try-graces, [delete pods/x, {propagationPolicy: Background}], get pods]
graces-unbound: [OPEN pods, *pod, *try-graces, delete pods/x, *bound, [patch pods/x/status, {status: {phase: Failed}}, *m], *try-graces, delete pods/x, get pods]
graces-shortened: [OPEN pods, *bound, [["delete pods/x?gracePeriodSeconds=", !each [10800, 3600, 0, 0]]], [create pods, {metadata: *x, spec: {<<: *on-node, terminationGracePeriodSeconds: 0}}], delete pods/x]
graces-held: [[create pods, {metadata: *held, spec: *on-node}], "delete pods/x?gracePeriodSeconds=0", *try-graces, delete pods/x, [patch pods/x/status, {metadata: {finalizers: null}}, *m], get pods]
dependents:
  - [create configmaps, {metadata: !each [{name: a}, {name: b, finalizers: [orphan, e.com/f]}, {name: c, finalizers: [foregroundDeletion]}]}]
  - [create jobs, {metadata: *x, spec: *once}]
  - [create events, {metadata: *x, involvedObject: {namespace: NAMESPACE}}]
  - [["delete ", !each [configmaps/a, configmaps/c, jobs/x, events/x]], !each [{dryRun: [All], gracePeriodSeconds: 5, propagationPolicy: *policies}, {dryRun: [All], orphanDependents: !each [true, false]}]]
  - [delete configmaps/b, !each [{}, {propagationPolicy: Orphan}, {orphanDependents: false}, {propagationPolicy: Background}]]
preconditions:
  - TYPED
  - *map
  - AS a
  - [edit configmaps/x, {data: {k: b}}]
  - AS b
  - [delete configmaps/x, {preconditions: !each [{uid: other}, {uid: ""}, {resourceVersion: !each [<a.rv>, "", new]}, {uid: <a.uid>, resourceVersion: <b.rv>}, {uid: <a.uid>}]}]
last-finalizer:
  - [create configmaps, {metadata: {name: x, finalizers: [orphan]}}]
  - [delete configmaps/x, {propagationPolicy: Background, preconditions: {resourceVersion: <last.rv>}}]
  - delete configmaps/x
  - [delete configmaps/x, {propagationPolicy: Background, preconditions: {resourceVersion: !each [<last.rv>, omit]}}]
  - *pod
  - [delete pods/x, {preconditions: {resourceVersion: <last.rv>}}]
  - get pods
collections:
  - [create pods, {metadata: {name: a}, spec: {containers: *c}}]
  - [create pods, {metadata: {name: !each [b, c], labels: *web}, spec: *on-node}]
  - [["delete pods?", !each [dryRun=All, "labelSelector=?", "resourceVersion=99999&resourceVersionMatch=Exact", propagationPolicy=No]]]
  - [delete pods, {preconditions: {uid: other}}]
  - delete pods?limit=2
  - get pods
  - ["delete pods?labelSelector=app", {gracePeriodSeconds: 3600}]
  - get pods

# -- namespaces
namespace-ends:
  - TYPED
  - *pod
  - [delete namespaces/NAMESPACE, {preconditions: {uid: other}}]
  - [["delete namespaces/", !each [default, kube-system, kube-public, none, NAMESPACE, NAMESPACE]]]
  - settle
  - [create configmaps, {metadata: !each [*x, {generateName: a-}]}]
  - [edit namespaces/NAMESPACE/finalize, {spec: {finalizers: !each [[e.com/f], [e.com/f], []]}}]
  - get namespaces/NAMESPACE
namespace-refuses: [*pod, delete namespaces/NAMESPACE, settle, *bind, *evict, *touch, [update leases/x, {metadata: *x}], [patch namespaces/NAMESPACE, {metadata: {labels: {a: b}}, spec: {finalizers: null}}, *m], get namespaces/NAMESPACE]
namespace-held:
  - [patch namespaces/NAMESPACE, {metadata: {finalizers: [orphan]}}, *m]
  - &try-policies [delete namespaces/NAMESPACE, {dryRun: [All], propagationPolicy: *policies}]
  - delete namespaces/NAMESPACE
  - *try-policies
  - &finalize [edit namespaces/NAMESPACE/finalize, {spec: {finalizers: []}}]
  - delete namespaces/NAMESPACE
  - [patch namespaces/NAMESPACE, {metadata: {finalizers: null}}, *m]
  - get namespaces/NAMESPACE
namespace-free: [TYPED, *finalize, delete namespaces/NAMESPACE, delete namespaces/NAMESPACE, get namespaces/NAMESPACE]
namespace-finalized:
  - MANAGED
  - ["edit namespaces/NAMESPACE/finalize?dryRun=All&fieldManager=b", !each [{metadata: !each [{labels: {a: b}}, {uid: other}, {name: other}, {resourceVersion: "99999"}]}, {spec: {finalizers: !each [[plain], [e.com/f], 1]}}, {status: {phase: Terminating}}]]
  - ["update namespaces/NAMESPACE?fieldManager=c", {metadata: {name: NAMESPACE, labels: {a: b}}, spec: {finalizers: !each [omit, [e.com/f]]}}]
  - ["create namespaces?dryRun=All", {metadata: *x, spec: {finalizers: !each [omit, [e.com/f]]}}]
  - [update namespaces/none/finalize, {metadata: {name: none}}]

# -- bindings
bindings:
  - TYPED
  - *bind
  - *pod
  - AS a
  - [patch pods/x/status, {status: {conditions: [{type: PodScheduled, status: "False", reason: Unschedulable, lastTransitionTime: *then}, {type: Other, status: "False"}]}}, *m]
  - [create pods/x/binding, {metadata: {name: x, uid: !each [other, <a.uid>, omit]}, target: {name: n1}}]
  - get pods/x
bindings-made:
  - *pod
  - ["create bindings?dryRun=All", {metadata: {name: x, uid: other}, target: {name: n1}}]
  - [patch pods/x/status, {status: {conditions: [{type: PodScheduled, status: "False"}, {type: Other, status: "False"}]}}, *m]
  - TYPED
  - *bind
  - get pods/x
bindings-odd:
  - *pod
  - [!each ["create pods/x/binding?dryRun=All", "create bindings?dryRun=All"], !each [[], {}, {metadata: 1}, {kind: Pod, metadata: *x}, {metadata: *x, target: !each [omit, 1, {kind: !each [Node, Pod, ""], name: n1}]},
      {metadata: !each [{name: none}, {name: 1}, {name: a/b}, {name: ""}, {name: x, uid: ""}, {name: x, namespace: other}, {name: x, resourceVersion: "99999"}], target: {name: n1}}]]
  - [["create ", !each [/apis/apps/v1/namespaces/NAMESPACE/bindings, pods/bindings, /api/bindings]], {metadata: *x, target: {name: n1}}]
  - [create bindings, {metadata: {name: x, annotations: {a: b}, labels: {c: d}}, target: {name: n1}}]
  - get pods/x
bindings-refused:
  - [create pods, {metadata: *held, spec: {containers: *c, schedulingGates: [{name: g}]}}]
  - *bind
  - [patch pods/x, {spec: {schedulingGates: null}}, *m]
  - delete pods/x
  - *bind
bindings-nominated: [*pod, [patch pods/x/status, {status: {nominatedNodeName: n2, conditions: [{type: PodScheduled, status: "True", lastTransitionTime: *then}]}}, *m], *bind, get pods/x]

# -- evictions
evict-unguarded: [TYPED, *evict, *bound, *ready, [create poddisruptionbudgets, {metadata: {name: b}, spec: {selector: {matchLabels: {a: b}}}}], *try-evict, get pods, *evict, *evict, *look]
evict-guarded: [TYPED, *bound, *ready, *budget, *evict, [*counted, {status: {observedGeneration: 1}}, *m], *evict, *one-left, *try-evict, *look, *evict, *evict, *look]
evict-one-of-two: [*bound, *ready, *budget, [*counted, {status: {observedGeneration: 2, disruptionsAllowed: 2, disruptedPods: {z: *then}}}, *m], *evict, *look]
evict-conditions:
  - *bound
  - [patch pods/x/status, {status: {phase: Running, conditions: [{type: DisruptionTarget, status: "True", reason: Other, lastTransitionTime: *then}, {type: Ready, status: "True"}]}}, *m]
  - *budget
  - *one-left
  - [*counted, {status: {conditions: [{type: DisruptionAllowed, status: "True", reason: R, message: "", lastTransitionTime: *then}, {type: Other, status: "True", reason: R, message: "", lastTransitionTime: *then}]}}, *m]
  - *evict
  - *look
evict-twice-guarded: [TYPED, *bound, *budget, [create poddisruptionbudgets, {metadata: {name: c}, spec: {selector: {}}}], *try-evict, *ready, *evict, [patch pods/x/status, {status: {phase: Succeeded}}, *m], *evict, *look]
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
  - [patch poddisruptionbudgets/b, {spec: {unhealthyPodEvictionPolicy: AlwaysAllow}}, *m]
  - [create pods/x/eviction, {<<: *eviction, deleteOptions: {preconditions: !each [{uid: other}, {resourceVersion: "99999"}, omit]}}]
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
  - [create pods/x/eviction, {<<: *eviction, deleteOptions: !each [1, {dryRun: [All]}, {preconditions: !each [{uid: other}, {resourceVersion: "99999"}]}]}]
  - get pods/x
  - [create pods/x/eviction, {<<: *eviction, deleteOptions: {gracePeriodSeconds: 3600, propagationPolicy: Orphan, preconditions: {resourceVersion: <last.rv>}}}]
  - get pods/x

# -- scales
scales:
  - MANAGED
  - get deployments/x/scale
  - [update deployments/x/scale, {metadata: *x}]
  - [create deployments, {metadata: *x, spec: {template: *template, selector: {matchLabels: *web, matchExpressions: [{key: z, operator: DoesNotExist}, {key: b, operator: NotIn, values: [d, c]}]}}}]
  - ["update deployments/x/scale?dryRun=All", !each [{metadata: *x, spec: !each [omit, 1, {replicas: !each [-1, 0, 1, a, null]}]}, {metadata: !each [{}, {name: z}, {name: x, uid: other}, {name: x, namespace: other}, {name: x, resourceVersion: !each ["99999", new]}]}]]
  - ["patch deployments/x/scale?fieldManager=b", {spec: {replicas: !each [a, -1, 2]}}, "merge-patch+json; charset=utf-8"]
  - get deployments/x
  - [["patch deployments/x/scale?fieldManager=c", !each ["", "&force=true"]], &scale {apiVersion: autoscaling/v1, kind: Scale, metadata: *x, spec: {replicas: 3}}, apply-patch+yaml]
  - get deployments/x
  - ["update deployments/x/scale?fieldManager=d", {metadata: *x}]
  - get deployments/x
scales-of-others:
  - [create replicationcontrollers, {metadata: *x, spec: {template: *template}}]
  - [!each [create replicasets, create statefulsets], {metadata: *x, spec: {template: *template, selector: {matchExpressions: [{key: app, operator: Exists}]}}}]
  - [["get ", &scaled !each [replicationcontrollers, replicasets, statefulsets], /x/scale]]
  - [["patch ", *scaled, /x/status], {status: {replicas: 2}}, *m]
  - [["update ", *scaled, /x/scale], *scale]
scales-owned:
  - MANAGED
  - [create customresourcedefinitions, {metadata: *defined, spec: {<<: *kind, versions: [{<<: *version, subresources: {scale: {specReplicasPath: .spec.size, statusReplicasPath: .status.size}}}]}}]
  - OTHERS
  - [["create ", *ships], {<<: *ship, spec: {size: 1}}]
  - [["update ", *ships, "/x/scale?fieldManager=b"], !each [{<<: *scale, metadata: {name: z}}, *scale]]
  - [["get ", *ships, /x]]
scales-of-ships:
  - MANAGED
  - [create customresourcedefinitions, {metadata: *defined, spec: {<<: *kind, versions: [{<<: *version, subresources: {scale: {specReplicasPath: .spec.crew.size, statusReplicasPath: .status.size, labelSelectorPath: .status.by}}}]}}]
  - OTHERS
  - [["create ", *ships], *ship]
  - [["get ", *ships, /x/scale]]
  - [["update ", *ships, "/x/scale?fieldManager=b"], *scale]
  - [["patch ", *ships, /x], {spec: {a: 1, crew: {b: 2}}, status: {size: 2, by: a=b}}, *m]
  - [["patch ", *ships, "/x/scale?fieldManager=c"], {spec: {replicas: !each [-1, 0, 4]}}, *m]
  - [["get ", *ships, /x]]

# -- races, and caches that lag
raced-changes:
  - &hold suspend_handler NAMESPACE/x
  - *map
  - *map
  - release
  - *hold
  - &change [patch configmaps/x, {data: {l: b}}, *m]
  - &back [update configmaps/x, {metadata: *x, data: {k: b}}]
  - release
  - *hold
  - [edit configmaps/x, {data: {k: c}}]
  - *back
  - release
  - *hold
  - *change
  - *change
  - release
  - *hold
  - *back
  - delete configmaps/x
  - release
raced-deletions: [*map, *hold, delete configmaps/x, *change, release, *map, *hold, delete configmaps/x, delete configmaps/x, release, *map, *hold, delete configmaps, delete configmaps/x, release]
raced-namesake: [*map, *hold, [delete configmaps/x, {preconditions: {uid: <last.uid>}}], delete configmaps/x, *map, release]
raced-finalizer: [*map, *hold, delete configmaps/x, [patch configmaps/x, {metadata: *held}, *m], release, get configmaps]
raced-bindings: [*pod, *hold, *bind, [create pods/x/binding, {metadata: *x, target: {name: n2}}], release, *hold, delete pods/x, *touch, release]
raced-scale: [*deployment, *hold, [update deployments/x/scale, *scale], [patch deployments/x, {spec: {paused: true}}, *m], release, get deployments/x]
raced-budget: [*bound, *ready, *budget, *one-left, suspend_handler NAMESPACE/b, *evict, [*counted, {status: {disruptionsAllowed: 0}}, *m], release, *one-left, suspend_handler NAMESPACE/b, *evict, [*counted, {status: {disruptionsAllowed: 3}}, *m], release, *look]
raced-pending: [*bound, *budget, *hold, *evict, *ready, release, *look]
raced-still-pending: [*bound, *budget, *hold, *evict, *touch, release, *look]
raced-unready: [*bound, *unready, *budget, *one-left, *hold, *evict, *ready, release, *look]
raced-ready: [*bound, *ready, *budget, *one-left, *hold, *evict, *touch, release, *look]
raced-going: [*bound, delete pods/x, *hold, *evict, *touch, release, *look]
raced-gone: [*bound, *ready, *hold, *evict, "delete pods/x?gracePeriodSeconds=0", release, *look]
lagging:
  - *map
  - AS a
  - hold caches
  - *change
  - [["get configmaps/x?resourceVersion=", !each ["", "0", <a.rv>]]]
  - get configmaps?resourceVersion=0
  - ["patch configmaps/x?dryRun=All", {data: {m: c}}, *m]
  - [edit configmaps/x, {data: {k: c}}]
  - [update configmaps/x, {metadata: {name: x, resourceVersion: !each [<a.rv>, omit]}, data: {k: a}}]
  - delete configmaps/x
  - *change
  - [patch configmaps/x, {}, *m]
  - [create namespaces, {metadata: {name: NAMESPACE-2}}]
  - [create /api/v1/namespaces/NAMESPACE-2/configmaps, {metadata: *x}]
  - release caches

# -- as controllers ask
typed-workloads:
  - TYPED
  - get deployments/x
  - [create deployments, {metadata: !each [{}, {name: X_}, {generateName: X_}, {<<: *held, generation: 4}, *x], spec: *workload, status: {replicas: 1}}]
  - AS a
  - &edits [!each [edit deployments/x, edit deployments/x/status], !each [{}, {spec: {replicas: !each [2, -1]}}, {status: {replicas: !each [1, -1]}}, {metadata: !each [{uid: other}, {resourceVersion: "99999"}, {uid: null, resourceVersion: null}, {labels: {a: b}}]}]]
  - delete deployments/x
  - [edit deployments/x, {metadata: {finalizers: !each [[e.com/g], null]}}]
  - get deployments
raced-twice:  # the cache is old, and then the race is lost
  - *map
  - hold caches
  - *change
  - *hold
  - [patch configmaps/x, {data: {l: null}}, *m]
  - *back
  - release
  - release caches
typed-pods:
  - TYPED
  - [create configmaps, {metadata: {generateName: a-}}]
  - *bound
  - delete pods/x
  - get pods/x
  - [delete pods/x, {gracePeriodSeconds: 0}]
  - get pods/x
  - *bound
  - *evict
  - get pods/x
typed-elsewhere:
  - [create limitranges, {metadata: *x, spec: {limits: [{type: Container, max: {cpu: "1"}}]}}]
  - [create namespaces, {metadata: {name: NAMESPACE-2}}]
  - settle
  - TYPED
  - [create /api/v1/namespaces/NAMESPACE-2/pods, {metadata: *x, spec: {containers: *c}}]
typed-accounts:
  - PLUGINS +ServiceAccount
  - [create serviceaccounts, {metadata: {name: default}, automountServiceAccountToken: false}]
  - [create customresourcedefinitions, {metadata: *defined, spec: {<<: *kind, versions: [{<<: *version, schema: {openAPIV3Schema: {type: object, required: [spec], properties: {spec: {type: object}}}}}]}}]
  - OTHERS
  - TYPED
  - [create pods, {metadata: *x, spec: {containers: *c, serviceAccountName: !each [none, omit]}}]
  - get pods/x
  - [["create ", *ships], *ship]
typed-governed:
  - [create limitranges, {metadata: *x, spec: {limits: [{type: Container, max: {cpu: "1"}}]}}]
  - settle
  - TYPED
  - [create pods, {metadata: *x, spec: {containers: [{name: c, image: i, resources: !each [{limits: {cpu: "2"}}, omit]}]}}]
  - *deployment
  - *edits
  - get deployments/x
typed-ships:
  - [create customresourcedefinitions, {metadata: *defined, spec: {<<: *kind, versions: [{<<: *version, subresources: {status: {}}, schema: {openAPIV3Schema: {type: object, properties: {
      spec: &sized {type: object, properties: {size: {type: integer, maximum: 3}, flag: {type: string, default: nl}}}, status: *sized}}}}]}}]
  - OTHERS
  - TYPED
  - [["create ", *ships], {<<: *ship, spec: {size: !each [4, 1], more: 1}}]
  - [["edit ", *ships, /x], {spec: {size: !each [4, 2], flag: null}}]
  - [["edit ", *ships, /x/status], {status: {size: !each [4, 2]}}]
  - *map
  - [[!each ["get ", "delete "], *ships, /x]]
