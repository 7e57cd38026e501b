# Written from the Kubernetes documentation by a language model that had not read wavetank's model.
# Each comment gives the page, relative to https://kubernetes.io/docs/.

# concepts/containers/container-lifecycle-hooks/#hook-handler-execution: a slow postStart hook.
poststart-slow:
  seconds: 35
  cold: true
  workload: {replicas: 1}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      lifecycle: {postStart: {exec: {command: [sleep, '15']}}}
  behaviours: {shop: {opens_after: 3}}

# concepts/containers/container-lifecycle-hooks/#hook-handler-execution: a postStart hook that
# fails, because it calls the server before the server listens.
poststart-fails:
  seconds: 55
  cold: true
  workload: {replicas: 1}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      lifecycle: {postStart: {httpGet: {port: 8080}}}
  behaviours: {shop: {opens_after: 5}}

# tasks/configure-pod-container/configure-liveness-readiness-startup-probes/#probe-level-terminationgraceperiodseconds
probe-grace-period:
  seconds: 50
  cold: true
  workload: {replicas: 1}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      livenessProbe:
        httpGet: {port: 8080}
        periodSeconds: 2
        failureThreshold: 2
        terminationGracePeriodSeconds: 5
    terminationGracePeriodSeconds: 40
  behaviours: {shop: {hangs_after: 15, stops_in: null}}

# tasks/configure-pod-container/configure-liveness-readiness-startup-probes/#define-startup-probes:
# the start takes longer than failureThreshold * periodSeconds.
startup-probe-exhausted:
  seconds: 50
  cold: true
  workload: {replicas: 1}
  pod:
    containers:
    - name: web
      image: shop:v1
      startupProbe: {tcpSocket: {port: 8080}, periodSeconds: 3, failureThreshold: 4}
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
  behaviours: {shop: {opens_after: 20}}

# tasks/configure-pod-container/configure-liveness-readiness-startup-probes/#configure-probes:
# initialDelaySeconds, successThreshold, timeoutSeconds and failureThreshold of one readiness probe.
readiness-thresholds:
  seconds: 50
  cold: true
  workload: {replicas: 1}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe:
        httpGet: {port: 8080}
        periodSeconds: 3
        initialDelaySeconds: 6
        successThreshold: 3
        timeoutSeconds: 5
        failureThreshold: 2
  behaviours: {shop: {opens_after: 2, hangs_after: 28}}

# concepts/containers/container-lifecycle-hooks/#hook-handler-execution: the grace period covers the
# preStop hook and the shutdown together. The page's example (60, 55 and 10 s) is scaled down.
prestop-plus-shutdown:
  seconds: 30
  steps: [[0, delete_pod]]
  workload: {replicas: 2}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      lifecycle: {preStop: {sleep: {seconds: 10}}}
    terminationGracePeriodSeconds: 15
  behaviours: {shop: {opens_after: 3, stops_in: 12}}

# concepts/workloads/pods/init-containers/#detailed-behavior: an init container that fails is
# retried.
init-fails:
  seconds: 50
  cold: true
  workload: {replicas: 1}
  pod:
    containers:
    - {name: web, image: 'shop:v1', readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}}
    initContainers: [{name: migrate, image: 'migrate:1'}]
  behaviours: {shop: {opens_after: 3}, 'migrate:1': {ports: [9001], ends_after: 3, exit_code: 1}}

# concepts/workloads/pods/sidecar-containers/#sidecar-containers-and-pod-lifecycle: a sidecar with a
# startup probe, between two regular init containers.
init-and-sidecar-sequence:
  seconds: 45
  cold: true
  workload: {replicas: 1}
  pod:
    containers:
    - {name: web, image: 'shop:v1', readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}}
    initContainers:
    - {name: fetch, image: 'fetch:1'}
    - name: proxy
      image: proxy:1
      restartPolicy: Always
      startupProbe: {tcpSocket: {port: 9002}, periodSeconds: 2, failureThreshold: 15}
    - {name: migrate, image: 'migrate:1'}
  behaviours:
    shop: {opens_after: 3}
    fetch:1: {ports: [9001], ends_after: 4}
    proxy:1: {ports: [9002], opens_after: 7}
    migrate:1: {ports: [9003], ends_after: 4}

