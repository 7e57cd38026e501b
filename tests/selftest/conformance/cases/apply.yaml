# Server-side apply, and who owns which field.

parts:
  - &apply apply-patch+yaml
  - &merge merge-patch+json
  - &smp strategic-merge-patch+json
  - &x {name: x}
  - &map {apiVersion: v1, kind: ConfigMap, metadata: *x}
  - &by-a "patch configmaps/x?fieldManager=a"
  - &by-b "patch configmaps/x?fieldManager=b"
  - &by-u "patch configmaps/x?fieldManager=u"
  - &try-a "patch configmaps/x?fieldManager=a&dryRun=All"
  - &try-b "patch configmaps/x?fieldManager=b&dryRun=All"
  - &kubectl "patch configmaps/x?fieldManager=kubectl&dryRun=All"
  - &a {name: a, image: a}
  - &b {name: b, image: b}
  - &pod {apiVersion: v1, kind: Pod, metadata: *x}
  - &ofweb {matchLabels: {app: web}}
  - &web {metadata: {labels: {app: web}}, spec: {containers: [*a]}}
  - &deployment {apiVersion: apps/v1, kind: Deployment, metadata: *x}
  - &deploy-a "patch deployments/x?fieldManager=a"
  - &deploy-b "patch deployments/x?fieldManager=b"
  - &deployed [*deploy-a, {<<: *deployment, spec: {replicas: 1, selector: *ofweb, template: *web}}, *apply]
  - &entry {manager: m, operation: Update, apiVersion: v1, fieldsType: FieldsV1, fieldsV1: {"f:data": {"f:k": {}}}, time: "2020-01-01T00:00:00Z"}
  - &last kubectl.kubernetes.io/last-applied-configuration
  - &said '{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"x"},"data":{"k":"a","l":"a","m":"a"}}'

apply-conflicts:
  - MANAGED
  - [*by-a, {<<: *map, metadata: {name: x, labels: {a: a}}, immutable: false, data: {k: a, l: a}}, *apply]
  - [*by-u, {data: {m: u, o: u}}, *merge]
  - ["patch configmaps/x?fieldManager=z", {<<: *map, data: {l: a}}, *apply]
  - [[*try-b, !each ["", "&force=true"]], !each [{<<: *map, data: !each [{k: a}, {k: b}, {m: b}, {k: b, l: b, m: b, o: b}]}, {<<: *map, metadata: {name: x, labels: {a: b}}, immutable: true, data: {k: b}}], *apply]
apply-less:
  - MANAGED
  - [*by-a, {<<: *map, data: {k: a, l: a}}, *apply]
  - [!each [*try-a, *try-b], &less {<<: *map, data: !each [omit, null, {}, {k: a}, {k: null}, {m: a}]}, *apply]
  - [*by-b, {<<: *map, data: {l: a}}, *apply]
  - [*try-a, *less, *apply]
apply-emptiness:
  - MANAGED
  - [*by-a, {<<: *map, data: !each [{}, {}, null, null, {k: a}, omit, omit]}, *apply]
  - [*by-b, {<<: *map, data: !each [{}, {k: a}, {}]}, *apply]
apply-again:
  - MANAGED
  - [*by-a, &same {<<: *map, data: {k: a}}, *apply]
  - SECOND
  - [!each [*by-a, *by-b, *by-b], *same, *apply]
  - ["patch configmaps/x?fieldManager=c", {<<: *same, metadata: {name: x, creationTimestamp: null}}, *apply]
  - [*by-b, *map, *apply]
apply-keeps-its-time:
  - MANAGED
  - [create configmaps, {metadata: *x, data: {k: a}}]
  - [*by-u, {metadata: {managedFields: [&old {<<: *entry, manager: a, time: "2019-01-01T00:00:00Z"}, {<<: *old, operation: Apply}]}}, *merge]
  - [*try-a, {<<: *map, data: !each [{k: a}, {k: a, l: a}]}, !each [*apply, *merge]]
