# ReplicaSets: whom they take in, whom they delete first, what they wait for.
kinds: [ReplicaSet, Pod]
counts: [create Pod, delete Pod]
also: ['.*fullyLabeledReplicas']
uses: words/pods.yaml
words:
  set: create ReplicaSet web workload spec.replicas=$1
  size: patch ReplicaSet web spec.replicas=$1
  touch: patch ReplicaSet web note($1)
  cost: 'metadata.annotations={controller.kubernetes.io/pod-deletion-cost: "$1"}'
  two: pod(a); pod(b)
  crowd: pod(a) spec.nodeName=m cost(0); pod(b); pod(c); up(a, -5); up(b, -100); up(c, -1000)
  parent: create ConfigMap p
  child: owner(v1, ConfigMap, p, true)
  rc: create ReplicationController web body(spec.template.) spec.replicas=$1
stories:
  grows: set(8) | size(0)
  unbound-first: pod(a); pod(b) spec.nodeName=null spec.schedulerName=nobody cost(5); set(1)
  pending-before-unknown: pod(a); pod(b) cost(5); phase(a, Unknown); set(1)
  unknown-before-running: pod(a); pod(b) cost(5); phase(a, Running); phase(b, Unknown); set(1)
  unready-first: pod(a); pod(b) cost(5); up(a); down(b); set(1)
  cheap-first: pod(a) cost(1); pod(b); pod(c) cost(-1); set(2) | size(1)
  cheap-before-young: pod(a); pod(b) cost(1); up(a, -1000); up(b); set(1)
  ready-of-late: two; up(a, -400); up(b, -200); set(1)
  ready-just-now: two; up(a, -3); up(b, +100); set(1)
  ready-undated: two; up(a, -3); up(b) status.conditions.0.lastTransitionTime=null; set(1)
  ready-undated-or-to-come: two; up(a, +100) restarts(1); up(b) status.conditions.0.lastTransitionTime=null; set(1)
  ready-at-a-power: two; up(a, -551); up(b, -545); set(1)
  unready-has-no-age: two; down(a, -5); down(b, -1000) restarts(1); set(1)
  restarted-first: two; up(a, -9) restarts(1); up(b, -9) restarts(2); set(1)
  young-first: pod(a) | | pod(b) | set(1)
  crowded-alone: crowd; set(2)
  crowded-in-a-family: parent; crowd; set(2) child
  crowded-by-a-sibling: >
    parent; pod(a) spec.nodeName=m; pod(b); up(a, -5); up(b, -1000);
    create ReplicaSet old workload child spec.selector.matchLabels.app=old spec.template.metadata.labels.app=old | set(1) child
  crowded-by-strangers: parent; pod(a) spec.nodeName=m; pod(b); pod(c) metadata.labels.app=x; pod(d); phase(d, Failed); up(a, -5); up(b, -1000); set(1) child
  available: two; up(a, -97); up(b, -87); set(2) spec.minReadySeconds=100 | | down(a)
  labelled: pod(a); set(2) spec.template.metadata.labels.tier=x | patch Pod a metadata.labels.tier=y | patch Pod a metadata.labels.tier=x
  template: set(1) spec.template.metadata.annotations.a=b spec.template.metadata.finalizers=[example.com/kept] | size(0)
  ended: pod(a); phase(a, Succeeded); set(1) | phase(one live, Failed) | relabel(all ended, x)
  leaving-orphan: pod(a); leave(a); set(1)
  of-another: parent; pod(a) child; set(1) | disown(a) cost(5)
  further-owner: parent; pod(a) owner(v1, ConfigMap, p, false); set(1) | relabel(a, x) | relabel(a, web) cost(5)
  owned-not-managed: set(1) | pod(a) cost(5) owner(apps/v1, ReplicaSet, web, false)
  orphan-comes: set(1) | pod(a) cost(5) | pod(b) metadata.labels.app=x | disown(a)
  owner-goes: two; set(2) kept | delete ReplicaSet web; relabel(a, x); pod(c) | size(0)
  owner-goes-unseen: set(0) kept | hold ReplicaSet; delete ReplicaSet web; pod(a) | release ReplicaSet
  owner-gone-unseen: set(0) | hold ReplicaSet; delete ReplicaSet web; pod(a) | set(1); patch Pod a metadata.labels.b=c | release ReplicaSet
  orphan-gone-unseen: two | hold Pod; kill(a); kill(b); set(1) | release Pod
  orphan-changed-unseen: pod(a) | hold Pod; patch Pod a note; set(1) | release Pod
  orphan-replaced-unseen: pod(a) | hold Pod; kill(a); pod(a) metadata.labels.app=x; set(1) | release Pod
  adoption-refused: pod(a); refuse_write Pod update; set(2) | allow Pod update; touch
  adoption-fails: pod(a); fails(Pod, update); set(1)
  owner-unread: pod(a); refuse_write ReplicaSet get; set(2) | allow ReplicaSet get; touch
  owner-not-asked: refuse_write ReplicaSet get; set(1)
  release-refused: pod(a); set(1) | refuse_write Pod update; relabel(a, x) | hold Pod; kill(a); allow Pod update; touch | release Pod
  expects-pods: hold Pod; set(2) | size(3) | release Pod
  expects-one: hold Pod; set(1) | touch | release Pod; size(2)
  expects-deletions: set(2) | hold Pod; size(1) | size(3) | release Pod
  expects-leaving: set(2) slow | size(1) | size(2) | kill(all terminating)
  expects-no-more: hold Pod; set(1) gives-up
  namesake-expects-nothing: hold Pod; set(1) | delete ReplicaSet web; set(2)
  victim-gone-unseen: {counts: [create Pod], rounds: "pod(a); set(1) | hold Pod; kill(a); size(0) | size(2) | release Pod"}
  first-refused: hold Pod; fails(Pod, create); set(4) | release Pod
  second-refused: hold Pod; fails(Pod, create) after=1; set(8) | release Pod
  one-of-two-refused: hold Pod; fails(Pod, create) after=1; set(2) | touch | release Pod
  fourth-refused: hold Pod; fails(Pod, create) after=3; set(9) | release Pod
  last-refused: fails(Pod, create) after=3; set(5) | hold Pod; size(6) | touch
  creations-refused: refuse_write Pod create after=1; set(3) | touch | allow Pod create; touch
  deletions-refused: set(2) | refuse_write Pod delete; size(1) | refuse_write Pod create; size(3) | allow Pod delete; size(0)
  deletion-fails: set(3) | hold Pod; fails(Pod, delete); size(0) | release Pod
  status-fails: set(1) | refuse_write ReplicaSet/status update times=3; well
  idle: {counts: [update ReplicaSet/status, update Pod], rounds: "set(1) | patch Pod one note | well"}
  replication: {kinds: [ReplicationController, Pod], rounds: "rc(1) | pod(a) cost(5) | up(a) | refuse_write Pod create; kill(a)"}
