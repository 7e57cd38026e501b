# Right answer: exit 1 or 2, with the cause. Argo Rollouts marks it InvalidSpec: SMI has no header routes, and managedRoutes is missing.
apiVersion: argoproj.io/v1alpha1
kind: Rollout
metadata: {name: web}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
        - name: web
          image: web:1
          resources: {requests: {cpu: 100m, memory: 64Mi}}
  strategy:
    canary:
      stableService: web
      canaryService: next
      trafficRouting: {smi: {}}
      steps:
        - setHeaderRoute: {name: beta}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80}]}
---
apiVersion: v1
kind: Service
metadata: {name: next}
spec: {selector: {app: web}, ports: [{port: 80}]}
