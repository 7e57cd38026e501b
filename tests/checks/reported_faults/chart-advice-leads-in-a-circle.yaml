# On a real cluster: one pod with a ReadWriteOnce claim and Recreate, which is the right strategy
#   for it.
# The right answer: no advice to use RollingUpdate or two replicas: both make pods wait for the
#   volume.
# Run: wavetank check chart-advice-leads-in-a-circle.yaml --steps 60 --no-save
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: disk}
provisioner: disk.example.com
volumeBindingMode: WaitForFirstConsumer
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data, namespace: shop}
spec:
  accessModes: [ReadWriteOnce]
  storageClassName: disk
  resources:
    requests: {storage: 1Gi}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: tsdb, namespace: shop}
spec:
  replicas: 1
  selector:
    matchLabels: {app: tsdb}
  strategy: {type: Recreate}
  template:
    metadata:
      labels: {app: tsdb}
    spec:
      containers:
      - name: tsdb
        image: example/tsdb:1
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
          matchLabels: {app: tsdb}
      volumes:
      - name: data
        persistentVolumeClaim: {claimName: data}
---
apiVersion: v1
kind: Service
metadata: {name: tsdb, namespace: shop}
spec:
  selector: {app: tsdb}
  ports:
  - {name: http, port: 80, targetPort: 8080}
