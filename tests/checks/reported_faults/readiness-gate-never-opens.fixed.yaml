# On a real cluster: it works; this is readiness-gate-never-opens.yaml put right.
# The right answer: no finding, exit 0.
# Run: wavetank check readiness-gate-never-opens.fixed.yaml --steps 60 --no-save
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
metadata: {name: web, namespace: shop, uid: 00000000-0000-4000-8000-000000000006}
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
status: {replicas: 3, readyReplicas: 3, availableReplicas: 3, updatedReplicas: 3}
---
apiVersion: apps/v1
kind: ReplicaSet
metadata:
  name: web-abc
  namespace: shop
  labels: {app: web, pod-template-hash: abc}
  uid: 00000000-0000-4000-8000-000000000007
  ownerReferences:
  - {apiVersion: apps/v1, kind: Deployment, name: web, uid: 00000000-0000-4000-8000-000000000006, controller: true}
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
status: {replicas: 3, readyReplicas: 3}
---
apiVersion: v1
kind: Pod
metadata:
  name: web-abc-0
  namespace: shop
  labels: {app: web, pod-template-hash: abc}
  uid: 00000000-0000-4000-8000-000000000008
  ownerReferences:
  - {apiVersion: apps/v1, kind: ReplicaSet, name: web-abc, uid: 00000000-0000-4000-8000-000000000007, controller: true}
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
  - {type: Ready, status: 'True'}
  - {type: target-health.lb.example.com/web, status: 'True'}
---
apiVersion: v1
kind: Pod
metadata:
  name: web-abc-1
  namespace: shop
  labels: {app: web, pod-template-hash: abc}
  uid: 00000000-0000-4000-8000-000000000009
  ownerReferences:
  - {apiVersion: apps/v1, kind: ReplicaSet, name: web-abc, uid: 00000000-0000-4000-8000-000000000007, controller: true}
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
  - {type: Ready, status: 'True'}
  - {type: target-health.lb.example.com/web, status: 'True'}
---
apiVersion: v1
kind: Pod
metadata:
  name: web-abc-2
  namespace: shop
  labels: {app: web, pod-template-hash: abc}
  uid: 00000000-0000-4000-8000-000000000010
  ownerReferences:
  - {apiVersion: apps/v1, kind: ReplicaSet, name: web-abc, uid: 00000000-0000-4000-8000-000000000007, controller: true}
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
  - {type: Ready, status: 'True'}
  - {type: target-health.lb.example.com/web, status: 'True'}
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
