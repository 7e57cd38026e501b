# On a real cluster: it works: the daemon preempts one pod on w1, which moves to an empty node.
# The right answer: exit 0, at most a warning about the preemption.
# Run: wavetank check daemon-preempts-and-victims-move.yaml --steps 60 --no-save
apiVersion: v1
kind: Node
metadata:
  name: w1
  labels: {kubernetes.io/hostname: w1, kubernetes.io/os: linux, topology.kubernetes.io/zone: a}
status:
  allocatable: {cpu: '2', memory: 16Gi, pods: '110'}
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: v1
kind: Node
metadata:
  name: w2
  labels: {kubernetes.io/hostname: w2, kubernetes.io/os: linux, topology.kubernetes.io/zone: b}
status:
  allocatable: {cpu: '2', memory: 16Gi, pods: '110'}
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: v1
kind: Node
metadata:
  name: w3
  labels: {kubernetes.io/hostname: w3, kubernetes.io/os: linux, topology.kubernetes.io/zone: c}
status:
  allocatable: {cpu: '2', memory: 16Gi, pods: '110'}
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: v1
kind: Node
metadata:
  name: w4
  labels: {kubernetes.io/hostname: w4, kubernetes.io/os: linux, topology.kubernetes.io/zone: a}
status:
  allocatable: {cpu: '2', memory: 16Gi, pods: '110'}
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: v1
kind: Node
metadata:
  name: w5
  labels: {kubernetes.io/hostname: w5, kubernetes.io/os: linux, topology.kubernetes.io/zone: b}
status:
  allocatable: {cpu: '2', memory: 16Gi, pods: '110'}
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: v1
kind: Node
metadata:
  name: w6
  labels: {kubernetes.io/hostname: w6, kubernetes.io/os: linux, topology.kubernetes.io/zone: c}
status:
  allocatable: {cpu: '2', memory: 16Gi, pods: '110'}
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: node-agents}
value: 100000
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: crunch, namespace: shop, uid: 00000000-0000-4000-8000-000000000069}
spec:
  replicas: 2
  selector:
    matchLabels: {app: crunch}
  template:
    metadata:
      labels: {app: crunch}
    spec:
      containers:
      - name: crunch
        image: example/crunch:1
        resources:
          requests: {cpu: 950m, memory: 128Mi}
          limits: {cpu: 950m, memory: 128Mi}
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels: {app: crunch}
status: {replicas: 2, readyReplicas: 2, availableReplicas: 2, updatedReplicas: 2}
---
apiVersion: apps/v1
kind: ReplicaSet
metadata:
  name: crunch-abc
  namespace: shop
  labels: {app: crunch, pod-template-hash: abc}
  uid: 00000000-0000-4000-8000-000000000070
  ownerReferences:
  - {apiVersion: apps/v1, kind: Deployment, name: crunch, uid: 00000000-0000-4000-8000-000000000069, controller: true}
spec:
  replicas: 2
  selector:
    matchLabels: {app: crunch, pod-template-hash: abc}
  template:
    metadata:
      labels: {app: crunch, pod-template-hash: abc}
    spec:
      containers:
      - name: crunch
        image: example/crunch:1
        resources:
          requests: {cpu: 950m, memory: 128Mi}
          limits: {cpu: 950m, memory: 128Mi}
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels: {app: crunch}
status: {replicas: 2, readyReplicas: 2}
---
apiVersion: v1
kind: Pod
metadata:
  name: crunch-abc-0
  namespace: shop
  labels: {app: crunch, pod-template-hash: abc}
  uid: 00000000-0000-4000-8000-000000000071
  ownerReferences:
  - {apiVersion: apps/v1, kind: ReplicaSet, name: crunch-abc, uid: 00000000-0000-4000-8000-000000000070, controller: true}
spec:
  containers:
  - name: crunch
    image: example/crunch:1
    resources:
      requests: {cpu: 950m, memory: 128Mi}
      limits: {cpu: 950m, memory: 128Mi}
  topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels: {app: crunch}
  nodeName: w1
status:
  phase: Running
  conditions:
  - {type: ContainersReady, status: 'True'}
  - {type: Ready, status: 'True'}
---
apiVersion: v1
kind: Pod
metadata:
  name: crunch-abc-1
  namespace: shop
  labels: {app: crunch, pod-template-hash: abc}
  uid: 00000000-0000-4000-8000-000000000072
  ownerReferences:
  - {apiVersion: apps/v1, kind: ReplicaSet, name: crunch-abc, uid: 00000000-0000-4000-8000-000000000070, controller: true}
spec:
  containers:
  - name: crunch
    image: example/crunch:1
    resources:
      requests: {cpu: 950m, memory: 128Mi}
      limits: {cpu: 950m, memory: 128Mi}
  topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels: {app: crunch}
  nodeName: w1
status:
  phase: Running
  conditions:
  - {type: ContainersReady, status: 'True'}
  - {type: Ready, status: 'True'}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: logs, namespace: shop}
spec:
  selector:
    matchLabels: {app: logs}
  template:
    metadata:
      labels: {app: logs}
    spec:
      containers:
      - name: logs
        image: example/logs:1
        resources:
          requests: {cpu: 200m, memory: 128Mi}
          limits: {cpu: 200m, memory: 128Mi}
      priorityClassName: node-agents
