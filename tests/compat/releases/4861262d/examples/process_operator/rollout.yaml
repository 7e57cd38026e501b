# User operations for a Deployment controller, such as kube-controller-manager's. Pass this file to
# `wavetank hunt --operator` with --script, and --controllers '*,-deployment,-replicaset'.
- create:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 2
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: web, image: "web:1"}]}
- patch: Deployment/web
  with: {spec: {template: {spec: {containers: [{name: web, image: "web:2"}]}}}}
- patch: Deployment/web
  with: {spec: {replicas: 1}}
