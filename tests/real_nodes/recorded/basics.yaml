# Rollouts, termination, probes and node faults. tools/real_nodes/scenario.py has the format.
# These were written with the model in view.

tutorial:
  seconds: 50
  steps: [[0, set_image, 'shop:v2']]
  workload: {replicas: 2}
  pod: {containers: [{name: web, image: 'shop:v1', readinessProbe: {tcpSocket: {port: 8080}}}]}
  behaviours: {shop: {opens_after: 3}}

tutorial-prestop-5:
  seconds: 50
  steps: [[0, set_image, 'shop:v2']]
  workload: {replicas: 2}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}}
      lifecycle: {preStop: {sleep: {seconds: 5}}}
  behaviours: {shop: {opens_after: 3}}

prestop-1:
  seconds: 40
  steps: [[0, set_image, 'shop:v2']]
  workload: {replicas: 2}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      lifecycle: {preStop: {sleep: {seconds: 1}}}
  behaviours: {shop: {opens_after: 3}}

no-readiness-probe:
  seconds: 40
  steps: [[0, set_image, 'shop:v2']]
  workload: {replicas: 2}
  pod: {containers: [{name: web, image: 'shop:v1', lifecycle: {preStop: {sleep: {seconds: 5}}}}]}
  behaviours: {shop: {opens_after: 12}}

slow-shutdown:
  seconds: 45
  steps: [[0, set_image, 'shop:v2']]
  workload: {replicas: 2}
  pod:
    containers:
    - {name: web, image: 'shop:v1', readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}}
  behaviours: {shop: {opens_after: 3, stops_in: 10}}

graceful-shutdown:
  seconds: 45
  steps: [[0, set_image, 'shop:v2']]
  workload: {replicas: 2}
  pod:
    containers:
    - {name: web, image: 'shop:v1', readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}}
  behaviours: {shop: {opens_after: 3, stops_in: 10, closes_on_sigterm: true}}

statefulset:
  seconds: 65
  steps: [[0, set_image, 'shop:v2']]
  kind: StatefulSet
  workload: {serviceName: web, replicas: 3}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      lifecycle: {preStop: {sleep: {seconds: 5}}}
  behaviours: {shop: {opens_after: 3}}

publish-not-ready:
  seconds: 45
  steps: [[0, set_image, 'shop:v2']]
  workload: {replicas: 2}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      lifecycle: {preStop: {sleep: {seconds: 5}}}
  behaviours: {shop: {opens_after: 8}}
  service: {publishNotReadyAddresses: true}

publish-not-ready-scale-down:
  seconds: 20
  steps: [[0, scale, 1]]
  workload: {replicas: 2}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      lifecycle: {preStop: {sleep: {seconds: 5}}}
  behaviours: {shop: {opens_after: 3}}
  service: {publishNotReadyAddresses: true}

fallback:
  seconds: 30
  steps: [[0, delete_pod]]
  workload: {replicas: 1}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      lifecycle: {preStop: {sleep: {seconds: 20}}}
  behaviours: {shop: {opens_after: 3}}

fallback-recreate:
  seconds: 35
  steps: [[0, set_image, 'shop:v2']]
  workload: {strategy: {type: Recreate}, replicas: 1}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      lifecycle: {preStop: {sleep: {seconds: 8}}}
  behaviours: {shop: {opens_after: 3}}

local-daemonset:
  seconds: 65
  steps: [[0, set_image, 'shop:v2']]
  kind: DaemonSet
  workload: {updateStrategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      lifecycle: {preStop: {sleep: {seconds: 5}}}
  behaviours: {shop: {opens_after: 3}}
  service: {internalTrafficPolicy: Local}

prestop-over-grace:
  seconds: 25
  steps: [[0, delete_pod]]
  workload: {replicas: 2}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      lifecycle: {preStop: {exec: {command: [sleep, '20']}}}
    terminationGracePeriodSeconds: 8
  behaviours: {shop: {opens_after: 3, stops_in: null}}

sidecar-order:
  seconds: 30
  steps: [[0, delete_pod]]
  workload: {replicas: 2}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      lifecycle: {preStop: {sleep: {seconds: 5}}}
    initContainers:
    - {name: first, image: 'first:1', restartPolicy: Always}
    - {name: second, image: 'second:1', restartPolicy: Always}
  behaviours:
    shop: {opens_after: 3}
    first:1: {ports: [9001], stops_in: 4}
    second:1: {ports: [9002], stops_in: 4}

sidecar-after-grace:
  seconds: 25
  steps: [[0, delete_pod]]
  workload: {replicas: 2}
  pod:
    containers:
    - {name: web, image: 'shop:v1', readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}}
    initContainers:
    - {name: first, image: 'first:1', restartPolicy: Always}
    - {name: second, image: 'second:1', restartPolicy: Always}
    terminationGracePeriodSeconds: 8
  behaviours:
    shop: {opens_after: 3, stops_in: null}
    first:1: {ports: [9001], stops_in: 4}
    second:1: {ports: [9002], stops_in: 4}