apply-sets:
  - MANAGED
  - [*by-a, {<<: *map, metadata: {name: x, finalizers: [e.io/a, e.io/b, e.io/c, e.io/d]}}, *apply]
  - [!each [*try-a, *try-b], {<<: *map, metadata: {name: x, finalizers: !each [omit, null, [], [e.io/e], [e.io/c, e.io/a], [e.io/e, e.io/b], [e.io/b, e.io/e], [e.io/d, e.io/e, e.io/b, e.io/f], [e.io/a, e.io/e, e.io/f, e.io/c], [e.io/b, e.io/a, e.io/c], [e.io/a, e.io/a], [null]]}}, *apply]
apply-twins:
  - MANAGED
  - [*by-a, {<<: *map, metadata: {name: x, finalizers: [e.io/a, e.io/b]}}, *apply]
  - [*by-u, {metadata: {finalizers: [e.io/a, e.io/b, e.io/a]}}, *merge]
  - [[*try-b, !each ["", "&force=true"]], {<<: *map, metadata: {name: x, finalizers: [!each [e.io/a, e.io/b]]}}, *apply]
  - [*by-u, {metadata: {finalizers: !each [[e.io/a, e.io/b, e.io/a, e.io/c], [e.io/a]]}}, *merge]
apply-nonsense:
  - [create secrets, {metadata: *x}]
  - AS first
  - &nonsense [*try-a, !each [[], 1, {}, {<<: *map, apiVersion: !each [omit, v2]}, {<<: *map, kind: !each [omit, Secret]}, {<<: *map, metadata: !each [omit, null, 1, {name: z}, {name: x, namespace: z}, {name: x, uid: z}, {name: x, resourceVersion: <first.rv>}, {name: x, managedFields: !each [null, [], [{}]]}]}, {<<: *map, other: !each [1, null]}, {<<: *map, data: !each [1, [], {k: 1}]}, {<<: *map, binaryData: {k: "?"}}], *apply]
  - [*by-a, *map, *apply]
  - *nonsense
  - [!each ["patch /api/v1/namespaces/none/configmaps/x?fieldManager=a", patch configmaps/x], *map, *apply]
  - ["patch pods/x/status?fieldManager=a", {<<: *pod, spec: {containers: [*a]}}, *apply]
apply-undecodable:
  - [*by-a, {<<: *map, binaryData: {k: YQ==}}, *apply]
  - [!each [*try-a, *try-b, *kubectl], {<<: *map, binaryData: {k: "?"}}, *apply]
apply-items:
  - MANAGED
  - [*deploy-a, {<<: *deployment, spec: {selector: *ofweb, template: {<<: *web, spec: {containers: [{<<: *a, args: [a], ports: [{containerPort: 80, name: a}], resources: {limits: {cpu: 1}}}, *b], volumes: [{name: v, emptyDir: {medium: Memory}}]}}}}, *apply]
  - [[*deploy-b, "&dryRun=All"], {<<: *deployment, spec: {template: {spec: {containers: !each [[{name: a, image: b, args: [b], ports: [{containerPort: 80, name: b}]}], [{name: a, ports: [{containerPort: 80, protocol: UDP}]}], [{image: c}], [*a, *a], [null], [{name: a, env: [{name: A}, {name: A}]}], [{name: c, image: c, args: null, resources: null}]]}}}}, *apply]
  - [*deploy-b, {<<: *deployment, spec: {template: {spec: {containers: [*b, {name: a, ports: [{containerPort: 80}]}]}}}}, *apply]
  - *deployed
  - [*deploy-b, *deployment, *apply]
apply-structs:
  - MANAGED
  - *deployed
  - [*deploy-b, {<<: *deployment, spec: !each [{selector: {matchLabels: {a: b}}}, {strategy: {rollingUpdate: {maxSurge: 2}}}, omit, {template: {spec: {dnsConfig: {searches: [a]}, affinity: {nodeAffinity: {}}}}}, {template: {spec: {dnsConfig: {}}}}, {paused: true}]}, *apply]
