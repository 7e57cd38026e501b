# DaemonSets. Which of two like nodes a real update takes first is up to chance, so those differ.
kinds: [DaemonSet, ControllerRevision, Pod]
counts: [create Pod, delete Pod]
words:
  node: 'POST Node STORY-$1 metadata.labels.host=$1 status.allocatable.pods="9"; PATCH Node STORY-$1 spec.taints=null'
  ds: "POST DaemonSet web spec.selector.matchLabels.app=web spec.template={metadata: {labels: {app: web}}, spec: {nodeSelector: {story: STORY}, terminationGracePeriodSeconds: 0, containers: [{name: c, image: v1}]}}"
  slow: spec.template.spec.terminationGracePeriodSeconds=900
  unplaced: spec.template.spec.schedulerName=nobody
  image: "PATCH DaemonSet web spec.template.spec.containers=[{name: c, image: $1}]"
  surge: "spec.updateStrategy.rollingUpdate={maxSurge: $1, maxUnavailable: 0}"
  down: spec.updateStrategy.rollingUpdate.maxUnavailable=$1
  manual: spec.updateStrategy.type=OnDelete
  up: 'PATCH Pod/status $1 status={phase: Running, conditions: [{type: Ready, status: "True", lastTransitionTime: NOW}]}'
  sick: 'PATCH Pod/status $1 status.conditions=[{type: Ready, status: "False"}]'
  fail: PATCH Pod/status all live status.phase=Failed
  done: PATCH Pod/status all status.phase=Succeeded
  taint: "PATCH Node STORY-$1 spec.taints=[{key: k, effect: $2}]"
  touch: PATCH DaemonSet web metadata.labels.at=rROUND
  stray: "POST Pod $1 metadata.labels.app=web spec={schedulerName: nobody, terminationGracePeriodSeconds: 0, containers: [{name: c, image: v0}]}"
  tied: "spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms=[{matchFields: [{key: metadata.name, operator: $1, values: [STORY-$2]}]}]"
  at: spec.nodeName=STORY-$1
  two: node(a); node(b)
  three: two; node(c)
