# The scheduler is compared with its cache in every step. So kubelets are held, and branches
# end without a recovery phase.
.about: scheduler
.parts:
  - &zone topology.kubernetes.io/zone
  - &host kubernetes.io/hostname
  - &zone-a {labels: {*zone : a}}
  - &zone-b {labels: {*zone : b}}
  - &ssd {labels: {disk: ssd}}
  - &web {labels: {app: web}}
  - &db {labels: {app: db}}
  - &n1 {nodeName: n1}
  - &n2 {nodeName: n2}
  - &n3 {nodeName: n3}
  - &n4 {nodeName: n4}
  - &n5 {nodeName: n5}
  - &tainted {taints: [{key: team, value: x, effect: NoSchedule}]}
  - &tolerant {tolerations: [{operator: Exists}]}
  - &half {app: {resources: &r-half {requests: {cpu: 500m}}}}
  - &one {app: {resources: &r-one {requests: {cpu: "1"}}}}
  - &two {app: {resources: &r-two {requests: {cpu: "2"}}}}
  - &gpu {app: {resources: {limits: {example.com/gpu: "1"}}}}
  - &large {status: {allocatable: {cpu: "8", example.com/gpu: "2", ephemeral-storage: 2Gi, hugepages-2Mi: 4Mi}}}
  - &init {name: init, image: "init:1"}
  - &sidecar {name: side, image: "side:1", restartPolicy: Always}
  - &port {app: {ports: [&p80 {containerPort: 80, hostPort: 80}]}}
  - &of-web {topologyKey: *zone, labelSelector: {matchLabels: {app: web}}}
  - &of-db {topologyKey: *zone, labelSelector: {matchLabels: {app: db}}}
  - &required requiredDuringSchedulingIgnoredDuringExecution
  - &preferred preferredDuringSchedulingIgnoredDuringExecution
  - &away {affinity: {podAntiAffinity: {*required : [*of-web]}}}
  - &near {affinity: {podAffinity: {*required : [*of-db]}}}
  - &hard {<<: *of-web, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}
  - &soft {<<: *of-web, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway}
  - &iscsi {volumes: [{name: i, iscsi: &lun {targetPortal: "10.0.0.1", iqn: "iqn.2001-04.com.example:a", lun: 0}}]}
  - &ebs-a {volumes: [{name: e, awsElasticBlockStore: {volumeID: a}}]}
  - &ebs-b {volumes: [{name: e, awsElasticBlockStore: {volumeID: b}}]}
  - &ebs-limit {name: ebs.csi.aws.com, nodeID: n1, allocatable: {count: 1}}
  - &late-class {kind: StorageClass, metadata: {name: late}, provisioner: ebs.csi.aws.com, volumeBindingMode: WaitForFirstConsumer}
  - &local-class {<<: *late-class, metadata: {name: local}, provisioner: kubernetes.io/no-provisioner}
  - &claim {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  - &volume {storageClassName: local, accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}}
  - &nfs {nfs: {server: nas, path: /}}
  - &on-ssd {nodeSelectorTerms: [&is-ssd {matchExpressions: [{key: disk, operator: In, values: [ssd]}]}]}
  - &gpu-class {DeviceClass gpu: [{selectors: [{cel: {expression: 'device.driver == "gpu.io"'}}]}]}
  - &a-gpu {devices: {requests: [{name: r, exactly: {deviceClassName: gpu}}]}}
  - &slice {driver: gpu.io, pool: {name: a, generation: 1, resourceSliceCount: 1}, devices: [{name: d0, attributes: {index: {int: 0}}}]}
  - &second-device {devices: [{name: d1, attributes: {index: {int: 1}}}]}
  - &device {resourceClaims: [{name: c, resourceClaimTemplateName: one}]}
  - &low-class {kind: PriorityClass, metadata: {name: low}, value: -5}
  - &mid-class {kind: PriorityClass, metadata: {name: mid}, value: 5}
  - &high-class {kind: PriorityClass, metadata: {name: high}, value: 9}
  - &polite-class {kind: PriorityClass, metadata: {name: polite}, value: 0, preemptionPolicy: Never}
  - &low {priorityClassName: low}
  - &mid {priorityClassName: mid}
  - &high {priorityClassName: high}
  - &reporting {schedulers: [{pod_initial_backoff_seconds: 2, pod_max_backoff_seconds: 5}]}
  - &holder
    labels: {app: web}
    app: {resources: *r-two, ports: [*p80]}
    affinity: {podAntiAffinity: {*required : [{topologyKey: *zone, labelSelector: {matchLabels: {app: shy}}}]}}
    volumes: [{name: i, iscsi: *lun}, {name: e, awsElasticBlockStore: {volumeID: a}}]
    <<: *device
  # Exactly one plugin rejects each of these pods, because of the pod `a`.
  - &blocked
    - *late-class
    - *gpu-class
    - CSINode n1: [{drivers: [*ebs-limit]}]
    - ResourceSlice a: [*slice, *n1]
    - ResourceClaimTemplate one: [{spec: *a-gpu}]
    - Pod cpu: [*one]
    - Pod port: [*port]
    - Pod own-term: [*away]
    - Pod shy: [{labels: {app: shy}}]
    - Pod spread: [*web, {topologySpreadConstraints: [{<<: *hard, minDomains: 2}]}]
    - Pod disk: [*iscsi]
    - Pod limit: [*ebs-b]
    - Pod device: [*device]
  - &holder-edits
    gone: {delete: Pod a, grace: 0}
    failed: {patch: Pod a, subresource: status, with: {status: {phase: Failed}}}
    relabelled: {patch: Pod a, with: {metadata: {labels: null}}}
    replaced: [{delete: Pod a, grace: 0}, {Pod a: [*n1]}]
    shrunk: {patch: Pod a, subresource: resize, type: strategic, with: {spec: {containers: [{name: app, resources: *r-half}]}}}
  - &untainted {patch: Node n*, with: {spec: {taints: null}}}
  - &relisted "break_watch scheduler/Pod; edit gone; settle; stop"
  - &replaced "break_watch scheduler/Pod; edit replaced; settle; stop"