force-delete:
  seconds: 30
  steps: [[0, force_delete_pod]]
  workload: {replicas: 2}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      lifecycle: {preStop: {sleep: {seconds: 15}}}
  behaviours: {shop: {opens_after: 3}}

force-delete-statefulset:
  seconds: 40
  steps: [[0, force_delete_pod]]
  kind: StatefulSet
  workload: {serviceName: web, replicas: 1}
  pod:
    containers:
    - {name: web, image: 'shop:v1', readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}}
  behaviours: {shop: {opens_after: 3, stops_in: 20}}

proxy-without-prestop:
  seconds: 25
  steps: [[0, delete_pod]]
  workload: {replicas: 2}
  pod:
    containers:
    - {name: web, image: 'shop:v1', ports: [{containerPort: 8080}]}
    - {name: app, image: 'first:1', lifecycle: {preStop: {sleep: {seconds: 12}}}}
  behaviours: {shop: {ports: [8080]}, 'first:1': {ports: [9001]}}

liveness-too-fast:
  seconds: 130
  cold: true
  workload: {replicas: 1}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      livenessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
  behaviours: {shop: {opens_after: 60}}

liveness-default:
  seconds: 130
  cold: true
  workload: {replicas: 1}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      livenessProbe: {tcpSocket: {port: 8080}}
  behaviours: {shop: {opens_after: 24}}

unready-while-terminating:
  seconds: 70
  cold: true
  steps: [[15, scale, 0]]
  workload: {replicas: 1}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {httpGet: {port: 8080}, periodSeconds: 5}
      lifecycle: {preStop: {sleep: {seconds: 45}}}
    terminationGracePeriodSeconds: 60
  behaviours: {shop: {hangs_after: 25}}

hang-and-liveness:
  seconds: 70
  cold: true
  workload: {replicas: 1}
  pod:
    containers:
    - name: web
      image: shop:v1
      livenessProbe: {httpGet: {port: 8080}, periodSeconds: 5}
      lifecycle: {preStop: {sleep: {seconds: 5}}}
  behaviours: {shop: {hangs_after: 27}}

crash-loop:
  seconds: 110
  cold: true
  workload: {replicas: 1}
  pod:
    containers:
    - {name: web, image: 'shop:v1', readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}}
  behaviours: {shop: {opens_after: 3, ends_after: 15, exit_code: 1}}

startup-probe:
  seconds: 40
  cold: true
  workload: {replicas: 1}
  pod:
    containers:
    - name: web
      image: shop:v1
      startupProbe: {tcpSocket: {port: 8080}}
      readinessProbe: {tcpSocket: {port: 8080}}
  behaviours: {shop: {opens_after: 3}}

drain-with-budget:
  seconds: 45
  steps: [[0, drain, n3]]
  workload: {replicas: 2}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      lifecycle: {preStop: {sleep: {seconds: 5}}}
    affinity:
      nodeAffinity:
        preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          preference:
            matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [n3]}]
  behaviours: {shop: {opens_after: 8}}
  others:
  - apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: web}
    spec: {minAvailable: 1, selector: {matchLabels: {app: web}}}

drain-without-budget:
  seconds: 45
  steps: [[0, drain, n3]]
  workload: {replicas: 2}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      lifecycle: {preStop: {sleep: {seconds: 5}}}
    affinity:
      nodeAffinity:
        preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          preference:
            matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [n3]}]
  behaviours: {shop: {opens_after: 8}}

crash-spread:
  seconds: 130
  steps: [[0, crash, n3], [95, boot, n3]]
  workload: {replicas: 3}
  pod:
    containers:
    - {name: web, image: 'shop:v1', readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}}
    affinity:
      podAntiAffinity:
        requiredDuringSchedulingIgnoredDuringExecution:
        - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}
  behaviours: {shop: {opens_after: 3}}

crash-single:
  seconds: 130
  steps: [[0, crash, n3], [95, boot, n3]]
  workload: {replicas: 1}
  pod:
    containers: [{name: web, image: 'shop:v1', readinessProbe: {tcpSocket: {port: 8080}}}]
    affinity:
      nodeAffinity:
        preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          preference:
            matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [n3]}]
  behaviours: {shop: {opens_after: 3}}

