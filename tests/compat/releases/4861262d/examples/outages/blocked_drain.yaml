apiVersion: apps/v1
kind: Deployment
metadata: {name: mesh}
spec:
  replicas: 1
  selector: {matchLabels: {app: mesh}}
  template:
    metadata: {labels: {app: mesh}}
    spec:
      containers:
      - name: mesh
        image: mesh:v1
        readinessProbe: {httpGet: {path: /, port: 8080}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: mesh}
spec:
  minAvailable: 1
  selector: {matchLabels: {app: mesh}}
