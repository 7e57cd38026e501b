# Snapshots for the workload controllers (notation: search/generation/snapshots.py).
.once: &once hold api-1; settle; stop
.wipe: &wipe {delete: Pod *, grace: 0}

stateful_set_states: &states
  settings: &stateful {controllers: [statefulset-controller]}
  script: *once
  snapshot:
    - statefulset=2 foreign with-claims ordinals.start=3 template/decorated template/scratch template/scratch=data
    - statefulset serviceName= template/subdomain=x template/hostname=x revisionHistoryLimit=-1: [revision=0, revision]
    - statefulset=2 deleted: [revision, revision=0 orphan, member=0 failed, member=1 ready orphan]
    - statefulset=3 minReadySeconds=30: [revision, member=0 ready=20, member=1 ready=5]
    - statefulset=2: [revision, member=0 ready terminating]
    - statefulset=2: [revision, member=0 succeeded]
    - statefulset: [revision=0 colliding]
    - statefulset=0: [revision colliding orphan of-predecessor]
    - statefulset=2 expressions with-claims: [revision, storing=0, data=0 orphan]
    - statefulset=0: [revision, ready, ready orphan, member=0 ready orphan terminating, member=1 ready app=other, revision=0 app=other]
    - statefulset=0 parallel: [revision, member=0 unready, member=1 failed]
    - statefulset=2: [revision, member=0 ready status.phase=Failed, member=1 ready status.phase=Pending]
    - statefulset=2: [revision, member=0 unready, member=1 failed, member=2 ready]
    - statefulset=4 parallel: [revision, member=0 failed, member=1 failed terminating, member=2 unready, member=5 unready, member=6 ready terminating]
    - statefulset: [revision=0, revision orphan, ready metadata.name=$owner-0 decorated, ready orphan, ready, ready orphan metadata.name=$owner-x-1]
    # Scaling down
    - statefulset=0: [revision, member=9 unready, member=10 ready]
    - statefulset=0: [revision, member=0 unready, member=1 unready]
    - statefulset=0 minReadySeconds=30: [revision, member=0 ready, member=1 ready=5]
    - statefulset=0 minReadySeconds=30: [revision, member=0 ready=5, member=1 ready=5]
    - statefulset=0: [revision, member=0 ready, member=1 ready terminating]
    - statefulset ordinals.start=1 updating: [revision=0, revision, member=0 ready, member=1 ready rev=0]
    # Updates
    - statefulset=2 updating: [revision=0, revision, member=0 ready]
    - statefulset updating revisionHistoryLimit=0: [revision=0, revision, revision=2, member=0 ready]
    - statefulset updating: [revision=0, revision, member=0 unready]
    - statefulset=2 updating on-delete status.currentReplicas=2 parallel: [revision=0, revision, member=0 ready rev=0]
    - statefulset on-delete revisionHistoryLimit=1: [revision=0, revision=2, revision=3, member=0 ready rev=0]
    - statefulset=2 updating parallel ordinals.start=5 rolling=partition=1: [revision=0, revision]
    - statefulset=2 updating parallel updateStrategy.type=RollingUpdate status.currentReplicas=1: [revision=0, revision]
    - statefulset=2 updating ordinals.start=1 rolling=partition=1 rolling=maxUnavailable=2: [revision=0, revision, member=1 ready rev=0, member=2 ready rev=0]
    - statefulset updating rolling=partition=5: [revision=0, revision, member=0 ready rev=0]
    - statefulset updating on-delete: [revision=0, revision, member=0 ready]
    - statefulset updating revisionHistoryLimit=0: [revision=0, revision, member=0 ready, member=1 ready rev=0 terminating]
    - statefulset=2 updating rolling=partition=1 revisionHistoryLimit=0: [revision=0, revision, member=0 failed rev=0, member=1 ready]
    - statefulset=2 parallel rolling=maxUnavailable=2: [revision, member=0 unready rev=0, member=1 ready rev=0]
    - statefulset=3 rolling=maxUnavailable=70%: [revision, member=0 ready rev=0, member=1 ready rev=0, member=2 ready rev=0]
    - statefulset rolling=maxUnavailable=10%: [revision, member=0 ready rev=0]
    - statefulset=2 parallel minReadySeconds=30: [revision, member=0 ready rev=0, member=1 ready=5]
    - statefulset=3 parallel rolling=maxUnavailable=2: [revision, member=0 ready rev=0, member=1 ready rev=0, member=2 ready rev=0 terminating]
    # Claims
    - statefulset with-claims: [revision, storing=0]
    - statefulset=2 parallel with-claims deletes=whenDeleted deletes=whenScaled: [revision, storing=0 unready, data=0 orphan]
    - statefulset=0 with-claims deletes=whenScaled: [revision, storing=0 ready terminating, storing=1 failed, data=0 orphan, data=1 orphan of-operator]
    - statefulset with-claims deletes=whenDeleted: [revision, storing=0, data=0 orphan decorated of-operator=false]
    - statefulset with-claims deletes=whenDeleted deletes=whenScaled ordinals.start=1: [revision, storing=0 ready, storing=1 ready, data=0, data=1 orphan of-pod=$owner-1]
    - statefulset with-claims: [revision, storing=0 ready, data=0, storing=1 ready, data=1 orphan]
    - statefulset=3 with-claims deletes=whenDeleted: [revision, storing=0 ready, storing=1 ready, storing=2 ready, data=0 orphan of-operator, data=1 orphan of-predecessor, data=2 orphan weakly-owned]
    - statefulset=2 parallel with-claims deletes=whenScaled: [revision, data=0 orphan of-pod=$owner-0, data=1]
    - statefulset with-claims: [revision, data=0 orphan of-pod=$owner-0]

