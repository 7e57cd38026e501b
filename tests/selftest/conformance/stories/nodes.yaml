# The life cycle of nodes, evictions for taints, pods that are left over, and accounts.
# The node `well` keeps a cluster from being cut off as a whole.
kinds: [Node, Pod]
besides: [node-lifecycle-controller, taint-eviction-controller, pod-garbage-collector-controller, serviceaccount-controller]
words:
  node: 'create Node STORY-$1 metadata.labels={topology.kubernetes.io/zone: STORY$2} status.conditions=[{type: Ready, status: "True"}]; create Lease STORY-$1 spec.renewTime=NOW'
  beat: patch Lease STORY-$1 spec.renewTime=NOW
  well: node(w, -w)
  next: "| beat(w);"
  says: 'patch Node/status STORY-$1 status.conditions=[{type: Ready, status: "$2", lastTransitionTime: NOW}, $3]'
  short: 'says(a, True, {type: $1, status: "$2"})'
  pod: "create Pod $1 spec={nodeName: STORY-$2, terminationGracePeriodSeconds: 900, containers: [{name: c, image: c}]}"
  up: 'patch Pod/status $1 status={phase: Running, conditions: [{type: Ready, status: "True"}, $2]}'
  stands: "spec.tolerations=[{operator: Exists, effect: NoExecute, key: $1, tolerationSeconds: $2}, $3]"
  taint: "patch Node STORY-a spec.taints=[{key: $1, effect: $2}, $3]"
  held: metadata.finalizers=[example.com/f]
  both: next beat(a);
  ends: patch Pod/status $1 status.phase=$2
  fails: says($1, False)
  five: next beat(a); beat(b); beat(c); beat(d); beat(e);
  four: next beat(a); beat(b); beat(c); beat(d);
  nine: five beat(f); beat(g); beat(h); beat(i);
  mute: 'create Node STORY-$1 metadata.labels={topology.kubernetes.io/zone: STORY}; create Lease STORY-$1 spec.renewTime=NOW'
  cut: "| beat(a); beat(b);"
