# On a real cluster: it works; this is webhook-on-bindings.yaml put right.
# The right answer: no finding, exit 0.
# Run: wavetank check webhook-on-bindings.fixed.yaml --steps 60 --no-save
apiVersion: v1
kind: Namespace
metadata:
  name: batch
  labels: {kubernetes.io/metadata.name: batch}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: placer, namespace: batch}
spec:
  replicas: 3
  selector:
    matchLabels: {app: placer}
  template:
    metadata:
      labels: {app: placer}
    spec:
      containers:
      - name: placer
        image: example/placer:1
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
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels: {app: placer}
---
apiVersion: v1
kind: Service
metadata: {name: placer, namespace: batch}
spec:
  selector: {app: placer}
  ports:
  - {name: http, port: 80, targetPort: 8080}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: placer, namespace: batch}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app: placer}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: placer}
webhooks:
- name: placer.example.com
  admissionReviewVersions: [v1]
  sideEffects: None
  failurePolicy: Fail
  clientConfig:
    service: {name: placer, namespace: batch, port: 80}
  rules:
  - apiGroups: ['']
    apiVersions: [v1]
    operations: [CREATE]
    resources: [pods/binding]
  namespaceSelector:
    matchExpressions:
    - key: kubernetes.io/metadata.name
      operator: NotIn
      values: [kube-system, batch]