crash-evicted:
  seconds: 130
  steps: [[0, crash, n3], [95, boot, n3]]
  workload: {replicas: 1}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      lifecycle: {preStop: {sleep: {seconds: 5}}}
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
      tolerationSeconds: 15
    - key: node.kubernetes.io/not-ready
      operator: Exists
      effect: NoExecute
      tolerationSeconds: 15
  behaviours: {shop: {opens_after: 3}}

crash-publish-not-ready:
  seconds: 130
  steps: [[0, crash, n3], [95, boot, n3]]
  workload: {replicas: 1}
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
      tolerationSeconds: 15
    - key: node.kubernetes.io/not-ready
      operator: Exists
      effect: NoExecute
      tolerationSeconds: 15
  behaviours: {shop: {opens_after: 3}}
  service: {publishNotReadyAddresses: true}

cut-spread:
  seconds: 130
  steps: [[0, cut, n3], [85, heal, n3]]
  workload: {replicas: 3}
  pod:
    containers:
    - {name: web, image: 'shop:v1', readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}}
    affinity:
      podAntiAffinity:
        requiredDuringSchedulingIgnoredDuringExecution:
        - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}
  behaviours: {shop: {opens_after: 3}}

cut-single:
  seconds: 130
  steps: [[0, cut, n3], [85, heal, n3]]
  workload: {replicas: 1}
  pod:
    containers: [{name: web, image: 'shop:v1', readinessProbe: {tcpSocket: {port: 8080}}}]
    affinity:
      nodeAffinity:
        preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          preference:
            matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [n3]}]
  behaviours: {shop: {opens_after: 3}}

cut-evicted:
  seconds: 130
  steps: [[0, cut, n3], [85, heal, n3]]
  workload: {replicas: 1}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      lifecycle: {preStop: {sleep: {seconds: 5}}}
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
      tolerationSeconds: 15
    - key: node.kubernetes.io/not-ready
      operator: Exists
      effect: NoExecute
      tolerationSeconds: 15
  behaviours: {shop: {opens_after: 3}}

cut-publish-not-ready:
  seconds: 130
  steps: [[0, cut, n3], [85, heal, n3]]
  workload: {replicas: 1}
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
      tolerationSeconds: 15
    - key: node.kubernetes.io/not-ready
      operator: Exists
      effect: NoExecute
      tolerationSeconds: 15
  behaviours: {shop: {opens_after: 3}}
  service: {publishNotReadyAddresses: true}

reboot-spread:
  seconds: 60
  steps: [[0, crash, n3], [10, boot, n3]]
  workload: {replicas: 3}
  pod:
    containers:
    - {name: web, image: 'shop:v1', readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}}
    affinity:
      podAntiAffinity:
        requiredDuringSchedulingIgnoredDuringExecution:
        - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}
  behaviours: {shop: {opens_after: 3}}

reboot-single:
  seconds: 60
  steps: [[0, crash, n3], [10, boot, n3]]
  workload: {replicas: 1}
  pod:
    containers: [{name: web, image: 'shop:v1', readinessProbe: {tcpSocket: {port: 8080}}}]
    affinity:
      nodeAffinity:
        preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          preference:
            matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [n3]}]
  behaviours: {shop: {opens_after: 3}}

kubelet-spread:
  seconds: 45
  steps: [[0, restart_kubelet, n3]]
  workload: {replicas: 3}
  pod:
    containers:
    - {name: web, image: 'shop:v1', readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}}
    affinity:
      podAntiAffinity:
        requiredDuringSchedulingIgnoredDuringExecution:
        - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}
  behaviours: {shop: {opens_after: 3}}

kubelet-single:
  seconds: 45
  steps: [[0, restart_kubelet, n3]]
  workload: {replicas: 1}
  pod:
    containers: [{name: web, image: 'shop:v1', readinessProbe: {tcpSocket: {port: 8080}}}]
    affinity:
      nodeAffinity:
        preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          preference:
            matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [n3]}]
  behaviours: {shop: {opens_after: 3}}

startup-probe-gap:
  seconds: 35
  steps: [[0, delete_pod]]
  workload: {replicas: 1}
  pod:
    containers:
    - name: web
      image: shop:v1
      startupProbe: {tcpSocket: {port: 8080}}
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      lifecycle: {preStop: {sleep: {seconds: 15}}}
  behaviours: {shop: {opens_after: 10}}

start-latency-gap:
  seconds: 25
  steps: [[0, delete_pod]]
  workload: {replicas: 1}
  pod:
    containers:
    - name: web
      image: shop:v1
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1}
      lifecycle: {preStop: {sleep: {seconds: 5}}}
  behaviours: {shop: {opens_after: 3}}
