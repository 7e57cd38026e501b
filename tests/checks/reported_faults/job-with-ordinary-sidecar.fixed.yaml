# On a real cluster: it works; this is job-with-ordinary-sidecar.yaml put right.
# The right answer: nothing about the sidecar; exit 0.
# Run: wavetank check job-with-ordinary-sidecar.fixed.yaml --steps 60 --no-save
apiVersion: batch/v1
kind: CronJob
metadata: {name: export, namespace: shop}
spec:
  schedule: '*/15 * * * *'
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      template:
        metadata:
          labels: {app: export}
          annotations: {behaviour.wavetank.dev/export: ends_after=20}
        spec:
          containers:
          - name: export
            image: example/export:1
            resources:
              requests: {cpu: 100m, memory: 128Mi}
              limits: {cpu: 100m, memory: 128Mi}
          restartPolicy: Never
          initContainers:
          - name: sql-proxy
            image: example/sql-proxy:1
            resources:
              requests: {cpu: 100m, memory: 128Mi}
              limits: {cpu: 100m, memory: 128Mi}
            ports:
            - {name: http, containerPort: 5432}
            livenessProbe:
              tcpSocket: {port: 5432}
            restartPolicy: Always
