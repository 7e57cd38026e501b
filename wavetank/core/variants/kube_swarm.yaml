# Subjects for random configurations; each sets fields of KubeConfig. `zones` has one letter per
# node, which names its zone. Container memory and disk usage is in MiB.

parts:
  - &web {matchLabels: {app: web}}
  - &c {name: web, image: "web:1", resources: {requests: {cpu: 100m}}}
  - &template {metadata: {labels: {app: web}}, spec: {containers: [{<<: *c, readinessProbe: !or [omit, {tcpSocket: {port: 8080}}]}]}}
  - &lingering {<<: *c, lifecycle: {preStop: {sleep: {seconds: 5}}}}
  - &policy !or [Always, Always, OnFailure, Never]
  - &port {port: !or [8080, 8080, http, http, 9090, nameless]}
  - &timing {initialDelaySeconds: !or [omit, 7, 20], periodSeconds: !or [omit, 1, 5], failureThreshold: !or [omit, 1, 2, 6], timeoutSeconds: !or [omit, 2]}
  - &hook !or [omit, {sleep: {seconds: !or [2, 5]}}, {exec: {command: !or [[sleep, "12"], [flush]]}}, {httpGet: {port: 8080}}]

probes:
  zones: a
  controllers: [scheduler]
  objects:
    - &probed
      kind: Pod
      name: a
      spec:
        nodeName: n1
        containers:
          - name: c
            image: !or [a, b]
            ports: [{name: other, containerPort: 81}, {name: http, containerPort: 8080}]
            startupProbe: &probe !or [omit, omit, {<<: *timing, tcpSocket: *port}, {<<: *timing, httpGet: *port, terminationGracePeriodSeconds: 3}, {<<: *timing, grpc: {port: !or [8080, 9090]}}]
            livenessProbe: *probe
            readinessProbe: !or [omit, {<<: *timing, httpGet: *port, successThreshold: !or [1, 3]}, {<<: *timing, exec: {command: [ask]}}]
            lifecycle: !or [omit, {postStart: *hook, preStop: *hook}]
    - {<<: *probed, name: b}
    - {<<: *probed, name: c}
  behaviours:
    a: &answers {opens_after: !or [0, 5, 12, 20], ports: !or [[], [8080], [8080]], hangs_after: !or [null, 22, 40], answers_in: !or [0, 0, 1, 2], stops_in: !or [0, 4, null], hook_takes: 3}
    b: *answers

containers:
  zones: a
  controllers: [scheduler]
  objects:
    - &staged
      kind: Pod
      name: a
      spec:
        nodeName: n1
        restartPolicy: *policy
        terminationGracePeriodSeconds: !or [5, 12, 30]
        initContainers: !or [omit, !some [{name: setup, image: once}, {name: mesh, image: b, restartPolicy: Always}, {name: log, image: a, restartPolicy: Always}]]
        containers: !some [{name: c, image: !or [a, once], lifecycle: {preStop: *hook}}, {name: d, image: !or [b, unknown]}]
    - {<<: *staged, name: b}
    - {kind: Pod, name: plain, spec: {restartPolicy: *policy, terminationGracePeriodSeconds: !or [5, 30], containers: [{<<: *c, lifecycle: {preStop: *hook}, readinessProbe: {tcpSocket: {port: 80}}}, {name: d, image: !or [d, "web:bad"]}]}}
  static_pods: !or [[], [{kind: Pod, name: proxy, spec: {nodeName: n1, containers: [*c]}}]]
  behaviours:
    a: &ends {ends_after: !or [null, 4, 30, 700], exit_code: !or [0, 1], stops_in: !or [0, 3, 8, null], hook_takes: 3}
    b: *ends
    once: {ends_after: 3, exit_code: !or [0, 0, 2]}

