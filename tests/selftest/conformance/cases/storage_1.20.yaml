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
  - [!each [PUT services/x, "PUT services/x/status?dryRun=All", PUT configmaps/x, "PUT leases/x?dryRun=All"], {metadata: {name: x, uid: u}}]
  - [PUT services/x, {metadata: *x, spec: *one}]
  - [POST services, {metadata: {name: x, finalizers: [e.com/f]}, spec: !each [{}, *fixed]}]
  - [PUT services/x, {metadata: *x, spec: !each [*one, *fixed]}]
  - [EDIT services/x, !each [{metadata: {uid: other}}, {metadata: {resourceVersion: "99999"}}, {spec: {clusterIP: !each [omit, null, 10.0.0.6], clusterIPs: !each [omit, null]}}, {spec: {selector: *web}}]]
  - DELETE services
  - DELETE services/x
  - [POST services, {metadata: {name: z}, spec: *fixed}]
  - [PATCH services/x, {metadata: {finalizers: null}}, *m]
  - GET services
old-nulls:
  - [POST configmaps, {metadata: *x, data: {k: a}}]
  - ["PATCH configmaps/x?dryRun=All", !each [{metadata: {labels: {a: null}}}, {data: {k: null, l: b}}], !each [*m, strategic-merge-patch+json]]
  - ["PATCH configmaps/x?dryRun=All", !each [{data: {$patch: replace, l: b}}, {metadata: {$patch: replace, name: x, labels: {a: b}}}, {metadata: {finalizers: [e.com/f]}}], strategic-merge-patch+json]
  - [PATCH configmaps/x, {metadata: {ownerReferences: [{kind: Pod, name: p, apiVersion: v1}]}}, *m]
old-directives:
  - [POST configmaps, {metadata: {name: x, labels: {a: b}}, data: {k: a}}]
  - ["PATCH configmaps/x?dryRun=All", !each [{data: {$patch: delete}}, {metadata: {$patch: replace, name: x, annotations: {a: null}}}], strategic-merge-patch+json]
old-graces:
  - [POST pods, !each [{metadata: {name: a}, spec: {<<: *on-node, terminationGracePeriodSeconds: 10}}, {metadata: {name: b}, spec: *on-node}]]
  - &all !each [DELETE pods, GET pods]
  - [POST pods, !each [{metadata: {name: "0", finalizers: [e.com/f]}, spec: {containers: *c}}, {metadata: {name: c}, spec: *on-node}]]
  - DELETE pods/0
  - *all
  - [POST pods, {metadata: {name: d}, spec: *on-node}]
  - [DELETE pods, {gracePeriodSeconds: 20}]
  - GET pods
  - [POST configmaps, {metadata: *x}]
  - DELETE configmaps
old-pods:
  - WARNINGS
  - [POST pods, {metadata: {name: x, labels: *web, generation: 3}, spec: {containers: [{name: c, image: i, env: [{name: A}, {name: A}]}]}}]
  - [PATCH pods/x/status, {status: {qosClass: null, nominatedNodeName: n2, phase: Running, conditions: [{type: Ready, status: "True"}]}}, *m]
  - [POST pods/x/binding, {metadata: *x, target: {name: n1}}]
  - GET pods/x/resize
  - [["POST ", &budgets /apis/policy/v1beta1/namespaces/NAMESPACE/poddisruptionbudgets], {metadata: *x, spec: {minAvailable: 1, selector: {matchLabels: *web}}}]
  - [["PATCH ", *budgets, /x/status], {status: {observedGeneration: 1, disruptionsAllowed: 1}}, *m]
  - [POST pods/x/eviction, {apiVersion: policy/v1beta1, kind: Eviction, metadata: *x}]
  - [["GET ", !each [pods, *budgets, deployments/x/scale]]]
  - DELETE pods/x?gracePeriodSeconds=0
old-managers:
  - MANAGED
  - [POST replicasets, {metadata: *x, spec: {selector: {matchLabels: *web}, template: {metadata: {labels: *web}, spec: {containers: *c}}}}]
  - ["PATCH replicasets/x/status?fieldManager=b", {status: {replicas: 1}}, *m]
  - ["PATCH replicasets/x/scale?fieldManager=c", {spec: {replicas: 2}}, *m]
  - ["PATCH replicasets/x?fieldManager=d", {status: {replicas: 2}}, *m]