stateful_set_combinations: &combinations
  settings: *stateful
  script: settle; stop
  snapshot:
    - ? >-
        24*statefulset=1|statefulset=2|statefulset=3 updating |parallel ||ordinals.start=1 |minReadySeconds=30
        |on-delete|rolling=partition=1|rolling=maxUnavailable=2|rolling=maxUnavailable=2+rolling=partition=1
      : - revision=0
        - revision
        - member=0 ready|ready|ready|ready=5|unready|failed|absent |rev=0|rev=0
        - member=1 ready|ready|ready|ready=5|ready+terminating|pending|absent |rev=0|rev=0
        - member=2 ready|ready=5|unready|ready+terminating|succeeded|absent |rev=0

gated_stateful_set_states:
  <<: *states
  settings: &gated {<<: *stateful, feature_gates: {MaxUnavailableStatefulSet: true}}

gated_stateful_set_combinations: {<<: *combinations, settings: *gated}

stateful_set_errors:
  steps: 150
  settings: *stateful
  snapshot:
    - statefulset=2 name=a parallel with-claims
    - statefulset=0 name=b with-claims deletes=whenScaled: [revision, storing=0 ready, data=0 orphan]
    - statefulset name=c revisionHistoryLimit=0: [revision, revision=2, member=0 ready rev=0 orphan]
    - statefulset=2 name=d parallel minReadySeconds=20: [revision, member=0 ready=15, member=1 failed]
  edits:
    wipe: *wipe
    hold: [{patch: PersistentVolumeClaim data-a-0, to: finalizer}, {delete: PersistentVolumeClaim data-a-0}, {delete: Pod a-0}]
  script: fail_once refuse_write; jump 60; edit hold; work 10; stop
  branches: ["0: hold api-1; edit wipe; work 28; stop"]