blocked by a bound pod:
  nodes: [Node n1: [*zone-a]]
  spare_nodes: [Node n2: [*zone-b, *ssd, *large, *tainted], Node n3: [*zone-b, *ssd, *large]]
  objects:
    - Pod a: [*holder, *n1]
    - *blocked
    - ResourceSlice b: [*slice, *n2, {pool: {name: b}}]
    - Pod near: [*near]
    - Pod selector: [{nodeSelector: {disk: ssd}}]
    - Pod named: [{affinity: {nodeAffinity: {*required : {nodeSelectorTerms: [{matchFields: [{key: metadata.name, operator: In, values: [n3]}]}]}}}}]
    - Pod extended: [*gpu]
  edits:
    <<: *holder-edits
    untainted: *untainted
    befriended: {patch: Pod a, with: {metadata: *db}}
    friend: {Pod friend: [*db, *n1]}
    pending friend: {Pod friend: [*db]}
    own labels: [{patch: Pod s*, with: {metadata: {labels: {app: x}}}}, {patch: Pod near, with: {metadata: *db}}]
    own size: {patch: Pod cpu, subresource: resize, type: strategic, with: {spec: {containers: [{name: app, resources: {requests: {cpu: "0", memory: 1Mi}}}]}}}
    irrelevant: [{patch: Node n1, with: {metadata: {annotations: {a: b}}}}, {delete: Pod named}, {patch: Pod a, subresource: status, with: {status: {message: m}}}]
    ssd: {patch: Node n1, with: {metadata: *ssd}}
    no zone: {patch: Node n1, with: {metadata: {labels: {*zone : null}}}}
    more cpu: {patch: Node n1, subresource: status, with: {status: {allocatable: {cpu: "3"}}}}
    a gpu: {patch: Node n1, subresource: status, with: {status: {allocatable: {example.com/gpu: "1"}}}}
    higher limit: {CSINode n1: [{drivers: [{<<: *ebs-limit, allocatable: {count: 2}}]}]}
    no limit: {delete: CSINode n1}
    new slice: {ResourceSlice c: [*slice, *n1, {pool: {name: c}}]}
    larger slice: {ResourceSlice a: [*slice, *n1, *second-device]}
  script: hold kubelet-n1; hold kubelet-*/*; hold *-controller; settle; stop
  branches:
    - edit gone; settle; stop
    - edit failed; settle; stop
    - edit relabelled; settle; stop
    - edit shrunk; settle; stop
    - *relisted
    - *replaced
    - delete_pod default/a False; edit own labels; settle; stop
    - edit irrelevant; settle; stop
    - edit befriended; settle; stop
    - edit friend; settle; stop
    - edit pending friend; settle; stop
    - edit own size; settle; stop
    - edit ssd; settle; stop
    - edit no zone; settle; stop
    - edit more cpu; settle; stop
    - edit a gpu; settle; stop
    - edit higher limit; settle; stop
    - edit no limit; settle; stop
    - edit new slice; settle; stop
    - edit larger slice; settle; stop
    - add_node n2; settle; edit untainted; settle; stop
    - add_node n3; settle; stop

blocked by an assumed pod:
  nodes: [Node n1: [*zone-a]]
  objects: [Pod a: [*holder], *blocked]
  edits: *holder-edits
  script: hold kubelet-n1; hold *-controller; at scheduler:Bind:*; delay; settle; stop
  branches:
    - edit gone; settle; release; hold kubelet-n1; hold *-controller; settle; stop
    - edit failed; settle; stop
    - *relisted
    - *replaced
    - edit replaced; settle; send scheduler; stop
    - remove_node n1; settle; refuse_write scheduler; settle; stop
    - refuse_write scheduler; settle; stop
    - lose_answer scheduler; settle; stop
    - edit relabelled; settle; send scheduler; settle; stop

blocked by a nominated pod:
  nodes: [Node n1: [*zone-a]]
  objects: [*polite-class, Pod a: [*holder, {priorityClassName: polite, nodeSelector: {disk: ssd}}], *blocked]
  edits:
    <<: *holder-edits
    nominated: {patch: Pod a, subresource: status, with: {status: {nominatedNodeName: n1}}}
    moved: {patch: Pod a, subresource: status, with: {status: {nominatedNodeName: n9}}}
    cleared: {patch: Pod a, subresource: status, with: {status: {nominatedNodeName: null}}}
  script: hold kubelet-n1; hold *-controller; edit nominated; settle; stop
  branches:
    - edit gone; settle; stop
    - edit failed; settle; stop
    - edit shrunk; settle; stop
    - edit moved; settle; stop
    - edit cleared; settle; stop
    - *replaced
    - crash scheduler; settle; stop

blocked by the node:
  nodes: [Node n1: [*tainted, {unschedulable: true, status: {allocatable: {pods: "1"}}}]]
  spare_nodes: [Node n2: [{taints: [{key: new, effect: NoSchedule}]}], Node n3: [{unschedulable: true}]]
  settings: *reporting
  objects:
    - Pod a: [*n1, *tolerant]
    - Pod p-cordon: [{tolerations: [{key: team, value: x}]}]
    - Pod p-taint: [{tolerations: [{key: node.kubernetes.io/unschedulable, operator: Exists}]}]
    - Pod p-both: []
    - Pod p-count: [*tolerant]
    - Pod gated: [*tolerant, {schedulingGates: [{name: a}, {name: b}]}]
    - Pod foreign: [*tolerant, {schedulerName: other}]
  edits:
    <<: *holder-edits
    untainted: *untainted
    softened: {patch: Node n1, with: {spec: {taints: [{key: team, value: x, effect: PreferNoSchedule}]}}}
    room: {patch: Node n1, subresource: status, with: {status: {allocatable: {pods: "9"}}}}
    tolerate: {patch: Pod p-*, type: json, with: [{op: add, path: /spec/tolerations/-, value: {operator: Exists}}]}
    touched: {patch: Pod p-count, with: {metadata: *web}}
    one gate: {patch: Pod gated, with: {spec: {schedulingGates: [{name: b}]}}}
    no gate: {patch: Pod gated, with: {spec: {schedulingGates: null}}}
  script: hold kubelet-n1; hold kubelet-*/*; settle; edit room; settle; stop
  branches:
    - "3: edit gone; settle; stop"
    - "3: edit gone; at scheduler:Bind:*; refuse_write; settle; edit touched; settle; pass_time 10; at scheduler:Bind:*; refuse_write; settle; stop"
    - uncordon n1; settle; edit softened; settle; stop
    - edit untainted; settle; uncordon n1; settle; stop
    - edit tolerate; settle; stop
    - "2: at scheduler:UpdateStatus:Pod; delay; edit room; edit tolerate; settle; release; hold kubelet-n1; settle; stop"
    - edit one gate; settle; edit no gate; settle; stop
    - add_node n2; settle; edit untainted; settle; stop
    - add_node n3; settle; uncordon n3; settle; stop
    - remove_node n1; jump 310; add_node n3; settle; stop

