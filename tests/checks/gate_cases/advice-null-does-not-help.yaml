# Run with --from advice-null-does-not-help.old.yaml --apply-with server-side
# Right answer: upgrade-rejected, with a fix that works (patch the strategy first).
apiVersion: apps/v1
kind: Deployment
metadata: {name: flow, namespace: shop}
spec:
  replicas: 1
  strategy: {type: Recreate, rollingUpdate: null}
  selector:
    matchLabels: {app: flow}
  template:
    metadata:
      labels: {app: flow}
    spec:
      containers:
      - {name: flow, image: 'registry.example/flow:1.0'}