daemon_set_states:
  settings: &daemon {controllers: [daemonset-controller]}
  script: *once
  snapshot:
    - node name=n1 pool=a
    - node name=b1 pool=b
    - node name=b2 pool=b
    - node name=b3 pool=b
    - node name=c1 pool=c
    - node name=c2 pool=c no-schedule
    - node name=c3 pool=c no-execute
    - node name=d1 pool=d no-execute=node.kubernetes.io/unreachable unschedulable=true no-schedule=node.kubernetes.io/unschedulable no-schedule=node.kubernetes.io/pid-pressure
    - node name=d2 pool=d no-schedule=node.kubernetes.io/network-unavailable
    - daemonset=d foreign template/decorated template/prefers template/tolerates-unready
    - daemonset=d template/hostNetwork=true: [revision]
    - daemonset=b template/at=b2: [revision]
    - daemonset=b template/for=b2 template/for=b3: [revision, for=b3, for=gone, ready at=gone, pending]
    - daemonset=c: [revision, ready at=c1, ready at=c2, ready at=c3, ready, ready at=b1 terminating]
    - daemonset=c template/tolerates=5: [revision, ready at=c1]
    - daemonset deleted: [revision orphan, ready orphan]
    - daemonset: [revision=0 colliding]
    - daemonset=b minReadySeconds=30: [revision, ready=35 at=b1, ready=20 at=b2, ready=5 at=b3]
    - daemonset expressions: [revision, ready app=other, ready orphan terminating]
    - daemonset=none surging=50%: [revision, ready rev=0]
    - daemonset=c: [revision, ready at=c1, failed at=c2, failed at=c3]
    - daemonset surging revisionHistoryLimit=0: [revision=0, revision, ready rev=0 terminating, ready rev=0 at=gone]
    - daemonset=b: [revision, failed at=b1, succeeded at=b2, failed at=b3 terminating]
    - daemonset: [revision, ready terminating]
    - daemonset: [revision, for=n1 age=4000, ready age=1000, unready age=2000]
    - daemonset on-delete revisionHistoryLimit=2: [revision=0 orphan, revision, revision=2, revision=3, ready rev=0 orphan]
    # Updates
    - daemonset=b rolling=maxUnavailable=50%: [revision, ready at=b1 rev=0, ready at=b2 rev=0, unready at=b3 rev=0]
    - daemonset=b: [revision, ready at=b1 rev=0, unready at=b2 rev=0, unready at=b3 rev=0]
    - daemonset=b minReadySeconds=30 rolling=maxUnavailable=2: [revision, ready at=b1 rev=0, ready=5 at=b2, ready at=b3 terminating]
    - daemonset=c rolling=maxUnavailable=50%: [revision, ready at=c1 rev=0, ready at=c2 rev=0]
    - daemonset=b surging=10%: [revision, ready at=b1 rev=0, ready at=b2 rev=0, unready at=b3 rev=0]
    - daemonset=b surging minReadySeconds=30: [revision, ready at=b1 rev=0, ready=5 at=b1 age=9, ready at=b2 rev=0, ready at=b3]
    - daemonset=b surging: [revision, ready at=b1 rev=0, ready at=b1, unready at=b2 rev=0, 2*for=b2, 2*ready at=b3 rev=0]
    - daemonset=b surging: [revision, failed at=b1, ready at=b2 terminating, succeeded at=b3 rev=0]
    - daemonset=c surging: [revision, ready at=c1, ready at=c2 rev=0]
    - daemonset=c surging: [revision, unready at=c1, ready at=c2 rev=0]
    - daemonset=c surging: [revision, ready at=c1 rev=0, unready at=c2 rev=0]

daemon_set_combinations:
  settings: *daemon
  script: settle; stop
  snapshot:
    - node name=n1 pool=a
    - node name=n2 pool=a health=False no-execute=node.kubernetes.io/not-ready
    - node name=n3 pool=a no-schedule
    - 14*daemonset |surging|surging=100%|rolling=maxUnavailable=2 |minReadySeconds=30:
        - revision
        - ready|ready|ready=5|unready|ready+terminating rev=0
        - ready|ready=5|for=n1|failed|absent|absent|absent age=9
        - ready|unready|pending at=n2 |rev=0
        - ready|unready|absent at=n3 |rev=0

