# Right answer: exit 1 or 2, with the cause. Argo Rollouts marks it InvalidSpec: d is not a unit of durations.
apiVersion: argoproj.io/v1alpha1
kind: Rollout
metadata: {name: web}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
        - name: web
          image: web:1
          resources: {requests: {cpu: 100m, memory: 64Mi}}
  strategy:
    canary:
      steps:
        - setWeight: 20
        - pause: {duration: 1d}
