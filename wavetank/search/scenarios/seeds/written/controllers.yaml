# Snapshots for the other controllers of the controller manager (notation: search/generation/snapshots.py).
.once: &once hold api-1; settle; stop

endpoint_states:
  settings: &endpoints {controllers: [endpointslice-controller, endpoint-controller], flags: {max-endpoints-per-slice: 3}}
  script: settle
  snapshot:
    - node name=n1
    - node name=n2 zone=a
    - service port clusterIP=None trafficDistribution=PreferClose
    - service port udp-port decorated headless-label: [ready, unready, ready terminating, unready terminating, failed, succeeded, at, ready elsewhere, at ip=10.9.0.1]
    - service port publishNotReadyAddresses=true: [unready, ready terminating, failed]
    - service port=http udp-port=http: [ready listens, ready listens=81, ready sidecar, ready]
    - service clusterIP=None: [ready hostname=a subdomain=$owner, ready hostname=b subdomain=x, ready subdomain=$owner]
    - service port: [2*ready hostNetwork=true ip=10.0.0.1, unready ip=10.0.0.1]
    - service port trafficDistribution=PreferClose: [ready at=n2, unready at=n2, ready]
    - service port trafficDistribution=PreferSameNode: [ready at=n2, ready, ready at=gone]
    - service port trafficDistribution=PreferSameZone: [ready at=n2, ready at=n2 terminating]
    - service port type=ExternalName externalName=example.com clusterIP=null: [ready]
    - service port selector=null: [ready, endpoints metadata.name=$owner metadata.uid=uid-e1]
    - service port deleted: [ready]
    - service port=http trafficDistribution=PreferClose topology-mode: [ready init at=n2, ready listens at=n2 restartPolicy=Never]
    - service port clusterIP=None publishNotReadyAddresses=true: [at ip=10.9.0.2 hostname=a subdomain=$owner, succeeded restartPolicy=OnFailure]
    - service port: [backend=1, backend=2, 2*ready, slice serves lists=1 lists=2]
    - service port: [backend=1, slice serves lists=1 orphan of-predecessor]
    - service port: [slice serves lists=1 orphan of-predecessor]
    - service port: [slice serves lists=1, slice serves lists=2, endpoints metadata.name=$owner metadata.uid=uid-e2 decorated headless-label]
    - service port: [slice]
    - service port metadata.labels.team=b: [slice]
    - service port: [backend=1, slice serves lists=1 deleted, slice serves managed-by=other, slice serves orphan of-predecessor]
    - service port: [backend=1, slice serves=81 lists=1 decorated]
    - service port: [backend=1, backend=2, backend=3, slice serves lists=1, slice serves lists=1, slice serves lists=2]
    - service port: [backend=1 metadata.uid=uid-successor, slice serves lists=1]
    - service port: [backend=1, 3*ready, slice serves lists=1 lists=2 headless-label]
    - endpoints managed
    - endpoints

endpoint_events:
  steps: 120
  settings: *endpoints
  snapshot:
    - node name=n1 zone=a
    - service name=a port trafficDistribution=PreferClose: [ready name=p, unready name=q, at name=r]
    - service name=b port
  edits:
    move: {patch: Pod p, to: app=b}
    address: {patch: Pod r, to: ip=10.9.0.1}
    fail: {patch: Pod p, to: failed=0}
    delete: {delete: Pod q}
    plain: {patch: Service a, to: trafficDistribution=null}
    label: {patch: Service a, to: metadata.labels.team=a}
    erase: [{delete: EndpointSlice a-*}, {delete: Endpoints a}]
    tamper: [{patch: EndpointSlice a-*, with: {endpoints: []}}, {patch: Endpoints a, with: {subsets: null}}]
    replace: [{delete: Pod p, grace: 0}, pod name=p app=b]
    readdress: {patch: Pod p, to: ip=10.9.0.2}
    retire: {delete: Service b}
  script: >-
    fail_once refuse_write; edit address; settle; edit delete; settle;
    edit plain; settle; edit label; settle; edit erase; settle; edit tamper; settle; edit move; settle;
    edit fail; settle; edit retire; fail_once refuse_write
  branches: ["1: break_watch slice Pod; break_watch endpoint- Pod; edit replace", "1: edit move", "1: edit readdress"]

