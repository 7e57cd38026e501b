# StatefulSets: order, versions, claims.
kinds: [StatefulSet, ControllerRevision, Pod, PersistentVolumeClaim]
also: ['Pod\.spec\.hostname', 'PersistentVolumeClaim\.metadata\.owner']
uses: words/pods.yaml
words:
  set: create StatefulSet web workload spec.serviceName=web spec.replicas=$1
  many: set($1) spec.podManagementPolicy=Parallel
  edit: patch StatefulSet web
  size: edit spec.replicas=$1
  to: edit of($1)
  touch: edit metadata.labels.touched=rROUND
  rolling: spec.updateStrategy.rollingUpdate.$1=$2
  by-hand: spec.updateStrategy.type=OnDelete
  history: spec.revisionHistoryLimit=$1
  disks: "spec.volumeClaimTemplates=[{metadata: {name: data, labels: {a: b}}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]"
  claim: "create PersistentVolumeClaim data-web-$1 spec={accessModes: [ReadWriteOnce], resources: {requests: {storage: 2Gi}}}"
  unclaim: delete PersistentVolumeClaim data-web-0; patch PersistentVolumeClaim data-web-0 metadata.finalizers=null
  policy: "spec.persistentVolumeClaimRetentionPolicy={whenDeleted: $1, whenScaled: $2}"
  member: "pod(web-$1) metadata.labels={statefulset.kubernetes.io/pod-name: web-$1}"
  three: member(0); member(1); member(2); up(web-0, -500); up(web-1, -500); up(web-2, -500)
  squat: "delete ControllerRevision $1; create ControllerRevision $1 revision=1 metadata.labels.controller=x data={spec: {template: {spec: {containers: [{image: web:9}]}}}}"