# concepts/workloads/pods/sidecar-containers/#sidecar-containers-and-pod-lifecycle: a sidecar with a
# readiness probe exits with code 0, and is restarted independently of the application.
sidecar-exits:
  seconds: 60
  cold: true
  workload: {replicas: 1}
  pod:
    containers:
    - {name: web, image: 'shop:v1', readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}}
    initContainers:
    - name: logs
      image: logs:1
      restartPolicy: Always
      readinessProbe: {tcpSocket: {port: 9001}, periodSeconds: 2}
  behaviours: {shop: {opens_after: 3}, 'logs:1': {ports: [9001], opens_after: 5, ends_after: 18}}

# concepts/services-networking/service/#field-spec-ports: a named target port in the second of two
# containers, and a readiness probe that uses the name.
named-target-port:
  seconds: 35
  steps: [[0, restart]]
  workload: {replicas: 2}
  pod:
    containers:
    - {name: web, image: 'shop:v1', ports: [{name: metrics, containerPort: 8080}]}
    - name: api
      image: api:1
      ports: [{name: http, containerPort: 9001}]
      readinessProbe: {tcpSocket: {port: http}, periodSeconds: 2}
      lifecycle: {preStop: {sleep: {seconds: 5}}}
  behaviours: {shop: {opens_after: 3}, 'api:1': {ports: [9001], opens_after: 5}}
  service: {ports: [{port: 80, targetPort: http}]}

# reference/networking/virtual-ips/#traffic-distribution: PreferSameNode (beta in 1.34) while the
# pod on each node is replaced in turn.
prefer-same-node:
  seconds: 50
  steps: [[0, set_image, 'shop:v2']]
  kind: DaemonSet
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      lifecycle: {preStop: {sleep: {seconds: 4}}}
  behaviours: {shop: {opens_after: 3}}
  service: {trafficDistribution: PreferSameNode}

# concepts/workloads/pods/pod-lifecycle/#pod-readiness-gate: a readiness gate that nothing sets.
readiness-gate:
  seconds: 20
  cold: true
  workload: {replicas: 1}
  pod:
    containers:
    - {name: web, image: 'shop:v1', readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}}
    readinessGates: [{conditionType: www.example.com/feature-1}]
  behaviours: {shop: {opens_after: 3}}

# concepts/workloads/controllers/statefulset/#forced-rollback: a broken update is reverted.
statefulset-forced-rollback:
  seconds: 50
  steps: [[0, set_image, 'shop:v2'], [20, set_image, 'shop:v1']]
  kind: StatefulSet
  workload: {replicas: 2, serviceName: web}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      lifecycle: {preStop: {sleep: {seconds: 3}}}
  behaviours: {'shop:v1': {opens_after: 3}, 'shop:v2': {opens_after: 3, ports: [9090]}}

# concepts/workloads/controllers/statefulset/#partitions: a canary, then the deletion of a pod below
# the partition. The new image starts more slowly, which shows the revision of each new pod.
statefulset-partition:
  seconds: 50
  steps: [[0, set_image, 'shop:v2'], [25, delete_pod]]
  kind: StatefulSet
  workload: {updateStrategy: {rollingUpdate: {partition: 2}}, replicas: 3, serviceName: web}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      lifecycle: {preStop: {sleep: {seconds: 3}}}
  behaviours: {'shop:v1': {opens_after: 3}, 'shop:v2': {opens_after: 10}}

# concepts/workloads/controllers/statefulset/#deployment-and-scaling-guarantees: ordered scaling,
# with #minimum-ready-seconds.
statefulset-ordered-scaling:
  seconds: 55
  steps: [[0, scale, 3], [32, scale, 1]]
  kind: StatefulSet
  workload: {minReadySeconds: 8, replicas: 1, serviceName: web}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      lifecycle: {preStop: {sleep: {seconds: 5}}}
  behaviours: {shop: {opens_after: 3}}

# concepts/workloads/controllers/deployment/#rollover-aka-multiple-updates-in-flight, with
# #min-ready-seconds.
rollover:
  seconds: 55
  steps: [[0, set_image, 'shop:v2'], [8, set_image, 'shop:v3']]
  workload: {minReadySeconds: 10, replicas: 2}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      lifecycle: {preStop: {sleep: {seconds: 3}}}
  behaviours: {shop: {opens_after: 3}, 'shop:v3': {opens_after: 3}}