autoscaler_states:
  settings: &autoscaler {controllers: [horizontal-pod-autoscaler]}
  script: *once
  snapshot:
    - target=0: [hpa cpu foreign]
    - target=1: [hpa cpu minReplicas=3]
    - target=5: [hpa cpu maxReplicas=3]
    - target=1: [hpa cpu scaleTargetRef.name=gone, hpa cpu scaleTargetRef.kind=Widget, hpa external load=30]
    - target=1: [2*hpa cpu, ready uses=90]
    - target=1: [hpa cpu, ready uses=900, ready uses=1 elsewhere, hpa cpu elsewhere]
    - target=2: [hpa cpu, 2*ready uses=55]
    - target=2: [hpa external at-once load=15G, 2*ready]
    - target=2: [hpa per-pod at-once, 2*ready uses=15000000000]
    - target=2: [hpa cpu at-once, 2*ready uses=0]
    - target=1: [hpa cpu, ready uses=80, pending]
    - target=1: [hpa cpu, ready uses=80, unready=890 uses=900]
    - target=1: [hpa cpu per-pod, pending]
    - target=1: [hpa cpu, ready requests=0 uses=5]
    - target=2: [hpa cpu, ready=890 uses=200, ready uses=900 status.conditions=null, ready uses=900 status.startTime=null]
    - target=4: [hpa cpu at-once, ready uses=70]
    - target=3: [hpa cpu at-once, 2*ready uses=45, pending]
    - target=2: [hpa cpu at-once, ready uses=50, ready]
    - target=3: [hpa cpu at-once, 2*ready uses=20, succeeded]
    - target=1: [hpa cpu, ready resources.requests.memory=1Gi uses=140]
    - target=2: [hpa external load=10500m, 2*ready]
    - target=2 load=60: [hpa per-pod, ready, unready, ready terminating, pending]
    - target=2: [hpa external-average load=900 behavior.scaleUp.selectPolicy=Min]
    - statefulset=2 status.replicas=2 expressions: [hpa per-pod, 2*ready uses=20]
    - target=2: [hpa cpu, 2*ready uses=5]
    - target=2: [hpa cpu at-once, ready uses=140, failed uses=900, ready terminating uses=900, pending]
    - target=3: [hpa cpu at-once, ready uses=70, ready, unready=890 uses=900]
    - target=3: [hpa cpu at-once, unready uses=200, ready=10 status.startTime=t-60 uses=900, unready=50 status.startTime=t-200 uses=900]
    - target=3: [hpa cpu=300 at-once, 2*ready uses=30, ready]
    - target=4: [hpa cpu=40 at-once, 3*ready uses=1, ready, pending]
    - target=2: [hpa per-pod at-once, 3*ready uses=6, ready]
    - target=5: [hpa per-pod at-once, ready uses=30, ready]
    - target=1: [hpa memory, unready=890 uses=140]
    - target=1: [hpa cpu container-cpu=c container-cpu=s container-cpu=x, ready sidecar init uses=140]
    - target=1: [hpa cpu container-cpu=c, ready resources.requests.cpu=400m uses=140]
    - target=2: [hpa cpu, ready uses=200, pod ready uses=200]
    - target=2: [hpa cpu external at-once, 2*ready uses=5]
    - target=1: [hpa external cpu, ready uses=50]
    - target=3 load=25: [hpa of-object of-object=other at-once, 2*ready, unready]
    - target=3 load=42 status.replicas=4: [hpa object-average]
    - target=2 status.replicas=0: [hpa external-average load=35]
    - target=2: [hpa external load=10500m at-once, ready]
    - target=2: [hpa external-average load=90G at-once maxReplicas=5]
    - target=5: [hpa external-average load=0 at-once minReplicas=2]
    - target=5: [hpa external-average load=0 at-once behavior.scaleDown.selectPolicy=Disabled]

