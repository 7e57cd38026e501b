# Deployments: versions, sizes, conditions, history.
kinds: [Deployment, ReplicaSet, Pod]
also: ['.*/revision-history']
uses: words/pods.yaml
words:
  deploy: create Deployment web workload spec.replicas=$1
  edit: patch Deployment web
  size: edit spec.replicas=$1
  to: edit of($1)
  touch: edit metadata.labels.touched=rROUND
  pause: edit spec.paused=true
  resume: edit spec.paused=false
  recreate: spec.strategy.type=Recreate
  bounds: "spec.strategy.rollingUpdate={maxSurge: $1, maxUnavailable: $2}"
  deadline: spec.progressDeadlineSeconds=$1
  never: deadline(2147483647)
  history: spec.revisionHistoryLimit=$1
  says: 'metadata.annotations={deployment.kubernetes.io/$1: "$2"}'
  back: 'edit metadata.annotations={deprecated.deployment.rollback.to: "$1"}'
  # name, image, replicas
  set: create ReplicaSet $1 workload of($2) spec.replicas=$3 metadata.labels.app=web spec.selector.matchLabels.pod-template-hash=h$1 spec.template.metadata.labels.pod-template-hash=h$1
  old: set($1, $2, 0) says(revision, $2)
  three: old(a, 1) metadata.annotations.why=a; old(b, 2); old(c, 3); deploy(0) of(3) metadata.annotations.cause=c
  stuck: deploy($1) bounds($2, $3) | well | to(2) |
