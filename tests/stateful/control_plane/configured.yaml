apiVersion: v1
kind: ConfigMap
metadata: {name: settings}
data: {mode: fast}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: api}
spec:
  selector: {matchLabels: {app: api}}
  template:
    metadata: {labels: {app: api}}
    spec:
      containers:
      - name: api
        image: "api:1"
        envFrom: [{configMapRef: {name: settings}}]
        volumeMounts: [{name: settings, mountPath: /etc/api}]
        readinessProbe: {httpGet: {port: 80}, periodSeconds: 2, failureThreshold: 1}
        livenessProbe: {httpGet: {port: 80}, periodSeconds: 5}
      volumes: [{name: settings, configMap: {name: settings}}]