autoscaler_history:
  settings: *autoscaler
  snapshot:
    - target=5: [hpa name=a external-average load=200 at-once limited=scaleUp limited=scaleDown]
    - target=9: [hpa name=b external-average load=10 at-once limited=scaleDown behavior.scaleDown.selectPolicy=Min]
    - target=2: [hpa name=c external-average load=50 behavior.scaleUp.stabilizationWindowSeconds=20 behavior.scaleDown.stabilizationWindowSeconds=40]
  edits:
    swap: [{patch: HorizontalPodAutoscaler *, to: load=10}, {patch: HorizontalPodAutoscaler b, to: load=200}]
    delete: {delete: HorizontalPodAutoscaler a}
  script: settle; timer 2; edit swap; settle; timer 1; edit delete; jump 60; stop
  branches: ["0: at *:Update:*; refuse_write; at *:Get:*; refuse_write; work 2; stop"]

budgets:
  settings: {controllers: [disruption-controller]}
  snapshot:
    - budget name=a minAvailable=1 foreign: [2*ready, unready, ready terminating, succeeded, ready elsewhere]
    - budget minAvailable=0 status.disruptedPods.p=t-100 status.disruptedPods.q=t-130 status.disruptedPods.r=t-5 status.disruptedPods.s=t-5:
        [ready name=p, ready name=q, ready name=r terminating]
    - budget maxUnavailable=1: [ready]
    - budget: [ready]
    - budget minAvailable=0 selector=null
    - budget minAvailable=0 selector.matchLabels=null elsewhere
    - deployment=3: [budget orphan minAvailable=50%, {replicaset=2: [2*ready]}, {replicaset=2: [ready]}, ready orphan]
    - deployment=3: [budget orphan maxUnavailable=5, {replicaset=2 orphan of-predecessor: [ready]}, {replicaset orphan of-operator: [ready]}]
    - statefulset=3: [budget orphan maxUnavailable=34%, 2*ready]
    - replicaset: [budget orphan maxUnavailable=1 foreign status.disruptionsAllowed=1, ready, ready orphan of-predecessor]
    - job: [budget orphan maxUnavailable=1 status.disruptionsAllowed=1, ready]
    - job: [budget orphan minAvailable=1, 2*ready]
  edits:
    evict: {delete: Pod a-*, evict: true, only: first}
    relax: {patch: PodDisruptionBudget a, to: minAvailable=0 app=none}
    delete: {delete: PodDisruptionBudget a}
  script: at *:Get:*; refuse_write; settle; edit evict; settle; jump 60; edit relax; fail_once refuse_write; edit delete; settle; stop

node_lifecycle:
  steps: 140
  settings: &nodes {controllers: [node-lifecycle-controller], flags: {large-cluster-size-threshold: 4}}
  snapshot:
    - node name=n1 zone=a no-execute foreign: [heartbeat]
    - node name=n2 zone=a lost no-schedule=node.kubernetes.io/disk-pressure condition=MemoryPressure condition=NetworkUnavailable condition=PIDPressure
    - node name=n3 zone=a health=False lost
    - node zone=b status.conditions=null no-schedule=node.kubernetes.io/unreachable
    - node zone=c status.conditions=null lost
    - node name=n4 zone=d health=Unknown
    - node zone=d health=False
    - node zone=e health=False no-execute
    - node zone=d region=far health=False
    - node name=n5 zone=a no-execute no-execute=example.com/b
    - ready foreign duplicates
    - ready disrupted=False tolerates=-1
    - succeeded
    - ready terminating
    - ready tolerates
    - ready tolerates=8 tolerates-all
    - ready name=p tolerates=30
    - ready at=n2
    - ready at=n3 tolerates-unready
    - ready at=n4 foreign duplicates
    - ready at=n5 tolerates
    - ready at=n5 tolerates=500 tolerates-all=8
  edits:
    heal: {patch: Node n1, to: taints=null}
    worsen: {patch: Node n1, to: no-execute no-execute=example.com/b}
    replace: [{delete: Pod p, grace: 0}, pod name=p at tolerates=30]
    extend: {patch: Pod p, to: tolerates}
    remove: {delete: Node *}
    beat: {patch: Lease kube-node-lease/n1, with: {spec: {renewTime: "2026-03-08T07:01:30.000000Z"}}}
  script: settle; wait 1; edit heal; settle; hold */Lease; edit beat; jump 60; release; settle; stop
  branches:
    - "0: hold api-1; fail_once refuse_write; timer 1; stop"
    - "2: edit worsen; settle; stop"
    - "2: break_watch Pod; edit replace; settle; jump 20; stop"
    - "2: edit extend; settle; jump 20; stop"
    - "2: edit remove; settle; jump 20; stop"

