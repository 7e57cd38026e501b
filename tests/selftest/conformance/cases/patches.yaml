# JSON patches, merge patches and strategic merge patches; how bodies are read and objects returned.

parts:
  - &ops json-patch+json
  - &merge merge-patch+json
  - &smp strategic-merge-patch+json
  - &x {name: x}
  - &a {name: a, image: a}
  - &b {name: b, image: b}
  - &c {name: c, image: c}
  - &d {name: d, image: d}
  - &map [create configmaps, {metadata: {name: x, labels: {a/b: c, d: e}, finalizers: [e.io/a, e.io/b, e.io/c]}, data: {k: v}}]
  - &try "patch configmaps/x?dryRun=All"
  - &ofweb {matchLabels: {app: web}}
  - &web {metadata: {labels: {app: web}}, spec: {containers: [*a]}}
  - &once {spec: {restartPolicy: Never, containers: [*a]}}
  - &three [create deployments, {metadata: *x, spec: {selector: *ofweb, template: {<<: *web, spec: {containers: [*a, {<<: *b, args: [one, two], env: [{name: A, value: a}]}, *c], volumes: [{name: v, emptyDir: {}}], tolerations: [{key: a}]}}}}]
  - &deploy "patch deployments/x?dryRun=All"
  - &account [create serviceaccounts, {metadata: *x, secrets: [{name: a}, {name: b, kind: B}, {name: c}], imagePullSecrets: [{name: a}, {name: b}]}]
  - &secrets "patch serviceaccounts/x?dryRun=All"
  - &any [create customresourcedefinitions, {metadata: {name: ships.NAMESPACE.io}, spec: {group: NAMESPACE.io, scope: Cluster, names: {plural: ships, kind: Ship}, versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}]
  - &ship [create /apis/NAMESPACE.io/v1/ships, {apiVersion: NAMESPACE.io/v1, kind: Ship, metadata: *x, l: [1, [2], {a: 3}], o: {"~": 1, "~1": 2, "": 3, z: null}, s: text}]
  - &sail "patch /apis/NAMESPACE.io/v1/ships/x?dryRun=All"
  - &pod [create pods, {metadata: *x, spec: {containers: [*a]}}]
  - &trypod "create pods?dryRun=All"

json-patch-indices:
  - *map
  - [*try, [{op: !each [add, remove, replace, test], value: e.io/c, path: !each [/metadata/finalizers/0, /metadata/finalizers/2, /metadata/finalizers/3, /metadata/finalizers/4, /metadata/finalizers/-, /metadata/finalizers/-1, /metadata/finalizers/-3, /metadata/finalizers/-4, /metadata/finalizers/-5, /metadata/finalizers/a, /metadata/finalizers/+01]}], *ops]
json-patch-fields:
  - *map
  - [*try, [{op: !each [add, remove, replace, test], value: !each [c, null, omit], path: !each [/metadata/labels/a~1b, /data/new, /data/k/deeper, /none/k]}], *ops]
json-patch-moves:
  - *map
  - [*try, [{op: !each [move, copy], from: !each [/data/k, /data/none, /metadata/finalizers/1, /metadata/finalizers/-1, /metadata/finalizers/7, "", omit], path: !each [/data/l, /metadata/finalizers/0, ""]}], *ops]
json-patch-nonsense:
  - *map
  - [*try, !each [{}, 1, text, [], [1], [[]], [null], [{}], [{op: 1}], [{op: [add]}], [{op: shuffle, path: /data}], [{op: add, path: !each [1, null, omit, data, data/data/l], value: a}]], *ops]
  - [*try, [{op: !each [add, replace, test, remove], path: "", value: !each [{apiVersion: v1, kind: ConfigMap, metadata: *x}, 1, []]}], *ops]
  - [*try, [{op: replace, path: !each [/kind, /apiVersion, /metadata/name, /metadata/namespace, /metadata, /data], value: other}], *ops]
json-patch-most-operations:
  - *map
  - [*try, !text '[<{},*9999>{}]', *ops]
  - [*try, !text '[<{},*10000>{}]', *ops]
  - [*try, !text 'null', !each [*ops, *merge, *smp]]
json-patch-most-copied:  # 3 MiB are 6 times 524,288 bytes
  - *map
  - - *try
    - [{op: add, path: /a, value: {k: [12, true, null, !each ["<a*524265>", "<a*524266>"]]}}, &copy {op: copy, from: /a, path: /b}, *copy, *copy, *copy, *copy, *copy, {op: remove, path: /b}]
    - *ops
patches-of-any-data:
  - *any
  - OTHERS
  - *ship
  - [*sail, [{op: !each [remove, replace], path: !each [/o/~0, /o/~01, /o/, /o/z, /l/1/0, /l/2/a, /l/-1/a, /l/0/0], value: [null]}], *ops]
  - [*sail, [{op: test, path: !each [/l/0, /l/1, /l/2], value: !each [1, 1.0, true, [2], {a: 3}]}], *ops]
  - [*sail, [{op: copy, from: /l, path: /m}, {op: add, path: /m/1/-, value: 5}, {op: add, path: /m/2/b, value: 5}], *ops]
  - [*sail, {l: &some !each [null, 1, [1, null, {a: null, b: [null]}], {a: null, b: {c: null}}]}, *merge]
  - [*sail, !each [{o: *some}, {s: *some}, {new: *some}], *merge]
  - [*sail, !each [[], 1, {}], !each [*merge, *smp, json, "merge-patch+json; charset=utf-8"]]
  - [*sail, !text '{"new":<[*98>1<]*98>}', *merge]
  - [*sail, !text '{"new":<[*99>1<]*99>}', *merge]
  - [*sail, !text '{"new":<[*10001>1<]*10001>}', *merge]

strategic-maps:
  - *map
  - [*try, {metadata: {labels: &directed {$patch: !each [omit, delete, replace, merge, 1], d: !each [null, f], g: h}}}, *smp]
  - [*try, {metadata: {annotations: *directed}}, *smp]
  - [*try, !each [[], 1, {}, {data: !each [null, [], text, {k: {}}, {k: {$patch: delete}}]}, {other: {a: b}}, {$patch: !each [delete, replace]}], *smp]
strategic-retained:
  - WARNINGS
  - *map
  - [*try, {metadata: {labels: {$retainKeys: !each [[], [d], [d, g], d, null], g: !each [omit, null, h]}}}, *smp]
  - [*try, {metadata: {$retainKeys: [name, finalizers], $setElementOrder/finalizers: !each [omit, [e.io/c, e.io/b]], $deleteFromPrimitiveList/finalizers: !each [omit, [e.io/a]]}}, *smp]
  - [*try, {metadata: {annotations: !each [{$retainKeys: [a], a: b}, {$setElementOrder/a: [], a: b}, {$deleteFromPrimitiveList/a: [], a: b}]}}, *smp]
strategic-values:
  - *map
  - [*try, {metadata: {finalizers: !each [[], [e.io/d], [e.io/c, e.io/a], [e.io/b, e.io/d], [e.io/d, e.io/c, e.io/d], [1], [[]], [null], [{}], text, {}]}}, *smp]
  - [*try, {metadata: {$deleteFromPrimitiveList/finalizers: !each [[], [e.io/b], [e.io/d, e.io/a], [1], [[]], text, null, {}]}}, *smp]
  - [*try, {metadata: !each [{$deleteFromPrimitiveList/ownerReferences: [a]}, {$deleteFromPrimitiveList/labels: [d]}, {$deleteFromPrimitiveList: [a]}, {$setElementOrder: [a]}]}, *smp]
strategic-order-of-values:
  - *map
  - [*try, {metadata: {$setElementOrder/finalizers: !each [[], [e.io/c, e.io/a], [e.io/b, e.io/d, e.io/a], text, null], finalizers: !each [omit, [], [e.io/d], [e.io/a, e.io/d], text, null]}}, *smp]
  - [*try, {metadata: !each [{$setElementOrder/labels: []}, {$setElementOrder/other: []}, {$setElementOrder/ownerReferences: [{uid: a}]}, {$setElementOrder/generateName: []}]}, *smp]
strategic-items:
  - WARNINGS
  - *account
  - [*secrets, {secrets: !each [[], [{name: d}], [{name: c}, {name: a}], [{name: b, kind: null}], [{name: d, kind: null}, {name: d, uid: u}], [{name: c}, {name: d}], [{kind: A}], [a], [{name: a}, a], [[]], [null]]}, *smp]
  - [*secrets, {secrets: [{name: !each [b, omit], $patch: !each [delete, replace, merge, other, null]}, {name: !each [b, d]}]}, *smp]
  - [*secrets, {imagePullSecrets: !each [[], [{name: c}], [{name: a, $patch: delete}], [null]]}, *smp]
strategic-order-of-items:
  - *account
  - [*secrets, {$setElementOrder/secrets: !each [[], [{name: c}, {name: a}], [{name: b}, {name: d}, {name: a}], [{name: d}], [{kind: A}], [a]], secrets: !each [omit, [{name: d}], [{name: a}, {name: d}], [{name: c, $patch: delete}, {name: d}], [{$patch: replace}, {name: d}], [a]]}, *smp]
  - [*secrets, {$setElementOrder/imagePullSecrets: [{name: b}, {name: a}]}, *smp]
strategic-new-lists:
  - WARNINGS
  - [create serviceaccounts, {metadata: *x}]
  - [*secrets, {$setElementOrder/secrets: !each [omit, [], [{name: a}, {name: b}]], secrets: !each [omit, [], [{name: a, kind: null}, {name: b}], [{name: c, $patch: delete}, {name: b}], [{name: a, $retainKeys: [name]}], [{name: b}, {name: a}]]}, *smp]
  - [*secrets, {secrets: !each [[null], [{$patch: replace}]]}, *smp]
  - [*secrets, {metadata: {$setElementOrder/finalizers: [e.io/a, e.io/b], finalizers: [e.io/b]}}, *smp]
strategic-twins:
  - [create serviceaccounts, {metadata: {name: x, finalizers: [e.io/a, e.io/b, e.io/a]}, secrets: [{name: a}, {name: b}, {name: a, kind: A}, {name: c}]}]
  - [*secrets, !each [{secrets: [{name: !each [a, b, c, d], uid: u, $patch: !each [omit, delete]}]}, {metadata: {finalizers: !each [[], [e.io/b]]}}, {$setElementOrder/secrets: [{name: c}]}], *smp]
strategic-templates:
  - WARNINGS
  - *three
  - [*deploy, {spec: {strategy: {$retainKeys: !each [omit, [type]], type: Recreate}}}, *smp]
  - [*deploy, {spec: {template: {spec: !each [{volumes: [{name: !each [v, w], $retainKeys: [name, secret], secret: {secretName: s}}]}, {tolerations: [{key: b}]}, {containers: [{name: b, args: [three], env: [{name: B}, {name: A, value: null}]}]}, {containers: [{name: b, $deleteFromPrimitiveList/args: [one]}]}, {containers: [{name: b, $setElementOrder/args: [two, one]}]}, {containers: [{<<: *d, env: [{name: A, $patch: delete}]}]}]}}}, *smp]
strategic-replaced-selector:
  - [create poddisruptionbudgets, {metadata: *x, spec: {selector: *ofweb}}]
  - [patch poddisruptionbudgets/x, {spec: {selector: {matchLabels: {a: b}}}}, *smp]
strategic-odd-places:
  - *three
  - [*deploy, {spec: {template: {spec: !each [{affinity: {nodeAffinity: {$patch: delete}}}, {$setElementOrder/containers: [1]}, {containers: [{name: b, $deleteFromPrimitiveList/args: 1}]}]}}}, *smp]
  - [*deploy, [{op: replace, path: /spec/strategy, value: {type: Recreate}}], *ops]
strategic-in-schemas:
  - [create controllerrevisions, {metadata: *x, revision: 1, data: {a: {b: [1]}}}]
  - [patch controllerrevisions/x, {data: !each [{}, {a: {}}]}, *smp]

reading-heads:
  - ["create configmaps?dryRun=All", {apiVersion: !each [omit, "", null, v1, apps/v1], kind: !each [omit, "", Secret], metadata: *x}]
  - ["create configmaps?dryRun=All", !each [[], 1, {}, {metadata: !each [null, 1, [], ""]}, !text '{', !text 'NaN']]
reading-types:
  - [*trypod, {metadata: *x, spec: !each [text, [], {containers: !each [{}, {a: b}, text, 1, [1], [[]]]}, {containers: [*a], nodeSelector: !each [[a], text, {a: null}, {a: 1}, {}]}, {containers: [{<<: *a, resources: {limits: !each [[1], {cpu: !each [0.5, "1000m", x, null]}]}}]}]}]
reading-unknown-fields:
  - WARNINGS
  - *map
  - [["create serviceaccounts?dryRun=All&fieldValidation=", &how !each [Ignore, Warn, Strict]], !each [{metadata: *x}, {metadata: {name: x, a: b}, c: {d: e}, secrets: [{name: a, f: null}]}, !text '{"metadata":{"name":"w","name":"x"}}']]
  - [["patch configmaps/x?dryRun=All&fieldValidation=", *how], !each [{a: b}, !text '{"data":{"a":"b","a":"c"}}'], !each [*merge, *smp]]
reading-what-is-carried:
  - [*trypod, {metadata: *x, spec: !each [{<<: &bare {containers: [*a]}, hostIPC: text}, {<<: *bare, dnsPolicy: Other}, {<<: *bare, hostAliases: [{ip: 1}]}]}]
  - *pod
  - [patch pods/x/status, {status: {podIPs: [{}]}}, *merge]
reading-owners:
  - [create configmaps, {metadata: {name: x, ownerReferences: [&owner {apiVersion: v1, kind: Pod, name: a, uid: a}, {<<: *owner, name: b}, *owner]}}]
  - ["create secrets?dryRun=All", {metadata: {name: x, ownerReferences: [{<<: *owner, apiVersion: !each [a/v1, a/b/v1, a/, /v1, ""]}]}}]
  - ["create secrets?dryRun=All", {metadata: {name: x, ownerReferences: [*owner, !each [{<<: *owner, uid: ""}, {<<: *owner, kind: "", uid: b}]]}}]
reading-largest-body:
  - ["create configmaps?dryRun=All", !each [!text '{"metadata":{"name":"x"}}< *3145703>', !text '{"metadata":{"name":"x"}}< *3145704>']]

spelling-jobs:
  - [create jobs, {metadata: *x, spec: {manualSelector: !each [false], template: *once}}]
  - [create jobs, {metadata: {name: z}, spec: {template: *once, ttlSecondsAfterFinished: 1, managedBy: e.io/a}}]
  - [create jobs, {metadata: {name: m}, spec: {manualSelector: true, selector: *ofweb, template: {<<: *once, metadata: {labels: {app: web}}}}}]
  - [!each [edit jobs/x, edit jobs/z, edit jobs/m], !each [{}, {spec: {manualSelector: null}}]]
spelling-cronjobs:
  - ["create cronjobs?dryRun=All", {metadata: *x, spec: {schedule: "@daily", jobTemplate: {spec: !each [{template: *once}, {template: *once, backoffLimit: !each [6, 1], suspend: !each [false, true]}, {template: *once, completionMode: NonIndexed, podReplacementPolicy: TerminatingOrFailed, manualSelector: false}]}}}]
  - [create cronjobs, {metadata: *x, spec: {schedule: "@daily", timeZone: !each [Mars/Base, Local, "", Europe/Berlin], jobTemplate: {spec: {template: *once}}}}]
  - [edit cronjobs/x, !each [{}, {spec: {timeZone: !each [Mars/Base, null]}}]]
spelling-addresses:
  - *pod
  - [patch pods/x/status, {status: !each [{podIP: 10.1.0.1}, {}, {podIP: 10.1.0.2}, {podIPs: [{ip: 10.1.0.3}]}, {podIP: null}, {podIPs: [{ip: 10.1.0.2}, {ip: "fd00::1"}]}, {podIP: 10.1.0.4}, {podIP: null, podIPs: null}, {podIPs: [{ip: 10.1.0.5}]}, {podIPs: null}]}, *merge]
spelling-accounts:
  - [*trypod, {metadata: *x, spec: {containers: [*a], serviceAccount: !each [omit, a], serviceAccountName: !each [omit, b]}}]
  - [create persistentvolumes, {metadata: *x, spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /v}}}]