blocked by another domain:
  nodes: [Node n1: [*zone-a, *ssd], Node n2: [*zone-b, *ssd, {unschedulable: true}], Node n3: [*zone-a, {unschedulable: true}]]
  objects:
    - {kind: Namespace, metadata: {name: other, labels: {team: x}}}
    - Pod a: [*web, *n1]
    - Pod b: [*db, *n2]
    - Pod c: [*n3, {namespace: other, labels: {app: cache}}]
    - Pod spread: [*web, {nodeSelector: {disk: ssd}, topologySpreadConstraints: [{<<: *hard, nodeTaintsPolicy: Honor}]}]
    - Pod near: [*near]
    - Pod near-self: [*near, *db]
    - Pod far: [{affinity: {podAntiAffinity: {*required : [{topologyKey: *zone, namespaceSelector: {matchLabels: {team: x}}, labelSelector: {}}]}}}]
    - Pod rack: [{topologySpreadConstraints: [{<<: *hard, topologyKey: rack}]}]
  edits:
    peer: {Pod peer: [*web, *n2]}
    joins: {patch: Pod b, with: {metadata: *web}}
    b gone: {delete: Pod b, grace: 0}
    c gone: {delete: Pod other/c, grace: 0}
    tainted: {patch: Node n2, with: {spec: *tainted}}
    unselected: {patch: Node n2, with: {metadata: {labels: {disk: null}}}}
    rezoned: [{patch: Node n3, with: {metadata: *zone-b}}, {patch: Node n2, with: {metadata: *zone-a}}]
    rack: {patch: Node n1, with: {metadata: {labels: {rack: ""}}}}
  script: hold kubelet-*; hold *-controller; settle; stop
  branches:
    - edit peer; settle; stop
    - edit joins; settle; stop
    - edit b gone; settle; stop
    - edit c gone; settle; stop
    - edit tainted; settle; stop
    - edit unselected; settle; stop
    - edit rezoned; settle; stop
    - edit rack; settle; stop
    - remove_node n2; settle; stop
    - remove_node n3; settle; stop

