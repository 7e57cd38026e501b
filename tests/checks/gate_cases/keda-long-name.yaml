# Right answer: exit 1 or 2, with the cause. KEDA rejects it: with the prefix keda-hpa-, the autoscaler's name exceeds 63 characters (2.20).
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
        - name: web
          image: web:1
          resources: {requests: {cpu: 100m, memory: 64Mi}}
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: {name: checkout-service-production-eu-west-1-background-worker-q}
spec:
  scaleTargetRef: {name: web}
  minReplicaCount: 2
  maxReplicaCount: 3
  triggers: [{type: cpu, metricType: Utilization, metadata: {value: '60'}}]
