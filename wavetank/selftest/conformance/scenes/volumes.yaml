# PersistentVolumeClaims and PersistentVolumes, for every component that handles them.
# See script.py and words.yaml.
scheduler:
  claims that are of no use: |
    Node n{1..2} cpu=#; Class now immediate; Claim going terminating; Claim open class=now; Claim plain;
    Class late by=disks; Claim named class=late wants=v1
    try claim=none
    try claim=going
    try claim=open
    try claim=plain
    try claim=named
    try scratch
  a claim without any volume or class: |
    Node n1; Claim c
    try claim=c
  a volume is missing: |
    Node n1; Class late; Claim c bound=v1
    try claim=c
  a claim comes: |
    Node n1; Volume v1 of=c; Pod a claim=c
    Node n1 cpu=3; Service s
    Claim c bound=v1
  a claim is bound: |
    Node n1; Volume v1; Claim c; Pod a claim=c; Pod r on=n1
    Pod r app=web; delete Pod r
    Claim c bound=v1
  where the volume is: |
    nodes; Volume v1 of=c within=ZONE:a; Claim c bound=v1; Volume v2 of=d within=ZONE:c; Claim d bound=v2
    try claim=c
    Pod a claim=c claim=d
  a node moves to the volume: |
    Node n1 zone=b; Volume v1 of=c within=ZONE:a; Claim c bound=v1; Pod a claim=c
    Node n1 cpu=3
    Node n1 zone=a
  a node comes to the volume: |
    Node n1 zone=b; Volume v1 of=c zone=a; Claim c bound=v1; Pod a claim=c
    Node n2 zone=a
  zones by labels: |
    nodes; Node n4 cpu=3; Node n5 cpu=5 label=OLDZONE:b; Node n1 label=REGION:r; Claim c{1..4} bound=v#;
    Volume v1 zone=a; Volume v2 zone=c__b; Volume v3 label=OLDZONE:b; Volume v4 zone=a label=REGION:r
    try claim=c1
    try claim=c2
    try claim=c3
    try claim=c4
  disks: |
    Node n1; Pod r on=n1 ebs=e:true gce=g:true gce=h:false iscsi=i:true rbd=b:one scratch
    try ebs=e:true
    try ebs=f:false gce=g:true iscsi=i:true rbd=b:two scratch
    try gce=g:false gce=k:false
    try gce=h:true
    try iscsi=i:false
    Pod a rbd=b:one
    delete Pod r
  a claim for one pod: |
    Node n1; Volume v{1..3}; Claim c{1..2} bound=v# mode=RWOP; Claim d bound=v3 mode=RWO; Pod r on=n1 claim=c1 claim=d
    try claim=c2 claim=d gce=g:true
    Pod a claim=c1 claim=c2
    delete Pod r
  a claim for one pod is taken from it: |
    Node n1; Volume v1; Claim c bound=v1 mode=RWOP; Pod r on=n1 claim=c; Pod s on=n1
    Pod a claim=c priority=1
  limits: |
    Node n1; CSINode n1 limit=disks:2 limit=tapes:1; Volume v{1..3} csi=disks; Volume v{4..5} csi=tapes; Volume v6 csi=other;
    Claim c{1..6} bound=v#; Pod r on=n1 claim=c1 claim=c4 claim=c5
    try claim=c2 claim=c6
    try claim=c1 claim=c2 claim=c4
    Pod a claim=c2 claim=c3
    delete Pod r
  a limit is cleared: |
    Node n1; CSINode n1 limit=disks:1; Volume v{1..2} csi=disks; Claim c{1..2} bound=v#; Pod r on=n1 claim=c1
    Pod a claim=c2 priority=1
  limits for volumes to come: |
    Node n1; CSINode n1 limit=disks:1; Class late by=disks; Claim c class=late; Claim r-e class=late of=r;
    Claim plain; Pod r on=n1 ephemeral=e claim=plain
    try claim=c
  limits for the disks of old: |
    Node n1; CSINode n1 limit=ebs.csi.aws.com:1 migrated; Pod r on=n1 ebs=e:false
    try ebs=f:false
    Volume v1 ebs=g; Claim c bound=v1; Class late by=kubernetes.io/aws-ebs; Claim d class=late
    try claim=c
    try claim=d
  a volume is made: |
    nodes; Class late by=disks within=a; Claim c class=late; Claim d bound=v2; Volume v2 of=d
    Pod a claim=c claim=d cpu=3
    Pod b cpu=2 selects=HOST:n2
    Volume v1 of=c class=late; Claim c bound=v1; jump 2
  a volume can be made nowhere: |
    nodes; Class late by=disks within=c; Class any by=disks; Claim c class=late; Claim d class=any
    try claim=c claim=d
  a node was selected before: |
    nodes; Class late by=disks; Claim c class=late selected=n1
    Pod a claim=c
    Volume v1 of=c class=late; Claim c bound=v1; jump 2
  no volume is made in time: |
    config timeout=6 backoff=30:30
    Node n1; Class late by=disks; Claim c class=late
    Pod a claim=c cpu=2
    next 20
    Pod b cpu=2
  no volume is made in ten minutes: |
    config backoff=30:30
    Node n1; Class late by=disks; Claim c class=late
    Pod a claim=c
    next 620
  a claim cannot be written: |
    config backoff=4:4
    Node n1; Class late by=disks; Claim c class=late; refuse_write update c 500
    Pod a claim=c
    next 20
  a claim goes while its pod waits: |
    config backoff=30:30
    Node n1; Class late by=disks; Claim c class=late; Pod a claim=c
    delete Claim c; jump 2
  the provisioner gives a claim back: |
    config backoff=30:30
    Node n1; Class late by=disks; Claim c class=late; Pod a claim=c
    Claim c selected=null; jump 2
  a pod goes while it waits: |
    Node n1; Class late by=disks; Claim c class=late; Pod a claim=c cpu=2
    Pod b cpu=2
    delete Pod a; jump 2
  a pod goes while its claim is written: |
    Node n1; Class late by=disks; Claim c class=late; delay update c; Pod a claim=c cpu=2
    delete Pod a; release; jump 2
    Pod b cpu=2
  a slow binding after the wait: |
    Node n1; Class late by=disks; Claim c class=late; delay bind a; Pod a claim=c
    Volume v1 of=c class=late; Claim c bound=v1; jump 2
    Node n1 zone=a
    release
  the smallest volume that is there: |
    nodes; Class late; Claim c class=late size=2; Volume v1 class=late size=5 within=ZONE:a;
    Volume v2 class=late size=2 within=HOST:n2; Volume v3 class=late; Volume v4 class=late size=2 of=other
    Pod a claim=c
    Claim c bound=v2; jump 2
  volumes that are of no use: |
    Node n1; Class late; Claim c class=late mode=RWO selects=db; Volume v{1..6} class=late mode=RWO app=db;
    Volume v1 terminating; Volume v2 block; Volume v3 app=web; Volume v4 kept=other; Volume v5 mode=ROX; Volume v6 class=other
    Pod a claim=c
    Volume v4 free
  a volume that is not available yet: |
    Node n1; Class late; Claim c class=late; Volume v1 class=late phase=Pending
    Pod a claim=c
  all its volumes are there, beyond the limit: |
    Node n1; CSINode n1 limit=disks:0; Volume v1 csi=disks; Claim c bound=v1; Pod r on=n1 claim=c
    try claim=c
  a volume comes late: |
    Node n1; Class late by=disks; Claim c class=late; Pod a claim=c
    jump 5; Volume v1 of=c class=late; Claim c bound=v1; jump 2
  a volume comes in the last second: |
    config timeout=1 backoff=30:30
    Node n1; Class late by=disks; Claim c class=late
    Pod a claim=c
    jump 3
  a volume that a scheduler has given before: |
    nodes; Class late; Claim c class=late; Volume v1 class=late size=2 of=c within=HOST:n1; Volume v2 class=late
    Pod a claim=c
  a selected node is not seen yet: |
    Node n1; Class late by=disks; Claim c class=late
    hold Claim; Pod a claim=c; jump 2
    release Claim; Volume v1 of=c class=late; Claim c bound=v1; jump 2
  a volume is given back: |
    config backoff=30:30
    Node n1; Class late; Claim c class=late; Volume v1 class=late; Pod a claim=c
    Volume v1 free; jump 2
  a limit rises: |
    Node n1; CSINode n1 limit=disks:0; Volume v1 csi=disks; Claim c bound=v1; Pod a claim=c
    Node n1 cpu=3; Service s
    CSINode n1 limit=disks:1
  a node without the disk: |
    Node n1; Pod r on=n1 gce=g:false; Pod a gce=g:false
    Node n2
  two claims need two volumes: |
    Node n1; Class late; Claim c class=late size=2; Claim d class=late; Volume v1 class=late size=2
    Pod a claim=c claim=d
    Volume v2 class=late size=3
  one is found and one is made: |
    Node n1; Class late by=disks; Claim c{1..2} class=late size=#; Volume v1 class=late
    Pod a claim=c1 claim=c2
  a volume that is promised: |
    nodes; Class late; Claim c class=late; Volume v1 class=late size=2 kept=c within=HOST:n1; Volume v2 class=late
    Pod a claim=c
  a volume that is assumed: |
    Node n1; Class late; Claim c{1..2} class=late; Volume v1 class=late; delay update v1; Pod a claim=c1
    Pod b claim=c2
  a volume beside one that is assumed: |
    Node n1; Class late; Claim c{1..2} class=late; Volume v{1..2} class=late size=#; delay update v1; Pod a claim=c1
    Pod b claim=c2
  a neighbour has claims that are of no use: |
    Node n1; Class late; Claim c class=late; Claim big class=late size=9; Claim plain; Claim had class=late bound=v2;
    Volume v1 class=late; Pod r on=n1 claim=big claim=none claim=plain claim=had
    Pod a claim=c
  a class comes: |
    Node n1; Claim c class=late; Pod a claim=c
    Class late by=disks
