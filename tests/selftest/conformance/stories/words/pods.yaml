# What the stories of workloads say of pods.
body: "$1metadata.labels.app=web $1spec={nodeName: n, terminationGracePeriodSeconds: 0, containers: [{name: c, image: web:1}]}"
workload: spec.selector.matchLabels.app=web body(spec.template.)
slow: spec.template.spec.terminationGracePeriodSeconds=300
of: "spec.template.spec.containers=[{name: c, image: web:$1}]"
pod: create Pod $1 body
owner: "metadata.ownerReferences=[{apiVersion: $1, kind: $2, name: $3, uid: uid of $2 $3, controller: $4}]"
kept: metadata.finalizers=[example.com/kept]
up: 'patch Pod/status $1 status={phase: Running, conditions: [{type: Ready, status: "True", lastTransitionTime: NOW$2}]}'
down: 'patch Pod/status $1 status={phase: Running, conditions: [{type: Ready, status: "False", lastTransitionTime: NOW$2}]}'
phase: patch Pod/status $1 status.phase=$2
restarts: "status.containerStatuses=[{name: c, restartCount: $1}]"
once: hold Pod; $1; release Pod
well: up(all unready staying live)
kill: delete Pod $1 gracePeriodSeconds=0
leave: delete Pod $1 gracePeriodSeconds=300
relabel: patch Pod $1 metadata.labels.app=$2
disown: patch Pod $1 metadata.ownerReferences=null
note: metadata.annotations.note=rROUND$1
fails: refuse_write $1 $2 times=1
minute: "| | | | | |"
gives-up: minute minute minute minute minute touch(a); touch(b); touch(c); touch(d); touch(e); touch(f); touch(g); touch(h); touch(i); touch(j)
