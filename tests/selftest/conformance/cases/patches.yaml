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
  - &map [POST configmaps, {metadata: {name: x, labels: {a/b: c, d: e}, finalizers: [e.io/a, e.io/b, e.io/c]}, data: {k: v}}]
  - &try "PATCH configmaps/x?dryRun=All"
  - &ofweb {matchLabels: {app: web}}
  - &web {metadata: {labels: {app: web}}, spec: {containers: [*a]}}
  - &once {spec: {restartPolicy: Never, containers: [*a]}}
  - &three [POST deployments, {metadata: *x, spec: {selector: *ofweb, template: {<<: *web, spec: {containers: [*a, {<<: *b, args: [one, two], env: [{name: A, value: a}]}, *c], volumes: [{name: v, emptyDir: {}}], tolerations: [{key: a}]}}}}]
  - &deploy "PATCH deployments/x?dryRun=All"
  - &account [POST serviceaccounts, {metadata: *x, secrets: [{name: a}, {name: b, kind: B}, {name: c}], imagePullSecrets: [{name: a}, {name: b}]}]
  - &secrets "PATCH serviceaccounts/x?dryRun=All"
  - &any [POST customresourcedefinitions, {metadata: {name: ships.NAMESPACE.io}, spec: {group: NAMESPACE.io, scope: Cluster, names: {plural: ships, kind: Ship}, versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}]
  - &ship [POST /apis/NAMESPACE.io/v1/ships, {apiVersion: NAMESPACE.io/v1, kind: Ship, metadata: *x, l: [1, [2], {a: 3}], o: {"~": 1, "~1": 2, "": 3, z: null}, s: text}]
  - &sail "PATCH /apis/NAMESPACE.io/v1/ships/x?dryRun=All"
  - &pod [POST pods, {metadata: *x, spec: {containers: [*a]}}]
  - &trypod "POST pods?dryRun=All"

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
  - [POST serviceaccounts, {metadata: *x}]
  - [*secrets, {$setElementOrder/secrets: !each [omit, [], [{name: a}, {name: b}]], secrets: !each [omit, [], [{name: a, kind: null}, {name: b}], [{name: c, $patch: delete}, {name: b}], [{name: a, $retainKeys: [name]}], [{name: b}, {name: a}]]}, *smp]
  - [*secrets, {secrets: !each [[null], [{$patch: replace}]]}, *smp]
  - [*secrets, {metadata: {$setElementOrder/finalizers: [e.io/a, e.io/b], finalizers: [e.io/b]}}, *smp]
strategic-twins:
  - [POST serviceaccounts, {metadata: {name: x, finalizers: [e.io/a, e.io/b, e.io/a]}, secrets: [{name: a}, {name: b}, {name: a, kind: A}, {name: c}]}]
  - [*secrets, !each [{secrets: [{name: !each [a, b, c, d], uid: u, $patch: !each [omit, delete]}]}, {metadata: {finalizers: !each [[], [e.io/b]]}}, {$setElementOrder/secrets: [{name: c}]}], *smp]
strategic-templates:
  - WARNINGS
  - *three
  - [*deploy, {spec: {strategy: {$retainKeys: !each [omit, [type]], type: Recreate}}}, *smp]
  - [*deploy, {spec: {template: {spec: !each [{volumes: [{name: !each [v, w], $retainKeys: [name, secret], secret: {secretName: s}}]}, {tolerations: [{key: b}]}, {containers: [{name: b, args: [three], env: [{name: B}, {name: A, value: null}]}]}, {containers: [{name: b, $deleteFromPrimitiveList/args: [one]}]}, {containers: [{name: b, $setElementOrder/args: [two, one]}]}, {containers: [{<<: *d, env: [{name: A, $patch: delete}]}]}]}}}, *smp]
strategic-replaced-selector:
  - [POST poddisruptionbudgets, {metadata: *x, spec: {selector: *ofweb}}]
  - [PATCH poddisruptionbudgets/x, {spec: {selector: {matchLabels: {a: b}}}}, *smp]
strategic-odd-places:
  - *three
  - [*deploy, {spec: {template: {spec: !each [{affinity: {nodeAffinity: {$patch: delete}}}, {$setElementOrder/containers: [1]}, {containers: [{name: b, $deleteFromPrimitiveList/args: 1}]}]}}}, *smp]
  - [*deploy, [{op: replace, path: /spec/strategy, value: {type: Recreate}}], *ops]
strategic-in-schemas:
  - [POST controllerrevisions, {metadata: *x, revision: 1, data: {a: {b: [1]}}}]
  - [PATCH controllerrevisions/x, {data: !each [{}, {a: {}}]}, *smp]

reading-heads:
  - ["POST configmaps?dryRun=All", {apiVersion: !each [omit, "", null, v1, apps/v1], kind: !each [omit, "", Secret], metadata: *x}]
  - ["POST configmaps?dryRun=All", !each [[], 1, {}, {metadata: !each [null, 1, [], ""]}, !text '{', !text 'NaN']]
reading-types:
  - [*trypod, {metadata: *x, spec: !each [text, [], {containers: !each [{}, {a: b}, text, 1, [1], [[]]]}, {containers: [*a], nodeSelector: !each [[a], text, {a: null}, {a: 1}, {}]}, {containers: [{<<: *a, resources: {limits: !each [[1], {cpu: !each [0.5, "1000m", x, null]}]}}]}]}]
reading-unknown-fields:
  - WARNINGS
  - *map
  - [["POST serviceaccounts?dryRun=All&fieldValidation=", &how !each [Ignore, Warn, Strict]], !each [{metadata: *x}, {metadata: {name: x, a: b}, c: {d: e}, secrets: [{name: a, f: null}]}, !text '{"metadata":{"name":"w","name":"x"}}']]
  - [["PATCH configmaps/x?dryRun=All&fieldValidation=", *how], !each [{a: b}, !text '{"data":{"a":"b","a":"c"}}'], !each [*merge, *smp]]
reading-what-is-carried:
  - [*trypod, {metadata: *x, spec: !each [{<<: &bare {containers: [*a]}, hostIPC: text}, {<<: *bare, dnsPolicy: Other}, {<<: *bare, hostAliases: [{ip: 1}]}]}]
  - *pod
  - [PATCH pods/x/status, {status: {podIPs: [{}]}}, *merge]
reading-owners:
  - [POST configmaps, {metadata: {name: x, ownerReferences: [&owner {apiVersion: v1, kind: Pod, name: a, uid: a}, {<<: *owner, name: b}, *owner]}}]
  - ["POST secrets?dryRun=All", {metadata: {name: x, ownerReferences: [{<<: *owner, apiVersion: !each [a/v1, a/b/v1, a/, /v1, ""]}]}}]
  - ["POST secrets?dryRun=All", {metadata: {name: x, ownerReferences: [*owner, !each [{<<: *owner, uid: ""}, {<<: *owner, kind: "", uid: b}]]}}]
reading-largest-body:
  - ["POST configmaps?dryRun=All", !each [!text '{"metadata":{"name":"x"}}< *3145703>', !text '{"metadata":{"name":"x"}}< *3145704>']]

spelling-jobs:
  - [POST jobs, {metadata: *x, spec: {manualSelector: !each [false], template: *once}}]
  - [POST jobs, {metadata: {name: z}, spec: {template: *once, ttlSecondsAfterFinished: 1, managedBy: e.io/a}}]
  - [POST jobs, {metadata: {name: m}, spec: {manualSelector: true, selector: *ofweb, template: {<<: *once, metadata: {labels: {app: web}}}}}]
  - [!each [EDIT jobs/x, EDIT jobs/z, EDIT jobs/m], !each [{}, {spec: {manualSelector: null}}]]
spelling-cronjobs:
  - ["POST cronjobs?dryRun=All", {metadata: *x, spec: {schedule: "@daily", jobTemplate: {spec: !each [{template: *once}, {template: *once, backoffLimit: !each [6, 1], suspend: !each [false, true]}, {template: *once, completionMode: NonIndexed, podReplacementPolicy: TerminatingOrFailed, manualSelector: false}]}}}]
  - [POST cronjobs, {metadata: *x, spec: {schedule: "@daily", timeZone: !each [Mars/Base, Local, "", Europe/Berlin], jobTemplate: {spec: {template: *once}}}}]
  - [EDIT cronjobs/x, !each [{}, {spec: {timeZone: !each [Mars/Base, null]}}]]
spelling-addresses:
  - *pod
  - [PATCH pods/x/status, {status: !each [{podIP: 10.1.0.1}, {}, {podIP: 10.1.0.2}, {podIPs: [{ip: 10.1.0.3}]}, {podIP: null}, {podIPs: [{ip: 10.1.0.2}, {ip: "fd00::1"}]}, {podIP: 10.1.0.4}, {podIP: null, podIPs: null}, {podIPs: [{ip: 10.1.0.5}]}, {podIPs: null}]}, *merge]
spelling-accounts:
  - [*trypod, {metadata: *x, spec: {containers: [*a], serviceAccount: !each [omit, a], serviceAccountName: !each [omit, b]}}]
  - [POST persistentvolumes, {metadata: *x, spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /v}}}]