# Every verdict and score is checked, so each pod tests one rule on four different nodes.
filters and scores:
  nodes: &varied
    - Node n1: [*zone-a, *ssd, *large, {labels: {rank: "1"}, status: {images: [{names: ["init:1", "big:latest", "hub:5000/big:latest"], sizeBytes: 2000000000}]}}]
    - Node n2: [*zone-b, {labels: {rank: "5", disk: "", *host : other}, taints: [{key: team, value: x, effect: PreferNoSchedule}], status: {images: [{names: ["side:1", "big:latest"], sizeBytes: 1500000000}]}}]
    - Node n3: [{status: {allocatable: {cpu: "3", memory: 2Gi, example.com/gpu: "1"}}}]
    - Node n4: [*ssd, {labels: {*zone : c}, taints: [{key: team, value: x, effect: NoExecute}]}]
  objects:
    - {kind: RuntimeClass, metadata: {name: vm}, handler: vm, overhead: {podFixed: {cpu: "1"}}}
    - Pod a: [*n1, *half, *gpu, {initContainers: [{<<: *sidecar, resources: *r-one, ports: [{<<: *p80, hostIP: 10.0.0.1}]}]}]
    - Pod b: [*n2, {resources: *r-half, initContainers: [{<<: *init, ports: [*p80]}], volumes: [{name: i, iscsi: {<<: *lun, readOnly: true}}]}]
    - Pod c: [*n3, *port, *iscsi, {app: {resources: {requests: {memory: 1Gi, ephemeral-storage: 1Gi}}}}]
    - Pod empty: [{app: {image: big}}]
    - Pod empty-zero: [{app: {image: "hub:5000/big", resources: {requests: {cpu: "0", ephemeral-storage: "0"}}}}]
    - Pod init: [*half, {initContainers: [{<<: *sidecar, resources: *r-one}, {<<: *init, resources: *r-one}]}]
    - Pod init-first: [*half, {initContainers: [{<<: *init, resources: *r-one}, {<<: *sidecar, resources: *r-one}]}]
    - Pod overhead: [*one, *tolerant, {runtimeClassName: vm, overhead: {cpu: "1"}}]
    - Pod overhead-only: [{runtimeClassName: vm, overhead: {cpu: "1"}}]
    - Pod level: [*tolerant, {resources: {requests: {memory: 1500Mi}}}]
    - Pod extended: [*gpu]
    - Pod huge: [{app: {resources: {limits: {memory: 1Mi, hugepages-2Mi: 4Mi}}}}]
    - Pod scratch: [{app: {resources: {requests: {ephemeral-storage: 1Gi}}}}]
    - Pod port-any: [{initContainers: [{<<: *sidecar, ports: [*p80]}]}]
    - Pod port-ip: [{app: {ports: [{<<: *p80, hostIP: 10.0.0.2}]}}]
    - Pod port-same: [*tolerant, {app: {ports: [{containerPort: 81}, {<<: *p80, hostIP: 10.0.0.1}]}}]
    - Pod port-udp: [{app: {ports: [{<<: *p80, protocol: UDP}]}, tolerations: [{key: team, value: z}]}]
    - Pod port-wild: [*tolerant, {app: {ports: [{<<: *p80, hostIP: 0.0.0.0}]}}]
    - Pod reader: [{volumes: [{name: i, iscsi: {<<: *lun, readOnly: true}}], tolerations: [{key: team, operator: Exists, effect: NoSchedule}]}]
    - Pod ebs-1: [*n1, &read-ebs {volumes: [{name: e, awsElasticBlockStore: {volumeID: a, readOnly: true}}]}]
    - Pod ebs-2: [*read-ebs]
    - Pod writer: [*iscsi]
    - Pod terms:
        - tolerations: [{key: team, value: x}]
          affinity:
            nodeAffinity:
              *required : {nodeSelectorTerms: [{}, {matchFields: [{key: metadata.name, operator: In, values: [n4]}]}, {matchExpressions: [{key: rank, operator: Gt, values: ["1"]}]}, {matchExpressions: [{key: disk, operator: DoesNotExist}]}]}
              *preferred : [{weight: 10, preference: *is-ssd}, {weight: 30, preference: {matchExpressions: [{key: rank, operator: NotIn, values: ["5"]}]}}, {weight: 9, preference: {}}]
    - Pod terms-empty: [{nodeSelector: {disk: ""}, affinity: {nodeAffinity: {*preferred : [{weight: 1, preference: *is-ssd}]}}}]
    - Pod terms-name: [*tolerant, {affinity: {nodeAffinity: {*required : {nodeSelectorTerms: [{<<: *is-ssd, matchFields: [{key: metadata.name, operator: NotIn, values: [n1]}]}, {matchFields: [{key: metadata.name, operator: In, values: [gone]}]}]}}}}]
  script: hold kubelet-*; hold scheduler/*; settle; stop

topology:
  nodes: [*varied, Node n5: [*zone-a]]
  objects:
    - {kind: Namespace, metadata: {name: other, labels: {team: x}}}
    - Pod a: [*n1, *web, {labels: {v: "1"}}]
    - Pod b: [*n5, *web, {labels: {v: "2"}, affinity: {podAntiAffinity: {*preferred : [{weight: 3, podAffinityTerm: *of-db}]}}}]
    - Pod c: [*n2, *web, *near, {labels: {v: "2"}}]
    - Pod d: [*n2, *web]
    - Pod e: [*n4, *web, *tolerant, {namespace: other, affinity: {podAntiAffinity: {*required : [{topologyKey: *zone, namespaceSelector: {}, labelSelector: {matchExpressions: [{key: shy, operator: In, values: [a, b]}]}}, *of-db]}}}]
    - Pod f: [*n3, *db]
    - Pod hard: [*tolerant, {labels: {shy: b}, topologySpreadConstraints: [*hard]}]
    - Pod hard-domains: [{topologySpreadConstraints: [{<<: *hard, nodeTaintsPolicy: Honor, minDomains: 2}]}]
    - Pod hard-empty: [{topologySpreadConstraints: [{<<: *hard, labelSelector: {}}, {<<: *soft, labelSelector: null}]}]
    - Pod hard-honor: [*tolerant, {nodeSelector: {disk: ssd}, topologySpreadConstraints: [*hard, *soft]}]
    - Pod hard-ignore: [{nodeSelector: {disk: ssd}, topologySpreadConstraints: [{<<: *hard, nodeAffinityPolicy: Ignore}]}]
    - Pod hard-ignore-terms: [{affinity: {nodeAffinity: {*required : {nodeSelectorTerms: [{matchExpressions: [{key: rank, operator: Exists}]}]}}}, topologySpreadConstraints: [{<<: *hard, nodeAffinityPolicy: Ignore}]}]
    - Pod hard-honor-terms: [{affinity: {nodeAffinity: {*required : *on-ssd}}, topologySpreadConstraints: [*hard]}]
    - Pod hard-keys: [{labels: {v: "1"}, topologySpreadConstraints: [{<<: *hard, matchLabelKeys: [v, absent]}, {<<: *soft, matchLabelKeys: [v]}]}]
    - Pod hard-two: [{topologySpreadConstraints: [*hard, {<<: *hard, topologyKey: disk}]}]
    - Pod near-first: [*db, *near, *tolerant]
    - Pod near-keys: [{labels: {v: "1"}, affinity: {podAffinity: {*required : [{<<: *of-web, matchLabelKeys: [v]}]}, podAntiAffinity: {*required : [{<<: *of-web, topologyKey: *host, mismatchLabelKeys: [v]}]}}}]
    - Pod near-other: [*tolerant, {affinity: {podAffinity: {*required : [{<<: *of-web, namespaceSelector: {matchLabels: {team: x}}}]}}}]
    - Pod near-two: [{affinity: {podAffinity: {*required : [*of-web, {topologyKey: disk, labelSelector: {matchLabels: {v: "2"}}}]}}}]
    - Pod no-terms: [*db, *tolerant]
    - Pod prefers: [*tolerant, {affinity: {podAffinity: {*preferred : [{weight: 5, podAffinityTerm: *of-web}]}, podAntiAffinity: {*preferred : [{weight: 7, podAffinityTerm: {<<: *of-web, namespaces: [other]}}]}}}]
    - Pod soft: [*tolerant, {topologySpreadConstraints: [{<<: *soft, maxSkew: 3}, {<<: *soft, topologyKey: *host}]}]
    - Pod web: [*web, {topologySpreadConstraints: [{<<: *hard, nodeTaintsPolicy: Honor}]}]
  script: hold kubelet-*; hold *-controller; delete_pod default/d False; work 2; hold scheduler/*; settle; stop

profiles:
  nodes: *varied
  settings:
    controllers: [scheduler]
    schedulers:
      - profiles:
          - {}
          - {scheduler_name: most, scoring_strategy: MostAllocated, resources: &weights {cpu: 3, memory: 1, example.com/gpu: 2}, balanced_resources: [cpu, memory, example.com/gpu], weights: {TaintToleration: 1}}
          - {scheduler_name: shaped, scoring_strategy: RequestedToCapacityRatio, resources: *weights, shape: [[10, 0], [60, 10], [90, 2]], disabled: [score/TaintToleration]}
          - scheduler_name: added
            default_constraints: [{topology_key: *zone, max_skew: 1, when_unsatisfiable: ScheduleAnyway}]
            added_affinity:
              required: {node_selector_terms: [{match_expressions: [{key: rank, operator: NotIn, values: ["5"]}]}]}
              preferred: [{weight: 1, preference: {match_expressions: [{key: rank, operator: Exists}]}}]
  objects:
    - Service web: [{selector: {app: web}, ports: [{port: 80}]}]
    - Service far: [{namespace: kube-system, selector: {v: "1"}, ports: [{port: 80}]}]
    - Service db: [{selector: {tier: db}, ports: [{port: 80}]}]
    - Pod a: [*n1, *web, *one]
    - Pod b: [*n3, *web, *half]
    - Pod c: [*n2, *two]
    - Pod default: [*web, *tolerant, {labels: {v: "1"}}]
    - Pod most: [{schedulerName: most}]
    - Pod most-gpu: [*gpu, *half, {schedulerName: most}]
    - Pod shaped: [*tolerant, {schedulerName: shaped}]
    - Pod with-added: [*web, *tolerant, {schedulerName: added}]
  script: hold kubelet-*; hold scheduler/*; settle; stop

devices:
  nodes: [n1, Node n2: [*ssd], n3]
  objects:
    - *gpu-class
    - ResourceSlice a: [*slice, *n1, *second-device, {devices: [{name: d2, attributes: {index: {int: 0}}}]}]
    - ResourceSlice b-2: [*slice, *n2, {pool: {name: b, generation: 2}}]
    - ResourceSlice b-1: [*slice, *n2, *second-device, {pool: {name: b}}]
    - ResourceSlice nic: [*slice, {driver: nic.io, pool: {name: b}, nodeSelector: *on-ssd}]
    - ResourceClaimTemplate one: [{spec: *a-gpu}]
    - ResourceClaim shared: [*a-gpu]
    - ResourceClaim admin: [{devices: {requests: [{name: r, exactly: {deviceClassName: gpu, allocationMode: All, adminAccess: true}}]}}]
    - ResourceClaim all: [{devices: {requests: [{name: r, exactly: {deviceClassName: gpu, allocationMode: All}}]}}]
    - ResourceClaim either: [{devices: {requests: [{name: r, firstAvailable: [{name: a, deviceClassName: gpu, count: 3}, {name: b, deviceClassName: gpu}]}]}}]
    - ResourceClaim first: [{devices: {requests: [{name: r, exactly: {deviceClassName: gpu, count: 2, selectors: [{cel: {expression: 'device.attributes["gpu.io"].index < 1'}}]}}]}}]
    - ResourceClaim nic: [{devices: {requests: [{name: r, exactly: {deviceClassName: nic}}]}}]
    - Pod a: [*n1, &shared {resourceClaims: [{name: s, resourceClaimName: shared}]}]
    - Pod a-too: [*shared]
    - Pod admin: [{resourceClaims: [{name: c, resourceClaimName: admin}]}]
    - Pod all: [{resourceClaims: [{name: c, resourceClaimName: all}]}]
    - Pod first: [{resourceClaims: [{name: c, resourceClaimName: first}]}]
    - Pod last: [{resourceClaims: [{name: c, resourceClaimName: either}]}]
    - Pod later: [{resourceClaims: [{name: c, resourceClaimName: later}]}]
    - Pod nic: [&nic {nodeSelector: {*host : n3}, resourceClaims: [{name: c, resourceClaimName: nic}]}]
    - Pod nic-too: [{<<: *nic, nodeSelector: null}]
    - Pod nic-own: [{resourceClaims: [{name: c, resourceClaimTemplateName: nic}]}]
    - ResourceClaimTemplate nic: [{spec: {devices: {requests: [{name: r, exactly: {deviceClassName: nic}}]}}}]
    - Pod twice: [*device, {resourceClaims: [{name: d, resourceClaimTemplateName: one}]}]
  edits:
    class: {DeviceClass nic: [{selectors: [{cel: {expression: 'device.driver == "nic.io"'}}]}]}
    claim: {ResourceClaim later: [{devices: {}}]}
    ssd: {patch: Node n3, with: {metadata: *ssd}}
    freed: {delete: Pod first, grace: 0}
    no slices: {delete: ResourceSlice b-2}
  script: hold kubelet-*; settle; stop
  branches:
    - edit class; settle; edit ssd; settle; stop
    - edit claim; settle; stop
    - edit freed; settle; stop
    - edit no slices; settle; stop

volumes:
  nodes: [Node n1: [*zone-a]]
  spare_nodes: [Node n2: [*ssd, *tainted]]
  objects:
    - *local-class
    - *late-class
    - *high-class
    - {<<: *late-class, metadata: {name: zonal}, provisioner: disk.io, allowedTopologies: [{matchLabelExpressions: [{key: disk, values: [ssd]}]}]}
    - CSINode n1: [{drivers: [*ebs-limit]}]
    - PersistentVolume solo: [{<<: *volume, accessModes: [ReadWriteOncePod], csi: {driver: ebs.csi.aws.com, volumeHandle: a}}]
    - PersistentVolume ssd: [*volume, *nfs, {nodeAffinity: {required: *on-ssd}}]
    - PersistentVolume zoned: [*volume, *nfs, {labels: {failure-domain.beta.kubernetes.io/zone: b__c}}]
    - PersistentVolumeClaim solo: [{<<: *claim, accessModes: [ReadWriteOncePod], volumeName: solo}]
    - PersistentVolumeClaim ssd: [*claim, {volumeName: ssd}]
    - PersistentVolumeClaim zoned: [*claim, {volumeName: zoned, finalizers: [example.com/hold]}]
    - PersistentVolumeClaim local: [*claim]
    - PersistentVolumeClaim named: [*claim, {volumeName: named}]
    - PersistentVolumeClaim zonal: [*claim, {storageClassName: zonal}]
    - PersistentVolumeClaim classless: [*claim, {storageClassName: new}]
    - PersistentVolumeClaim inline-v: [*claim, {storageClassName: late}]
    - Pod a: [*n1, &solo {volumes: [{name: v, persistentVolumeClaim: {claimName: solo}}]}]
    - Pod solo: [*solo]
    - Pod b: [*n1, *ebs-b]
    - Pod same-disk: [*ebs-a]
    - Pod ssd: [{volumes: [{name: t, emptyDir: {}}, {name: v, persistentVolumeClaim: {claimName: ssd}}]}]
    - Pod zoned: [{volumes: [{name: t, emptyDir: {}}, {name: v, persistentVolumeClaim: {claimName: zoned}}]}]
    - Pod local: [&local {volumes: [{name: v, persistentVolumeClaim: {claimName: local}}]}]
    - Pod named: [{volumes: [{name: v, persistentVolumeClaim: {claimName: named}}]}]
    - Pod zonal: [{volumes: [{name: v, persistentVolumeClaim: {claimName: zonal}}]}]
    - Pod classless: [{volumes: [{name: v, persistentVolumeClaim: {claimName: classless}}]}]
    - Pod missing: [{volumes: [{name: v, persistentVolumeClaim: {claimName: missing}}]}]
    - Pod inline: [{volumes: [{name: v, ephemeral: {volumeClaimTemplate: {spec: *claim}}}]}]
  edits:
    gone: [{delete: Pod b, grace: 0}, {delete: Pod same-disk, grace: 0}, {delete: Pod a, grace: 0}]
    lost: [{delete: PersistentVolume ssd}, {delete: PersistentVolumeClaim zoned}]
    untainted: *untainted
    labels: {patch: Node n1, with: {metadata: {labels: {disk: ssd, *zone : c}}}}
    volume: {PersistentVolume named: [*volume, *nfs, {claimRef: {namespace: default, name: named}}]}
    any volume: {PersistentVolume any: [*volume, *nfs]}
    unzoned: {patch: PersistentVolume zoned, with: {metadata: {labels: null}}}
    class: &new-class {<<: *late-class, metadata: {name: new}, provisioner: disk.io}
    anywhere: {patch: StorageClass zonal, with: {allowedTopologies: null}}
    claim: [*new-class, PersistentVolumeClaim missing: [*claim, {storageClassName: new}]]
    preemptor: {Pod preemptor: [*high, *solo]}
  script: hold kubelet-n1; hold kubelet-*/*; hold attach*; hold scheduler; settle; release scheduler; hold persistent*; settle; stop
  branches:
    - edit gone; settle; stop
    - edit labels; settle; stop
    - edit any volume; release persistent*; settle; stop
    - edit lost; settle; edit labels; settle; stop
    - edit unzoned; settle; stop
    - edit anywhere; settle; stop
    - edit class; settle; edit claim; settle; stop
    - edit volume; release persistent*; settle; stop
    - edit preemptor; settle; stop
    - add_node n2; settle; edit untainted; settle; stop

