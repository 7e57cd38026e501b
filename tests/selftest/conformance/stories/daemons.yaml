# DaemonSets. Which of two like nodes a real update takes first is up to chance, so those differ.
kinds: [DaemonSet, ControllerRevision, Pod]
counts: [create Pod, delete Pod]
words:
  node: 'create Node STORY-$1 metadata.labels.host=$1 status.allocatable.pods="9"; patch Node STORY-$1 spec.taints=null'
  ds: "create DaemonSet web spec.selector.matchLabels.app=web spec.template={metadata: {labels: {app: web}}, spec: {nodeSelector: {story: STORY}, terminationGracePeriodSeconds: 0, containers: [{name: c, image: v1}]}}"
  slow: spec.template.spec.terminationGracePeriodSeconds=900
  unplaced: spec.template.spec.schedulerName=nobody
  image: "patch DaemonSet web spec.template.spec.containers=[{name: c, image: $1}]"
  surge: "spec.updateStrategy.rollingUpdate={maxSurge: $1, maxUnavailable: 0}"
  down: spec.updateStrategy.rollingUpdate.maxUnavailable=$1
  manual: spec.updateStrategy.type=OnDelete
  up: 'patch Pod/status $1 status={phase: Running, conditions: [{type: Ready, status: "True", lastTransitionTime: NOW}]}'
  sick: 'patch Pod/status $1 status.conditions=[{type: Ready, status: "False"}]'
  fail: patch Pod/status all live status.phase=Failed
  done: patch Pod/status all status.phase=Succeeded
  taint: "patch Node STORY-$1 spec.taints=[{key: k, effect: $2}]"
  touch: patch DaemonSet web metadata.labels.at=rROUND
  stray: "create Pod $1 metadata.labels.app=web spec={schedulerName: nobody, terminationGracePeriodSeconds: 0, containers: [{name: c, image: v0}]}"
  tied: "spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms=[{matchFields: [{key: metadata.name, operator: $1, values: [STORY-$2]}]}]"
  at: spec.nodeName=STORY-$1
  two: node(a); node(b)
  three: two; node(c)
