# Jobs. Most take in pods that are as the story needs them.
kinds: [Job, Pod]
counts: [create Pod]
also: ['Pod\.spec\.(hostname|containers\.\d\.env)']
uses: words/pods.yaml
words:
  # parallelism, completions
  job: create Job work workload spec.manualSelector=true spec.template.spec.restartPolicy=Never spec.parallelism=$1 spec.completions=$2
  indexed: job($1, $2) spec.completionMode=Indexed
  each: indexed($1, $2) spec.backoffLimitPerIndex=$3
  edit: patch Job work
  touch: edit note($1)
  size: edit spec.parallelism=$1
  limit: spec.backoffLimit=$1
  patient: spec.podReplacementPolicy=Failed
  again: spec.template.spec.restartPolicy=OnFailure
  ttl: spec.ttlSecondsAfterFinished=$1
  deadline: spec.activeDeadlineSeconds=$1
  told: hold Job; $1; patch Job/status work $2; release Job
  exits: "status.containerStatuses=[{name: c, state: {terminated: {exitCode: $1, finishedAt: NOW$2}}}]"
  wins: phase($1, Succeeded) exits(0, $2)
  loses: phase($1, Failed) exits(1, $2)
  won: pod($1) $2; wins($1, -5000)
  lost: pod($1) $2; loses($1, -5000)
  lost-at: pod($1) $3; loses($1, $2)
  nr: 'metadata.annotations={batch.kubernetes.io/job-completion-index: "$1"}'
  tries: 'metadata.annotations={batch.kubernetes.io/job-index-failure-count: "$1"}'
  ignored: 'metadata.annotations={batch.kubernetes.io/job-index-ignored-failure-count: "$1"}'
  tracked: metadata.finalizers=[batch.kubernetes.io/job-tracking]
  codes: "spec.podFailurePolicy.rules=[{action: $1, onExitCodes: {operator: $2, values: [$3]}}]"
  disruptions: 'spec.podFailurePolicy.rules=[{action: $1, onPodConditions: [{type: Other, status: "True"}, {type: DisruptionTarget, status: "True"}]}]'
  disrupted: 'status.conditions=[{type: DisruptionTarget, status: "$1"}]'
  enough: spec.successPolicy.rules=$1
  with-init: "spec.initContainers=[{name: i, image: i}]"
  lasting: spec.terminationGracePeriodSeconds=300
  done: won(a); job(1, 1)