spelling-nothing:
  - [create roles, {metadata: *x, rules: []}]
  - [create leases, {metadata: *x}]
  - [create endpointslices, {metadata: *x, addressType: IPv4, endpoints: [{addresses: [10.1.0.1]}]}]
  - [create nodes, {metadata: *x}]
  - [create events, {metadata: *x, involvedObject: {namespace: NAMESPACE}}]
  - !each [edit roles/x, edit leases/x, edit endpointslices/x, edit nodes/x, edit nodes/x/status, edit events/x, get roles]

strict-targets:
  - ["create horizontalpodautoscalers?dryRun=All", &hpa {metadata: *x, spec: {maxReplicas: 2, scaleTargetRef: {name: a, kind: !each [Deployment, ReplicationController], apiVersion: !each [apps/v1, v1, omit]}}}]
  - [create horizontalpodautoscalers, {metadata: *x, spec: {maxReplicas: 2, scaleTargetRef: {name: a, kind: Deployment, apiVersion: apps/v1}}}]
  - ["update horizontalpodautoscalers/x?dryRun=All", *hpa]
strict-sleeps:
  - [create pods, {metadata: *x, spec: &sleeps {containers: [{<<: *a, lifecycle: {preStop: {sleep: {seconds: !each [31, 30]}}}}]}}]
  - [create deployments, {metadata: *x, spec: {selector: *ofweb, template: {<<: *web, spec: *sleeps}}}]
  - [patch deployments/x, {spec: {template: {spec: {terminationGracePeriodSeconds: 29}}}}, *merge]
  - [create jobs, {metadata: *x, spec: {template: *once, podFailurePolicy: {rules: []}, podReplacementPolicy: !each [TerminatingOrFailed, Failed]}}]
  - [patch jobs/x, {spec: {podReplacementPolicy: TerminatingOrFailed}}, *merge]