references:
  zones: a
  controllers: [scheduler]
  objects:
    - &map {kind: ConfigMap, name: m, data: {k: !or [omit, a, b], other: !or [a, b]}, binaryData: !or [omit, {l: YQ==}]}
    - &secret {kind: Secret, name: !or [s, s, t], data: {k: !or [omit, YQ==, Yg==]}}
    - &reading
      kind: Pod
      name: a
      spec:
        nodeName: n1
        volumes: !or
          - [{name: v, emptyDir: {}}]
          - [{name: v, configMap: &of-map {name: m, optional: &optional !or [omit, omit, true], items: &items !or [omit, [{key: !or [k, l], path: p}]]}}]
          - [{name: v, secret: {secretName: s, optional: *optional, items: *items}}]
          - [{name: v, projected: {sources: !some [{configMap: *of-map}, {secret: {name: s}}]}}]
        containers: [{name: c, image: !or [c, c, c, missing], volumeMounts: !some [{name: v, mountPath: /v}, {name: v, mountPath: /k, subPath: k}]}]
    - {<<: *reading, name: b}
    - kind: Pod
      name: c
      spec:
        nodeName: n1
        containers:
          - name: c
            image: c
            env: !or [omit, !some [{name: A, value: a}, {name: B, valueFrom: {configMapKeyRef: {name: m, key: k, optional: *optional}}}, {name: C, valueFrom: {secretKeyRef: {name: s, key: k}}}]]
            envFrom: !or [omit, !some [{configMapRef: {name: m}}, {secretRef: {name: s, optional: *optional}}]]
  edits: [*map, *secret]
  missing_images: !or [[], [missing]]

pressure:
  zones: a
  controllers: [scheduler]
  objects:
    - {kind: PriorityClass, name: high, value: 5}
    - &using {kind: Pod, name: a, spec: {nodeName: n1, priorityClassName: !or [omit, omit, high, system-cluster-critical], containers: [{name: c, image: !or [a, b, c], resources: !or [{}, {requests: {memory: !or [50Mi, 200Mi]}}, {limits: {cpu: 100m}}]}]}}
    - {<<: *using, name: b}
    - {<<: *using, name: c}
  warm_up: !or [0, 3]
  edits: [{<<: *using, name: d}, {<<: *using, name: e}]
  behaviours:
    a: &uses {memory: !or [0, 200, 308, 500, 500], leaks: !or [0, 0, 10], disk: !or [0, 0, 500], writes: !or [0, 0, 5]}
    b: *uses
    c: *uses

autoscalers:
  zones: a
  controllers: [replicaset-controller, scheduler, horizontal-pod-autoscaler]
  objects:
    - &loaded
      kind: ReplicaSet
      name: web
      annotations: &loads {load.wavetank.dev/cpu: !or [40m, 105m, 160m, 400m], load.wavetank.dev/requests: !or [omit, "5", "22", "70"]}
      spec: {replicas: !or [1, 2, 4], selector: *web, template: *template}
    - kind: HorizontalPodAutoscaler
      name: web
      annotations: *loads
      spec:
        scaleTargetRef: &target {apiVersion: apps/v1, kind: ReplicaSet, name: web}
        minReplicas: !or [1, 2]
        maxReplicas: !or [3, 6]
        metrics: !some
          - {type: Resource, resource: {name: cpu, target: !or [{type: Utilization, averageUtilization: !or [50, 120]}, {type: AverageValue, averageValue: 50m}]}}
          - !or
            - {type: Pods, pods: {metric: &requests {name: requests}, target: &each {type: AverageValue, averageValue: "10"}}}
            - {type: Object, object: {metric: *requests, describedObject: *target, target: &goal !or [*each, {type: Value, value: "20"}]}}
            - {type: External, external: {metric: *requests, target: *goal}}
        # Real autoscalers also flap if the scale-down window is shorter than a CPU sample.
        behavior: !or
          - omit
          - scaleUp: !or [omit, &rules {stabilizationWindowSeconds: !or [0, 40], selectPolicy: !or [Max, Min], policies: !some [{type: Pods, value: 1, periodSeconds: 45}, {type: Percent, value: 50, periodSeconds: 25}]}]
            scaleDown: !or [omit, {<<: *rules, stabilizationWindowSeconds: !or [35, 40]}]
          - scaleUp: &slowly {stabilizationWindowSeconds: 0, selectPolicy: Min, policies: [{type: Pods, value: 1, periodSeconds: 60}, {type: Pods, value: 2, periodSeconds: 10}]}
            scaleDown: {<<: *slowly, stabilizationWindowSeconds: 35}
  edits: [*loaded]
  images: []
  scales: [0, 1, 7]