stories:
  runs: job(2, 3) | up(one) | wins(one ready) | wins(one live) | wins(one live)
  queue: job(2) | wins(one) | size(3) | size(0)
  queue-ends: won(a); pod(b); job(2) | loses(b)
  nothing-to-do: job(1, 0)
  nobody-works: job(0, 1) | size(1)
  more-than-enough: won(a); won(b); pod(c) lasting; job(2, 1) | loses(c)
  template: job(1, 1) spec.template.metadata.annotations.a=b spec.template.metadata.finalizers=[example.com/kept] | wins(one)
  managed-elsewhere: job(1, 1) spec.managedBy=example.com/queue | pod(a) tracked owner(batch/v1, Job, work, true)
  managed-here: job(1, 1) spec.managedBy=kubernetes.io/job-controller
  lets-go: pod(a); job(1, 1) | relabel(a, x)
  orphan-comes: job(0, 1) | pod(a) lasting
  adoption-refused: pod(a); refuse_write Pod update; job(2, 2)
  tracked-orphan: pod(a) tracked; pod(b) kept
  tracked-by-another: create ConfigMap work; pod(a) tracked owner(v1, ConfigMap, work, true)
  tracked-orphan-fails: fails(Pod, update); pod(a) tracked
  tracked-after-the-end: done | pod(b) tracked owner(batch/v1, Job, work, true)
  two-jobs: job(1, 1); create Job other body(spec.template.) spec.template.metadata.labels.app=x again | touch
  is-gone: job(1, 1) slow | delete Job work propagationPolicy=Background
  is-replaced: job(1, 1) slow | hold Job; delete Job work propagationPolicy=Background; job(1, 1); release Job
  is-leaving: job(1, 3) kept | delete Job work propagationPolicy=Background; size(2)
  shrinks: pod(a) lasting; pod(b) lasting; pod(c) lasting; up(a, -500); up(b, -490); job(2, 5) | size(1)
  shrinks-by-restarts: pod(a); pod(b); down(a, -5); down(b, -500) restarts(1); job(1, 5)
  shrinks-unseen: job(3, 5) slow | well | hold Pod; hold Job; size(1); release Job | size(4) | release Pod
  shrinks-and-tells: job(3, 5) slow | well | leave(one) | hold Job; size(0); release Job
  shrinking-refused: job(2, 5) | well | refuse_write Pod delete; size(1) | size(3)
  untracking-refused: job(1, 5) | refuse_write Pod update; size(0) | allow Pod update; size(2)
  shrinking-fails: job(1, 5) | refuse_write Pod delete times=2; size(0)
  victim-changed-unseen: job(1, 5) slow | hold Pod; patch Pod one note; size(0) | release Pod
  victim-gone-unseen: job(1, 5) | hold Pod; patch Pod one metadata.finalizers=null; kill(one); size(0) | size(2) | release Pod
  tells-what-it-made: job(1, 5) | hold Pod; refuse_write Job/status update after=1; size(3)
  tells-what-it-deleted: job(3, 5) slow patient | well | leave(one) | hold Pod; refuse_write Job/status update after=1; size(1)
  tells-what-it-ended: job(3, 5) slow patient | well | leave(one) | hold Pod; refuse_write Job/status update after=1; edit deadline(1)
  expects-pods: hold Pod; job(2, 5) | size(3) | release Pod
  expects-before-it-fails: hold Pod; job(1, 5) deadline(3) | release Pod
  expects-before-it-rests: hold Pod; job(1, 5) | edit spec.suspend=true | release Pod
  first-refused: fails(Pod, create); job(2, 5)
  second-refused: hold Pod; fails(Pod, create) after=1; job(5, 5) | release Pod
  creations-refused: refuse_write Pod create; job(2, 5)
  suspended: job(1, 1) spec.suspend=true | touch | edit spec.suspend=false | touch | edit spec.suspend=true
  suspended-has-time: job(1, 1) deadline(13) | edit spec.suspend=true | edit spec.suspend=false | |
  suspended-and-done: won(a); job(1, 1) spec.suspend=true
  deadline: job(2, 2) slow deadline(13) | up(one) | wins(one) | loses(one live)
  deadline-of-old: told(job(1, 1) deadline(100), status.startTime=NOW-500)
  deadline-before-back-off: lost-at(a, +100); job(1, 1) deadline(3)
  back-off-before-deadline: lost-at(a, -6); job(1, 1) deadline(100)
  ending-refused: job(1, 1) | refuse_write Pod delete; edit deadline(1) | allow Pod delete; size(2)
  at-the-limit: lost(a); job(1, 1) limit(1) | loses(one live)
  beyond-the-limit: lost(a); pod(b) lasting; up(b); job(2, 2) limit(0) patient | edit limit(5) | wins(b)
  failure-before-success: lost(a); won(b); job(1, 1) limit(0)
  restarts: pod(a); pod(b); down(a) restarts(1); phase(b, Pending) restarts(1); job(2, 2) again limit(3) | down(a) restarts(2)
  restarts-of-none: pod(a); job(1, 1) again limit(0) | down(a) restarts(1)
  restarts-of-init: "pod(a) with-init; phase(a, Pending) status.initContainerStatuses=[{name: i, restartCount: 2}]; job(1, 1) again limit(2)"
  restarts-of-the-ended: pod(a); phase(a, Succeeded) restarts(5); job(1, 2) again limit(1)
  restarts-do-not-count: pod(a); down(a) restarts(5); job(1, 1) limit(1)
  backs-off: lost-at(a, +3); job(1, 1) | | loses(one live, -6) |
  backs-off-to-the-second: lost-at(a, -1); job(1, 1)
  backs-off-beside-others: lost-at(a, +3); pod(b); job(2, 2) |
  backs-off-beside-the-ready: lost-at(a, +3); pod(b); up(b); job(2, 2)
  backs-off-longer: lost(a); lost(b); lost-at(c, -66); lost(d); job(1, 1) |
  backs-off-longest: lost(a); lost(b); lost(c); lost(d); lost(e); lost(f) | lost-at(g, -581); job(1, 1) limit(20) |
  backs-off-from-the-last-seen: lost-at(a, +100); pod(b); job(2, 2) | loses(b, -500)
  success-ends-back-off: lost-at(a, +100); pod(b); job(2, 3) | wins(b) | loses(one live, -6)
  failure-before-the-success: lost-at(a, +50); pod(b); wins(b, +60); won(c); job(1, 3)
  failure-with-the-success: lost-at(a, +50); pod(b); wins(b, +50); job(1, 3)
  failure-after-the-success: lost-at(a, +3); won(b); job(1, 3) |
  ended-when-unready: pod(a); down(a, +3) status.phase=Failed; job(1, 1) |
  ended-while-ready: pod(a); up(a, +100) status.phase=Failed | | job(1, 1)
  ended-untold: pod(a); pod(b); phase(a, Failed); phase(b, Failed) | job(1, 1) |
  ended-when-deleted: pod(a); job(1, 1) | leave(a) | | wins(a)
  ended-with-the-last-container: "pod(a); loses(a) status.containerStatuses=[{name: c, state: {terminated: {exitCode: 1, finishedAt: NOW-500}}}, {name: d, state: {terminated: {exitCode: 1, finishedAt: NOW+3}}}]; job(1, 1) |"
  ended-but-for-a-container: "pod(a); down(a, -500) status.phase=Failed status.containerStatuses=[{name: c}, {name: d, state: {terminated: {exitCode: 1, finishedAt: NOW+50}}}]; job(1, 1)"
  ended-undated: "pod(a); down(a, +3) status.phase=Failed status.containerStatuses=[{name: c, state: {terminated: {exitCode: 1}}}]; job(1, 1) |"
  replaced-at-once: pod(a); down(a, -500); job(1, 1) | leave(a)
  replaced-when-failed: pod(a); down(a, -500); job(1, 1) patient | leave(a) | loses(a, -500)
  deleted-and-succeeded: pod(a); job(1, 2) limit(0) | once(leave(a); wins(a))
  uncounted: pod(a); pod(b); job(2, 3) limit(1) | refuse_write Pod update; once(wins(a, -900); loses(b, -500)) | allow Pod update; size(3)
  uncounted-success-holds-the-end: pod(a); job(1, 1) | refuse_write Pod update; wins(a) | allow Pod update; size(3)
  uncounted-failure-holds-the-end: pod(a); job(1, 1) limit(0) | refuse_write Pod update; loses(a) | allow Pod update; size(3)
  uncounted-failures-add-up: pod(a); pod(b); job(2, 2) limit(1) | refuse_write Pod update; loses(a, +100) | loses(b); size(3)
  uncounted-failure-succeeds: pod(a); down(a, -500); job(1, 3) | refuse_write Pod update; leave(a) | wins(a); size(1) limit(5)
  counted-once-unseen: pod(a); job(1, 3) | refuse_write Pod update; wins(a) | hold Pod; allow Pod update; edit limit(4) | edit limit(5) | release Pod
  counting-refused: pod(a); job(1, 1) | refuse_write Job/status update; wins(a) | allow Job/status update; size(2)
  counting-fails: pod(a); job(1, 1) | fails(Job/status, update); wins(a)
  second-count-refused: pod(a); job(1, 1) | refuse_write Job/status update after=1; wins(a) | allow Job/status update; size(2)
  counted-in-one-sync: pod(a); job(1, 1) | hold Job; wins(a)
  untracking-fails: pod(a); job(1, 1) | refuse_write Pod update times=2; wins(a)
  gone-unseen: pod(a); job(1, 1) | hold Job; delete Job work propagationPolicy=Background; wins(a)
  idle: {counts: [update Job/status, update Pod], rounds: "job(1, 2) | touch | wins(one) | touch"}
  code-fails-it: lost(a); job(1, 1) codes(FailJob, In, 1)
  other-code: lost(a); job(1, 1) codes(FailJob, In, 2)
  code-not-in: lost(a); job(1, 1) codes(FailJob, NotIn, 2)
  code-zero: lost(a) exits(0, -500); job(1, 1) codes(FailJob, NotIn, 2)
  code-of-another: "lost(a) status.containerStatuses.0.name=d; job(1, 1) codes(FailJob, In, 1) spec.podFailurePolicy.rules.0.onExitCodes.containerName=c | loses(one live)"
  code-of-init: "pod(a) with-init; phase(a, Failed) restarts(0) status.initContainerStatuses=[{name: i, state: {terminated: {exitCode: 3}}}]; job(1, 1) codes(FailJob, In, 3)"
  code-of-the-running: pod(a); down(a) exits(1); job(1, 1) codes(FailJob, In, 1)
  code-ignored: lost-at(a, +3); job(1, 1) limit(0) codes(Ignore, In, 1) |
  code-counted: lost(a); job(1, 1) limit(0) codes(Count, In, 1)
  disruption-ignored: lost(a) disrupted(True); lost(b) disrupted(False); lost(c); job(1, 1) disruptions(Ignore)
  indexes: indexed(2, 4) | wins(1) | wins(one live) | wins(one live) | wins(one live)
  indexes-told: told(indexed(3, 12), status.completedIndexes="0,2-4,6,7,11" status.succeeded=7) | wins(one)
  indexes-shrink: indexed(0, 6) | patch Job/status work status.completedIndexes="1-3,5" status.succeeded=4 | size(6) | size(3) spec.completions=3 | size(0) spec.completions=0
  index-variable: "indexed(1, 1) spec.template.spec.containers=[{name: c, image: web:1, env: [{name: A, value: b}]}, {name: d, image: d, env: [{name: JOB_COMPLETION_INDEX, value: x}]}] spec.template.spec.initContainers=[{name: i, image: i}]"
  index-twice: pod(a) nr(0); pod(b) nr(0); pod(c) nr(0); up(b); indexed(3, 3)
  index-twice-and-too-many: pod(a) nr(0); pod(b) nr(0); pod(c) nr(1); pod(d) nr(2); up(b); down(d); indexed(2, 3)
  no-index: pod(a); pod(b) nr(2); won(c, nr(x)); lost(d, nr(7)); indexed(2, 2) limit(0)
  index-of-a-plain-job: won(a, nr(0)); won(b, nr(0)); job(1, 3)
  index-won-twice: won(a, nr(0)); won(b, nr(0)); indexed(1, 2)
  index-is-leaving: pod(a) nr(0); down(a, -500); indexed(1, 3) | leave(a)
  index-is-waited-for: pod(a) nr(0) kept; indexed(1, 3) patient | leave(a); size(2) | loses(a, -500)
  index-untracked: each(0, 2, 0) | once(won(a, nr(0) owner(batch/v1, Job, work, true)); lost(b, nr(1) owner(batch/v1, Job, work, true))) | size(2)
  index-ends-uncounted: pod(a) nr(0); indexed(1, 1) | refuse_write Pod update; wins(a)
  index-tries: each(1, 2, 1) | loses(one, -500) | loses(one live, -500) | wins(one live)
  index-backs-off: lost-at(a, -26, nr(0) tries(1) ignored(1)); lost-at(b, +13, nr(1)); each(2, 2, 5) | |
  index-backs-off-alone: lost-at(a, +3, nr(0)); each(2, 2, 5) |
  index-takes-the-most: lost(a, nr(0) tries(1)); lost(b, nr(0) tries(3)); lost(c, nr(0) tries(x)); each(1, 1, 5)
  index-takes-the-latest: lost(a, nr(0) tries(1)); lost-at(b, -900, nr(0) ignored(1)); lost(c, nr(0) tries(1)); each(1, 1, 5)
  index-forgets-the-untracked: each(0, 1, 5) | once(lost(a, nr(0) tries(2) owner(batch/v1, Job, work, true))) | size(1)
  index-ignores: lost(a, nr(0) ignored(1)); each(1, 1, 0) codes(Ignore, In, 1)
  index-counts: lost(a, nr(0)); lost(b); each(1, 2, 0) codes(Count, In, 1)
  index-fails-at-once: lost(a, nr(0)); each(2, 2, 5) codes(FailIndex, In, 1)
  index-won-and-lost: lost(a, nr(0)); won(b, nr(0)); each(1, 3, 0)
  index-leaves-and-is-kept: pod(a) nr(0); each(1, 2, 1) patient | leave(a) | loses(a, +100) | edit deadline(1)
  failed-indexes: lost(a, nr(0)); each(1, 4, 0) spec.maxFailedIndexes=1 | loses(one live)
  no-indexes: each(1, 0, 0)
  enough-by-count: "won(a, nr(0)); indexed(2, 4) slow enough([{succeededCount: 2}]) | wins(one live) | loses(one live)"
  enough-by-name: 'won(a, nr(0)); won(b, nr(3)); indexed(1, 4) enough([{succeededIndexes: "0-1"}]) | wins(one live)'
  enough-of-the-named: 'won(a, nr(0)); indexed(2, 4) patient slow enough([{succeededCount: 4}, {succeededIndexes: "1-3", succeededCount: 1}]) | wins(one live)'
  enough-but-failed: "won(a, nr(0)); lost(b, nr(1)); indexed(1, 3) limit(0) enough([{succeededCount: 1}])"
  lives-no-longer: done ttl(0)
  lives-a-while: lost(a); job(1, 1) limit(0) ttl(13) |
  lives-longer-unseen: done ttl(13) | hold Job; edit ttl(23) |
  lives-for-ever-unseen: done ttl(13) | hold Job; edit ttl(null)
  lives-and-is-gone: {counts: [get Job, delete Job], rounds: "job(1, 0) ttl(13) | hold Job; delete Job work propagationPolicy=Background |"}
  lives-and-is-leaving: {counts: [delete Job], rounds: "job(1, 0) kept ttl(13) | delete Job work propagationPolicy=Background"}
  lives-and-leaves-unseen: {counts: [delete Job], rounds: "job(1, 0) kept ttl(13) | hold Job; delete Job work propagationPolicy=Background"}
  lives-through-failures: job(1, 0) | fails(Job, get); fails(Job, delete); edit ttl(0)
  lives-while-its-pods-do: won(a, kept); job(1, 1) ttl(3)
  expects-no-more: hold Pod; job(1, 1) gives-up
  not-failed: 'job(0, 1) | patch Job/status work status.conditions=[{type: Failed, status: "False"}]; size(1)'
  over-is-over: lost(a); job(1, 1) limit(0) | edit limit(5); pod(b)
  over-and-done: done | size(2); pod(b)
  over-is-not-suspended: lost(a); pod(b) lasting; job(1, 1) limit(0) patient spec.suspend=true
  enough-is-not-suspended: pod(a); job(1, 1) | hold Job; refuse_write Job/status update; wins(a) | edit spec.suspend=true; release Job; allow Job/status update; size(2)
  held-after-the-end: done | pod(b) tracked owner(batch/v1, Job, work, true); patch Pod b note; touch
  none-of-none: pod(a) nr(0); indexed(1, 0)
  untracked-victim: {counts: [update Pod], rounds: "pod(a); job(1, 2) | patch Pod a metadata.finalizers=null | size(0)"}
  ending-is-not-waited-for: pod(a) lasting; job(1, 1) | hold Pod; fails(Job/status, update); edit deadline(1)
  tracked-again: pod(a); job(1, 3) | wins(a) | patch Pod a tracked
  index-is-taken-over: pod(a) nr(0) tries(1); each(1, 1, 5) patient | leave(a) | loses(a, -500)
  tells-no-refused-pod: job(0, 5) | refuse_write Pod create; size(1)
  deleted-at-once: pod(a); job(1, 1) | kill(a) |
  disruption-fails-it: lost(a) disrupted(True); job(1, 1) disruptions(FailJob)
  no-disruption: lost(a) disrupted(False); job(1, 1) disruptions(FailJob)