daemon_set_errors:
  steps: 110
  settings: *daemon
  snapshot:
    - node name=n1 pool=a
    - node name=n2 pool=b
    - node name=n3 pool=b no-schedule
    - daemonset name=a: [ready at=n2]
    - daemonset=b name=b revisionHistoryLimit=0 minReadySeconds=20: [revision=0, revision, failed at=n2, ready=5 at=n3 orphan]
  edits:
    wipe: *wipe
    fail: {patch: Pod b-1, to: failed=0}
    again: {patch: Pod b-2, to: failed=0}
    untaint: {patch: Node n3, to: taints=null}
    move: {patch: Node n3, to: pool=a}
    taint: {patch: Node n3, to: no-execute}
    join: node name=n4 pool=a
    forget: {delete: ControllerRevision b-*}
  script: fail_once refuse_write; timer 1; edit fail; settle; timer 1; edit again; settle; edit untaint; settle; stop
  branches:
    - "0: hold api-1; edit wipe; work 14; stop"
    - edit move; work 8; stop
    - edit taint; work 4; stop
    - edit join; work 4; stop
    - edit forget; work 4; stop

deployment_states:
  settings: &deployment {controllers: [deployment-controller], flags: &full {full-workload-status: 1}}
  script: *once
  snapshot:
    - deployment foreign applied minReadySeconds=5 complete=4 template/decorated: [old=4 numbered=7]
    - deployment paused=true
    - deployment long-name expressions progressDeadlineSeconds=2147483647
    - deployment template/pool=a surge=2147483647: [new=4]
    - deployment template/annotated recreate: [new=0]
    - deployment minReadySeconds=5: [new=4, old=0 metadata.annotations=null]
    - deployment=2 unavailable=0: [new=1 available=0, old=2]
    - deployment=6: [new=0, old=4 sized-for=4]
    - deployment counted=4 revisionHistoryLimit=0: [new=1, old=4, older=0]
    - deployment paused=true revisionHistoryLimit=0: [new=3, old=2 counted=0]
    - deployment deleted: [old=2, old=1 orphan]
    - deployment foreign minReadySeconds=5: [new=4 numbered=1 decorated annotated=b, old=0]
    - deployment: [new=1, old=0 orphan, old=1 app=other, new=1 age=10 numbered=1]
    - deployment: [new=4, old=0 numbered=10, older=0 numbered=9]
    - deployment rollback=0 annotated: [new=4, old=0 annotated=b]
    - deployment rollback=7: [new=4, old=0]
    - deployment rollback=1 paused=true: [new=4, old=0]
    # Rolling updates
    - deployment=5: [new=1, old=4]
    - deployment=5: [new=2 available=1, old=3 available=2, older=2]
    - deployment: [new=2 available=0, old=3 available=1]
    - deployment surge=0 unavailable=10%: [new=0, old=4]
    - deployment=2 surge=0 unavailable=5: [new=0, old=2]
    - deployment=2: [new=3, old=1]
    - deployment: [new=1 available=0, old=2 available=0, older=2 available=0]
    - deployment recreate: [new=0, old=2, older=1]
    - deployment recreate: [{old=0: [ready terminating]}]
    - deployment recreate: [new=0, {old=0: [unready status.phase=Unknown]}]
    - deployment recreate: [old=0 status.replicas=1]
    - deployment recreate: [{new=1: [ready]}, {old=0: [evicted, succeeded]}]
    # Scaling
    - deployment=9: [new=2 sized-for=4 max-was=5, old=2 sized-for=4 max-was=5, older=1 sized-for=4 max-was=5]
    - deployment=2: [new=3 sized-for=5 max-was=6, old=3 sized-for=5 max-was=6]
    - deployment=8 counted=5: [new=2 sized-for=4, old=3]
    - deployment=8: [new=2 sized-for=4, old=3]
    - deployment=0 surge=2: [new=2 sized-for=4, old=3]
    - deployment: [new=4 sized-for=4, old=1 sized-for=3]
    - deployment: [new=4 sized-for=4 available=2, old=1 sized-for=3]
    - deployment: [old=4 sized-for=4, older=0 sized-for=3]
    - deployment paused=true: [old=0, older=0]
    # History and conditions
    - deployment complete=4 revisionHistoryLimit=1 numbered=5: [new=4 numbered=5, old=0, older=0 numbered=2, old=0 deleted numbered=3]
    - deployment paused=true timed-out revisionHistoryLimit=0: [new=4, old=0, old=0 status.replicas=1, old=0 metadata.generation=2]
    - deployment complete=4 metadata.generation=2 revisionHistoryLimit=0 timed-out: [new=4, old=0]
    - deployment complete=4 available=2 progress=ReplicaSetUpdated: [new=4 available=2 condition=ReplicaFailure]
    - deployment complete=4 available=2 progress=ReplicaSetUpdated condition=ReplicaFailure: [new=4 available=2 status.readyReplicas=3]
    - deployment complete=4 status.availableReplicas=2 timed-out: [new=4 status.availableReplicas=3]
    - deployment complete=4 status.replicas=5 progress=ReplicaSetUpdated: [new=4 available=2, old=0 condition=ReplicaFailure]
    - deployment complete=3 progress=ReplicaSetUpdated: [new=4 available=2]
    - deployment complete=2 progress=NewReplicaSetAvailable: [new=4 available=3]
    - deployment complete=4 progress=NewReplicaSetAvailable: [new=1 available=1, old=4]
    - deployment complete=4 was-paused: [new=4 available=2]
    - deployment complete=4 progress=ReplicaSetUpdated progressDeadlineSeconds=2147483647: [new=4 available=2]