binder:
  the smallest that suffices: |
    Volume v1 mode=RWO size=5; Volume v2 mode=RWO size=2; Volume v3 mode=RWO; Volume v4 mode=ROX size=2
    Claim c mode=RWO size=2
    Claim c note=1; Volume v2 note=1
    Claim d mode=RWO size=2
    Claim e mode=RWO size=2
  the fewest modes first: |
    Volume v1 mode=RWO,RWX; Volume v2 mode=RWO size=2
    Claim c mode=RWO
  volumes that are of no use: |
    Volume v{1..5} mode=RWO app=db; Volume v1 terminating finalizer=x; Volume v2 block; Volume v3 app=web;
    Volume v4 kept=other; Volume v5 class=other
    Claim c mode=RWO selects=db
  a volume comes: |
    Claim c mode=RWO
    Volume v1 mode=RWO phase=Pending; jump 5
  a class without a provisioner: |
    Class now immediate; Claim c mode=RWO class=now
    Volume v1 mode=RWO class=now within=ZONE:a; jump 5
  a claim names its volume: |
    Class late by=disks; Volume v{1..2} mode=RWO size=# class=late
    Claim c mode=RWO wants=v2 class=late
    Claim d mode=RWO wants=v2 class=late
    Claim e mode=RWO wants=v1 class=late size=2
    Claim f mode=RWO wants=v3 class=late
  a volume names its claim: |
    Class late; Volume v1 mode=RWO class=late; Volume v2 mode=RWO kept=c class=other
    Claim c mode=RWO class=late
  a volume names its claim in vain: |
    Volume v1 mode=RWO kept=c; Volume v2 mode=RWO size=2 kept=c terminating finalizer=x; Volume v3 mode=RWO size=3
    Claim c mode=RWO size=2
  a scheduler has chosen the volume: |
    Class late; Volume v{1..2} mode=RWO class=late size=#; Claim c mode=RWO class=late
    Pod a claim=c; Pod b on=n1; Node n1
    Volume v2 of=c phase=Available; jump 3
  a provisioner has made the volume: |
    Class late by=disks; Claim c mode=RWO class=late
    Volume v1 mode=RWO class=late of=c phase=Pending; jump 3
  a claim goes: |
    Volume v1 mode=RWO; Claim c mode=RWO
    delete Claim c
    Claim c mode=RWO
    Volume v1 free; jump 5
  a claim has a namesake: |
    Volume v1 mode=RWO; Claim c mode=RWO
    replace Claim c; Claim c mode=RWO; jump 5
  a claim goes after its volume was deleted: |
    Volume v1 mode=RWO finalizer=x; Claim c mode=RWO
    Volume v1 terminating
    delete Claim c
  a claim that is not seen yet: |
    Volume v1 mode=RWO
    hold Claim; Claim c mode=RWO; Volume v1 of=c
    release Claim
  a claim that is seen is not read: |
    Volume v1 mode=RWO; refuse_write get c 500; Claim c mode=RWO
    Volume v1 note=1
  a claim cannot be read: |
    Volume v1 mode=RWO
    hold Claim; Claim c mode=RWO; refuse_write get c 500; Volume v1 of=c; jump 5
  a claim that is being deleted: |
    Volume v1 mode=RWO
    Claim c mode=RWO terminating finalizer=x
  an open claim goes: |
    Claim c mode=RWO; Volume v1 mode=ROX
    delete Claim c; delete Volume v1
  a volume goes: |
    Volume v1 mode=RWO; Claim c mode=RWO
    delete Volume v1; jump 3
  a volume cannot be taken: |
    Volume v1 mode=RWO; refuse_write update v1 500
    Claim c mode=RWO; jump 5
  a claim cannot be written: |
    Volume v1 mode=RWO; refuse_write update c 500; refuse_write update c 500; refuse_write update c 500
    Claim c mode=RWO; jump 9
  the phase of a claim cannot be written: |
    Volume v1 mode=RWO; refuse_write status c 500; refuse_write status c 500; refuse_write status c 500
    Claim c mode=RWO; jump 9
  the phase of a volume cannot be written: |
    refuse_write status v1 500; refuse_write status v2 500
    Volume v1 mode=RWO phase=Pending; jump 5
    Volume v2 mode=RWO of=gone; jump 5