strict-sets:
  - [create statefulsets, {metadata: {name: !each [a.b, x]}, spec: {serviceName: !each [A_, a], selector: *ofweb, template: *web}}]
  - [patch statefulsets/x, {spec: {template: {spec: {containers: [{name: a, image: ""}]}}}}, *merge]

refusals-in-words:
  - *map
  - AS first
  - *map
  - delete configmaps/x
  - *map
  - *three
  - *three
  - !each [get deployments/z, get configmaps/z, get nodes/z, get /api/v1/nothing, create configmaps/x, "get configmaps?limit=a"]
  - [!each [edit deployments/x, edit configmaps/x], {metadata: {resourceVersion: <first.rv>}}]
  - [delete deployments/x, {preconditions: {uid: other}}]
  - delete deployments/x
  - [create poddisruptionbudgets, {metadata: *x}]
  - [update poddisruptionbudgets/x, {metadata: *x}]
refusals-by-field:
  - [create nodes, {metadata: *x, spec: !each [{taints: [{key: "?", effect: NoSchedule}]}, {podCIDRs: [a]}]}]
  - [create events, {metadata: *x, involvedObject: {namespace: NAMESPACE}, eventTime: "2020-01-01T00:00:00.000000Z"}]
  - [create /apis/events.k8s.io/v1/namespaces/NAMESPACE/events, {metadata: *x, regarding: {namespace: NAMESPACE}, eventTime: "2020-01-01T00:00:00.000000Z", type: Normal, action: a, reason: r, reportingInstance: i, reportingController: !each [omit, c, c]}]
  - [delete /apis/events.k8s.io/v1/namespaces/NAMESPACE/events/x, {preconditions: {uid: other}}]
  - [patch /apis/events.k8s.io/v1/namespaces/NAMESPACE/events/x, {reportingController: d}, *merge]
  - [create pods, {metadata: *x, spec: {containers: !each [[], [{name: a}], [{name: a}, {name: b}], [*a, *a]]}}]

