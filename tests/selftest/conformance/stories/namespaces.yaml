# Namespaces on their way out, which a real controller begins with after five seconds; and quotas.
kinds: [Namespace, Pod, ConfigMap]
also: ['Namespace.status.conditions.\w+(.(type|status|reason))?$']
words:
  pod: "create Pod $1 spec={nodeName: n, terminationGracePeriodSeconds: 4, containers: [{name: c, image: c}]}"
  map: create ConfigMap $1
  held: metadata.finalizers=[example.com/f]
  free: patch $1 metadata.finalizers=null
  drop: delete Namespace STORY
  quota: create ResourceQuota q spec.hard=$1
stories:
  goes: map(a); drop; skip_comparison |
  pod-overdue: pod(p); drop
  pods-first: map(a); pod(p) spec.terminationGracePeriodSeconds=14; drop | delete Pod p gracePeriodSeconds=0; skip_comparison |
  finalizer: map(a) held; map(b); drop | | free(ConfigMap a); skip_comparison |
  pod-finalizer: map(a) held; pod(p) held; drop |
  held-itself: patch Namespace STORY held; map(a); drop | free(Namespace STORY)
  others-finalizer: "update Namespace/finalize STORY metadata={name: STORY, labels: {story: STORY}} spec.finalizers=[kubernetes, example.com/f]; map(a); drop |"
  not-its-business: "update Namespace/finalize STORY metadata={name: STORY, labels: {story: STORY}} spec.finalizers=[example.com/f]; map(a); drop |"
  delete-refused: map(a); refuse_write ConfigMap delete times=1; drop; skip_comparison |
  list-refused: map(a); refuse_write ConfigMap get times=1; drop; skip_comparison |
  end-refused: refuse_write Namespace/finalize update times=1; drop; skip_comparison |
  quota-pods: {kinds: &quotas [ResourceQuota], rounds: 'pod(p); pod(q); quota({pods: "5", count/pods: "5"}) | patch Pod/status p status.phase=Failed | delete Pod p | delete ResourceQuota q'}
  quota-ports: {kinds: *quotas, rounds: 'create Service s spec={type: NodePort, ports: [{port: 80}]}; quota({services.nodeports: "2"}) | patch Service s spec.type=ClusterIP'}
  quota-asleep: {kinds: *quotas, rounds: 'map(a); quota({configmaps: "9"}) | patch ResourceQuota/status q status.used.configmaps="5" | map(b); patch ConfigMap a data.a=b; pod(p); create Service s spec.clusterIP=None | delete ConfigMap a'}
  quota-other-kind: {kinds: *quotas, rounds: 'quota({count/serviceaccounts: "2"}) | create ServiceAccount a | patch ResourceQuota q spec.hard.pods="1"'}
  quota-quiet: {kinds: *quotas, counts: [update ResourceQuota/status], rounds: 'map(a); quota({pods: "2"}) | delete ConfigMap a'}
  quota-refused: {kinds: *quotas, rounds: 'refuse_write ResourceQuota/status update times=2; quota({pods: "2"})'}
  looks-again: pod(p) spec.terminationGracePeriodSeconds=64; pod(q) spec.terminationGracePeriodSeconds=20; drop | | delete Pod all gracePeriodSeconds=0 | skip_comparison | skip_comparison |
  finalized: "update Namespace/finalize STORY metadata={name: STORY, labels: {story: STORY}} held spec.finalizers=[]; map(a); drop"
  quota-gone: {kinds: *quotas, rounds: 'hold ResourceQuota; quota({pods: "2"}); delete ResourceQuota q; release ResourceQuota'}