spelling-nothing:
  - [POST roles, {metadata: *x, rules: []}]
  - [POST leases, {metadata: *x}]
  - [POST endpointslices, {metadata: *x, addressType: IPv4, endpoints: [{addresses: [10.1.0.1]}]}]
  - [POST nodes, {metadata: *x}]
  - [POST events, {metadata: *x, involvedObject: {namespace: NAMESPACE}}]
  - !each [EDIT roles/x, EDIT leases/x, EDIT endpointslices/x, EDIT nodes/x, EDIT nodes/x/status, EDIT events/x, GET roles]

strict-targets:
  - ["POST horizontalpodautoscalers?dryRun=All", &hpa {metadata: *x, spec: {maxReplicas: 2, scaleTargetRef: {name: a, kind: !each [Deployment, ReplicationController], apiVersion: !each [apps/v1, v1, omit]}}}]
  - [POST horizontalpodautoscalers, {metadata: *x, spec: {maxReplicas: 2, scaleTargetRef: {name: a, kind: Deployment, apiVersion: apps/v1}}}]
  - ["PUT horizontalpodautoscalers/x?dryRun=All", *hpa]
strict-sleeps:
  - [POST pods, {metadata: *x, spec: &sleeps {containers: [{<<: *a, lifecycle: {preStop: {sleep: {seconds: !each [31, 30]}}}}]}}]
  - [POST deployments, {metadata: *x, spec: {selector: *ofweb, template: {<<: *web, spec: *sleeps}}}]
  - [PATCH deployments/x, {spec: {template: {spec: {terminationGracePeriodSeconds: 29}}}}, *merge]
  - [POST jobs, {metadata: *x, spec: {template: *once, podFailurePolicy: {rules: []}, podReplacementPolicy: !each [TerminatingOrFailed, Failed]}}]
  - [PATCH jobs/x, {spec: {podReplacementPolicy: TerminatingOrFailed}}, *merge]