apply-beside-updates:
  - MANAGED
  - *deployed
  - [*deploy-b, {<<: *deployment, spec: {template: {spec: {containers: [*b], dnsConfig: {searches: [a]}}}}}, *apply]
  - ["patch deployments/x?fieldManager=u", {spec: {template: {spec: {containers: [{name: b, args: [u]}], dnsConfig: {nameservers: [10.0.0.1]}}}}}, *smp]
  - [*deploy-b, *deployment, *apply]
apply-leaves-nothing-empty:
  - MANAGED
  - *deployed
  - [*deploy-b, &tuned {<<: *deployment, spec: {strategy: {rollingUpdate: {maxSurge: 2}}, template: {spec: {dnsConfig: {searches: [a]}, containers: [{name: a, livenessProbe: {httpGet: {port: 80}}}]}}}}, *apply]
  - [*deploy-b, *deployment, *apply]
apply-in-old-versions:
  - MANAGED
  - ["patch /apis/autoscaling/v1/namespaces/NAMESPACE/horizontalpodautoscalers/x?fieldManager=a", {apiVersion: !each [autoscaling/v1, autoscaling/v2], kind: HorizontalPodAutoscaler, metadata: *x, spec: {maxReplicas: 2, targetCPUUtilizationPercentage: 5, scaleTargetRef: {name: a, kind: Deployment, apiVersion: apps/v1}}}, *apply]
apply-statuses:
  - MANAGED
  - [*deploy-a, {<<: *deployment, spec: {replicas: 1, selector: *ofweb, template: *web}, status: {replicas: 7}}, *apply]
  - ["patch deployments/x/status?fieldManager=a", &counted {<<: *deployment, metadata: {name: x, labels: {a: b}, annotations: {a: b}}, spec: {replicas: 3}, status: {replicas: 2}}, *apply]
  - ["patch deployments/x/status?fieldManager=u", {metadata: {labels: {c: d}}, spec: {paused: true}, status: {readyReplicas: 1}}, *merge]
  - [!each ["patch deployments/x/status?fieldManager=b", *deploy-b], {<<: *deployment, status: {replicas: 4, readyReplicas: 2}}, *apply]
  - ["patch deployments/x?fieldManager=u", {metadata: {labels: {c: d}}, status: {replicas: 9}}, *merge]
  - ["patch deployments/x/scale?fieldManager=u", {spec: {replicas: 5}}, *merge]
  - *deployed
apply-nodes:
  - MANAGED
  - ["patch nodes/x?fieldManager=a&dryRun=All", {apiVersion: v1, kind: Node, metadata: *x, status: !each [omit, {capacity: {cpu: 1}}]}, *apply]
  - [create nodes, {metadata: *x, spec: {unschedulable: true}}]
  - ["patch nodes/x/status?fieldManager=u", {metadata: {labels: {a: b}}, status: {nodeInfo: {architecture: a}}}, *merge]
apply-to-the-unmanaged:
  - MANAGED
  - [create poddisruptionbudgets, {metadata: {name: x, labels: {a: b}}, spec: {minAvailable: 1}}]
  - [patch poddisruptionbudgets/x/status, {status: {expectedPods: 1}}, *merge]
  - [patch poddisruptionbudgets/x, !each [{metadata: {managedFields: [{}]}}, {spec: {minAvailable: 2}}], *merge]
  - [[patch poddisruptionbudgets/x, !each ["", /status], "?fieldManager=a&dryRun=All"], {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: *x, spec: {minAvailable: !each [2, 3]}, status: {expectedPods: !each [1, 2]}}, *apply]
