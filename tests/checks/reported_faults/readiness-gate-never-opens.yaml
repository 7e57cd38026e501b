# On a real cluster: in this dump no pod is ready, for nobody sets the condition of its gate: the
#   Service is down.
# The right answer: exit 1, naming the gate.
# Run: wavetank check readiness-gate-never-opens.yaml --steps 60 --no-save
apiVersion: v1
kind: Node
metadata:
  name: w1
  labels: {kubernetes.io/hostname: w1, kubernetes.io/os: linux, topology.kubernetes.io/zone: a}
status:
  allocatable: {cpu: '4', memory: 16Gi, pods: '110'}
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: v1
kind: Node
metadata:
  name: w2
  labels: {kubernetes.io/hostname: w2, kubernetes.io/os: linux, topology.kubernetes.io/zone: b}
status:
  allocatable: {cpu: '4', memory: 16Gi, pods: '110'}
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: v1
kind: Node
metadata:
  name: w3
  labels: {kubernetes.io/hostname: w3, kubernetes.io/os: linux, topology.kubernetes.io/zone: c}
status:
  allocatable: {cpu: '4', memory: 16Gi, pods: '110'}
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop, uid: 00000000-0000-4000-8000-000000000001}
spec:
  replicas: 3
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      containers:
      - name: web
        image: example/web:1
        resources:
          requests: {cpu: 100m, memory: 128Mi}
          limits: {cpu: 100m, memory: 128Mi}
        ports:
        - {name: http, containerPort: 8080}
        readinessProbe:
          httpGet: {path: /ready, port: 8080}
        lifecycle:
          preStop:
            sleep: {seconds: 10}
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels: {app: web}
      readinessGates:
      - {conditionType: target-health.lb.example.com/web}
status: {replicas: 3, readyReplicas: 0, availableReplicas: 0, updatedReplicas: 3}
---
apiVersion: apps/v1
kind: ReplicaSet
metadata:
  name: web-abc
  namespace: shop
  labels: {app: web, pod-template-hash: abc}
  uid: 00000000-0000-4000-8000-000000000002
  ownerReferences:
  - {apiVersion: apps/v1, kind: Deployment, name: web, uid: 00000000-0000-4000-8000-000000000001, controller: true}
spec:
  replicas: 3
  selector:
    matchLabels: {app: web, pod-template-hash: abc}
  template:
    metadata:
      labels: {app: web, pod-template-hash: abc}
    spec:
      containers:
      - name: web
        image: example/web:1
        resources:
          requests: {cpu: 100m, memory: 128Mi}
          limits: {cpu: 100m, memory: 128Mi}
        ports:
        - {name: http, containerPort: 8080}
        readinessProbe:
          httpGet: {path: /ready, port: 8080}
        lifecycle:
          preStop:
            sleep: {seconds: 10}
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels: {app: web}
      readinessGates:
      - {conditionType: target-health.lb.example.com/web}
status: {replicas: 3, readyReplicas: 0}
---
apiVersion: v1
kind: Pod
metadata:
  name: web-abc-0
  namespace: shop
  labels: {app: web, pod-template-hash: abc}
  uid: 00000000-0000-4000-8000-000000000003
  ownerReferences:
  - {apiVersion: apps/v1, kind: ReplicaSet, name: web-abc, uid: 00000000-0000-4000-8000-000000000002, controller: true}
spec:
  containers:
  - name: web
    image: example/web:1
    resources:
      requests: {cpu: 100m, memory: 128Mi}
      limits: {cpu: 100m, memory: 128Mi}
    ports:
    - {name: http, containerPort: 8080}
    readinessProbe:
      httpGet: {path: /ready, port: 8080}
    lifecycle:
      preStop:
        sleep: {seconds: 10}
  topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels: {app: web}
  readinessGates:
  - {conditionType: target-health.lb.example.com/web}
  nodeName: w1
status:
  phase: Running
  conditions:
  - {type: ContainersReady, status: 'True'}
  - {type: Ready, status: 'False', reason: ReadinessGatesNotReady, message: corresponding condition of pod readiness
      gate "target-health.lb.example.com/web" does not exist.}
---
apiVersion: v1
kind: Pod
metadata:
  name: web-abc-1
  namespace: shop
  labels: {app: web, pod-template-hash: abc}
  uid: 00000000-0000-4000-8000-000000000004
  ownerReferences:
  - {apiVersion: apps/v1, kind: ReplicaSet, name: web-abc, uid: 00000000-0000-4000-8000-000000000002, controller: true}
spec:
  containers:
  - name: web
    image: example/web:1
    resources:
      requests: {cpu: 100m, memory: 128Mi}
      limits: {cpu: 100m, memory: 128Mi}
    ports:
    - {name: http, containerPort: 8080}
    readinessProbe:
      httpGet: {path: /ready, port: 8080}
    lifecycle:
      preStop:
        sleep: {seconds: 10}
  topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels: {app: web}
  readinessGates:
  - {conditionType: target-health.lb.example.com/web}
  nodeName: w2
status:
  phase: Running
  conditions:
  - {type: ContainersReady, status: 'True'}
  - {type: Ready, status: 'False', reason: ReadinessGatesNotReady, message: corresponding condition of pod readiness
      gate "target-health.lb.example.com/web" does not exist.}
---
apiVersion: v1
kind: Pod
metadata:
  name: web-abc-2
  namespace: shop
  labels: {app: web, pod-template-hash: abc}
  uid: 00000000-0000-4000-8000-000000000005
  ownerReferences:
  - {apiVersion: apps/v1, kind: ReplicaSet, name: web-abc, uid: 00000000-0000-4000-8000-000000000002, controller: true}
spec:
  containers:
  - name: web
    image: example/web:1
    resources:
      requests: {cpu: 100m, memory: 128Mi}
      limits: {cpu: 100m, memory: 128Mi}
    ports:
    - {name: http, containerPort: 8080}
    readinessProbe:
      httpGet: {path: /ready, port: 8080}
    lifecycle:
      preStop:
        sleep: {seconds: 10}
  topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels: {app: web}
  readinessGates:
  - {conditionType: target-health.lb.example.com/web}
  nodeName: w3
status:
  phase: Running
  conditions:
  - {type: ContainersReady, status: 'True'}
  - {type: Ready, status: 'False', reason: ReadinessGatesNotReady, message: corresponding condition of pod readiness
      gate "target-health.lb.example.com/web" does not exist.}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop}
spec:
  selector: {app: web}
  ports:
  - {name: http, port: 80, targetPort: 8080}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: web, namespace: shop}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app: web}