strict-sets:
  - [POST statefulsets, {metadata: {name: !each [a.b, x]}, spec: {serviceName: !each [A_, a], selector: *ofweb, template: *web}}]
  - [PATCH statefulsets/x, {spec: {template: {spec: {containers: [{name: a, image: ""}]}}}}, *merge]

refusals-in-words:
  - *map
  - AS first
  - *map
  - DELETE configmaps/x
  - *map
  - *three
  - *three
  - !each [GET deployments/z, GET configmaps/z, GET nodes/z, GET /api/v1/nothing, POST configmaps/x, "GET configmaps?limit=a"]
  - [!each [EDIT deployments/x, EDIT configmaps/x], {metadata: {resourceVersion: <first.rv>}}]
  - [DELETE deployments/x, {preconditions: {uid: other}}]
  - DELETE deployments/x
  - [POST poddisruptionbudgets, {metadata: *x}]
  - [PUT poddisruptionbudgets/x, {metadata: *x}]
refusals-by-field:
  - [POST nodes, {metadata: *x, spec: !each [{taints: [{key: "?", effect: NoSchedule}]}, {podCIDRs: [a]}]}]
  - [POST events, {metadata: *x, involvedObject: {namespace: NAMESPACE}, eventTime: "2020-01-01T00:00:00.000000Z"}]
  - [POST /apis/events.k8s.io/v1/namespaces/NAMESPACE/events, {metadata: *x, regarding: {namespace: NAMESPACE}, eventTime: "2020-01-01T00:00:00.000000Z", type: Normal, action: a, reason: r, reportingInstance: i, reportingController: !each [omit, c, c]}]
  - [DELETE /apis/events.k8s.io/v1/namespaces/NAMESPACE/events/x, {preconditions: {uid: other}}]
  - [PATCH /apis/events.k8s.io/v1/namespaces/NAMESPACE/events/x, {reportingController: d}, *merge]
  - [POST pods, {metadata: *x, spec: {containers: !each [[], [{name: a}], [{name: a}, {name: b}], [*a, *a]]}}]

warnings-of-names:
  - WARNINGS
  - [*trypod, {metadata: {name: !each [a.b, a]}, spec: {containers: [*a]}}]
  - [!each [POST deployments, POST replicasets, POST daemonsets], {metadata: {name: a.b}, spec: {selector: *ofweb, template: *web}}]
  - [POST replicationcontrollers, {metadata: {name: a.b}, spec: {template: *web}}]
  - [POST jobs, {metadata: {name: a.b}, spec: {template: *once}}]
  - [POST cronjobs, {metadata: {name: a.b}, spec: {schedule: "@daily", jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [*a], imagePullSecrets: [{}]}}}}}}]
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
  - [POST deployments, {metadata: *x, spec: {selector: *ofweb, template: *web}}]
  - [PATCH deployments/x, !each [{spec: {template: {spec: {terminationGracePeriodSeconds: !each [0, -1]}}}}, {metadata: {labels: {a: b}}}, {spec: {replicas: 2}}], *merge]
  - ["POST replicasets?dryRun=All", {metadata: *x, spec: {selector: *ofweb, template: {<<: *web, spec: {containers: [*a], terminationGracePeriodSeconds: !each [0, -1]}}}}]
  - [POST pods, {metadata: *x, spec: {containers: [*a], imagePullSecrets: [{}]}}]
  - [PATCH pods/x, {spec: {activeDeadlineSeconds: 5}}, *merge]