warnings-of-names:
  - WARNINGS
  - [*trypod, {metadata: {name: !each [a.b, a]}, spec: {containers: [*a]}}]
  - [!each [create deployments, create replicasets, create daemonsets], {metadata: {name: a.b}, spec: {selector: *ofweb, template: *web}}]
  - [create replicationcontrollers, {metadata: {name: a.b}, spec: {template: *web}}]
  - [create jobs, {metadata: {name: a.b}, spec: {template: *once}}]
  - [create cronjobs, {metadata: {name: a.b}, spec: {schedule: "@daily", jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [*a], imagePullSecrets: [{}]}}}}}}]
warnings-of-variables:
  - WARNINGS
  - [*trypod, {metadata: *x, spec: {initContainers: [{<<: *b, env: [{name: A}, {name: B}, {name: A}]}], containers: [{<<: *a, env: [{name: A, value: a}, !each [{name: B}, {name: A, value: !each [b, $(A), $(A)b, $(B)]}, {name: A, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]]}]}}]
warnings-of-selectors:
  - WARNINGS
  - [*trypod, {metadata: *x, spec: {containers: [*a], topologySpreadConstraints: [{maxSkew: 1, topologyKey: z, whenUnsatisfiable: DoNotSchedule, labelSelector: !each [omit, {}]}]}}]
  - [*trypod, {metadata: *x, spec: {containers: [*a], affinity: !each [{podAffinity: &terms !each [{requiredDuringSchedulingIgnoredDuringExecution: [&term {topologyKey: z, labelSelector: !each [omit, {}]}]}, {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1, podAffinityTerm: *term}]}]}, {podAntiAffinity: *terms}]}}]