stories:
  silent: well; node(a); pod(p, a); up(p); pod(q, a); pod(r, w); up(r) next next next next beat(a); says(a, True)
  evicted: well; node(a); pod(p, a) stands(node.kubernetes.io/unreachable, 10); up(p); pod(q, a) stands(node.kubernetes.io/unreachable, null) next next next next
  no-lease: 'well; create Node STORY-a metadata.labels={topology.kubernetes.io/zone: STORY} status.conditions=[{type: Ready, status: "True"}] next next'
  not-ready: well; node(a); pod(p, a); up(p); pod(q, a) stands(node.kubernetes.io/not-ready, 0) both fails(a) both says(a, True)
  not-ready-then-silent: well; node(a) both fails(a) next next next beat(a); fails(a)
  beats-and-says-nothing: well; node(a) next next both both
  memory: node(a); short(MemoryPressure, True) | short(MemoryPressure, False)
  disk: node(a); taint(k, NoSchedule); short(DiskPressure, True) | short(DiskPressure, Unknown)
  pids: node(a); short(PIDPressure, True) | says(a, True)
  network: node(a); short(NetworkUnavailable, True) | short(Other, True)
  short-and-silent: well; node(a); short(MemoryPressure, True) next next
  no-network-and-silent: well; node(a); short(NetworkUnavailable, True) next next
  cordon: node(a); taint(k, NoSchedule); patch Node STORY-a spec.unschedulable=true | patch Node STORY-a spec.unschedulable=false
  cordon-gone: {counts: [update Node], rounds: "node(a); patch Node STORY-a spec.unschedulable=true | patch Node STORY-a metadata.labels.a=b; delete Node STORY-a"}
  taint: node(a); pod(p, a); pod(q, a) stands(k, null); pod(r, a) stands(k, -5); pod(s, a) stands(other, null); taint(k, NoSchedule) | taint(k, NoExecute)
  taint-later: node(a); pod(p, a) stands(k, 13); taint(k, NoExecute) |
  taint-taken-back: node(a); pod(p, a) stands(k, 14); taint(k, NoExecute) | taint(k, NoSchedule)
  taint-shortest: "node(a); pod(p, a) stands(k, 600, {key: l, operator: Exists, effect: NoExecute, tolerationSeconds: 3}); taint(k, NoExecute, {key: l, effect: NoExecute})"
  taint-second: "node(a); pod(p, a) stands(k, 600); pod(q, a) stands(k, 600, {key: l, operator: Exists, effect: NoExecute, tolerationSeconds: 3}); taint(k, NoExecute) | taint(k, NoExecute, {key: l, effect: NoExecute})"
  taint-namesake: node(a); pod(p, a) stands(k, 14); taint(k, NoExecute) | delete Pod p gracePeriodSeconds=0; pod(p, a) stands(k, 14)
  taint-target: 'node(a); pod(p, a); up(p, {type: DisruptionTarget, status: "False", reason: Old}); taint(k, NoExecute)'
  taint-dated: {also: ['Pod.*DisruptionTarget.lastTransitionTime'], rounds: 'node(a); pod(p, a); pod(q, a); up(p, {type: DisruptionTarget, status: "False", lastTransitionTime: NOW-9}); up(q, {type: DisruptionTarget, status: "True", lastTransitionTime: NOW-9}); taint(k, NoExecute)'}
  others-taint: well; node(a); taint(k, NoExecute) both fails(a) both says(a, True)
  two-of-three: well; node(a); node(b); node(c) next beat(a); beat(b); beat(c); fails(a) next beat(a); beat(b); beat(c); fails(b)
  three-of-four: well; node(d); mute(a); mute(b); mute(c) four fails(a) four says(b, True) four
  four-of-four: well; mute(a); mute(b); mute(c); mute(d) four fails(a)
  five-of-nine: well; node(f); node(g); node(h); node(i); mute(a); mute(b); mute(c); mute(d); mute(e) nine fails(a) nine fails(b) nine
  three-of-six: well; node(a); node(b); node(c); node(d); node(e); node(f) five beat(f); fails(a) five beat(f); fails(b) five beat(f); fails(c)
  large: well; node(d); node(e); mute(a); mute(b); mute(c) five fails(a) five fails(b) five five five five five five five five five five
  two-zones: well; node(a, -x); node(b, -z) both fails(a); fails(b)
  account: {kinds: [ServiceAccount], counts: [create ServiceAccount], rounds: "create ServiceAccount other | delete ServiceAccount default | delete Namespace STORY; delete ServiceAccount default; delete ServiceAccount other"}
  account-refused: {kinds: [ServiceAccount], rounds: "| refuse_write ServiceAccount create times=2; delete ServiceAccount default"}
  cut-off: {alone: true, rounds: "node(a, -x); node(b, -z) cut fails(a) cut fails(b) cut says(a, True) cut"}
  all-silent: {alone: true, rounds: "node(a); node(b); pod(p, a); up(p) | | | beat(a); says(a, True) | beat(a)"}
  surplus: {alone: true, rounds: "node(a); pod(z, a); ends(z, Succeeded) | beat(a); pod(p, a); pod(q, a); pod(r, a); pod(s, a); ends(r, Failed) status.reason=Evicted; ends(p, Failed); ends(q, Succeeded); skip_comparison | beat(a); skip_comparison | beat(a)"}
  out-of-service:
    well; node(a); node(b, -b); pod(p, a); pod(q, a); pod(r, w); pod(s, b); taint(node.kubernetes.io/out-of-service, NoSchedule); delete Pod p; delete Pod r; delete Pod s
    both beat(b); fails(b) both beat(b) both beat(b); fails(a); skip_comparison both beat(b); skip_comparison both beat(b)
  unbound: "pod(p, a) held spec.nodeName=null spec.schedulerName=nobody; pod(q, a) spec.nodeName=null spec.schedulerName=nobody; delete Pod p; skip_comparison | skip_comparison |"
  node-gone: "pod(p, a) held; pod(q, a) | | | | skip_comparison | skip_comparison | skip_comparison | skip_comparison |"
  node-unseen: {kinds: [Pod], rounds: "hold Node; node(a); pod(p, a) | | | | | | | |"}
  longest-first: well; node(d); mute(a); mute(b); mute(c) four fails(b) four fails(a) four says(c, True) four
  other-no-execute: well; node(d); mute(a); mute(b); mute(c); taint(k, NoExecute) | fails(a)
  brief-surplus: {alone: true, kinds: [Pod], rounds: "pod(p, a); pod(q, a); ends(p, Failed) | |"}
  untold: {kinds: [Pod], rounds: "refuse_write Pod/status update; pod(p, a); skip_comparison | skip_comparison | skip_comparison | skip_comparison | skip_comparison | skip_comparison | skip_comparison | skip_comparison |"}
  account-unseen: {kinds: [ServiceAccount], counts: [create ServiceAccount], rounds: "| refuse_write ServiceAccount create; delete ServiceAccount default; hold ServiceAccount; allow ServiceAccount create | patch Namespace STORY metadata.labels.a=b"}
  account-too-late: {kinds: [ServiceAccount], counts: [create ServiceAccount], rounds: "patch Namespace STORY held | delete Namespace STORY; delete ServiceAccount default"}
  taint-for-ever: "node(a); pod(p, a) stands(k, null, {key: l, operator: Exists, effect: NoExecute, tolerationSeconds: 3}); taint(k, NoExecute, {key: l, effect: NoExecute})"
  taint-no-time: node(a); pod(p, a) stands(k, 0); taint(k, NoExecute)
