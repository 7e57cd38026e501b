apiVersion: v1
kind: Node
metadata: {name: n1}
status: {allocatable: {cpu: "2", memory: 4Gi, pods: "110"}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: dashboard}
spec:
  replicas: 1
  selector: {matchLabels: {app: dashboard}}
  template:
    metadata: {labels: {app: dashboard}}
    spec:
      containers:
      - name: dashboard
        image: dashboard:v1
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: alerter}
spec:
  replicas: 1
  selector: {matchLabels: {app: alerter}}
  template:
    metadata: {labels: {app: alerter}}
    spec:
      containers:
      - name: alerter
        image: alerter:v1
        resources:
          requests: {memory: 256Mi}
