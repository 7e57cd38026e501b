apiVersion: apps/v1
kind: Deployment
metadata: {name: server}
spec:
  selector: {matchLabels: {app: server}}
  template:
    metadata: {labels: {app: server}}
    spec:
      nodeSelector: {kubernetes.io/os: linux}
      volumes: [{name: keys, secret: {secretName: server-keys}}]
      containers:
        - name: server
          image: server:1
          volumeMounts: [{name: keys, mountPath: /keys}]
          readinessProbe: {tcpSocket: {port: 443}, initialDelaySeconds: 10}
---
apiVersion: v1
kind: Service
metadata: {name: server}
spec: {type: LoadBalancer, selector: {app: server}, ports: [{port: 443}]}
