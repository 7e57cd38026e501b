# On a real cluster: it works: 8081 is the usual health port of controller-runtime, and need not be
#   listed.
# The right answer: no finding, exit 0.
# Run: wavetank check chart-default-probe-port.yaml --steps 60 --no-save
apiVersion: apps/v1
kind: Deployment
metadata: {name: operator, namespace: shop}
spec:
  replicas: 2
  selector:
    matchLabels: {app: operator}
  template:
    metadata:
      labels: {app: operator}
    spec:
      containers:
      - name: operator
        image: example/operator:1
        resources:
          requests: {cpu: 100m, memory: 128Mi}
          limits: {cpu: 100m, memory: 128Mi}
        ports:
        - {name: metrics, containerPort: 9666}
        args: [--leader-elect]
        livenessProbe:
          httpGet: {path: /healthz, port: 8081}
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels: {app: operator}