jobs:
  zones: a
  controllers: [job-controller, scheduler, ttl-after-finished-controller, batch-garbage-collector]
  objects:
    - kind: Job
      name: work
      spec: !or
        - &job
          {parallelism: !or [1, 2, 4], completions: !or [omit, 2, 4], backoffLimit: !or [0, 2], activeDeadlineSeconds: !or [omit, omit, 35], ttlSecondsAfterFinished: !or [omit, 0, 20],
           podReplacementPolicy: !or [omit, Failed],
           template: &work {metadata: {annotations: {wavetank.dev/exit-codes: !or ["0", "0", "1", "42"]}}, spec: {restartPolicy: Never, containers: !or [[*c], [*c, {name: d, image: d}]]}}}
        - {<<: *job, podFailurePolicy: {rules: [{action: !or [FailJob, Count], onExitCodes: {containerName: !or [omit, web], operator: !or [In, NotIn], values: [42]}}]}}
        - {<<: *job, completionMode: Indexed, completions: 3, backoffLimitPerIndex: !or [omit, 0, 1]}
        - {<<: *job, template: {spec: {restartPolicy: OnFailure, initContainers: [{name: setup, image: setup}], containers: [*c]}}}
  behaviours: {setup: {ends_after: 3, exit_code: !or [0, 1, 1]}}

expiries:
  zones: a
  controllers: [job-controller, ttl-after-finished-controller, batch-garbage-collector]
  objects:
    - {kind: Job, name: work, spec: &brief {completions: 0, ttlSecondsAfterFinished: !or [0, 5, 5], template: {spec: {restartPolicy: Never, containers: [*c]}}}}
  edits: [{kind: Job, name: work, spec: {<<: *brief, ttlSecondsAfterFinished: !or [omit, 400]}}]

schedules:
  zones: a
  controllers: [cronjob-controller, job-controller, scheduler, batch-garbage-collector]
  objects:
    - &cron
      kind: CronJob
      name: tick
      spec:
        {schedule: !or ["* * * * *", "*/2 * * * *", "0,1 2 * * *", "0-4/2 3 * * 0", "* 1,2 25,29 * 3"], timeZone: !or [omit, Europe/Berlin, Europe/Berlin], concurrencyPolicy: !or [Allow, Forbid, Replace],
         startingDeadlineSeconds: !or [omit, 20], successfulJobsHistoryLimit: !or [0, 1], failedJobsHistoryLimit: !or [0, 1], jobTemplate: {spec: {backoffLimit: 0, template: *work}}}
  begins: !or ["2026-03-29T00:59:40Z", "2026-10-25T00:59:40Z"]

sets:
  zones: a
  controllers: [statefulset-controller, scheduler, sets-garbage-collector]
  objects:
    - kind: StatefulSet
      name: web
      spec:
        {replicas: !or [2, 4], selector: *web, template: *template, podManagementPolicy: !or [OrderedReady, Parallel], minReadySeconds: &ripe !or [0, 0, 5], revisionHistoryLimit: &kept !or [0, 1],
         updateStrategy: !or [omit, {type: OnDelete}, {rollingUpdate: {partition: !or [0, 1], maxUnavailable: !or [1, 50%]}}],
         persistentVolumeClaimRetentionPolicy: {whenDeleted: !or [Retain, Delete], whenScaled: !or [Retain, Delete]},
         volumeClaimTemplates: !or [omit, [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]]}

