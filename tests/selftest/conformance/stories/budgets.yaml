# PodDisruptionBudgets.
kinds: [PodDisruptionBudget]
words:
  pdb: create PodDisruptionBudget web spec.selector.matchLabels.app=web
  least: pdb spec.minAvailable=$1
  most: pdb spec.maxUnavailable=$1
  spec: "$1metadata.labels.app=web $1spec={nodeName: n, terminationGracePeriodSeconds: 900, containers: [{name: c, image: c}]}"
  pod: 'create Pod $1 spec $2; patch Pod/status $1 status={phase: Running, conditions: [{type: Ready, status: "True"}]}'
  make: create $1 w spec.replicas=$2 spec.selector.matchLabels.app=web spec(spec.template.)
  of: "metadata.ownerReferences=[{apiVersion: $1, kind: $2, name: w, uid: $3, controller: true}]"
  kept: refuse_write $1 delete
  evicted: patch PodDisruptionBudget/status web status.disruptedPods.$1=$2
  touch: patch PodDisruptionBudget web metadata.labels.at=rROUND
stories:
  number: least(1); pod(p); pod(q) | delete Pod p | delete Pod q gracePeriodSeconds=0 | delete PodDisruptionBudget web
  neither: pod(p); pdb
  no-selector: least(0) spec.selector=null; pod(p) | patch PodDisruptionBudget web spec.selector={}
  expressions: "least(0) spec.selector.matchExpressions=[{key: a, operator: Exists}]; pod(p) | patch Pod p metadata.labels.a=b"
  unmanaged: most(1); pod(p) | make(ReplicaSet, 3)
  percent: make(ReplicaSet, 3); least(34%) | patch PodDisruptionBudget web spec.minAvailable=null spec.maxUnavailable=34% | patch PodDisruptionBudget web spec.maxUnavailable=5
  surge: make(Deployment, 2); most(1) | patch Deployment w spec.template.metadata.labels.v=w
  stateful: make(StatefulSet, 3); most(1)
  old-kind: create ReplicationController w spec.replicas=2 spec(spec.template.); most(1)
  set-of-another: create ConfigMap w; make(ReplicaSet, 2) of(v1, ConfigMap, uid of ConfigMap w); most(1)
  set-of-a-set: make(StatefulSet, 0); make(ReplicaSet, 2) of(apps/v1, StatefulSet, uid of StatefulSet w); most(1)
  no-scale: create ConfigMap w; pod(p); make(ReplicaSet, 1); most(1) | pod(q, of(v1, ConfigMap, uid of ConfigMap w))
  no-scale-needed: create ConfigMap w; pod(q, of(v1, ConfigMap, uid of ConfigMap w)); least(0)
  set-gone: kept(Pod); pod(p, of(apps/v1, ReplicaSet, gone)); most(1)
  set-namesake: kept(Pod); make(ReplicaSet, 0); pod(p, of(apps/v1, ReplicaSet, gone)); most(1)
  stateful-namesake: kept(Pod); make(StatefulSet, 0); pod(p, of(apps/v1, StatefulSet, gone)); most(1)
  deployment-gone: kept(ReplicaSet); make(ReplicaSet, 2) of(apps/v1, Deployment, gone); most(1)
  awaited: least(0); pod(p); pod(q); pod(r); evicted(p, NOW-106); evicted(q, NOW-96); evicted(r, NOW-130); evicted(s, NOW) | |
  awaited-goes: least(0); pod(p); evicted(p, NOW) | delete Pod p
  relabelled: least(0); pod(p) | patch Pod p metadata.labels.app=other | touch
  scaled-quietly: make(ReplicaSet, 1); most(1) | refuse_write Pod create; patch ReplicaSet w spec.replicas=3 | touch
  quiet: {counts: [update PodDisruptionBudget/status], rounds: "least(0); pod(p) | touch"}
  refused: refuse_write PodDisruptionBudget/status update times=2; least(1)
  set-unseen: hold ReplicaSet; make(ReplicaSet, 1); pod(p, of(apps/v1, ReplicaSet, uid of ReplicaSet w)); most(1); release ReplicaSet
