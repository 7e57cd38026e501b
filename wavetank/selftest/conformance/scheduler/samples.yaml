# The random inputs of the scheduler recorder. `!or` picks one value, `!some` several, and `omit`
# drops the field. NAME is the object's name. Repeating a value makes it likelier.

profiles:
  - schedulerName: default-scheduler
  - schedulerName: packing
    plugins:
      score: {enabled: [{name: NodeAffinity, weight: !or [1, 5]}], disabled: !or [omit, [{name: TaintToleration}]]}
    pluginConfig:
      - name: NodeResourcesFit
        args:
          scoringStrategy:
            type: MostAllocated
            resources: &weights [{name: cpu, weight: !or [1, 3]}, {name: memory, weight: 1}, {name: example.com/gpu, weight: !or [1, 4]}]
      - {name: InterPodAffinity, args: {hardPodAffinityWeight: !or [0, 1, 60]}}
  - schedulerName: shaped
    pluginConfig:
      - name: NodeResourcesFit
        args:
          scoringStrategy:
            type: RequestedToCapacityRatio
            resources: *weights
            requestedToCapacityRatio:
              shape: [{utilization: 0, score: !or [0, 4]}, {utilization: !or [30, 60], score: 10}, {utilization: 100, score: !or [0, 7]}]
      - name: PodTopologySpread
        args:
          defaultingType: List
          defaultConstraints: [{maxSkew: !or [1, 2], topologyKey: &zone topology.kubernetes.io/zone, whenUnsatisfiable: !or [ScheduleAnyway, DoNotSchedule]}]

node:
  metadata:
    name: NAME
    labels: {&host kubernetes.io/hostname: NAME, *zone : !or [a, a, b, b, c, c, omit], disk: !or [ssd, hdd, omit], generation: !or ["1", "4", "7"]}
  spec:
    unschedulable: !or [omit, omit, omit, omit, omit, omit, omit, omit, omit, true]
    taints: !or [[], [], [], [], [{key: dedicated, value: batch, effect: NoSchedule}], [{key: spot, effect: PreferNoSchedule}]]
  status:
    allocatable: {cpu: !or ["4", "7500m", "16"], memory: !or [8Gi, 15G, 64Gi], ephemeral-storage: 20Gi, example.com/gpu: !or [omit, omit, "2"], pods: !or ["4", "110", "110"]}
    # An image has one size: the scheduler remembers only the first that it sees.
    images: !or [omit, !some [{names: ["web:1"], sizeBytes: 900000000}, {names: ["db:latest"], sizeBytes: 400000000}, {names: ["job:2"], sizeBytes: 90000000}]]

service:
  metadata: {name: NAME}
  spec: {selector: {app: !or [web, db]}, ports: [{port: 80}]}

parts:
  - &container
    name: main
    image: !or ["web:1", db, "job:2"]
    resources: !or
      - requests: &requests {cpu: !or [omit, "0", 50m, 300m, "1", "2"], memory: !or [omit, 64Mi, 700M, 2Gi], ephemeral-storage: !or [omit, omit, 3Gi]}
      - requests: *requests
      - requests: *requests
      - limits: {cpu: !or [omit, 500m], example.com/gpu: !or [omit, "1"]}
  - &nodes
    matchExpressions: !some
      - {key: *zone, operator: !or [In, NotIn], values: !some [a, b]}
      - {key: disk, operator: !or [Exists, Exists, DoesNotExist]}
      - {key: generation, operator: !or [Gt, Lt], values: [!or ["2", "5"]]}
  - &pods !or
    - matchLabels: {app: !or [web, db, job]}
    - matchExpressions: [{key: app, operator: !or [In, NotIn], values: !some [web, db]}]
  - &term !or
    - {labelSelector: *pods, topologyKey: &key !or [*zone, *host, disk]}
    - {labelSelector: *pods, topologyKey: *key, matchLabelKeys: [version]}
    - {labelSelector: *pods, topologyKey: *key, mismatchLabelKeys: [version]}
  - &near !or
    - omit
    - omit
    - omit
    - omit
    - requiredDuringSchedulingIgnoredDuringExecution: [*term]
    - preferredDuringSchedulingIgnoredDuringExecution: !some [{weight: 1, podAffinityTerm: *term}, {weight: 70, podAffinityTerm: *term}]
  - &spread
    labelSelector: *pods
    maxSkew: !or [1, 1, 3]
    matchLabelKeys: !or [omit, omit, [version]]
    nodeAffinityPolicy: !or [omit, omit, Ignore]
    nodeTaintsPolicy: !or [omit, omit, Honor]

pod:
  metadata: {name: NAME, labels: {app: !or [web, db, job], version: !or ["1", "2", omit]}}
  spec:
    schedulerName: !or [default-scheduler, default-scheduler, packing, shaped]
    containers: !or
      - [*container]
      - [*container]
      - [*container, {<<: *container, name: second, ports: !or [omit, [{containerPort: 80, hostPort: 80, protocol: !or [TCP, UDP]}]]}]
    initContainers: !or [omit, omit, omit, !some [{<<: *container, name: init}, {<<: *container, name: sidecar, restartPolicy: Always}]]
    resources: !or [omit, omit, omit, omit, {requests: !or [{cpu: "3"}, {memory: 5Gi}, {cpu: 2500m, memory: 4Gi}]}]
    nodeSelector: !or [omit, omit, omit, omit, omit, {disk: ssd}]
    tolerations: !or [omit, omit, !some [{key: dedicated, value: batch}, {key: spot, operator: Exists}, {key: node.kubernetes.io/unschedulable, operator: Exists}]]
    affinity:
      podAffinity: *near
      podAntiAffinity: *near
      nodeAffinity: !or
        - omit
        - omit
        - omit
        - requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [*nodes, *nodes]}
        - preferredDuringSchedulingIgnoredDuringExecution: [{weight: 5, preference: *nodes}, {weight: 80, preference: *nodes}]
    topologySpreadConstraints: !or
      - omit
      - omit
      - !some
        - {<<: *spread, topologyKey: *zone, whenUnsatisfiable: DoNotSchedule, minDomains: !or [omit, omit, 4]}
        - {<<: *spread, topologyKey: !or [*host, disk], whenUnsatisfiable: DoNotSchedule}
        - {<<: *spread, topologyKey: *zone, whenUnsatisfiable: ScheduleAnyway}
        - {<<: *spread, topologyKey: !or [*host, disk], whenUnsatisfiable: ScheduleAnyway}