daemons:
  zones: !or [aa, aaa]
  controllers: [daemonset-controller, scheduler, sets-garbage-collector, pod-garbage-collector]
  objects:
    - kind: DaemonSet
      name: web
      spec:
        {selector: *web, template: *template, minReadySeconds: *ripe, revisionHistoryLimit: *kept,
         updateStrategy: {rollingUpdate: !or [{maxUnavailable: &few !or [1, 2, 40%]}, {maxUnavailable: 0, maxSurge: *few}]}}
  taints: {maintenance: !or [NoExecute, NoSchedule]}

nodes:
  zones: !or [ab, aab, aaaa, aaaab]
  controllers: [node-lifecycle-controller, scheduler, pod-garbage-collector]
  objects:
    - &tolerant {kind: Pod, name: a, spec: {containers: [*c], tolerations: !or [omit, !some [{key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: !or [omit, 0, 20]}, {key: other, operator: Exists, effect: NoExecute, tolerationSeconds: !or [omit, 30, 30]}]]}}
    - {<<: *tolerant, name: b}
    - {<<: *tolerant, name: c}
    - !or [{<<: *tolerant, name: d}, {kind: Pod, name: d, spec: {nodeName: gone, containers: [*c]}}]
  taints: {maintenance: NoExecute, other: !or [NoSchedule, NoExecute, NoExecute]}
  flags: {large-cluster-size-threshold: !or [3, 4], node-monitor-grace-period: !or [20, 50]}

placements:
  zones: !or [a, ab, aab]
  controllers: [scheduler]
  objects:
    - &choosy
      kind: Pod
      name: a
      labels: {app: !or [web, web, other]}
      spec: !or
        - &sized {restartPolicy: *policy, containers: [{name: c, image: c, resources: {requests: !or [{cpu: !or [700m, "1", "2"]}, {cpu: 100m, memory: 600Mi}]}}]}
        - {containers: [&half {name: c, image: c, resources: {requests: {cpu: 600m}}}, {<<: *half, name: d}]}
        - {containers: [{<<: *c, ports: [{containerPort: 80, hostPort: 80}]}]}
        - {containers: [*c], affinity: {podAffinity: &near {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: &where !or [kubernetes.io/hostname, topology.kubernetes.io/zone], labelSelector: *web}]}}}
        - {containers: [*c], affinity: {podAntiAffinity: *near}}
        - {<<: *sized, topologySpreadConstraints: [{maxSkew: 1, topologyKey: *where, whenUnsatisfiable: DoNotSchedule, labelSelector: *web}]}
    - {<<: *choosy, name: b}
    - {<<: *choosy, name: c}
  edits: [{<<: *choosy, name: d}, {<<: *choosy, name: e}]

priorities:
  zones: !or [a, ab]
  controllers: [scheduler, disruption-controller, garbage-collector]
  objects:
    - {kind: PriorityClass, name: mid, value: 1}
    - {kind: PriorityClass, name: high, value: 2, preemptionPolicy: !or [omit, omit, omit, Never]}
    - {kind: PodDisruptionBudget, name: web, spec: {selector: *web, minAvailable: !or [0, 1, 2]}}
    - &lesser {kind: Pod, name: a, labels: {app: !or [web, other]}, spec: &large {containers: [{name: c, image: c, resources: {requests: {cpu: !or [600m, "1", "1", "2"]}}}]}}
    - {<<: *lesser, name: b}
    - {<<: *lesser, name: c}
  edits:
    - &greater {kind: Pod, name: d, spec: {<<: *large, priorityClassName: !or [mid, high]}}
    - {<<: *greater, name: e}
    - {<<: *greater, name: f}
  warm_up: 1

rollouts:
  zones: a
  controllers: !or [[deployment-controller, replicaset-controller, scheduler], [deployment-controller, replicaset-controller, scheduler, garbage-collector]]
  objects:
    - &deployment
      kind: Deployment
      name: web
      spec:
        {replicas: !or [1, 3], selector: *web, template: *template, paused: !or [false, false, true], minReadySeconds: *ripe, revisionHistoryLimit: *kept,
         strategy: !or [omit, {type: Recreate}, {rollingUpdate: {maxSurge: !or [0, 2], maxUnavailable: *few}}]}
  edits: [*deployment]

