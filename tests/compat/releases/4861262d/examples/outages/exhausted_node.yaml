apiVersion: apps/v1
kind: Deployment
metadata: {name: site}
spec:
  replicas: 1
  selector: {matchLabels: {app: site}}
  template:
    metadata: {labels: {app: site}}
    spec:
      containers:
      - name: site
        image: site:v1
        readinessProbe: {httpGet: {path: /, port: 8080}}
        resources: {limits: {memory: 512Mi}}
---
apiVersion: v1
kind: Service
metadata: {name: site}
spec: {selector: {app: site}, ports: [{port: 8080}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: log-cache}
spec:
  replicas: 1
  selector: {matchLabels: {app: log-cache}}
  template:
    metadata: {labels: {app: log-cache}}
    spec:
      containers:
      - name: log-cache
        image: log-cache:v1
        resources:
          requests: {memory: 512Mi}
