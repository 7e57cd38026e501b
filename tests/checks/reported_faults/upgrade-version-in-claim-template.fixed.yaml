# On a real cluster: it works; this is upgrade-version-in-claim-template.yaml put right.
# The right answer: no finding, exit 0.
# Run: wavetank check upgrade-version-in-claim-template.fixed.yaml --steps 60 --no-save
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: disk}
provisioner: disk.example.com
volumeBindingMode: WaitForFirstConsumer
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: index, namespace: shop}
spec:
  replicas: 3
  selector:
    matchLabels: {app: index}
  serviceName: index
  podManagementPolicy: Parallel
  volumeClaimTemplates:
  - metadata:
      name: data
      labels: {app: index}
    spec:
      accessModes: [ReadWriteOnce]
      storageClassName: disk
      resources:
        requests: {storage: 1Gi}
  template:
    metadata:
      labels: {app: index}
    spec:
      containers:
      - name: index
        image: example/index:1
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
        volumeMounts:
        - {name: data, mountPath: /data}
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels: {app: index}
---
apiVersion: v1
kind: Service
metadata: {name: index, namespace: shop}
spec:
  selector: {app: index}
  ports:
  - {name: http, port: 80, targetPort: 8080}
  clusterIP: None
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: index, namespace: shop}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app: index}
