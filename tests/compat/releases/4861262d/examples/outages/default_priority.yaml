apiVersion: v1
kind: Node
metadata: {name: n1}
status: {allocatable: {cpu: "2", memory: 4Gi, pods: "110"}}
---
apiVersion: v1
kind: Node
metadata: {name: n2}
status: {allocatable: {cpu: "2", memory: 4Gi, pods: "110"}}
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: standard}
value: 100
globalDefault: true
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: legacy}
value: 0
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: critical}
value: 1000
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: ingester}
spec:
  replicas: 2
  selector: {matchLabels: {app: ingester}}
  template:
    metadata: {labels: {app: ingester}}
    spec:
      priorityClassName: legacy
      containers:
      - name: ingester
        image: ingester:v1
        resources: {requests: {cpu: 1500m}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: tenant}
spec:
  replicas: 0
  selector: {matchLabels: {app: tenant}}
  template:
    metadata: {labels: {app: tenant}}
    spec:
      containers:
      - name: tenant
        image: tenant:v1
        resources: {requests: {cpu: "1"}}
