# On a real cluster: it works; this is ordered-start-needs-quorum.yaml put right.
# The right answer: no finding, exit 0.
# Run: wavetank check ordered-start-needs-quorum.fixed.yaml --steps 60 --no-save
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: bus, namespace: shop}
spec:
  replicas: 3
  selector:
    matchLabels: {app: bus}
  serviceName: bus
  podManagementPolicy: Parallel
  template:
    metadata:
      labels: {app: bus}
      annotations: {wavetank.dev/pods-needed: '2'}
    spec:
      containers:
      - name: bus
        image: example/bus:1
        resources:
          requests: {cpu: 100m, memory: 128Mi}
          limits: {cpu: 100m, memory: 128Mi}
        ports:
        - {name: http, containerPort: 8080}
        readinessProbe:
          httpGet: {path: /quorum, port: 8080}
        lifecycle:
          preStop:
            sleep: {seconds: 10}
        livenessProbe:
          httpGet: {path: /quorum, port: 8080}
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels: {app: bus}
---
apiVersion: v1
kind: Service
metadata: {name: bus, namespace: shop}
spec:
  selector: {app: bus}
  ports:
  - {name: http, port: 80, targetPort: 8080}
  clusterIP: None
  publishNotReadyAddresses: true
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: bus, namespace: shop}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app: bus}