zone_disruption:
  settings: *nodes
  snapshot:
    - 3*node zone=small health=False no-schedule=node.kubernetes.io/not-ready
    - node zone=small name=n1
    - 3*node zone=large health=False no-schedule=node.kubernetes.io/not-ready
    - node zone=large name=n11
    - node zone=large name=n12
    - 2*node zone=few health=False no-schedule=node.kubernetes.io/not-ready
    - node zone=few name=n13
    - 3*node zone=down health=False no-schedule=node.kubernetes.io/not-ready
  edits:
    fail: {patch: Node n1*, to: health=False}
    heal: {patch: Node n1, to: health=True}
  script: settle; wait 1; edit fail; wait 1; jump 20; edit heal; settle; jump 20; stop

pod_collection:
  settings: {controllers: [pod-garbage-collector], flags: {terminated-pod-gc-threshold: 3}}
  snapshot:
    - node name=n1 no-execute=node.kubernetes.io/out-of-service
    - node name=n2 health=Unknown no-execute=node.kubernetes.io/out-of-service
    - node name=n3 health=False lost
    - failed age=1000
    - succeeded age=2000
    - evicted age=900
    - failed age=1500
    - succeeded at=gone age=950
    - ready terminating
    - ready at=n2
    - ready at=n2 terminating
    - ready at=n3 terminating
    - pending
    - pending deleted
    - ready at=gone duplicates foreign disrupted=False metadata.generation=2
    - at=gone
    - ready at=late
  edits:
    join: node name=late
  script: settle; hold */Node; edit join; timer 3
  branches: ["0: fail_once refuse_write; timer 1; at *:Get:*; refuse_write; settle; timer 1; stop"]

binding:
  settings: &binder {controllers: [persistentvolume-binder-controller]}
  script: settle
  snapshot:
    - node name=n1 zone=a
    - node name=n2 zone=b
    - storageclass name=late delayed default-class=false
    - storageclass=kubernetes.io/no-provisioner name=local delayed
    - storageclass name=standard default-class retains
    - claim decorated
    - claim class=
    - claim beta-class
    - claim beta-class=
    - claim volumeName=missing
    - claim class=standard volumeName=missing
    - claim beta-class=standard volumeMode=Block
    - claim class=late
    - claim class=late selected=n2
    - claim class=late selected=n2 mode volumeMode=Block
    - claim class=late name=used: [at orphan mounts=used]
    - claim class=local selected=gone resources.requests.storage=9Gi
    - claim class=local volumeName=pinned: [volume name=pinned class=local in-zone=c]
    - claim bound=held: [volume name=held claimed]
    - claim class=local selected=n2: [volume class=local in-zone=a, volume=2Gi class=local in-zone=b]
    - claim class=local: [volume class=other reserved]
    - claim class foreign: [volume=1Mi class, volume class deleted, volume class volumeMode=Block, volume class mode, volume class reserved=x, volume=3Gi class, volume=2Gi beta-class decorated]
    - claim class mode selector.matchLabels.pool=a: [volume class pool=a, volume class mode, volume=2Gi class mode pool=a]
    - claim class volumeName=named selector.matchLabels.pool=a: [volume class, volume=2Gi class name=named]
    - claim class: [volume class claimed claimRef.uid=uid-gone]
    - claim class: [volume=2Gi class claimed status.phase=Available, volume class]
    - volume class claimed=gone reclaimed status.phase=Released
    - volume class claimed=gone status.phase=Released
    - volume class status.phase=Released reclaimed

