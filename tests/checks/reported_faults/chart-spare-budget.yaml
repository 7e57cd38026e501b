# On a real cluster: nothing: the budget is for a component that is switched off, and every workload
#   has its own.
# The right answer: a warning at most, exit 0.
# Run: wavetank check chart-spare-budget.yaml --steps 60 --no-save
apiVersion: apps/v1
kind: Deployment
metadata: {name: controller, namespace: shop}
spec:
  replicas: 3
  selector:
    matchLabels: {app: controller}
  template:
    metadata:
      labels: {app: controller}
    spec:
      containers:
      - name: controller
        image: example/controller:1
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
          matchLabels: {app: controller}
---
apiVersion: v1
kind: Service
metadata: {name: controller, namespace: shop}
spec:
  selector: {app: controller}
  ports:
  - {name: http, port: 80, targetPort: 8080}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: controller, namespace: shop}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app: controller}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: broker, namespace: shop}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app: broker}
