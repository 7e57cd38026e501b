# Namespaces on their way out, which a real controller begins with after five seconds; and quotas.
kinds: [Namespace, Pod, ConfigMap]
also: ['Namespace.status.conditions.\w+(.(type|status|reason))?$']
words:
  pod: "POST Pod $1 spec={nodeName: n, terminationGracePeriodSeconds: 4, containers: [{name: c, image: c}]}"
  map: POST ConfigMap $1
  held: metadata.finalizers=[example.com/f]
  free: PATCH $1 metadata.finalizers=null
  drop: DELETE Namespace STORY
  quota: POST ResourceQuota q spec.hard=$1
stories:
  goes: map(a); drop; WAIT |
  pod-overdue: pod(p); drop
  pods-first: map(a); pod(p) spec.terminationGracePeriodSeconds=14; drop | DELETE Pod p gracePeriodSeconds=0; WAIT |
  finalizer: map(a) held; map(b); drop | | free(ConfigMap a); WAIT |
  pod-finalizer: map(a) held; pod(p) held; drop |
  held-itself: PATCH Namespace STORY held; map(a); drop | free(Namespace STORY)
  others-finalizer: "PUT Namespace/finalize STORY metadata={name: STORY, labels: {story: STORY}} spec.finalizers=[kubernetes, example.com/f]; map(a); drop |"
  not-its-business: "PUT Namespace/finalize STORY metadata={name: STORY, labels: {story: STORY}} spec.finalizers=[example.com/f]; map(a); drop |"
  delete-refused: map(a); REFUSE ConfigMap delete times=1; drop; WAIT |
  list-refused: map(a); REFUSE ConfigMap get times=1; drop; WAIT |
  end-refused: REFUSE Namespace/finalize change times=1; drop; WAIT |
  quota-pods: {kinds: &quotas [ResourceQuota], rounds: 'pod(p); pod(q); quota({pods: "5", count/pods: "5"}) | PATCH Pod/status p status.phase=Failed | DELETE Pod p | DELETE ResourceQuota q'}
  quota-ports: {kinds: *quotas, rounds: 'POST Service s spec={type: NodePort, ports: [{port: 80}]}; quota({services.nodeports: "2"}) | PATCH Service s spec.type=ClusterIP'}
  quota-asleep: {kinds: *quotas, rounds: 'map(a); quota({configmaps: "9"}) | PATCH ResourceQuota/status q status.used.configmaps="5" | map(b); PATCH ConfigMap a data.a=b; pod(p); POST Service s spec.clusterIP=None | DELETE ConfigMap a'}
  quota-other-kind: {kinds: *quotas, rounds: 'quota({count/serviceaccounts: "2"}) | POST ServiceAccount a | PATCH ResourceQuota q spec.hard.pods="1"'}
  quota-quiet: {kinds: *quotas, counts: [change ResourceQuota/status], rounds: 'map(a); quota({pods: "2"}) | DELETE ConfigMap a'}
  quota-refused: {kinds: *quotas, rounds: 'REFUSE ResourceQuota/status change times=2; quota({pods: "2"})'}
  looks-again: pod(p) spec.terminationGracePeriodSeconds=64; pod(q) spec.terminationGracePeriodSeconds=20; drop | | DELETE Pod all gracePeriodSeconds=0 | WAIT | WAIT |
  finalized: "PUT Namespace/finalize STORY metadata={name: STORY, labels: {story: STORY}} held spec.finalizers=[]; map(a); drop"
  quota-gone: {kinds: *quotas, rounds: 'HOLD ResourceQuota; quota({pods: "2"}); DELETE ResourceQuota q; FREE ResourceQuota'}
