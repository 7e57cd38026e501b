# What a kube-apiserver 1.20 does otherwise (model/apiserver/release.py).

parts:
  - &x {name: x}
  - &m merge-patch+json
  - &c [{name: c, image: "i:1"}]
  - &web {app: web}
  - &one {ports: [{port: 80}]}
  - &fixed {ports: [{port: 80}], clusterIP: 10.0.0.5}
  - &on-node {containers: *c, nodeName: n1}

old-services:
  - [!each [update services/x, "update services/x/status?dryRun=All", update configmaps/x, "update leases/x?dryRun=All"], {metadata: {name: x, uid: u}}]
  - [update services/x, {metadata: *x, spec: *one}]
  - [create services, {metadata: {name: x, finalizers: [e.com/f]}, spec: !each [{}, *fixed]}]
  - [update services/x, {metadata: *x, spec: !each [*one, *fixed]}]
  - [edit services/x, !each [{metadata: {uid: other}}, {metadata: {resourceVersion: "99999"}}, {spec: {clusterIP: !each [omit, null, 10.0.0.6], clusterIPs: !each [omit, null]}}, {spec: {selector: *web}}]]
  - delete services
  - delete services/x
  - [create services, {metadata: {name: z}, spec: *fixed}]
  - [patch services/x, {metadata: {finalizers: null}}, *m]
  - get services
old-nulls:
  - [create configmaps, {metadata: *x, data: {k: a}}]
  - ["patch configmaps/x?dryRun=All", !each [{metadata: {labels: {a: null}}}, {data: {k: null, l: b}}], !each [*m, strategic-merge-patch+json]]
  - ["patch configmaps/x?dryRun=All", !each [{data: {$patch: replace, l: b}}, {metadata: {$patch: replace, name: x, labels: {a: b}}}, {metadata: {finalizers: [e.com/f]}}], strategic-merge-patch+json]
  - [patch configmaps/x, {metadata: {ownerReferences: [{kind: Pod, name: p, apiVersion: v1}]}}, *m]
old-directives:
  - [create configmaps, {metadata: {name: x, labels: {a: b}}, data: {k: a}}]
  - ["patch configmaps/x?dryRun=All", !each [{data: {$patch: delete}}, {metadata: {$patch: replace, name: x, annotations: {a: null}}}], strategic-merge-patch+json]
old-graces:
  - [create pods, !each [{metadata: {name: a}, spec: {<<: *on-node, terminationGracePeriodSeconds: 10}}, {metadata: {name: b}, spec: *on-node}]]
  - &all !each [delete pods, get pods]
  - [create pods, !each [{metadata: {name: "0", finalizers: [e.com/f]}, spec: {containers: *c}}, {metadata: {name: c}, spec: *on-node}]]
  - delete pods/0
  - *all
  - [create pods, {metadata: {name: d}, spec: *on-node}]
  - [delete pods, {gracePeriodSeconds: 20}]
  - get pods
  - [create configmaps, {metadata: *x}]
  - delete configmaps
old-pods:
  - WARNINGS
  - [create pods, {metadata: {name: x, labels: *web, generation: 3}, spec: {containers: [{name: c, image: i, env: [{name: A}, {name: A}]}]}}]
  - [patch pods/x/status, {status: {qosClass: null, nominatedNodeName: n2, phase: Running, conditions: [{type: Ready, status: "True"}]}}, *m]
  - [create pods/x/binding, {metadata: *x, target: {name: n1}}]
  - get pods/x/resize
  - [["create ", &budgets /apis/policy/v1beta1/namespaces/NAMESPACE/poddisruptionbudgets], {metadata: *x, spec: {minAvailable: 1, selector: {matchLabels: *web}}}]
  - [["patch ", *budgets, /x/status], {status: {observedGeneration: 1, disruptionsAllowed: 1}}, *m]
  - [create pods/x/eviction, {apiVersion: policy/v1beta1, kind: Eviction, metadata: *x}]
  - [["get ", !each [pods, *budgets, deployments/x/scale]]]
  - delete pods/x?gracePeriodSeconds=0
old-managers:
  - MANAGED
  - [create replicasets, {metadata: *x, spec: {selector: {matchLabels: *web}, template: {metadata: {labels: *web}, spec: {containers: *c}}}}]
  - ["patch replicasets/x/status?fieldManager=b", {status: {replicas: 1}}, *m]
  - ["patch replicasets/x/scale?fieldManager=c", {spec: {replicas: 2}}, *m]
  - ["patch replicasets/x?fieldManager=d", {status: {replicas: 2}}, *m]
