# k8s/vault.yaml
apiVersion: apps/v1
kind: Deployment
metadata: {name: vault}
spec:
  replicas: 0
  selector: {matchLabels: {app: vault}}
  template:
    metadata: {labels: {app: vault}}
    spec:
      containers: [{name: vault, image: "vault:1"}]
---
apiVersion: v1
kind: Service
metadata: {name: vault-active}
spec: {type: NodePort, selector: {app: vault, active: "true"}, ports: [{port: 8200}]}