deployment_errors:
  steps: 260
  settings: *deployment
  snapshot:
    - deployment name=a progressDeadlineSeconds=30: [old=0 name=a-0, old=0 name=a-1, new=0 name=a-0c1 orphan of-predecessor, new=0 name=a-1c1 orphan of-predecessor]
    - deployment name=b paused=true revisionHistoryLimit=0: [new=3, old=0 orphan]
    - deployment name=c recreate: [new=0, {old=0: [ready terminating, evicted]}]
  edits:
    stop: {delete: Pod *, grace: 0, only: first}
    wipe: {delete: ReplicaSet b-*}
  script: fail_once refuse_write; edit stop; settle; jump 60; stop
  branches: ["0: hold api-1; edit wipe; work 14; stop", "0: at *:Delete:*; refuse_write; work 3; stop"]

replica_set_states:
  settings: &replicas {controllers: [replicaset-controller], flags: *full}
  script: *once
  snapshot:
    - replicaset=2 foreign condition=ReplicaFailure template/decorated: [ready, failed, succeeded, ready terminating]
    - replicaset=3 minReadySeconds=30: [ready=30, ready=5, ready=20]
    - replicaset=2 deleted: [ready orphan, ready app=other]
    - replicaset=2 expressions template/pool=a: [ready pool=a, ready orphan]
    - replicaset: [ready orphan weakly-owned of-operator=false, ready app=other, ready orphan elsewhere, failed orphan, ready orphan of-predecessor, ready elsewhere]
    # In each pair, one criterion outweighs the next.
    - replicaset: [at cost=-1, pending]
    - replicaset: [unready status.phase=Unknown cost=-1, at]
    - replicaset: [unready cost=-1, unready status.phase=Unknown]
    - replicaset: [ready cost=-1, unready]
    - replicaset: [ready=5, ready cost=-5]
    - replicaset: [ready restarts=3, ready=5]
    - replicaset: [ready=600 age=1000, ready=650 restarts=3]
    - replicaset: [ready, ready age=1000]
    - replicaset: [ready age=3000, ready age=2900]
    - deployment: [{replicaset: [ready=5, ready at=n2, 2*failed]}, {replicaset: [ready at=n2]}]