binding_errors:
  steps: 170
  settings: *binder
  snapshot:
    - claim name=a class: [volume class reclaimed]
    - claim name=b
    - claim name=c class
  edits:
    default: storageclass name=standard default-class
    hidden: claim name=d class
    reserve: volume name=w class reclaimed reserved=d claimRef.uid=uid-0005  # the first new object
    supply: volume name=v class=c
    delete: {delete: PersistentVolumeClaim a}
  script: fail_once refuse_write; edit default; settle; edit supply; settle; edit delete; fail_once refuse_write
  branches: ["1: hold */PersistentVolumeClaim; edit hidden; settle; edit reserve; fail_once refuse_write; stop"]

attachment:
  settings: {controllers: [attachdetach-controller, persistentvolume-binder-controller]}
  snapshot:
    - node name=n1 foreign attached=done in-use=busy attached=shared attached=kept
    - node name=n2 health=Unknown in-use=moved attached=readable
    - claim name=a bound=done: [volume name=done claimed, succeeded orphan mounts=a]
    - claim name=b bound=moved: [volume name=moved claimed, at orphan mounts=b]
    - claim name=c bound=shared: [volume name=shared claimed mode, at orphan mounts=c, at=n2 orphan mounts=c]
    - claim name=d bound=kept: [volume name=kept claimed, ready orphan terminating mounts=d]
    - claim name=e bound=raced: [volume name=raced claimed, at orphan mounts=e, at=n2 orphan mounts=e, at=gone orphan mounts=e]
    - claim name=f volumeName=early: [volume=1Mi name=early, at orphan mounts=f, pending orphan mounts=missing]
    - claim name=g bound=nfs: [volume name=nfs claimed csi=null nfs.server=files nfs.path=/, at orphan mounts=g, at=n2 orphan mounts=g]
    - claim name=p-tmp bound=own: [volume name=own claimed, at orphan name=p ephemeral]
  script: fail_once refuse_write attach*; jump 310; jump 60

volume_protection:
  settings: {controllers: [persistentvolumeclaim-protection-controller, persistentvolume-protection-controller]}
  snapshot:
    - claim decorated
    - claim deleted
    - claim name=a deleted=kubernetes.io/pvc-protection: [succeeded name=p orphan mounts=a]
    - claim name=b deleted=kubernetes.io/pvc-protection finalizer: [pending orphan mounts=b, ready orphan elsewhere mounts=b]
    - claim name=c finalizer=kubernetes.io/pvc-protection: [ready orphan terminating mounts=c]
    - volume
    - volume claimed=a deleted=kubernetes.io/pv-protection
    - volume claimed=gone status.phase=Released deleted=kubernetes.io/pv-protection
  edits:
    delete: [{delete: PersistentVolumeClaim c}, {delete: Pod p}]
    replace: [{delete: Pod p}, pod name=p]
  script: fail_once refuse_write; edit delete
  branches: ["1: break_watch Pod; edit replace"]

garbage_collection:
  steps: 230
  settings: {controllers: [config-garbage-collector]}
  snapshot:
    - map name=live: [map of-map=gone decorated, map orphan of-predecessor, map elsewhere]
    - map name=c of-map=gone
    - map name=d of-map=gone
    - map name=e of-map=gone
    - map finalizer=foregroundDeletion: [map]
    - map deleted: [map]
    - map of-map=gone of-operator
    - map of-map=gone finalizer=orphan: [map]
    - map of-map=gone finalizer=foregroundDeletion
    - role of-map=gone: [map]
    - role name=r: [map orphan of-predecessor]
    - map deleted=foregroundDeletion: [map elsewhere]
    - map deleted=orphan finalizer: [map of-map=live]
    - map deleted=foregroundDeletion: [{map: [map name=blocker finalizer]}, map of-map=live]
    - map deleted=foregroundDeletion: [map orphan weakly-owned deleted]
    - map name=a deleted=foregroundDeletion of-map=b: [map name=b]
  script: fail_once refuse_write; edit unblock; settle; edit delete
  edits:
    unblock: {patch: ConfigMap blocker, to: orphan}
    delete: {delete: ConfigMap live}
    race: [{patch: ConfigMap c, to: annotated}, {patch: ConfigMap d, to: of-map=live}, {delete: ConfigMap e}, map name=e]
  branches: ["0: hold api-1; edit race; work 16; stop"]