stories:
  node-comes: node(a); ds | node(b) | delete Node STORY-a | touch
  no-schedule: node(a); ds | taint(a, NoSchedule) | touch | taint(a, PreferNoSchedule) | touch
  no-execute: node(a); ds slow | taint(a, NoExecute) | touch | delete Pod all gracePeriodSeconds=0 | taint(a, NoSchedule) | taint(a, PreferNoSchedule)
  labels: node(a); ds spec.template.spec.nodeSelector.host=b | patch Node STORY-a metadata.labels.host=b | patch Node STORY-a metadata.labels.host=c
  asleep: two; ds unplaced | taint(a, NoSchedule) | patch Node STORY-b metadata.annotations.a=b | delete Node STORY-b | touch
  named: two; ds spec.template.spec.nodeName=STORY-a; stray(s) at(b)
  template: 'node(a); ds spec.template.metadata={finalizers: [example.com/f], annotations: {a: b}} spec.template.spec.affinity={podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: host, labelSelector: {matchLabels: {a: b}}}]}, nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1, preference: {matchExpressions: [{key: host, operator: Exists}]}}]}} | fail'
  host-network: "node(a); patch Node STORY-a spec.taints=[{key: node.kubernetes.io/network-unavailable, effect: NoSchedule}]; ds | patch DaemonSet web spec.template.spec.hostNetwork=true"
  for-no-node: node(a); stray(s); stray(t) tied(NotIn, a); stray(u) spec.affinity.podAffinity={}; ds manual
  for-a-lost-node: stray(s) tied(In, x); stray(t) at(x); ds manual
  oldest-stays: node(a); stray(z) at(a) | stray(s) at(a); ds manual
  placed-stays: node(a); stray(s) tied(In, a) | stray(t) at(a); ds manual
  succeeded: node(a); ds | patch Pod/status all status.phase=Succeeded
  leaving: node(a); ds slow | delete Pod all | fail
  back-off: node(a); ds | fail | fail | fail | fail | fail | fail | fail | | | | patch Pod/status all status.phase=Succeeded
  back-off-two: {counts: [], rounds: "two; ds | patch Pod/status all ~STORY-a status.phase=Failed | fail | fail | fail | fail | fail | | |"}
  manual: node(a); ds manual surge(1) | up(all) | image(v2); stray(s) at(a) | delete Pod all
  rolls: node(a); ds slow | up(all); image(v2) | delete Pod all gracePeriodSeconds=0 | up(all)
  broken-first: two; ds | up(all ~STORY-a); image(v2) | up(all ~image:v2)
  broken-counts: two; ds slow down(2) | up(all ~STORY-a); image(v2)
  all-broken: three; ds slow | up(all ~STORY-a); image(v2)
  one-missing: two; ds slow | up(all); delete Pod all ~STORY-a; image(v2) | patch DaemonSet web down(2)
  rounds-up: two; ds slow down(51%) | up(all); image(v2)
  ripens: two; ds spec.minReadySeconds=13 | up(all ~STORY-a) | | image(v2) | up(all ~image:v2) | skip_comparison |
  surge: node(a); ds slow surge(1) | up(all); image(v2) | up(all ~image:v2)
  surge-old-fails: node(a); ds surge(1) | up(all); image(v2) | sick(all ~image:v1)
  surge-broken: two; ds surge(1) | image(v2)
  surge-beside-broken: two; ds surge(1) | up(all ~STORY-b); image(v2)
  surge-busy: node(a); ds surge(1) | up(all); image(v2) | hold Node; node(b); stray(s) at(b); up(s); release Node; touch | patch DaemonSet web surge(2)
  surge-overfull: two; ds surge(2) | up(all); image(v2) | patch DaemonSet web surge(1); hold Node; node(c); node(d); stray(s) at(c); up(s); stray(t) at(d); up(t); release Node; touch
  surge-percent: two; ds surge(51%) | up(all); image(v2)
  surge-again: node(a); ds surge(1) | up(all); image(v2) | image(v3)
  surge-back: node(a); ds surge(1) | up(all); image(v2) | image(v1)
  surge-leaving: node(a); ds slow surge(1) | delete Pod all
  surge-twins: node(a); ds surge(1) | patch Pod all metadata.labels.app=other | patch Pod all ~app:other metadata.labels.app=web
  surge-stranded: two; ds surge(1) | up(all); taint(b, NoSchedule); image(v2) | up(all ~image:v2)
  surge-stranded-needed: two; ds surge(1) | up(all ~STORY-b); taint(b, NoSchedule); image(v2) | up(all ~image:v2)
  surge-stranded-few: three; node(d); node(e); ds surge(1) | up(all ~STORY-a); up(all ~STORY-b); taint(a, NoSchedule); taint(b, NoSchedule); image(v2)
  surge-stranded-broken: node(a); ds surge(1) | taint(a, NoSchedule); image(v2)
  stale: node(a); hold Pod; ds unplaced | node(b); touch | release Pod
  stale-deletion: node(a); ds slow | hold Pod; image(v2) | touch | release Pod
  refused-create: node(a); refuse_write Pod create times=3; ds
  refused-delete: node(a); ds | refuse_write Pod delete times=3; taint(a, NoExecute)
  refused-no-update: node(a); ds slow down(2) | up(all); refuse_write Pod create; node(b); image(v2)
  refused-status: refuse_write DaemonSet/status update times=3; ds
  refused-revision: node(a); refuse_write ControllerRevision create times=2; ds
  refused-adoption: node(a); stray(s) at(a); refuse_write Pod update times=2; ds manual
  deleted: node(a); ds metadata.finalizers=[example.com/f] | delete DaemonSet web; delete Pod all
  history: node(a); ds manual spec.revisionHistoryLimit=2 | image(v2) | image(v3) | image(v4) | delete Pod all
  history-refused: ds spec.revisionHistoryLimit=0 | refuse_write ControllerRevision delete times=4; image(v2)
  history-lost: ds | delete ControllerRevision all
  tolerations: "node(a); ds spec.template.spec.tolerations=[{key: k, operator: Exists}, {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 500}]"
  placed-elsewhere: two; stray(s) tied(In, a) at(b); ds manual
  manual-no-surge: node(a); ds slow manual surge(1) | delete Pod all
  one-missing-of-two: two; ds slow down(2) | up(all); delete Pod all ~STORY-a; image(v2)
  surge-failed: node(a); ds surge(1) | refuse_write Pod delete; fail
  succeeds-often: node(a); ds | done | done | done | done | done | done | done
  node-goes-empty: node(a); ds unplaced | delete Node STORY-a