attacher:
  a volume follows its pod: |
    Node n{1..2} managed ready=True; Volume v1 fibre mode=RWO of=c; Claim c bound=v1; Pod a claim=c
    Pod a on=n1; jump 1
    Node n1 uses=v1; Pod b on=n2 claim=c; jump 1
    delete Pod a; jump 1
    Node n1 uses; jump 2
    Pod b phase=Succeeded; jump 1
  a volume for many: |
    Node n{1..2} managed ready=True; Volume v1 fibre mode=RWO,RWX of=c; Claim c bound=v1
    Pod a on=n1 claim=c; jump 1
    Pod b on=n2 claim=c; jump 1
  two want it at once: |
    Node n{1..2} managed ready=True; Volume v1 fibre mode=RWO of=c; Claim c bound=v1; Pod a{1..2} on=n# claim=c
  nothing to attach: |
    Node n1 managed ready=True; Volume v{1..2} fibre mode=RWO of=c#; Claim c1 wants=v1; Claim c2 bound=v2
    Pod a on=n1 claim=c1 claim=none; Pod b on=n9 claim=c2; jump 1
  the status cannot be written: |
    Node n1 managed ready=True; Volume v1 fibre mode=RWO of=c; Claim c bound=v1; refuse_write status n1 500; refuse_write status n1 500
    Pod a on=n1 claim=c; jump 2
  a volume cannot be taken away: |
    Node n{1..2} managed ready=True; Volume v1 fibre mode=RWO of=c; Claim c bound=v1; Pod a on=n1 claim=c
    Pod b on=n2 claim=c; delay status n1; delete Pod a; jump 1
    refuse_write status n1 500; release; jump 3
  six minutes for a node that is not ready: |
    Node n1 managed ready=Unknown; Node n2 managed ready=True; Volume v{1..3} fibre mode=RWO of=c#; Claim c{1..3} bound=v#;
    Pod a{1..2} on=n1 claim=c#; Pod b on=n2 claim=c3
    Node n1 uses=v1,v2; Node n2 uses=v3; delete Pod b; delete Pod a1; jump 20
    delete Pod a2; jump 335
    jump 10
    jump 14
    jump 1
    Node n2 ready=False; jump 1
claim protection:
  a claim in use: |
    Claim c; Pod a on=n1 claim=c; Pod b claim=c; Pod other on=n1 claim=d; Pod x/far on=n1 claim=c cpu=1
    Claim c terminating
    Pod a phase=Succeeded
    delete Pod a
  other finalizers stay: |
    Claim c finalizer=x
    Claim c terminating
    Claim c note=1
  pods cannot be listed: |
    Claim c
    refuse_write list Pod 500; Claim c terminating; jump 1
  its own write is not seen yet: |
    Claim c; Pod a on=n1 claim=c
    Claim c terminating; hold Claim; delay update c; delete Pod a
    refuse_write list Pod 500; release; jump 1
  a write fails: |
    refuse_write update c 500
    Claim c; jump 1
  a claim is gone already: |
    Claim c; Pod a on=n1 claim=c
    Claim c terminating; hold Claim; delete Claim c; delete Pod a; release Claim
  a pod that is not seen yet: |
    Claim c
    hold Pod; Pod a on=n1 claim=c; Claim c terminating
    release Pod; delete Pod a
volume protection:
  a volume in use: |
    Volume v1 of=c
    Volume v1 terminating
    Volume v1 phase=Released
