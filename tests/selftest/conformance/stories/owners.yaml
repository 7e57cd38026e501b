# The garbage collector.
kinds: [ConfigMap]
words:
  map: create ConfigMap $1
  of: "metadata.ownerReferences=[{apiVersion: v1, kind: ConfigMap, name: $1, uid: uid of ConfigMap $1, blockOwnerDeletion: true}]"
  of-two: "metadata.ownerReferences=[{apiVersion: v1, kind: ConfigMap, name: a, uid: uid of ConfigMap a, blockOwnerDeletion: $1}, {apiVersion: v1, kind: ConfigMap, name: b, uid: uid of ConfigMap b, blockOwnerDeletion: true}]"
  of-kind: "metadata.ownerReferences=[{apiVersion: $1, kind: $2, name: STORY, uid: uid of $2 STORY}]"
  of-secret: "metadata.ownerReferences=[{apiVersion: v1, kind: Secret, name: a, uid: uid of Secret a, blockOwnerDeletion: true}]"
  loosely: metadata.ownerReferences.0.blockOwnerDeletion=false
  held: metadata.finalizers=[example.com/f]
  free: patch ConfigMap $1 metadata.finalizers=null
  drop: delete ConfigMap $1 propagationPolicy=$2
  define: "create CustomResourceDefinition $1s.STORY.example.com spec={group: STORY.example.com, scope: $3, names: {plural: $1s, kind: $2}, versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]}"
stories:
  chain: map(a); map(b) of(a); map(c) of(b) held; drop(a, Background)
  foreground: map(a); map(b) of(a); map(c) of(b) held; drop(a, Foreground) | free(c)
  leaf: {counts: [update ConfigMap], rounds: "map(a); map(b) of(a) held; map(c) of(a) held; drop(a, Foreground) | patch ConfigMap b of(a) loosely | patch ConfigMap c metadata.ownerReferences=null"}
  latecomer: map(a); map(b) of(a) held; drop(a, Foreground) | map(c) of(a)
  loose: map(a) held; map(b) of(a) loosely held; drop(a, Foreground)
  blocks-the-other: map(a); map(b); map(c) of-two(false) held; drop(c, Background); drop(a, Foreground); drop(b, Foreground)
  two-owners: map(a); map(b); map(c) of-two(true); drop(a, Foreground) | drop(b, Background)
  orphan: map(a) held; map(b); map(c) of-two(true); drop(a, Orphan)
  says-orphan: map(a); map(b) of(a) metadata.finalizers=[orphan]; map(c) of(b); drop(a, Background)
  says-foreground: map(a); map(b) of(a) metadata.finalizers=[foregroundDeletion]; map(c) of(b) held | drop(a, Background)
  circle: map(a); map(b) of(a); patch ConfigMap a of(b); drop(a, Foreground)
  waiting-below: {kinds: [Secret], rounds: "create Secret a; map(b) of-secret; map(f) of-secret held; map(c) of(b); map(e) of(b); map(d) of(c) held; drop(c, Foreground) | delete Secret a propagationPolicy=Foreground | free(f)"}
  owner-held: map(a) held; map(b) of(a); drop(a, Background) | free(a)
  namesake: map(a); map(b) of(a) metadata.ownerReferences.0.uid=STORY
  given-away: map(a); patch ConfigMap a of(z)
  unknown-kind: map(a) of-kind(example.com/v1, Unknown)
  of-the-cluster: create PriorityClass STORY value=1; map(a) of-kind(scheduling.k8s.io/v1, PriorityClass) | delete PriorityClass STORY
  out-of-reach: {kinds: [PriorityClass], rounds: create PriorityClass STORY value=1 of(a) metadata.ownerReferences.0.uid=STORY}
  custom: "define(thing, Thing, Namespaced); skip_comparison | skip_comparison | skip_comparison | skip_comparison | map(a) of-kind(STORY.example.com/v1, Thing) metadata.ownerReferences.0.uid=STORY; map(b) of-kind(STORY.example.com/v1, Other) metadata.ownerReferences.0.uid=STORY-b"
  look-refused: refuse_write ConfigMap get times=2; map(a) of(z) metadata.ownerReferences.0.uid=STORY
  delete-refused: map(a); map(b) of(a); refuse_write ConfigMap delete times=2; drop(a, Background)
  orphan-refused: map(a); map(b) of(a); refuse_write ConfigMap update times=1; drop(a, Orphan)
  finalizer-refused: map(a); refuse_write ConfigMap update times=2; drop(a, Foreground)
  one-is-missing: map(a); map(c) of-two(true) metadata.ownerReferences.1.uid=STORY
  left-alone: {counts: [get ConfigMap], rounds: "map(a) | map(b) of(a) | patch ConfigMap b data.a=b"}