waiting for volumes:
  nodes: [n1, Node n2: [*tainted]]
  settings: *reporting
  objects:
    - *local-class
    - *late-class
    - *high-class
    - PersistentVolume large: [*volume, *nfs, {capacity: {storage: 2Gi}}]
    - PersistentVolume small: [*volume, *nfs]
    - PersistentVolumeClaim local: [*claim]
    - PersistentVolumeClaim late: [*claim, {storageClassName: late}]
    - Pod a: [*two, *local, {finalizers: [example.com/hold], volumes: [{name: w, persistentVolumeClaim: {claimName: late}}, {name: again, persistentVolumeClaim: {claimName: local}}]}]
    - Pod b: [*one]
  edits:
    gone: {delete: Pod a}
    returned: {patch: PersistentVolumeClaim late, with: {metadata: {annotations: null}}}
    no claim: {delete: PersistentVolumeClaim late}
    rivals:
      - PersistentVolumeClaim c: [*claim]
      - PersistentVolumeClaim d: [*claim]
      - Pod both: [&c {volumes: [{name: c, persistentVolumeClaim: {claimName: c}}]}, &d {volumes: [{name: d, persistentVolumeClaim: {claimName: d}}]}]
      - Pod c: [*c]
      - Pod d: [*d]
      - Pod e: [*tolerant, {volumes: [{name: v, persistentVolumeClaim: {claimName: late}}]}]
    replaced: [{patch: Pod a, with: {metadata: {finalizers: null}}}, {delete: Pod a}, Pod a: [*one]]
    no volume: {delete: PersistentVolume small}
    preemptor: {Pod preemptor: [*high, *one]}
  script: hold kubelet-n1; hold attach*; hold scheduler; settle; release scheduler; hold persistent*; settle; stop
  branches:
    - "6: at scheduler:Update:Pers* 2; refuse_write; settle; stop"
    - edit gone; settle; stop
    - "6: hold scheduler/PersistentVolume; settle; release persistent*; settle; release scheduler/PersistentVolume; settle; stop"
    - "6: at scheduler:Update:Pers*; delay; edit replaced; settle; refuse_write scheduler; settle; stop"
    - edit rivals; settle; stop
    - crash scheduler; settle; release persistent*; settle; stop
    - edit returned; settle; stop
    - edit no claim; settle; stop
    - edit no volume; settle; stop
    - edit preemptor; settle; stop
    - pass_time 310; pass_time 310; settle; stop
    - remove_node n1; release persistent*; settle; stop