stories:
  in-order: set(2) slow | well | well | size(0) | kill(web-1) | kill(web-0)
  at-once: many(4) slow | size(1)
  no-service: set(1) spec.serviceName=null note spec.template.metadata.annotations.a=b spec.template.metadata.finalizers=[example.com/kept]
  waits-until-available: set(2) spec.minReadySeconds=13 | well | | up(web-1, -100)
  looks-late: set(1) spec.minReadySeconds=13 | up(web-0, -10) | |
  ready-not-running: set(2) | up(web-0) status.phase=Pending
  ended: many(2) | phase(web-0, Failed) | phase(web-1, Succeeded)
  ended-and-kept: {counts: [delete Pod], rounds: "member(0) kept; phase(web-0, Failed) | set(2) | touch"}
  ended-stays: many(1) | refuse_write Pod delete; phase(web-0, Failed); size(3) | allow Pod delete; touch
  leaving-holds-up: set(1) | well | leave(web-0); size(2)
  strangers: pod(web-x); pod(other-0); pod(web); pod(web-0-1); set(0)
  stranger-is-let-go: set(0) | pod(other-0) owner(apps/v1, StatefulSet, web, true)
  name-is-taken: pod(web-0) metadata.labels.app=x; many(3) by-hand | relabel(web-0, web)
  named-anew: pod(web-0); up(web-0); set(2) by-hand
  naming-refused: 'set(1) | well | refuse_write Pod update; patch Pod web-0 metadata.labels={statefulset.kubernetes.io/pod-name: x}; size(2) | fails(Pod, update); touch'
  unwell-condemned: three; down(web-1); down(web-2); set(1) by-hand | up(web-1)
  first-unwell-goes: three; down(web-2); set(1) by-hand
  well-one-goes: three; down(web-1); set(1) by-hand
  leaving-condemned: three; set(3) by-hand | leave(web-1); down(web-2); size(1)
  unavailable-condemned: three; up(web-1); up(web-2); set(1) by-hand spec.minReadySeconds=100
  one-unavailable-condemned: three; up(web-2); set(1) by-hand spec.minReadySeconds=100
  condemned-once: {counts: [delete Pod], rounds: "member(0); set(1) by-hand | leave(web-0); size(0) | touch"}
  condemned-gone-unseen: many(3) | hold Pod; kill(web-2); size(0) | release Pod
  condemning-fails: many(1) | refuse_write Pod delete times=3; size(0)
  starts-later: many(2) spec.ordinals.start=3 | edit spec.ordinals.start=2
  rolls: many(2) | well | to(2) | well | well | to(1)
  rolls-in-order: set(2) slow | well | well | to(2) | kill(web-1) | well
  rolls-two: many(3) slow rolling(maxUnavailable, 2) | well | to(2) | kill(web-2) | well
  rolls-past-the-leaving: many(3) slow rolling(maxUnavailable, 2) | well | leave(web-2); to(2)
  rolls-a-share: many(3) rolling(maxUnavailable, 50%) | well | to(2)
  rolls-at-least-one: many(2) rolling(maxUnavailable, 10%) | well | to(2)
  rolls-not-the-unwell: many(3) | up(web-2) | to(2)
  rolls-while-it-grows: many(1) rolling(maxUnavailable, 2) | well | size(2) of(2)
  rolling-fails: many(1) | well | refuse_write Pod delete times=3; to(2)
  rolls-the-gone: many(2) rolling(maxUnavailable, 2) | well | hold Pod; kill(web-1); to(2) | release Pod
  partition: many(2) rolling(partition, 1) | well | to(2) | well | kill(web-0) | well
  partition-from-start: many(2) rolling(partition, 1) spec.ordinals.start=2 | well | to(2) | well | kill(web-2)
  bare-strategy: many(2) spec.updateStrategy.type=RollingUpdate spec.ordinals.start=1 | well | to(2) | once(kill(web-1)) | well | well
  bare-strategy-grows: many(1) spec.updateStrategy.type=RollingUpdate spec.ordinals.start=1 | to(2) | size(2) | once(kill(web-1))
  by-hand: many(1) by-hand | well | to(2) | once(kill(web-0)) | well
  done-only-without-others: many(2) slow | well | size(1) of(2) | kill(web-0) | well | kill(web-1)
  is-leaving: many(1) kept | delete StatefulSet web; size(2) | well | to(2)
  forgets: set(0) history(1) | to(2) | to(3) | to(2) | edit history(0)
  forgets-not-the-living: many(1) history(0) by-hand | to(2) | kill(web-0) | to(3) | to(4)
  forgets-none-below-the-limit: set(0) history(3); to(2) | to(3) | touch
  forgetting-fails: set(0) | to(2) | refuse_write ControllerRevision delete times=3; edit history(0)
  version-refused: refuse_write ControllerRevision create; set(1) | allow ControllerRevision create; touch
  return-refused: set(0) | to(2) | refuse_write ControllerRevision update; to(1) | allow ControllerRevision update; touch
  version-unseen: hold ControllerRevision; set(1) | size(0) | refuse_write ControllerRevision get; size(1)
  version-taken-in: set(0) | refuse_write ControllerRevision update; patch ControllerRevision one metadata.ownerReferences=null; size(1) | allow ControllerRevision update; touch
  version-deleted: set(0) | delete ControllerRevision one | touch
  version-collides: set(0) | squat(one); touch | to(2)
  adoption-refused: member(0); refuse_write Pod update; many(2) by-hand | allow Pod update; touch
  creation-refused: refuse_write Pod create; many(2) | allow Pod create; touch
  second-batch-is-last: pod(web-1) metadata.labels.app=x; many(5)
  third-batch-is-last: pod(web-3) metadata.labels.app=x; many(9)
  last-batch-fails: pod(web-1) metadata.labels.app=x; member(5); many(2)
  status-fails: set(1) | refuse_write StatefulSet/status update times=2; well
  idle: {counts: [update StatefulSet/status, update ControllerRevision, update Pod], rounds: "set(1) | well | touch"}
  claims-idle: {counts: [update PersistentVolumeClaim], rounds: "many(1) disks policy(Delete, Delete) | well | touch"}
  volumes: "claim(1); many(2) disks spec.template.spec.volumes=[{name: data, emptyDir: {}}, {name: more, emptyDir: {medium: Memory}}]"
  claims-follow-the-policy: many(2) disks slow | edit policy(Delete, Retain) | size(1) | edit policy(Delete, Delete) | edit policy(Retain, Retain)
  claims-in-order: set(1) disks policy(Delete, Delete) slow | edit policy(Retain, Delete) | well | size(0) | kill(web-0)
  claim-comes-back: many(1) disks slow policy(Retain, Delete) | size(0) | size(1) | kill(web-0)
  claim-refused: refuse_write PersistentVolumeClaim create; many(2) disks | allow PersistentVolumeClaim create; touch
  claim-unseen: hold PersistentVolumeClaim; claim(0); set(1) disks | release PersistentVolumeClaim; touch
  claim-is-leaving: claim(0) kept; delete PersistentVolumeClaim data-web-0; many(2) disks
  claim-of-the-pending: many(1) disks | unclaim; touch | delete PersistentVolumeClaim data-web-0; size(2)
  claim-of-the-running: many(1) disks policy(Delete, Retain) | well | unclaim; touch
  claim-of-another: create ConfigMap web-0; claim(0) owner(v1, ConfigMap, web-0, false); many(1) disks policy(Delete, Delete) | edit policy(Retain, Retain)
  claim-of-another-pod: pod(x); claim(0) owner(v1, Pod, x, false); many(1) disks policy(Delete, Delete)
  claim-managed-by-another: create ConfigMap p; claim(0) owner(v1, ConfigMap, p, true); many(1) disks policy(Delete, Delete)
  claim-of-a-predecessor: refuse_write PersistentVolumeClaim delete; claim(0) owner(v1, Pod, web-0, false); many(2) disks policy(Delete, Delete) | edit policy(Delete, Retain)
  owning-refused: many(1) disks | refuse_write PersistentVolumeClaim update; size(2) policy(Delete, Delete) | size(0) | allow PersistentVolumeClaim update; size(1)
  lacks-volumes: member(0); up(web-0); set(2) disks by-hand
  lacks-volumes-and-claims: member(0); up(web-0); refuse_write PersistentVolumeClaim create; set(2) disks by-hand
  # A version that is deleted comes back with the next sync, and so shows what brings one about.
  sleeps-through-strangers: create ConfigMap p; set(0) | delete ControllerRevision one; pod(a) metadata.labels.app=x; pod(b) owner(v1, ConfigMap, p, true) | disown(b)
  sleeps-through-old-orphans: pod(a); pod(b); set(0) | delete ControllerRevision one; patch Pod a note; kill(a) | patch Pod b metadata.labels.b=c
  collision-is-counted: {kinds: [StatefulSet, ControllerRevision], also: ['.*collisionCount'], rounds: "refuse_write ControllerRevision create; set(0); patch StatefulSet/status web status.collisionCount=1; allow ControllerRevision create; touch | squat(one); touch"}
  replaces-past-the-gone: {kinds: [Pod, ControllerRevision], rounds: "many(2) rolling(maxUnavailable, 2) | well | hold Pod; kill(web-1); to(2)"}
  pending-lacks-its-claim: set(1) disks | refuse_write PersistentVolumeClaim create; unclaim; touch | allow PersistentVolumeClaim create; touch
  making-fails: refuse_write Pod create times=3; many(2)
  claiming-fails: refuse_write PersistentVolumeClaim create times=3; set(1) disks
  volumes-are-not-asked-for: {counts: [update Pod], rounds: "member(0); up(web-0); refuse_write PersistentVolumeClaim create; set(1) disks by-hand | touch"}
  volumes-hold-up-the-rest: member(0); up(web-0); many(2) disks by-hand
  ended-is-waited-for: {counts: [create Pod], rounds: "member(0) kept; phase(web-0, Failed) | set(1)"}
  is-gone: set(1) disks policy(Delete, Retain) | well | delete StatefulSet web