replacements:
  zones: a
  controllers: [deployment-controller, replicaset-controller, scheduler, garbage-collector]
  objects:
    - {kind: Deployment, name: web, spec: &recreated {replicas: 1, selector: *web, strategy: {type: Recreate}, template: {metadata: {labels: {app: web}}, spec: {containers: [*lingering]}}}}
  edits: [{kind: Deployment, name: web, spec: {<<: *recreated, minReadySeconds: !or [3, 12]}}]
  scales: [0, 2]
  warm_up: !or [0, 2, 2]

evictions:
  zones: a
  controllers: [disruption-controller]
  objects:
    - {kind: PodDisruptionBudget, name: web, spec: {selector: *web, minAvailable: !or [0, 1]}}
    - &guarded {kind: Pod, name: a, labels: {app: web}, spec: {nodeName: n1, containers: [!or [*c, *lingering]]}}
    - {<<: *guarded, name: b}
  warm_up: 2

quotas:
  zones: a
  controllers: [resourcequota-controller, scheduler]
  objects:
    - {kind: ResourceQuota, name: some, spec: {hard: {pods: !or ["2", "3"]}, scopes: [!or [Terminating, NotTerminating]]}}
    - &counted {kind: Pod, name: a, spec: {restartPolicy: *policy, activeDeadlineSeconds: !or [omit, 100000], containers: [*c]}}
    - {<<: *counted, name: b}
  edits: [{<<: *counted, name: c}, {<<: *counted, name: d}]

skews:
  zones: ab
  controllers: [replicaset-controller, scheduler]
  objects:
    - kind: ReplicaSet
      name: web
      spec:
        {replicas: !or [2, 3], selector: *web,
         template: {metadata: {labels: {app: web}}, spec: {containers: [*lingering], topologySpreadConstraints: [{maxSkew: 1, topologyKey: *where, whenUnsatisfiable: DoNotSchedule, labelSelector: *web}]}}}
  warm_up: !or [0, 2, 2]

endpoints:
  zones: a
  controllers: [endpointslice-controller, disruption-controller, scheduler]
  objects:
    - {kind: Service, name: web, spec: {selector: {app: web}, ports: [{port: 80}], publishNotReadyAddresses: !or [false, false, true]}}
    - {kind: PodDisruptionBudget, name: web, spec: {selector: *web, minAvailable: 1}}
    - !or
      - {kind: Service, name: other, spec: {ports: [{port: 80}]}}
      - {kind: PodDisruptionBudget, name: other, spec: {selector: !or [omit, {matchExpressions: [{key: app, operator: DoesNotExist}]}], minAvailable: 1}}
    - &server {kind: Pod, name: a, labels: {app: web}, spec: {restartPolicy: *policy, containers: [{<<: *c, image: !or ["web:1", "web:1", "web:bad"]}]}}
    - {<<: *server, name: b}
  edits: [{<<: *server, name: c, status: {phase: Running}}]
  warm_up: !or [0, 1]

spreads:
  zones: !or [ab, abc]
  controllers: [descheduler]
  objects:
    - &spreading
      kind: Pod
      name: a
      labels: {app: !or [web, web, web, other]}
      ownerReferences: !or [[], &managed [{apiVersion: example.com/v1, kind: Maker, name: m, uid: m, controller: true}], *managed]
      spec:
        {nodeName: !or [n1, n1, n1, n2], containers: [*c],
         topologySpreadConstraints: [{maxSkew: !or [1, 2], topologyKey: !or [*where, *where, rack], whenUnsatisfiable: ScheduleAnyway, labelSelector: *web}]}
    - {<<: *spreading, name: b}
    - {<<: *spreading, name: c}
    - {<<: *spreading, name: d}
    - {<<: *spreading, name: e}
  warm_up: 0