apply-as-kubectl:
  - MANAGED
  - [*kubectl, *same, *apply]
  - ["create configmaps?fieldManager=old", {metadata: {name: x, annotations: {*last : *said, a: b}}, data: {k: a, l: u, o: u}}]
  - [!each [*kubectl, *try-a], {<<: *map, data: !each [{k: a}, {k: b}, {l: b}, {k: b, l: b}, {m: b}, {o: b}]}, *apply]
  - [[*kubectl, "&force=true"], {<<: *map, metadata: {name: x, annotations: {*last : !each [other, ""], c: !each [omit, "a&b"]}}}, *apply]
  - [*by-u, {metadata: {annotations: {*last : nonsense}}}, *merge]
  - [*kubectl, {<<: *map, data: {k: b}}, *apply]
  - [*by-u, {metadata: {annotations: {*last : '{"apiVersion":"v2","kind":"ConfigMap","data":{"k":"a"}}'}}}, *merge]
  - [*kubectl, {<<: *map, data: {k: b}}, *apply]
apply-longest-annotation:
  - [create configmaps, {metadata: {name: x, annotations: {*last : *said}}}]
  - [*kubectl, {<<: *map, data: {k: !each ["<a*262015>", "<a*262016>", "<a*262017>", "<a*262018>"]}}, *apply]

managers-written:
  - MANAGED
  - [create configmaps, {metadata: *x, data: {k: a}}]
  - [*try-a, {data: {l: a}, metadata: {managedFields: !each [null, [], [{}], [{}, {}], [*entry], [*entry, {}], [{<<: *entry, operation: !each [Apply, Steal]}], [{<<: *entry, fieldsType: !each [omit, V2]}], [{<<: *entry, manager: !each [omit, a]}], [{<<: *entry, apiVersion: omit}], [{<<: *entry, time: omit, subresource: s}], [{<<: *entry, fieldsV1: !each [omit, {}, {"f:data": {".": {}}}, {"z:a": {}, "f:b": {"i:1": {}}}, {a: {}}, {"f:a": 1}, []]}]]}}, *merge]
  - ["create secrets?dryRun=All", {metadata: {name: x, managedFields: !each [[{}], [*entry], []]}}]
managers-by-subresource:
  - MANAGED
  - [create resourcequotas, {metadata: *x, spec: {hard: {pods: 1}}}]
  - ["patch resourcequotas/x/status?dryRun=All", {metadata: {managedFields: !each [[{}], [*entry]]}, status: {hard: {pods: 1}}}, *merge]
  - ["patch resourcequotas/x?fieldManager=u", {metadata: {labels: {status: a}}}, *merge]
  - [create configmaps, {metadata: *x, data: {status: a}}]
managers-take-and-lose:
  - MANAGED
  - ["create configmaps?fieldManager=a", {metadata: *x, data: {k: a, l: a}}]
  - [!each [*by-b, *by-a], {data: !each [{k: b}, {m: b}, {l: null}, null]}, *merge]
managers-only-later:
  - MANAGED
  - [create configmaps, {metadata: *x, data: {k: a}}]
  - [*by-a, {metadata: {managedFields: [!each [*entry, {<<: *entry, time: "2020-02-02T00:00:00Z"}, {<<: *entry, manager: o}]]}}, *merge]
managers-too-many:
  - MANAGED
  - [create configmaps, {metadata: {name: x, managedFields: [{<<: *entry, operation: Apply}, {<<: *entry, manager: z, fieldsV1: {"f:z": {}}, time: "2020-01-01T00:00:00Z"}, &later {<<: *entry, manager: m1, time: "2020-02-01T00:00:00Z"}, {<<: *later, manager: m2}, {<<: *later, manager: m3}, {<<: *later, manager: m4}, {<<: *later, manager: m5}, {<<: *later, manager: m6}, {<<: *later, manager: m7}, {<<: *later, manager: m8}]}}]
  - [*by-a, {data: {a: a}}, *merge]
  - [*by-b, {data: {b: a}}, *merge]
  - [*by-u, {data: {u: a}}, *merge]
  - [*by-a, {metadata: {managedFields: [*entry, {<<: *later, manager: ancient-changes}, *later, {<<: *later, manager: m2}, {<<: *later, manager: m3}, {<<: *later, manager: m4}, {<<: *later, manager: m5}, {<<: *later, manager: m6}, {<<: *later, manager: m7}, {<<: *later, manager: m8}, {<<: *later, manager: m9}, {<<: *later, manager: o}]}}, *merge]