quota_usage:
  settings: {controllers: [resourcequota-controller]}
  snapshot:
    - >-
      quota name=all decorated status.used.secrets=1 hard=count/pods hard=cpu hard=limits.cpu hard=requests.memory
      hard=requests.example.com/gpu hard=hugepages-2Mi hard=limits.ephemeral-storage hard=services hard=services.nodeports
      hard=services.loadbalancers hard=configmaps hard=count/jobs.batch hard=requests.storage
      hard=fast.storageclass.storage.k8s.io/requests.storage hard=fast.storageclass.storage.k8s.io/persistentvolumeclaims
    - quota scope=Terminating
    - quota scope=NotTerminating scope=BestEffort
    - quota scope=NotBestEffort priority-scope=NotIn
    - quota priority-scope=In
    - quota scope=PriorityClass
    - quota elsewhere scope=NotTerminating hard=cpu
    - ready name=p requests sidecar init overhead.cpu=10m priorityClassName=high
    - ready limits terminating activeDeadlineSeconds=5000
    - ready resources.requests.cpu=300m priorityClassName=low
    - pending
    - failed requests
    - succeeded requests
    - ready elsewhere requests
    - service port udp-port type=NodePort
    - service port type=LoadBalancer
    - service port type=LoadBalancer allocateLoadBalancerNodePorts=false
    - claim class=fast
    - claim beta-class=fast
    - map name=m
    - job
  edits:
    finish: {patch: Pod p, to: succeeded=0}
    limit: {patch: Pod other/*, to: activeDeadlineSeconds=9}
    raise: {patch: ResourceQuota all, to: hard=secrets app=none}
    delete: {delete: ConfigMap m}
  script: settle; stop
  branches: [edit finish; work 3; stop, edit limit; settle; stop, edit raise, edit delete; fail_once refuse_write; stop]

namespaces:
  settings: {controllers: [namespace-controller, serviceaccount-controller]}
  snapshot:
    - namespace name=default
    - namespace name=other emptying condition=example.com/Audited
    - pending elsewhere finalizer
    - map elsewhere finalizer
    - secret elsewhere
    - job elsewhere
    - map
  edits:
    reuse: [namespace name=other, map name=new elsewhere]
    free: {patch: Pod other/*, to: metadata.finalizers=null}
    finish: [{patch: ConfigMap other/*, to: metadata.finalizers=null}, {delete: ServiceAccount default}]
  script: >-
    fail_once refuse_write; edit free; at *:Delete:*; refuse_write;
    settle; edit finish
  branches: ["1: settle", "5: settle", "5: hold */Namespace; edit finish; wait 1; edit reuse; wait 2; stop"]

# Not a snapshot: the candidates find a Lease whose holder has another configuration.
foreign_leader:
  settings: {controllers: [cordon-taint-controller], controller_replicas: 2, user_operations: [], faults: {refuse write: 2, lose answer: 2, stop leader: 1}}
  objects:
    - kind: Lease
      metadata: {name: cordon-taint-controller, namespace: kube-system}
      spec: {holderIdentity: other_1, leaseDurationSeconds: 25, leaseTransitions: 7}
  script: settle; wait 3
  branches: [at *:Update:Lease; refuse_write; wait 1, at *:Update:Lease; lose_answer; wait 1, stop_leader; wait 1]