# concepts/workloads/controllers/deployment/#proportional-scaling: a blocked rollout is scaled up.
proportional-scaling:
  seconds: 35
  steps: [[0, set_image, 'shop:v2'], [15, scale, 6]]
  workload: {strategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 1}}, replicas: 3}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      lifecycle: {preStop: {sleep: {seconds: 3}}}
  behaviours: {'shop:v1': {opens_after: 3}, 'shop:v2': {opens_after: 3, ports: [9090]}}

# concepts/workloads/controllers/deployment/#failed-deployment, and
# concepts/policy/resource-quotas/: a quota leaves room for one surge pod, and terminating pods
# count against it.
rollout-under-quota:
  seconds: 50
  steps: [[0, set_image, 'shop:v2']]
  workload: {replicas: 2}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      lifecycle: {preStop: {sleep: {seconds: 8}}}
  behaviours: {shop: {opens_after: 3}}
  others: [{apiVersion: v1, kind: ResourceQuota, metadata: {name: pods}, spec: {hard: {pods: '3'}}}]

# concepts/workloads/controllers/deployment/#pausing-and-resuming-a-deployment: a paused Deployment
# is created, and then gets a new image and more replicas.
paused:
  seconds: 25
  cold: true
  steps: [[8, set_image, 'shop:v2'], [14, scale, 3]]
  workload: {paused: true, replicas: 2}
  pod:
    containers:
    - {name: web, image: 'shop:v1', readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}}
  behaviours: {shop: {opens_after: 3}}

# tasks/run-application/configure-pdb/#rounding-logic-when-specifying-percentages: 30% of 4
# replicas.
budget-percentage:
  seconds: 50
  steps: [[0, drain, n3]]
  workload: {replicas: 4}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      lifecycle: {preStop: {sleep: {seconds: 3}}}
    affinity:
      nodeAffinity:
        preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          preference:
            matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [n3]}]
  behaviours: {shop: {opens_after: 7}}
  others:
  - apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: web}
    spec: {selector: {matchLabels: {app: web}}, maxUnavailable: 30%}

# concepts/scheduling-eviction/api-eviction/#how-api-initiated-eviction-works: two budgets select
# one pod.
budgets-overlap:
  seconds: 40
  steps: [[0, drain, n3]]
  workload: {replicas: 2}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      lifecycle: {preStop: {sleep: {seconds: 3}}}
    affinity:
      nodeAffinity:
        preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          preference:
            matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [n3]}]
  behaviours: {shop: {opens_after: 3}}
  others:
  - apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: web}
    spec: {selector: {matchLabels: {app: web}}, minAvailable: 1}
  - apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: second}
    spec: {selector: {matchLabels: {app: web}}, maxUnavailable: 1}

# concepts/workloads/pods/disruptions/#pdb-example: StatefulSet pods under a budget, which keep
# their names and so are replaced only after they have terminated.
budget-statefulset:
  seconds: 60
  steps: [[0, drain, n3]]
  kind: StatefulSet
  workload: {podManagementPolicy: Parallel, replicas: 3, serviceName: web}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      lifecycle: {preStop: {sleep: {seconds: 4}}}
    affinity:
      nodeAffinity:
        preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          preference:
            matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [n3]}]
  behaviours: {shop: {opens_after: 3}}
  others:
  - apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: web}
    spec: {selector: {matchLabels: {app: web}}, minAvailable: 2}

# concepts/scheduling-eviction/topology-spread-constraints/#spread-constraint-definition: a cordoned
# node under the default nodeTaintsPolicy.
spread-and-cordon:
  seconds: 35
  steps: [[0, drain, n3]]
  workload: {replicas: 3}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      lifecycle: {preStop: {sleep: {seconds: 3}}}
    topologySpreadConstraints:
    - maxSkew: 1
      topologyKey: kubernetes.io/hostname
      whenUnsatisfiable: DoNotSchedule
      labelSelector: {matchLabels: {app: web}}
  behaviours: {shop: {opens_after: 3}}