managers-out-of-order:
  - MANAGED
  - [create configmaps, {metadata: {name: x, managedFields: [*later, {<<: *later, manager: m2}, {<<: *later, manager: m3}, {<<: *later, manager: m4}, {<<: *later, manager: m5}, {<<: *later, manager: m6}, {<<: *later, manager: m7}, {<<: *later, manager: m8}, {<<: *later, manager: m9}, {<<: *entry, manager: o}, {<<: *entry, manager: p}]}}]
managers-of-new-objects:
  - MANAGED
  - [create replicationcontrollers, {metadata: *x, spec: {template: *web}}]
  - [!each [create statefulsets, create daemonsets, create replicasets], {metadata: *x, spec: {selector: *ofweb, template: *web}}]
  - [!each [patch statefulsets/x/status, patch replicasets/x/status], {status: {observedGeneration: 1}}, *merge]
  - [create persistentvolumeclaims, {metadata: *x, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1}}}}]
  - [create cronjobs, {metadata: *x, spec: {schedule: "@daily", jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [*a]}}}}}}]
  - [create events, {metadata: *x, involvedObject: {namespace: NAMESPACE}, source: {host: a}}]
  - [create controllerrevisions, {metadata: *x, revision: 0, data: {a: b}}]
  - ["create priorityclasses?dryRun=All", {metadata: *x, value: !each [0, 1]}]
  - [create rolebindings, {metadata: *x, roleRef: {kind: Role, name: a}}]
  - [create horizontalpodautoscalers, {metadata: *x, spec: {maxReplicas: 2, scaleTargetRef: {name: a, kind: Deployment, apiVersion: apps/v1}}}]

pod-resized:
  - MANAGED
  - [create pods, {metadata: *x, spec: {containers: [{<<: *a, resources: {requests: {cpu: 1}}}]}}]
  - ["patch pods/x/resize?fieldManager=u", {metadata: {labels: {a: b}}, spec: {activeDeadlineSeconds: 1, containers: [{name: a, image: b, resources: !each [{requests: {cpu: !each [2, 2, -1]}}, {requests: null}]}]}}, *smp]
  - ["patch pods/x/resize?fieldManager=u", {spec: {containers: [!each [*b, {name: a, resizePolicy: [{resourceName: cpu, restartPolicy: RestartContainer}]}]]}}, *smp]
  - [["patch pods/x/resize?fieldManager=a", !each ["", "&force=true"]], {<<: *pod, spec: {containers: [{name: a, resources: {requests: {cpu: 3}}}]}}, *apply]
pod-debugged:
  - MANAGED
  - [create pods, {metadata: *x, spec: {containers: [*a]}}]
  - ["patch pods/x/ephemeralcontainers?fieldManager=u", {metadata: {labels: {a: b}}, spec: {activeDeadlineSeconds: 1, ephemeralContainers: !each [[*b], [*b], [*a], [{<<: *b, image: c}], null]}}, *smp]
  - [patch pods/x, {metadata: {managedFields: [{}]}}, *merge]
  - [patch pods/x/ephemeralcontainers, {spec: {ephemeralContainers: [!each [*b, {name: c, image: c}]]}}, *smp]
pod-mirrored:
  - [create pods, {metadata: {name: x, annotations: {kubernetes.io/config.mirror: a}}, spec: {nodeName: a, containers: [*a]}}]
  - [!each [patch pods/x/ephemeralcontainers, patch pods/x/resize], {spec: {ephemeralContainers: [*b]}}, *smp]
