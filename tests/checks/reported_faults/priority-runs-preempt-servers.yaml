# On a real cluster: each run of the CronJob preempts a pod of Deployment code, for no node has room
#   otherwise.
# The right answer: a warning that the runs preempt the servers.
# Run: wavetank check priority-runs-preempt-servers.yaml --steps 60 --no-save
apiVersion: v1
kind: Node
metadata:
  name: w1
  labels: {kubernetes.io/hostname: w1, kubernetes.io/os: linux, topology.kubernetes.io/zone: a}
status:
  allocatable: {cpu: '2', memory: 16Gi, pods: '110'}
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: v1
kind: Node
metadata:
  name: w2
  labels: {kubernetes.io/hostname: w2, kubernetes.io/os: linux, topology.kubernetes.io/zone: b}
status:
  allocatable: {cpu: '2', memory: 16Gi, pods: '110'}
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: v1
kind: Node
metadata:
  name: w3
  labels: {kubernetes.io/hostname: w3, kubernetes.io/os: linux, topology.kubernetes.io/zone: c}
status:
  allocatable: {cpu: '2', memory: 16Gi, pods: '110'}
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: runs}
value: 1000
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: code, namespace: shop}
spec:
  replicas: 3
  selector:
    matchLabels: {app: code}
  template:
    metadata:
      labels: {app: code}
    spec:
      containers:
      - name: code
        image: example/code:1
        resources:
          requests: {cpu: 600m, memory: 128Mi}
          limits: {cpu: 600m, memory: 128Mi}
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
          matchLabels: {app: code}
---
apiVersion: v1
kind: Service
metadata: {name: code, namespace: shop}
spec:
  selector: {app: code}
  ports:
  - {name: http, port: 80, targetPort: 8080}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: code, namespace: shop}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app: code}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: run, namespace: shop}
spec:
  schedule: '*/15 * * * *'
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      activeDeadlineSeconds: 600
      template:
        metadata:
          labels: {app: run}
        spec:
          containers:
          - name: run
            image: example/run:1
            resources:
              requests: {cpu: 1800m, memory: 128Mi}
              limits: {cpu: 1800m, memory: 128Mi}
          restartPolicy: Never
          priorityClassName: runs