# tasks/administer-cluster/safely-drain-node/: a pod that tolerates the
# node.kubernetes.io/unschedulable taint and selects the drained node.
tolerates-cordon:
  seconds: 35
  steps: [[0, drain, n3]]
  workload: {replicas: 1}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      lifecycle: {preStop: {sleep: {seconds: 3}}}
    nodeSelector: {kubernetes.io/hostname: n3}
    tolerations: [{key: node.kubernetes.io/unschedulable, operator: Exists, effect: NoSchedule}]
  behaviours: {shop: {opens_after: 3}}

# concepts/workloads/controllers/daemonset/#taints-and-tolerations: DaemonSet pods on an unreachable
# node.
partition-daemonset:
  seconds: 70
  steps: [[0, cut, n3], [62, heal, n3]]
  kind: DaemonSet
  pod:
    containers:
    - {name: web, image: 'shop:v1', readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}}
  behaviours: {shop: {opens_after: 3}}

# tasks/run-application/force-delete-stateful-set-pod/#delete-pods: a StatefulSet pod is evicted
# from an unreachable node.
partition-statefulset:
  seconds: 70
  steps: [[0, cut, n3], [62, heal, n3]]
  kind: StatefulSet
  workload: {replicas: 1, serviceName: web}
  pod:
    containers:
    - {name: web, image: 'shop:v1', readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}}
    affinity:
      nodeAffinity:
        preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          preference:
            matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [n3]}]
    tolerations:
    - key: node.kubernetes.io/unreachable
      operator: Exists
      effect: NoExecute
      tolerationSeconds: 0
    - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 0}
  behaviours: {shop: {opens_after: 3}}

# concepts/workloads/pods/disruptions/#pod-disruption-budgets,
# concepts/scheduling-eviction/taint-and-toleration/#taint-based-evictions and
# pod-priority-preemption/: an involuntary eviction of critical pods under a budget that allows no
# disruption.
partition-budget-and-priority:
  seconds: 70
  steps: [[0, cut, n3], [62, heal, n3]]
  workload: {replicas: 2}
  pod:
    containers:
    - {name: web, image: 'shop:v1', readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}}
    affinity:
      nodeAffinity:
        preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          preference:
            matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [n3]}]
    tolerations:
    - key: node.kubernetes.io/unreachable
      operator: Exists
      effect: NoExecute
      tolerationSeconds: 2
    - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 2}
    priorityClassName: system-cluster-critical
  behaviours: {shop: {opens_after: 3}}
  others:
  - apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: web}
    spec: {selector: {matchLabels: {app: web}}, maxUnavailable: 0}

# concepts/services-networking/service-traffic-policy/: the client's node has its own endpoint, and
# another node is unreachable.
partition-local-policy:
  seconds: 70
  steps: [[0, cut, n3], [62, heal, n3]]
  workload: {replicas: 3}
  pod:
    containers:
    - {name: web, image: 'shop:v1', readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}}
    affinity:
      podAntiAffinity:
        requiredDuringSchedulingIgnoredDuringExecution:
        - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}
  behaviours: {shop: {opens_after: 3}}
  service: {internalTrafficPolicy: Local}

# concepts/workloads/pods/pod-lifecycle/#restart-policy: the kubelet restarts a container while it
# cannot reach the API server. The pod tolerates the taints without a time limit.
partition-local-restart:
  seconds: 70
  steps: [[0, cut, n3], [62, heal, n3]]
  workload: {replicas: 1}
  pod:
    containers:
    - {name: web, image: 'shop:v1', readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}}
    nodeSelector: {kubernetes.io/hostname: n3}
    tolerations:
    - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute}
    - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute}
  behaviours: {shop: {opens_after: 2, ends_after: 45, exit_code: 1}}

# reference/networking/virtual-ips/#session-affinity: a client is bound to one endpoint. Both
# endpoints are on the unreachable node, and their replacements start elsewhere.
partition-session-affinity:
  seconds: 70
  steps: [[0, cut, n3], [62, heal, n3]]
  workload: {replicas: 2}
  pod:
    containers:
    - {name: web, image: 'shop:v1', readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}}
    affinity:
      nodeAffinity:
        preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          preference:
            matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [n3]}]
    tolerations:
    - key: node.kubernetes.io/unreachable
      operator: Exists
      effect: NoExecute
      tolerationSeconds: 0
    - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 0}
  behaviours: {shop: {opens_after: 1}}
  service: {sessionAffinity: ClientIP}