choice of victims:
  nodes: [Node n1: [*zone-a], Node n2: [*zone-b], Node n3: [*zone-b]]
  objects:
    - [*low-class, *mid-class, *high-class, *polite-class]
    - Pod a: [*n1, *one, *low, *web, *port]
    - Pod b: [*n1, *one, *mid]
    - Pod c: [*n2, *one, *web, *port]
    - Pod d: [*n2, *half, *low, *db]
    - Pod e: [*n2, *half, *low, *db]
    - Pod f: [*n3, *two, *web, *port]
  edits:
    half: {Pod p: [*high, *half]}
    one: {Pod p: [*high, *one]}
    two: {Pod p: [*high, *two]}
    equal: {Pod p: [*two]}
    port: {Pod p: [*mid, *port]}
    away: {Pod p: [*mid, *away]}
    near: {Pod p: [*mid, *near, *half]}
    spread: {Pod p: [*mid, *web, {topologySpreadConstraints: [{<<: *hard, minDomains: 3}]}]}
    named: {Pod p: [*high, *one, {affinity: {nodeAffinity: {*required : {nodeSelectorTerms: [{matchFields: [{key: metadata.name, operator: In, values: [n3]}]}]}}}}]}
    web budget: {PodDisruptionBudget web: [{minAvailable: 3, selector: {matchLabels: {app: web}}}]}
    db budget: {PodDisruptionBudget db: [{minAvailable: 2, selector: {matchExpressions: [{key: app, operator: NotIn, values: [web]}]}}]}
    empty budget: [PodDisruptionBudget all: [{minAvailable: 9, selector: {}}], PodDisruptionBudget db: [{namespace: kube-system, minAvailable: 9, selector: {matchLabels: {app: web}}}]]
    evicted: {patch: PodDisruptionBudget web, subresource: status, with: {status: {disruptedPods: {a: "2026-01-01T00:00:00Z"}}}}
    rivals: [Pod p: [*mid, *half], Pod q: [*mid, *half], Pod r: [*mid, *one]]
    highest: {Pod s: [*high, *two]}
    polite: {Pod p: [*one, {priorityClassName: polite}]}
  script: hold kubelet-*; hold *-controller; reconcile kubelet-n1 default/a; send kubelet-n1; settle; stop
  branches:
    - edit rivals; settle; edit highest; settle; stop
    - edit polite; settle; stop
    - edit half; settle; stop
    - edit two; settle; stop
    - edit equal; settle; stop
    - edit port; settle; stop
    - edit away; settle; stop
    - edit near; settle; stop
    - edit spread; settle; stop
    - edit named; settle; stop
    - edit web budget; settle; edit one; settle; stop
    - edit web budget; settle; edit two; settle; stop
    - edit web budget; edit evicted; settle; edit one; settle; stop
    - edit db budget; settle; edit two; settle; stop
    - edit db budget; settle; edit half; settle; stop
    - edit empty budget; settle; edit one; settle; stop

