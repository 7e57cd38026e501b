# Scheduler filtering, scoring and preemption. See script.py and words.yaml.
queues:
  plugins skip what is not theirs: |
    nodes; Volume v1 csi=disks; Claim c bound=v1; Volume v2 zone=a csi=disks; Claim d bound=v2; Pod r on=n1 app=db
    try
    try scratch likes=db:HOST:1
    try away=db:HOST port=80:TCP
    try claim=c prefers=HOST:n1:1
    try claim=d spread=ZONE:1 selects=ZONE:a
    Pod s on=n1 away=web:HOST; try app=web
scheduler:
  a percentage above all: |
    config percent=101
    Node n1; Pod a
  a hard weight above all: |
    config hard=101
    Node n1; Pod a
  candidates above all: |
    config candidates=101:1
    Node n1; Pod a
  a plugin that is not there: |
    config weight=Nothing:1
    Node n1; Pod a
  nobody binds: |
    config without=bind:DefaultBinder
    Node n1; Pod a
  no backoff: |
    config backoff=0:1
    Node n1; Pod a
  the least of everything: |
    config hard=0 timeout=0 backoff=1:1 candidates=0:1
    Node n1; Pod a
  the most of everything: |
    config hard=100 percent=100 candidates=100:0
    Node n1; Pod a
  two profiles: |
    config beside=batch
    Node n1 cpu=3; Pod r on=n1 cpu=2; Pod a cpu=3 priority=5 by=batch
    Pod b cpu=1
  over its capacity by what is counted: |
    Node n1 cpu=50m has=memory:100Mi; Node n2
    try
  all scores skip: |
    config without=score:* weight=NodeAffinity:1
    nodes
    try prefers=HOST:n2:1
  an untolerated taint that no filter looks at: |
    config without=filter:TaintToleration
    nodes; Node n3 taint=t:NoSchedule
    try
  the nominated node moves no search on: |
    config without=score:*
    Node n{1..3}
    try nominated=n3
    try
  a foe that comes later: |
    nodes
    try
    Pod r on=n3 away=web:HOST; try app=web selects=HOST:n3
    Pod s on=n1; try app=web
  a nominated pod counts for the spread: |
    Node n1 cpu=3 zone=a; Node n2 cpu=1 zone=b; Pod r on=n1 cpu=2; Pod a cpu=3 priority=5 app=web
    Pod b app=web spread=ZONE:1
  the hard weight by default: |
    nodes; Pod r on=n1 near=web:HOST; Pod s on=n2 likes=web:HOST:3
    try app=web
  no nodes: |
    Pod a
    Node n1
  to the last unit: |
    Node n1 has=a.io/x:1 has=pods:2
    try cpu=2001m
    try cpu=2 asks=a.io/x:1
    try asks=b.io/y:1
    Pod r on=n1 cpu=3
    try cpu=0 memory=1
    Pod s on=n1
    try cpu=1 memory=5Gi asks=a.io/x:2 asks=ephemeral-storage:1
  ignored resources: |
    config ignore=a.io/x,cpu:b.io
    Node n1
    try asks=a.io/x:1
    try asks=a.io/y:1
    try asks=b.io/y:1
    try cpu=3
  ports: |
    Node n1; Pod r on=n1 port=80:TCP:10.0.0.1 port=81:TCP port=0:TCP init=0 initport=82
    try port=80:TCP:10.0.0.1
    try port=80:TCP:10.0.0.2
    try port=80:TCP:0.0.0.0
    try port=81:TCP:10.0.0.2
    try port=81:UDP port=0:TCP port=82:TCP
    try init=0 initport=81
    try init=0 initport=81 sidecar
  taints: |
    nodes; Node n1 taint=a:PreferNoSchedule taint=b:PreferNoSchedule; Node n2 taint=c:NoExecute;
    Node n4 cpu=3 cordoned=true
    try
    try tolerates=a tolerates=c
    try tolerates=node.kubernetes.io/unschedulable tolerates=a tolerates=b
    try cpu=9
  added affinity: |
    config requires=ZONE:a prefers=HOST:n1:3
    nodes
    try
    try prefers=HOST:n2:7
    try selects=ZONE:b
    try requires=HOST:n2,n3
  pods without requests: |
    Node n1 cpu=200m has=memory:400Mi; Node n2 cpu=100m has=memory:100Mi; Node n3 lacks=cpu;
    Node n4 lacks=cpu lacks=memory
    try
    try cpu=0 memory=0
    try cpu=10m memory=1Mi second=cpu:10m
    try init=50m overhead=10m
  most allocated: |
    config strategy=MostAllocated resource=cpu:3 resource=memory:1 resource=a.io/x:2
    nodes; Node n1 has=a.io/x:3; Node n2 has=a.io/x:1; Node n4 cpu=50m lacks=memory
    try
    try cpu=1 memory=1Gi
    try cpu=1 asks=a.io/x:1
  a shape: |
    config strategy=RequestedToCapacityRatio resource=cpu:1 point=20:3 point=50:10 point=60:0 point=80:7
    Node n{1..7} cpu=#
    try cpu=1
    try cpu=1200m
    try cpu=2100m
  a shape of two resources: |
    config strategy=RequestedToCapacityRatio resource=cpu:2 resource=memory:1 point=10:0 point=100:10
    nodes; Node n4 lacks=memory
    try cpu=700m memory=1Gi
    try cpu=1500m memory=3Gi
    try cpu=1
  three in balance: |
    config balance=cpu balance=memory balance=a.io/x
    nodes has=a.io/x:4; Node n1 has=a.io/x:1; Pod r on=n2 memory=5Gi; Node n4 lacks=memory
    try cpu=1 asks=a.io/x:1
    try cpu=1
    try asks=a.io/x:1
  images: |
    nodes; Node n1 image=app:latest:900000000 image=first:latest:500000000;
    Node n2 image=app:latest:900000000 image=big:1:9000000000; Node n3 image=host:1/app:300000000
    try
    try init=0
    try image=big:1
    try image=host:1/app
  images to the byte: |
    Node n{1..2} cpu=# image=a:1:34361836 image=b:1:34361835 image=c:1:1048576000
    try image=a:1
    try image=b:1
    try image=c:1
  weights: |
    config weight=NodeResourcesFit:5 weight=NodeAffinity:1 without=score:TaintToleration without=filter:NodePorts
    nodes; Pod r on=n3 port=80:TCP
    try cpu=1 port=80:TCP prefers=HOST:n1:1
  no scores: |
    config without=score:*
    Node n{1..3} cpu=#
    try
    try
    try
    try cpu=2
  another name: |
    config named=batch
    Node n1; Pod other cpu=2 priority=5 nominated=n1
    Pod a by=batch cpu=2
  affinity: |
    nodes; Node n4 cpu=3; Pod r on=n1 app=db; Pod x/s on=n3 app=db
    try near=db:ZONE
    try near=db:ZONE:x
    try near=web:ZONE
    try near=web:ZONE app=web
    try near=db:ZONE app=db
    try away=db:ZONE likes=db:HOST:5
    try near=db:ZONE dislikes=db:HOST:5
  the affinity of others: |
    config hard=7
    nodes; Node n4 cpu=3; Pod r on=n1 near=web:HOST; Pod s on=n2 likes=web:HOST:20;
    Pod t on=n4 away=db:HOST dislikes=web:HOST:3; Node n2 note=later
    try app=web
    try app=db
    try label=tier:db
  expressions: |
    nodes; Pod r on=n1 app=a shuns=In:x,y; Pod s on=n2 app=b shuns=NotIn:x; Pod t on=n3 shunsnobody
    try app=y
    try app=x
    try app=x shuns=In:b,c
    try app=x shunsnobody
  namespaces by their labels: |
    nodes; Namespace x label=team:red; Namespace y label=team:blue; Namespace default;
    Pod x/r on=n1; Pod y/s on=n2; Pod t on=n3
    try shunsteam=red
    try shunsteam=red:y
  spreading: |
    nodes; Node n4 cpu=3; Node n5 cpu=5 zone=c; Pod r{1..3} on=n# app=web; Pod r5 on=n5 app=web;
    Pod s on=n3 app=web terminating; Pod x/t on=n3 app=web
    try app=web spread=ZONE:1
    try spread=ZONE:1
    try app=web spread=ZONE:2 spread=HOST:1
    try app=web spreadwith=minDomains:3
    try app=web spreadwith=minDomains:4
    try app=web soft=ZONE:1 soft=HOST:2
  which nodes count for spreading: |
    nodes; Node n3 taint=t:NoSchedule; Pod r on=n1 app=web
    try app=web spread=ZONE:1
    try app=web spreadwith=nodeTaintsPolicy:Honor
    try app=web spreadwith=nodeTaintsPolicy:Honor tolerates=t
    try app=web spread=ZONE:1 selects=ZONE:a
    try app=web spread=ZONE:1 requires=ZONE:a
    try app=web spreadwith=nodeAffinityPolicy:Ignore selects=ZONE:a
    try app=web spreadwith=nodeAffinityPolicy:Ignore requires=ZONE:a
  which pods count for spreading: |
    nodes; Pod r{1..2} on=n1 app=web; Pod s on=n3 app=db
    try app=web spreadall=DoNotSchedule:{}
    try app=web spreadall=DoNotSchedule:null:app
    try app=db spreadall=DoNotSchedule:{}:app,tier
    try app=web spreadany=DoNotSchedule
    try app=web spreadall=ScheduleAnyway:{}
  spreading by default: |
    nodes; Node n4 cpu=3; Pod r{1..2} on=n# app=web; Pod s on=n1 app=web label=tier:a;
    Pod t on=n4 app=web label=tier:a; ReplicaSet set selects=app:web; StatefulSet db having=tier
    try app=web of=ReplicaSet:set
    try label=tier:b of=StatefulSet:db
    Service x/far selects=app:web
    try app=web
    Service near selects=tier:a
    try app=web label=tier:a of=ReplicaSet:set
    try label=tier:a
  defaults of a profile: |
    config spread=ZONE:1:ScheduleAnyway spread=HOST:2:DoNotSchedule
    nodes; Node n4 cpu=3; Pod r{1..2} on=n1 app=web; Service web selects=app:web
    try app=web
  nodes come and go: |
    Node n2 cpu=3 zone=a; Node n4 cpu=5 zone=b; Node n{5..7} zone=c; Pod r on=n2 app=web; Pod s on=n1 app=web
    try app=web soft=ZONE:1
    Node n1 cpu=1 zone=b; try app=web soft=ZONE:1
    delete Node n2; try app=web soft=ZONE:1
    Pod s phase=Succeeded; try app=web soft=ZONE:1
  a hundred nodes are enough: |
    Node n{100..229}; Node n110 cordoned=true
    try
    try
    try
  a share of the nodes: |
    Node n{100..349}
    try
  a share that is said: |
    config percent=90
    Node n{100..219}
    try
  the least has to go: |
    Node n1 cpu=3; Pod r{1..3} on=n1 cpu=1 priority=#
    Pod a cpu=2 priority=5
    delete Pod r1
    delete Pod r2
  nobody is less important: |
    Node n1; Pod r on=n1 cpu=2 priority=5; Pod s on=n1 priority=1
    try cpu=1 priority=5
    try cpu=1 priority=6 polite
    try cpu=3 priority=6
    Pod a cpu=1 priority=6
  no preemption: |
    config without=postFilter:DefaultPreemption
    Node n1; Pod r on=n1 cpu=2
    Pod a cpu=1 priority=6
  the most important victim decides: |
    Node n{1..2}; Pod r on=n1 cpu=2 priority=3; Pod s{1..2} on=n2 cpu=1 priority=2
    Pod a cpu=2 priority=5
  then their sum: |
    Node n{1..2}; Pod r{1..2} on=n1 cpu=1 priority=2; Pod s{1..2} on=n2 cpu=1 priority=#
    Pod a cpu=2 priority=5
  then their number: |
    Node n{1..2}; Pod r on=n1 cpu=1 started=-1; Pod s on=n1 cpu=1 priority=-2147483648; Pod t on=n2 cpu=2 started=-9
    Pod a cpu=2 priority=5
  three of the least are less than two: |
    Node n{1..2}; Pod r{1..2} on=n1 cpu=1; Pod s{1..2} on=n2 cpu=500m priority=-2000000000; Pod t on=n2 cpu=1
    Pod a cpu=2 priority=5
  then who has started last: |
    Node n{1..2} cpu=3; Pod r1 on=n1 cpu=1 priority=1 started=-50; Pod r2 on=n1 cpu=1 priority=1 started=-10;
    Pod r3 on=n1 cpu=1 started=-5; Pod s{1..2} on=n2 cpu=1 priority=1 started=-3#; Pod s3 on=n2 cpu=1 started=-90
    Pod a cpu=3 priority=5
  two budgets of one pod: |
    Node n{1..2}; Pod r on=n1 cpu=2 app=web; Pod s on=n2 cpu=2 priority=1;
    Budget b1 selects=web allows=0; Budget b2 selects=web allows=1
    Pod a cpu=2 priority=5
  budgets that guard nothing: |
    Node n{1..2}; Pod r on=n1 cpu=1 app=web; Pod q on=n1 cpu=1; Pod s on=n2 cpu=2 priority=1;
    Budget b1 all; Budget x/b2 selects=web; Budget b3 selects=web evicted=r; Budget b4 but=web; Budget b5
    Pod a cpu=2 priority=5
  a budget for pods without labels: |
    Node n{1..2}; Pod r on=n1 cpu=2; Pod s on=n2 cpu=2 priority=1 app=web; Budget b but=web
    Pod a cpu=2 priority=5
  guarded victims are not the most important: |
    Node n{1..2}; Budget b selects=web; Pod r1 on=n1 cpu=1 app=web; Pod r2 on=n1 cpu=1 priority=4;
    Pod s{1..2} on=n2 cpu=1 priority=#; Pod s1 app=web
    Pod a cpu=2 priority=5
  the search goes on until no budget is broken: |
    config candidates=0:1
    Node n{1..3}; Budget b selects=web; Pod r{1..2} on=n# cpu=2 app=web; Pod s on=n3 cpu=2 priority=1
    Pod a cpu=2 priority=5
  the first candidate is enough: |
    config candidates=50:0
    Node n{1..2}; Pod r{1..2} on=n# cpu=2 priority=-#; Node n{3..4} taint=t:NoSchedule
    Pod a cpu=2 priority=5
  one candidate that breaks no budget is enough: |
    config candidates=0:1
    Node n{1..3}; Pod r{1..3} on=n# cpu=2 priority=-#; Pod r1 app=web; Budget b selects=web
    Pod a cpu=2 priority=5
  all nodes are searched: |
    config candidates=100:1
    Node n{1..3}; Pod r{1..3} on=n# cpu=2 priority=-#
    Pod a cpu=2 priority=5
  a port is cleared: |
    Node n1; Pod r on=n1 port=80:TCP; Pod s on=n1
    Pod a port=80:TCP priority=1
  a place is cleared: |
    Node n1 has=pods:1; Pod r on=n1
    Pod a priority=1
  a neighbour has to go: |
    Node n1; Pod r on=n1 app=db; Pod s on=n1 away=web:HOST; Pod t on=n1
    Pod a app=web away=db:HOST priority=1
  a pod goes for the spread: |
    Node n1 zone=a; Node n2 zone=b taint=t:NoSchedule; Pod r on=n1 app=web; Pod s on=n1
    Pod a app=web spread=ZONE:1 priority=1
  no friend goes to be the first: |
    Node n1 zone=a; Pod r on=n1 app=db cpu=2
    Pod a near=db:ZONE cpu=1 priority=1
  the nominated node comes first: |
    nodes
    try nominated=n1
    try nominated=n1 cpu=3
    try nominated=n0
    try nominated=n9
  room is kept: |
    Node n1 cpu=3; Pod r on=n1 cpu=2
    Pod a cpu=3 priority=5
    try cpu=1 priority=5 polite
    try cpu=1 priority=6
  room is kept on one node: |
    Node n1 cpu=3; Node n2 cpu=1; Pod r on=n1 cpu=2
    Pod a cpu=3 priority=5 away=web:HOST app=db
    try app=web away=db:HOST selects=HOST:n1
    try near=db:HOST
    Pod b cpu=1
  a nominated pod will not have it: |
    Node n1 cpu=3; Pod r on=n1 cpu=2; Pod a cpu=3 priority=5 away=web:HOST
    try app=web
  room is kept after a restart: |
    Node n1 cpu=3; Pod r on=n1 cpu=2 terminating disrupted=PreemptionByScheduler ready=True:-5; Pod s on=n1 cpu=1m;
    Pod a cpu=3 priority=5 nominated=n1
    Pod b cpu=500m
    delete Pod a
  a victim that leaves anyway: |
    Node n1; Pod r on=n1 cpu=2 terminating
    Pod a cpu=2 priority=5
    delete Pod r
  who leaves for another reason is not waited for: |
    Node n{1..2}; Pod r on=n1 cpu=2 priority=1 terminating disrupted=EvictionByEvictionAPI; Pod s on=n2 cpu=2
    Pod a cpu=2 priority=5 nominated=n1
  a victim of somebody greater is not waited for: |
    Node n{1..2}; Pod r on=n2 cpu=2 priority=5 terminating disrupted=PreemptionByScheduler; Pod s on=n1 cpu=2
    Pod a cpu=2 priority=5 nominated=n2
  a victim that was only marked: |
    Node n1; Pod r on=n1 cpu=1 disrupted=PreemptionByScheduler; Pod s on=n1 cpu=1 disrupted=Other ready=True:-5
    Pod a cpu=2 priority=5 nominated=n1
  the nominated node has become too small: |
    Node n1 cpu=1; Node n2; Pod r on=n1 memory=4Gi terminating disrupted=PreemptionByScheduler; Pod s on=n2 cpu=2
    Pod a cpu=2 memory=1 priority=5 nominated=n1
  the nominated node takes no pods: |
    Node n1 has=pods:0; Node n2; Pod r on=n1 terminating disrupted=PreemptionByScheduler; Pod s on=n2 cpu=2
    Pod a cpu=2 priority=5 nominated=n1
  the nominated node is gone: |
    Node n2; Pod s on=n2 cpu=2
    Pod a cpu=2 priority=5 nominated=n1
  a nomination is taken back: |
    Node n1 cpu=3; Pod r on=n1 cpu=2 priority=9
    Pod a cpu=3 priority=5 nominated=n1
    Pod b cpu=1
