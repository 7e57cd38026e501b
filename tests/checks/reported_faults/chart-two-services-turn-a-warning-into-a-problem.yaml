# On a real cluster: the only pod is replaced without a surge: a short outage.
# The right answer: one warning, exit 0, as when the two Services come in the other order.
# Run: wavetank check chart-two-services-turn-a-warning-into-a-problem.yaml --steps 60 --no-save
apiVersion: apps/v1
kind: Deployment
metadata: {name: query, namespace: shop}
spec:
  replicas: 1
  selector:
    matchLabels: {app: query}
  strategy:
    rollingUpdate: {maxSurge: 0, maxUnavailable: 1}
  template:
    metadata:
      labels: {app: query}
    spec:
      containers:
      - name: query
        image: example/query:1
        resources:
          requests: {cpu: 100m, memory: 128Mi}
          limits: {cpu: 100m, memory: 128Mi}
        ports:
        - {name: http, containerPort: 8080}
        readinessProbe:
          httpGet: {path: /ready, port: 8080}
        lifecycle:
          preStop:
            sleep: {seconds: 10}
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels: {app: query}
---
apiVersion: v1
kind: Service
metadata: {name: query-headless, namespace: shop}
spec:
  selector: {app: query}
  ports:
  - {name: http, port: 80, targetPort: 8080}
  clusterIP: None
---
apiVersion: v1
kind: Service
metadata: {name: query, namespace: shop}
spec:
  selector: {app: query}
  ports:
  - {name: http, port: 80, targetPort: 8080}