stories:
  node-comes: node(a); ds | node(b) | DELETE Node STORY-a | touch
  no-schedule: node(a); ds | taint(a, NoSchedule) | touch | taint(a, PreferNoSchedule) | touch
  no-execute: node(a); ds slow | taint(a, NoExecute) | touch | DELETE Pod all gracePeriodSeconds=0 | taint(a, NoSchedule) | taint(a, PreferNoSchedule)
  labels: node(a); ds spec.template.spec.nodeSelector.host=b | PATCH Node STORY-a metadata.labels.host=b | PATCH Node STORY-a metadata.labels.host=c
  asleep: two; ds unplaced | taint(a, NoSchedule) | PATCH Node STORY-b metadata.annotations.a=b | DELETE Node STORY-b | touch
  named: two; ds spec.template.spec.nodeName=STORY-a; stray(s) at(b)
  template: 'node(a); ds spec.template.metadata={finalizers: [example.com/f], annotations: {a: b}} spec.template.spec.affinity={podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: host, labelSelector: {matchLabels: {a: b}}}]}, nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1, preference: {matchExpressions: [{key: host, operator: Exists}]}}]}} | fail'
  host-network: "node(a); PATCH Node STORY-a spec.taints=[{key: node.kubernetes.io/network-unavailable, effect: NoSchedule}]; ds | PATCH DaemonSet web spec.template.spec.hostNetwork=true"
  for-no-node: node(a); stray(s); stray(t) tied(NotIn, a); stray(u) spec.affinity.podAffinity={}; ds manual
  for-a-lost-node: stray(s) tied(In, x); stray(t) at(x); ds manual
  oldest-stays: node(a); stray(z) at(a) | stray(s) at(a); ds manual
  placed-stays: node(a); stray(s) tied(In, a) | stray(t) at(a); ds manual
  succeeded: node(a); ds | PATCH Pod/status all status.phase=Succeeded
  leaving: node(a); ds slow | DELETE Pod all | fail
  back-off: node(a); ds | fail | fail | fail | fail | fail | fail | fail | | | | PATCH Pod/status all status.phase=Succeeded
  back-off-two: {counts: [], rounds: "two; ds | PATCH Pod/status all ~STORY-a status.phase=Failed | fail | fail | fail | fail | fail | | |"}
  manual: node(a); ds manual surge(1) | up(all) | image(v2); stray(s) at(a) | DELETE Pod all
  rolls: node(a); ds slow | up(all); image(v2) | DELETE Pod all gracePeriodSeconds=0 | up(all)
  broken-first: two; ds | up(all ~STORY-a); image(v2) | up(all ~image:v2)
  broken-counts: two; ds slow down(2) | up(all ~STORY-a); image(v2)
  all-broken: three; ds slow | up(all ~STORY-a); image(v2)
  one-missing: two; ds slow | up(all); DELETE Pod all ~STORY-a; image(v2) | PATCH DaemonSet web down(2)
  rounds-up: two; ds slow down(51%) | up(all); image(v2)
  ripens: two; ds spec.minReadySeconds=13 | up(all ~STORY-a) | | image(v2) | up(all ~image:v2) | WAIT |
  surge: node(a); ds slow surge(1) | up(all); image(v2) | up(all ~image:v2)
  surge-old-fails: node(a); ds surge(1) | up(all); image(v2) | sick(all ~image:v1)
  surge-broken: two; ds surge(1) | image(v2)
  surge-beside-broken: two; ds surge(1) | up(all ~STORY-b); image(v2)
  surge-busy: node(a); ds surge(1) | up(all); image(v2) | HOLD Node; node(b); stray(s) at(b); up(s); FREE Node; touch | PATCH DaemonSet web surge(2)
  surge-overfull: two; ds surge(2) | up(all); image(v2) | PATCH DaemonSet web surge(1); HOLD Node; node(c); node(d); stray(s) at(c); up(s); stray(t) at(d); up(t); FREE Node; touch
  surge-percent: two; ds surge(51%) | up(all); image(v2)
  surge-again: node(a); ds surge(1) | up(all); image(v2) | image(v3)
  surge-back: node(a); ds surge(1) | up(all); image(v2) | image(v1)
  surge-leaving: node(a); ds slow surge(1) | DELETE Pod all
  surge-twins: node(a); ds surge(1) | PATCH Pod all metadata.labels.app=other | PATCH Pod all ~app:other metadata.labels.app=web
  surge-stranded: two; ds surge(1) | up(all); taint(b, NoSchedule); image(v2) | up(all ~image:v2)
  surge-stranded-needed: two; ds surge(1) | up(all ~STORY-b); taint(b, NoSchedule); image(v2) | up(all ~image:v2)
  surge-stranded-few: three; node(d); node(e); ds surge(1) | up(all ~STORY-a); up(all ~STORY-b); taint(a, NoSchedule); taint(b, NoSchedule); image(v2)
  surge-stranded-broken: node(a); ds surge(1) | taint(a, NoSchedule); image(v2)
  stale: node(a); HOLD Pod; ds unplaced | node(b); touch | FREE Pod
  stale-deletion: node(a); ds slow | HOLD Pod; image(v2) | touch | FREE Pod
  refused-create: node(a); REFUSE Pod create times=3; ds
  refused-delete: node(a); ds | REFUSE Pod delete times=3; taint(a, NoExecute)
  refused-no-update: node(a); ds slow down(2) | up(all); REFUSE Pod create; node(b); image(v2)
  refused-status: REFUSE DaemonSet/status change times=3; ds
  refused-revision: node(a); REFUSE ControllerRevision create times=2; ds
  refused-adoption: node(a); stray(s) at(a); REFUSE Pod change times=2; ds manual
  deleted: node(a); ds metadata.finalizers=[example.com/f] | DELETE DaemonSet web; DELETE Pod all
  history: node(a); ds manual spec.revisionHistoryLimit=2 | image(v2) | image(v3) | image(v4) | DELETE Pod all
  history-refused: ds spec.revisionHistoryLimit=0 | REFUSE ControllerRevision delete times=4; image(v2)
  history-lost: ds | DELETE ControllerRevision all
  tolerations: "node(a); ds spec.template.spec.tolerations=[{key: k, operator: Exists}, {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 500}]"
  placed-elsewhere: two; stray(s) tied(In, a) at(b); ds manual
  manual-no-surge: node(a); ds slow manual surge(1) | DELETE Pod all
  one-missing-of-two: two; ds slow down(2) | up(all); DELETE Pod all ~STORY-a; image(v2)
  surge-failed: node(a); ds surge(1) | REFUSE Pod delete; fail
  succeeds-often: node(a); ds | done | done | done | done | done | done | done
  node-goes-empty: node(a); ds unplaced | DELETE Node STORY-a
