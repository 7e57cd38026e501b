# On a real cluster: while a pod of the CronJob exists, the budget cannot count its pods and refuses
#   every eviction.
# The right answer: exit 1: the budget blocks drains. With a Job in a dump, check and whatif say so.
# Run: wavetank check budget-selects-cronjob-pods.yaml --steps 60 --no-save
apiVersion: apps/v1
kind: Deployment
metadata: {name: batch, namespace: shop}
spec:
  replicas: 3
  selector:
    matchLabels: {app: batch}
  template:
    metadata:
      labels: {app: batch}
    spec:
      containers:
      - name: batch
        image: example/batch:1
        resources:
          requests: {cpu: 100m, memory: 128Mi}
          limits: {cpu: 100m, memory: 128Mi}
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels: {app: batch}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: batch, namespace: shop}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app: batch}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: report, namespace: shop}
spec:
  schedule: '*/15 * * * *'
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      activeDeadlineSeconds: 600
      template:
        metadata:
          labels: {app: batch}
        spec:
          containers:
          - name: report
            image: example/report:1
            resources:
              requests: {cpu: 100m, memory: 128Mi}
              limits: {cpu: 100m, memory: 128Mi}
          restartPolicy: Never
