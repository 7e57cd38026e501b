# On a real cluster: the proxy never ends, so the first run never completes and Forbid keeps all
#   later ones back.
# The right answer: a finding that names container sql-proxy and suggests a native sidecar.
# Run: wavetank check job-with-ordinary-sidecar.yaml --steps 60 --no-save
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
          - name: sql-proxy
            image: example/sql-proxy:1
            resources:
              requests: {cpu: 100m, memory: 128Mi}
              limits: {cpu: 100m, memory: 128Mi}
            ports:
            - {name: http, containerPort: 5432}
            livenessProbe:
              tcpSocket: {port: 5432}
          restartPolicy: Never
