# Scheduling queue and retries: cluster events, failed and slow requests, stale caches.
queues:
  one of each: |
    config backoff=60:60
    Node n1; Pod r on=n1; Pod a gated; Pod b cpu=3; Pod c by=other
    delay bind d; Pod d
    refuse_write bind e 500; Pod e
    Pod e note=1; Node n2 cpu=1
    delete Pod b
  assumed after a refusal: |
    Node n1 cpu=1; Pod a cpu=2; delay bind a
    Node n1 cpu=2
  a wait for a volume: |
    Node n1; Class late by=disks; Claim c class=late; Pod a claim=c
scheduler:
  the first node: |
    Pod a
  a preemptor is deleted unseen by its status: |
    Node n1 cpu=3; Pod r on=n1 cpu=2; refuse_write status a 403; Pod a cpu=3 priority=5
    delete Pod a; Pod b cpu=1
  a device is no longer named: |
    Node n1 has=a.io/x:1; Pod r on=n1 cpu=2; Pod a asks=a.io/x:1 cpu=1
    Pod r note=1
  a friend of one who has foes: |
    Node n1; Pod a near=db:HOST away=log:HOST
    Pod r on=n1 app=db
  a zone is renamed that is spread by default: |
    config spread=ZONE:1:DoNotSchedule
    Node n1 zone=a; Node n2 zone=b cordoned=true; Service s selects=app:web; Pod r on=n1 app=web; Pod a app=web
    Node n2 zone=a
  the room of a deleted pod: |
    Node n1; delay bind a; Pod a cpu=2
    delete Pod a; Pod b cpu=2
  the namesake of an assumed pod waits: |
    Node n1; Class late by=disks; Claim c class=late; delay bind a; Pod a cpu=1
    delete Pod a; Pod a claim=c
    release
    Volume v1 of=c class=late; Claim c bound=v1; jump 2
  a victim cannot be marked for long: |
    Node n1; Pod r on=n1 cpu=2; delay status r; refuse_write status r 403; refuse_write status r 403
    Pod a cpu=2 priority=5
    release; jump 4
  an assumed pod is to be deleted: |
    Node n1; delay bind a; Pod a cpu=2
    Pod a terminating; Pod b cpu=2
  a first backoff by default: |
    Node n1; refuse_write bind a 500; delay bind a; Pod a
    release; next 5
  a namesake in one event: |
    Node n1; Pod r on=n1 cpu=2; Pod a cpu=2
    replace Pod r; Pod r on=n1 cpu=1
  a device is given back: |
    Node n1 has=a.io/x:1; Pod r on=n1 asks=a.io/x:1; Pod a asks=a.io/x:1
    Pod r asks=a.io/x:0
  a pod without a node shrinks: |
    Node n1; Pod r cpu=2 gated; Pod s on=n1; Pod a cpu=3
    Pod s note=1
  a foe ends: |
    Node n1; Pod r on=n1 app=db; Pod a away=db:HOST likes=log:HOST:1
    Pod r phase=Failed
  one of two foes leaves: |
    Node n1; Pod r on=n1 app=db; Pod a away=db:HOST away=log:HOST
    Pod r note=1
    Pod r app=web
  a zone fills that is spread by default: |
    config spread=ZONE:1:DoNotSchedule
    Node n1 zone=a; Node n2 zone=b cordoned=true; Service s selects=app:web; Pod r on=n1 app=web; Pod a app=web
    Pod s on=n2 app=web
  a pod that waits is to be deleted: |
    Node n1; Pod a cpu=3
    Pod a terminating
    Node n1 cpu=3
  a namesake of a pod that has failed twice: |
    config backoff=4:60
    Node n1; refuse_write bind a 500; refuse_write bind a 500; Pod a
    delete Pod a; Pod a
    next 20
  the most important first: |
    Node n1; Pod a priority=1; Pod b priority=3; Pod c priority=2; Pod d priority=3; Pod e priority=-1
  the most important first after a wait: |
    Node n1 taint=t:NoSchedule; Pod a cpu=2
    Pod b cpu=2 priority=1
    jump 4; Node n1 untainted
  who backs off comes last: |
    config backoff=10:10
    Node n1 taint=t:NoSchedule; Pod a
    jump 12; Pod b priority=1
    Node n1 untainted
  gates: |
    Node n1; Pod a gated
    Pod a app=web
    Pod a ungated
  pods that want no node: |
    Node n1; Pod a terminating; Pod b phase=Failed; Pod c by=other; Pod d on=n1
  a taint goes: |
    Node n1 taint=t:NoSchedule; Pod a; Pod r on=n1
    Node n1 zone=a cpu=3
    delete Pod r
    Node n1 untainted
  another taint: |
    Node n1 taint=t:NoSchedule; Node n2 cpu=1; Pod a cpu=2
    Node n1 taint=u:NoSchedule
    Node n2 taint=u:PreferNoSchedule
    delete Node n1
  a taint for a taint: |
    Node n1 taint=t:NoSchedule; Pod a
    Node n1 taint=u:NoSchedule
    Node n2 taint=u:NoSchedule
  a taint where there is no room: |
    Node n1; Pod a cpu=3
    Node n1 taint=u:NoSchedule
  a label on a node that had the right ones: |
    Node n1; Node n2 zone=a cpu=1; Pod a selects=ZONE:a cpu=2
    Node n2 app=x
  a toleration comes: |
    Node n1 taint=t:NoSchedule; Pod a
    Pod a tolerates=t
  a cordon goes: |
    Node n1 cordoned=true; Pod a
    Node n1 zone=a
    Node n1 cordoned=false
  a label comes: |
    Node n1; Pod a selects=ZONE:a
    Node n1 cpu=3
    Node n1 zone=b
    Pod r on=n1; Pod r zone=a
    Node n1 zone=a
  a node comes: |
    Node n1 cpu=1; Pod a cpu=2
    Service s
    Node n2
  a node comes that is no better: |
    Node n1 cpu=1; Pod a cpu=2; Pod b selects=ZONE:a
    Node n2 cpu=1
  a node grows: |
    Node n1; Pod r on=n1 cpu=1; Pod a cpu=2
    Node n1 zone=a
    Node n1 cpu=2500m
    Node n1 cpu=3
  a node grows in vain: |
    Node n1; Pod r on=n1 cpu=1; Pod a cpu=2
    Node n1 has=memory:8Gi
    Node n1 cpu=1
    Node n1 cpu=1500m
    delete Node n1
  a node gets a device: |
    Node n1; Pod a asks=a.io/x:1
    Node n1 has=a.io/x:1
  a pod leaves: |
    Node n1; Pod r{1..2} on=n1 cpu=1; Pod a cpu=2; Service s
    Pod r1 app=web terminating
    Pod s on=n1; delete Service s
    delete Pod r1
    Pod r2 phase=Failed
  a pod shrinks: |
    Node n1; Pod r on=n1 cpu=1 memory=2; Pod a cpu=1500m
    Pod r cpu=2
    Pod r memory=1
    Pod r cpu=500m
  a pod leaves that had no room: |
    Node n1; Pod r on=n1 phase=Succeeded; Pod b gated; Pod a cpu=3
    delete Pod b
    delete Pod r
  a port is free: |
    Node n1; Pod r on=n1 port=80:TCP; Pod s on=n1 port=81:TCP; Pod a port=80:TCP
    Node n1 cpu=3; Pod r app=web
    delete Pod s
    delete Pod r
  a node with free ports: |
    Node n1; Pod r on=n1 port=80:TCP; Pod a port=80:TCP
    Node n2
  one of two reasons ends: |
    Node n1 taint=t:NoSchedule; Node n2 cpu=1; Pod a cpu=2
    Node n2 cpu=2
  a friend comes: |
    Node n1; Pod a near=db:HOST
    Node n1 cpu=3; Service s app=db
    Pod g app=db gated
    Pod r on=n1 app=db
  a friend is scheduled: |
    Node n1; Pod a near=db:HOST
    Pod b app=db
  a friend by a new label: |
    Node n1; Pod r on=n1; Pod a near=db:HOST
    Pod r ready=True:+0 note=1
    Pod r app=db
  strangers come and go: |
    Node n1; Pod a near=db:HOST; Pod b app=web spread=ZONE:1
    Pod r on=n1 app=other
    Node n1 label=rack:1
    delete Pod r
  a zone comes: |
    Node n1; Pod r on=n1 app=db; Pod a near=db:ZONE priority=1
    Node n1 zone=a
  a foe leaves: |
    Node n1; Pod r{1..2} on=n1 app=db; Pod a away=db:HOST
    Pod r1 app=other
    delete Pod r2
  who will not have it leaves: |
    Node n1; Pod r on=n1 away=web:HOST; Pod a app=web
    delete Pod r
  a node without foes: |
    Node n1; Pod r on=n1 app=db; Pod a away=db:HOST
    Node n2
  the empty zone fills: |
    Node n1 zone=a; Node n2 zone=b cordoned=true; Pod r on=n1 app=web; Pod a app=web spread=ZONE:1
    Node n1 cpu=3; Pod r ready=True:+0
    Pod s on=n2 app=web
  the empty zone goes: |
    Node n1 zone=a; Node n2 zone=b cordoned=true; Pod r on=n1 app=web; Pod a app=web spread=ZONE:1
    delete Node n2
  the empty zone is tainted: |
    Node n1 zone=a; Node n2 zone=b has=pods:0; Pod r on=n1 app=web; Pod a app=web spreadwith=nodeTaintsPolicy:Honor
    Node n2 taint=t:NoSchedule
  the empty zone is renamed: |
    Node n1 zone=a; Node n2 zone=b cordoned=true; Pod r on=n1 app=web; Pod a app=web spread=ZONE:1
    Node n2 zone=a
  the full zone empties: |
    Node n1 zone=a; Node n2 zone=b cordoned=true; Pod r on=n1 app=web; Pod a app=web spread=ZONE:1
    delete Pod r
  after five minutes: |
    Node n1; Pod a cpu=3
    jump 290
    jump 50
  another reason later: |
    Node n1 taint=t:NoSchedule; Pod a cpu=3 ready=False:-5
    jump 3; Node n1 untainted
  bindings fail: |
    Node n1; refuse_write bind a 500; refuse_write bind a 500; refuse_write bind a 409; refuse_write bind a 500; refuse_write bind a 500; refuse_write bind a 500;
    delay bind a; Pod a
    release; next 20
    next 20
    next 20
    next 20
    next 20
    next 20
  bindings fail with a backoff of their own: |
    config backoff=5:7
    Node n1; refuse_write bind a 500; refuse_write bind a 500
    Pod a
    Node n2 cpu=1
    next 20
    next 20
  a change does not end the backoff after an error: |
    config backoff=30:30
    Node n1; refuse_write bind a 500; Pod a
    Pod a app=web
  a namesake does not back off: |
    config backoff=30:30
    Node n1; refuse_write bind a 500; Pod a
    delete Pod a; Pod a
  an error after refusals: |
    config backoff=4:60
    Node n1 taint=t:NoSchedule; refuse_write bind a 500; Pod a
    Node n1 untainted
    next 20
  an assumed pod has its room: |
    Node n1; delay bind a; Pod a cpu=2
    Pod b cpu=1
    Pod a note=1
    release
  an assumed pod keeps others away: |
    nodes; delay bind a; Pod a away=web:HOST
    try app=web
    jump 40; try app=web
  the room of a failed binding is free: |
    config backoff=30:30
    Node n1; delay bind a; refuse_write bind a 500; Pod a cpu=2
    Pod b cpu=1
    release
  an assumed pod is deleted: |
    Node n1; delay bind a; Pod a cpu=2
    delete Pod a
    release
    Pod b cpu=2
  an assumed pod is bound elsewhere: |
    Node n{1..2} cpu=#; delay bind a; Pod a cpu=1
    Pod a on=n1
    Pod b cpu=2
    release
  an assumed pod is bound before its binding: |
    Node n1; delay bind a; Pod a cpu=1
    Pod a on=n1
    release
    jump 4; Pod b cpu=1
  an assumed pod has a namesake: |
    Node n1; delay bind a; Pod a cpu=1
    delete Pod a; Pod a cpu=1
    release
  the node of an assumed pod goes: |
    Node n{1..2} cpu=#; delay bind a; Pod a cpu=1
    delete Node n2; Pod b cpu=1
  a binding is not seen: |
    Node n1; delay bind a; Pod a cpu=1; Pod b cpu=2
    hold Pod; release
    Node n1 cpu=2500m
    release Pod
    Node n1 cpu=3
  a victim is slow to be deleted: |
    Node n1; Pod r on=n1 cpu=2; delay delete r
    Pod a cpu=2 priority=5
    Node n2
    release; delete Pod r
  the first victim is slow: |
    Node n1; Pod r{1..2} on=n1 cpu=1 priority=-#; delay delete r1
    Pod a cpu=2 priority=5
    Node n1 cpu=2100m
    release
    delete Pod r1
    delete Pod r2
  the last victim goes by itself: |
    Node n1; Pod r on=n1 cpu=2; delay delete r
    Pod a cpu=2 priority=5
    delete Pod r
    release
  the last of two victims goes by itself: |
    Node n1; Pod r{1..2} on=n1 cpu=1 priority=-#; delay delete r2
    Pod a cpu=2 priority=5
    delete Pod r1
    delete Pod r2
    release
  a victim is gone before it is marked: |
    Node n1; Pod r{1..2} on=n1 cpu=1 priority=-#; delay status r1
    Pod a cpu=2 priority=5
    delete Pod r1; release
  a victim changes while it is marked: |
    Node n1; Pod r on=n1 cpu=2; delay status r
    Pod a cpu=2 priority=5
    Pod r ready=True:+0; release
  a victim cannot be marked: |
    Node n1; Pod r on=n1 cpu=2; delay status r; refuse_write status r 403
    Pod a cpu=2 priority=5
    release; jump 4
  a victim cannot be deleted: |
    Node n1; Pod r on=n1 cpu=2; delay delete r; refuse_write delete r 500
    Pod a cpu=2 priority=5
    release; jump 4
  the first victim cannot be deleted: |
    Node n1; Pod r{1..2} on=n1 cpu=1 priority=-#; delay delete r1; refuse_write delete r1 500
    Pod a cpu=2 priority=5
    release; jump 4
  the namesake of a preemptor: |
    Node n1; Pod r on=n1 cpu=2; delay delete r
    Pod a cpu=2 priority=5
    delete Pod a; Pod a
    release
  a greater one takes the room: |
    Node n1 cpu=3; Pod r on=n1 cpu=2; Pod s on=n1 cpu=1 priority=6
    Pod a cpu=2 priority=5
    Pod b cpu=3 priority=7
  equals and those elsewhere keep their room: |
    Node n{1..2}; Pod r{1..2} on=n1 port=8#:TCP; Pod s on=n2 port=83:TCP
    Pod a port=81:TCP priority=5 selects=HOST:n1
    Pod b port=83:TCP priority=1 selects=HOST:n2
    Pod c port=82:TCP priority=5 selects=HOST:n1
  a preemptor goes elsewhere: |
    Node n1 cpu=3; Node n2 cpu=3 taint=t:NoSchedule; Pod r on=n1 cpu=2; Pod a cpu=3 priority=5
    Pod b cpu=1
    Pod a tolerates=t
  a preemptor takes its room: |
    Node n1 cpu=3; Pod r on=n1 cpu=2; Pod a cpu=2 priority=5; delay bind a
    delete Pod r
    Pod b cpu=1
    Pod c cpu=1
    release
  a preemptor is bound by somebody else: |
    Node n1 cpu=3; Pod r on=n1 cpu=2; Pod a cpu=3 priority=5
    Pod a on=n9
    Pod b cpu=1
  a preemptor ends: |
    Node n1 cpu=3; Pod r on=n1 cpu=2; Pod a cpu=3 priority=5
    Pod a phase=Failed
    Pod b cpu=1
  a preemptor gives up: |
    Node n1 cpu=3 zone=a; Pod r on=n1 cpu=2; Pod s on=n1 priority=9; Pod a cpu=3 priority=5 selects=ZONE:a
    Pod b cpu=1
    jump 4; Node n1 zone=b; delete Pod s
  a nomination is wiped: |
    Node n1 cpu=3; Pod r on=n1 cpu=2; Pod a cpu=3 priority=5
    Pod a nominated=null
    Pod b cpu=1
  a nomination is not seen: |
    Node n1 cpu=3 taint=t:NoSchedule; Pod r on=n1 cpu=2; Pod a cpu=3 priority=5; Pod b cpu=1
    jump 4; hold Pod; Node n1 untainted
  a nomination cannot be told: |
    Node n1 cpu=3; Pod r on=n1 cpu=2; refuse_write status a 403; Pod a cpu=3 priority=5
    Pod a ready=False:+0
    Pod b cpu=1
  a nomination is taken back unseen: |
    Node n1 cpu=3 zone=a; Pod r on=n1 cpu=2; Pod a cpu=3 priority=5 selects=ZONE:a
    Pod b cpu=1
    jump 4; hold Pod; Node n1 zone=b cpu=3100m
  a pod is gone before it is told: |
    Node n1; delay status a; Pod a cpu=3
    delete Pod a; release