course of a preemption:
  settings: {schedulers: [{profiles: [{}, {scheduler_name: second}]}]}
  nodes: [n1, Node n2: [*large, *tainted]]
  objects: [*mid-class, *high-class, Pod v1: [*n1, *one], Pod v2: [*n1, *one], Pod p: [*mid, *two]]
  edits:
    untainted: *untainted
    tainted: {patch: Node n1, with: {spec: *tainted}}
    first gone: {delete: Pod v1, grace: 0}
    both gone: {delete: Pod v*, grace: 0}
    terminating: {delete: Pod v*}
    touched: {patch: Pod p, with: {metadata: *web}}
    replaced: [{delete: Pod p}, Pod p: [*mid, *one]]
    higher: {Pod q: [*high, *two, {schedulerName: second}]}
    equal: {Pod a: [*mid, *one]}
  script: hold kubelet-*; work 1; settle; stop
  branches:
    - "1: edit terminating; settle; edit touched; settle; stop"
    - "1: fail_once refuse_write; stop"
    - "1: fail_once lose_answer; stop"
    - "2: edit first gone; settle; stop"
    - "2: edit both gone; settle; stop"
    - "2: edit replaced; settle; stop"
    - "2: at scheduler:Delete:Pod; refuse_write; settle; stop"
    - "2: at scheduler:Delete:Pod; delay; edit touched; settle; edit higher; settle; stop"
    - "2: at scheduler:Delete:Pod 2; delay; edit first gone; settle; refuse_write scheduler; settle; stop"
    - edit first gone; edit equal; settle; stop
    - edit both gone; edit untainted; at scheduler:Bind:*; refuse_write; settle; stop
    - edit untainted; settle; stop
    - edit tainted; edit touched; settle; stop
    - remove_node n1; edit touched; settle; stop
    - crash scheduler; edit both gone; edit equal; settle; stop