warnings-of-twins:
  - WARNINGS
  - [*trypod, {metadata: *x, spec: {containers: [*a], imagePullSecrets: [{name: a}, !each [{}, {name: a}, {name: b}]], hostAliases: [{ip: 10.0.0.1}, {ip: !each [10.0.0.1, 10.0.0.2]}]}}]
  - [*trypod, {metadata: *x, spec: {containers: [{<<: *a, resources: {limits: !each [{memory: !each [100m, "1"]}, {ephemeral-storage: 1500m}, {cpu: 100m}]}}]}}]
  - [*trypod, {metadata: *x, spec: {containers: [*a], nodeSelector: !each [{beta.kubernetes.io/os: linux}, {kubernetes.io/os: linux}, {node-role.kubernetes.io/master: ""}]}}]
warnings-of-changes:
  - WARNINGS
  - [create deployments, {metadata: *x, spec: {selector: *ofweb, template: *web}}]
  - [patch deployments/x, !each [{spec: {template: {spec: {terminationGracePeriodSeconds: !each [0, -1]}}}}, {metadata: {labels: {a: b}}}, {spec: {replicas: 2}}], *merge]
  - ["create replicasets?dryRun=All", {metadata: *x, spec: {selector: *ofweb, template: {<<: *web, spec: {containers: [*a], terminationGracePeriodSeconds: !each [0, -1]}}}}]
  - [create pods, {metadata: *x, spec: {containers: [*a], imagePullSecrets: [{}]}}]
  - [patch pods/x, {spec: {activeDeadlineSeconds: 5}}, *merge]