replica_set_errors:
  steps: 200
  settings: *replicas
  snapshot:
    - replicaset=3 name=a
    - replicaset=0 name=b: [2*ready]
    - replicaset name=c minReadySeconds=20: [ready=5 orphan, ready app=other]
  edits:
    wipe: *wipe
    relabel: {patch: Pod c-*, to: app=b, only: last}
    delete: {delete: ReplicaSet c, propagation: Orphan}
  script: fail_once refuse_write; jump 60; edit relabel; settle; stop
  branches: ["0: hold api-1; at *:Create:* 2; refuse_write; at *:Delete:*; refuse_write; work 4; stop", "0: hold api-1; edit wipe; work 18; stop", "0: hold api-1; edit delete; work 14; stop"]

# A namespace or a quota forbids pods.
forbidden_pods:
  settings: {controllers: [replicaset-controller, job-controller, statefulset-controller, daemonset-controller], flags: *full}
  snapshot:
    - namespace name=other emptying
    - quota status.hard.pods=1 status.used.pods=0
    - 2*node pool=a
    - replicaset=4 condition=ReplicaFailure
    - replicaset=2 elsewhere
    - job size=2
    - job indexed=2 elsewhere
    - statefulset=2 parallel: [revision]
    - statefulset with-claims: [revision, storing=0, data=0 orphan deleted]
    - daemonset: [revision]
    - daemonset elsewhere: [revision elsewhere]
  script: >-
    work 16; hold replicaset*; work 18; hold job*; work 18; hold statefulset*; work 20; stop

# One request of a sync fails, so that no other failure requeues it.
single_failures:
  steps: 100
  settings: {controllers: [daemonset-controller, statefulset-controller]}
  snapshot:
    - node name=n1 pool=a
    - daemonset name=a: [revision, ready]
    - statefulset name=b: [revision, member=0 ready]
    - daemonset=none name=c: [revision=0, revision]
    - statefulset=0 name=d: [revision=0, revision]
  edits:
    roll: [{patch: DaemonSet a, to: template/image=2}, {patch: StatefulSet b, to: template/image=2}]
    prune: [{patch: DaemonSet c, to: revisionHistoryLimit=0}, {patch: StatefulSet d, to: revisionHistoryLimit=0}]
    wipe: *wipe
    delete: [{delete: DaemonSet *}, {delete: StatefulSet *}]
  script: >-
    settle; edit roll; fail_once refuse_write *:Delete:*; edit wipe; fail_once refuse_write *:Create:*;
    edit prune; fail_once refuse_write *:Delete:*; edit delete; settle; stop

# Only expectations protect the controllers from their stale caches.
stale_caches:
  steps: 150
  settings: {controllers: [replicaset-controller, job-controller, daemonset-controller], stale_controller_consistency: false}
  snapshot:
    - node name=n1 pool=a
    - replicaset=2: [ready]
    - replicaset: [2*ready]
    - daemonset: [revision]
    - daemonset surging: [revision, ready rev=0]
    - job size=3: [succeeded, failed]
    - job parallelism=1: [2*ready]
    - job name=done: [succeeded]
  edits:
    touch: [{patch: ReplicaSet *, to: annotated}, {patch: DaemonSet *, to: annotated}, {patch: Job job*, to: activeDeadlineSeconds=5}]
    collect: {delete: Pod done-*}
  script: hold */Pod; settle; edit touch; settle; release; settle; stop
  branches: ["0: hold replicaset*; hold daemonset*; hold */Job; at *:UpdateStatus:Job 2; send; edit collect; work 40; stop"]

# Each workload is replaced by another of its name, while its controller still expects a pod.
recreated_owners:
  steps: 150
  settings: {controllers: [replicaset-controller, job-controller, daemonset-controller], stale_controller_consistency: false}
  snapshot: [node name=n1 pool=a, replicaset name=a, job name=b, daemonset name=c]
  edits:
    delete: [{delete: ReplicaSet a}, {delete: Job b, propagation: Background}, {delete: DaemonSet c}]
    create: [replicaset name=a, job name=b, daemonset name=c]
  script: hold */Pod; settle; edit delete; edit create; settle; release; settle; stop
  branches: ["2: break_watch /ReplicaSet; break_watch /Job; break_watch /DaemonSet; edit delete; edit create; settle; stop"]