stories:
  rolls: deploy(2) | well | to(2) | well | well | down(one) | well
  rolls-without-surge: deploy(2) bounds(0, 10%) | well | to(2) | well | well
  rolls-over: stuck(3, 1, 1) to(3) | well | well
  rolls-the-unwell: deploy(3) bounds(1, 1) | up(one) | to(2) | up(all ~web:2)
  all-may-miss: deploy(1) bounds(0, 5) | to(2)
  grows-midway: stuck(3, 2, 1) size(7) | size(2) | size(0)
  same-total: stuck(2, 2, 0) size(3) bounds(1, 0)
  other-surge: deploy(1) | edit bounds(3, 0) | pause | size(2)
  other-surge-midway: stuck(2, 1, 0) pause | edit bounds(3, 0)
  size-and-version: deploy(1) | well | size(3) of(2)
  empty-one-is-no-scaling: deploy(1) | well | to(2) | well | size(2) | well | to(3)
  unannotated: set(a, 2, 2); set(b, 3, 1) | well | deploy(6) spec.paused=true
  annotated-with-nonsense: set(a, 1, 1) says(desired-replicas, x) says(max-replicas, y) says(revision, z) | deploy(2)
  annotated-for-this-size: set(a, 1, 1) says(desired-replicas, 2) | deploy(1) | size(2)
  saturated: set(a, 2, 1); set(b, 1, 2) says(desired-replicas, 2) | well | deploy(2) spec.paused=true
  latest-grows: old(a, 2); old(b, 3); deploy(1) spec.paused=true | resume
  two-of-a-template: set(b, 1, 1) | set(a, 1, 1) | deploy(2)
  recreates: deploy(2) recreate slow | well | to(2) | kill(one) | kill(one) | up(one) | well
  recreates-back: deploy(1) recreate slow | to(2) | kill(one) | to(1) | kill(one) | size(2)
  recreates-beside-the-ended: deploy(1) recreate | phase(one, Failed) | phase(one live, Succeeded) | to(2)
  recreate-is-not-woken: deploy(1) recreate slow | to(2) | phase(one, Failed) | touch
  recreate-waits-for-all: deploy(1) recreate slow | phase(one, Failed) | to(2) | kill(one live) | touch
  recreate-waits-for-the-status: deploy(1) recreate | refuse_write ReplicaSet/status update; to(2) | allow ReplicaSet/status update; patch ReplicaSet one note
  recreate-midway: stuck(2, 1, 0) pause | size(4) recreate spec.strategy.rollingUpdate=null | resume
  recreate-mends-the-size: {kinds: [ReplicaSet], rounds: "deploy(2) recreate | patch ReplicaSet one spec.replicas=1"}
  mends-the-size: {kinds: [ReplicaSet], rounds: "deploy(1) | patch ReplicaSet one spec.replicas=3"}
  paused-at-first: deploy(1) spec.paused=true | resume | pause | resume
  paused-when-done: deploy(1) | well | pause | to(2) | size(2) | resume
  paused-has-time: deploy(1) deadline(13) | pause | | resume | | pause | resume
  late: deploy(2) deadline(3) | up(one) | well | down(one) | to(2)
  late-by-a-second: deploy(1) deadline(9) |
  progress-by-readiness: deploy(2) spec.minReadySeconds=13 | up(one) | | down(one ready)
  progress-by-more: deploy(1) | size(2) | size(1) | touch
  progress-by-fewer: stuck(2, 1, 0) refuse_write Pod create; kill(one ready) | kill(one unready)
  no-deadline: deploy(1) never | pause | resume deadline(600) | edit never
  nearly-no-deadline: deploy(1) deadline(2147483646)
  found: refuse_write Pod create; set(a, 1, 0); deploy(1)
  created: refuse_write Pod create; deploy(1) | allow Pod create; patch ReplicaSet one note
  created-uncounted: deploy(1) | well | refuse_write ReplicaSet/status update; to(2)
  nothing-to-roll: deploy(0) | to(2) | to(1) | to(2) | to(1)
  inherits: 'deploy(0) note metadata.annotations={kubectl.kubernetes.io/last-applied-configuration: x} | edit note spec.minReadySeconds=3 | to(2) note'
  high-revision: old(a, 7); deploy(0) of(7) | to(2)
  no-revision: set(a, 2, 0); deploy(0)
  back-to-the-last: three | back(0)
  back-to-the-first: three | back(1)
  back-to-itself: three | back(3) | back(9)
  back-to-nonsense: three | back(x) | to(4)
  back-to-nothing: deploy(0) | back(0)
  back-to-the-unnumbered: set(a, 2, 0); deploy(0) | back(0)
  back-while-paused: three | pause; back(1) | resume
  back-fails: three | fails(Deployment, update); back(1)
  forgets: old(a, 3); old(b, 2); old(c, 4); deploy(0) history(4) | edit history(2) | edit history(0)
  forgets-when-done: old(a, 2); deploy(1) history(0) | well
  forgets-while-paused: old(a, 2); set(b, 3, 1) says(revision, 3); deploy(1) history(0) spec.paused=true
  forgets-not-the-wanted: refuse_write Pod create; set(a, 2, 1) | deploy(1) history(0) spec.paused=true
  forgets-not-the-inhabited: set(a, 2, 1) | refuse_write Pod delete; deploy(0) history(0) spec.paused=true
  forgets-not-the-unseen: refuse_write ReplicaSet/status update; old(a, 2); deploy(0) history(0)
  forgets-not-at-a-new-size: old(a, 2); deploy(0) | size(1) history(0)
  forgets-not-on-the-way-back: old(a, 2); old(b, 3); deploy(1) | well | to(3) history(0)
  forgets-the-leaving-once: {counts: [delete ReplicaSet], rounds: "old(a, 2); old(b, 3) kept; deploy(0) | delete ReplicaSet b; edit history(1)"}
  forgetting-fails: old(a, 2); deploy(0) | fails(ReplicaSet, delete); edit history(0)
  forgets-the-gone: old(a, 2); old(b, 3); deploy(0) | hold ReplicaSet; delete ReplicaSet a; edit history(0)
  set-is-leaving: set(a, 1, 1) kept; deploy(1) | well | delete ReplicaSet a | size(2) | patch ReplicaSet a metadata.finalizers=null
  old-set-is-leaving: set(a, 1, 1) kept; deploy(1) | well | delete ReplicaSet a; to(2) | well
  is-leaving: deploy(1) kept | delete Deployment web | well | size(2) of(2)
  name-of-an-orphan: deploy(0) | patch ReplicaSet one metadata.labels.app=x
  name-of-another: create ConfigMap p; deploy(0) | patch ReplicaSet one owner(v1, ConfigMap, p, true)
  name-of-another-template: deploy(0) | patch ReplicaSet one of(5)
  own-name-unseen: hold ReplicaSet; deploy(1) | touch | release ReplicaSet
  orphan-comes: deploy(0) | old(a, 5) | patch ReplicaSet a metadata.ownerReferences=null
  adoption-refused: old(a, 1); refuse_write ReplicaSet update; deploy(0) | allow ReplicaSet update; touch
  creation-refused: refuse_write ReplicaSet create; deploy(1) | allow ReplicaSet create; touch
  creation-refused-for-ever: refuse_write ReplicaSet create; deploy(1) never
  creation-fails: refuse_write ReplicaSet create times=3; deploy(1)
  scaling-refused: deploy(1) | refuse_write ReplicaSet update; size(2) | fails(ReplicaSet, update); touch
  status-fails: deploy(1) | refuse_write Deployment/status update times=2; well
  idle: {counts: [update Deployment/status, update ReplicaSet], rounds: "deploy(1) | touch | well | touch | pause | touch"}
  recreate-shares-nothing: set(a, 2, 1); set(b, 3, 1) | deploy(4) recreate spec.paused=true
  recreate-grows-beside-its-pods: set(a, 1, 1) | deploy(2) recreate
  recreate-is-woken: deploy(1) recreate slow | to(2) | kill(one)
  own-name-is-no-collision: {kinds: [ReplicaSet], rounds: "hold ReplicaSet; deploy(0) | touch"}
  sized-with-nonsense: set(a, 1, 1) says(desired-replicas, x) says(max-replicas, y) | deploy(2)
  late-on-time: deploy(1) deadline(8)
  in-words: {also: ['Deployment.*message'], rounds: "set(a, 1, 0); deploy(1) deadline(3) | well | pause | resume"}
  begins-empty: set(a, 2, 1) | refuse_write ReplicaSet update after=1; deploy(1) bounds(0, 1)
  single-pod-scales-first: set(a, 2, 1) says(desired-replicas, 1) | well | deploy(3) bounds(1, 0)
  empty-of-another-size: old(a, 2) says(desired-replicas, 5); deploy(1)
  unwell-within-the-budget: set(a, 2, 2); set(b, 3, 2) | deploy(4) bounds(0, 1)
  same-total-shares-nothing: set(a, 2, 2) says(max-replicas, 9); set(b, 3, 2) says(max-replicas, 2) | deploy(3) bounds(1, 0) spec.paused=true
  is-gone: deploy(0) | delete Deployment web
