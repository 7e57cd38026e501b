# All three must stay up: no ship can ever be emptied.
apiVersion: v1
kind: ConfigMap
metadata:
  name: harbour-settings
data:
  greeting: "welcome aboard"
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: harbour
  labels: {app: harbour}
spec:
  replicas: 3
  selector:
    matchLabels: {app: harbour}
  template:
    metadata:
      labels: {app: harbour}
    spec:
      containers:
        - name: office
          image: harbour/office:v1
          ports: [{containerPort: 8080}]
          envFrom:
            - configMapRef: {name: harbour-settings}
          resources:
            requests: {cpu: 500m, memory: 256Mi}
          readinessProbe:
            httpGet: {path: /ready, port: 8080}
          lifecycle: {preStop: {sleep: {seconds: 10}}}
---
apiVersion: v1
kind: Service
metadata:
  name: harbour
spec:
  selector: {app: harbour}
  ports:
    - port: 80
      targetPort: 8080
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: harbour
spec:
  minAvailable: 3
  selector:
    matchLabels: {app: harbour}
