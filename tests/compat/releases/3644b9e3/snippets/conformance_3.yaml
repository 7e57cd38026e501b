kinds: [ReplicaSet, Pod]     # compared after each round
words:                       # macros
  pod: "$1metadata.labels.app=web $1spec={nodeName: n, containers: [{name: c, image: web}]}"
  set: POST ReplicaSet web spec.replicas=$1 spec.selector.matchLabels.app=web pod(spec.template.)
  size: PATCH ReplicaSet web spec.replicas=$1
stories:
  stale: HOLD Pod; set(2) | size(3) | FREE Pod
  refused: REFUSE Pod create after=1; set(3) | ALLOW Pod create; size(4)
