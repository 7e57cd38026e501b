# Right answer: exit 0. kubectl 1.37 sends an empty string, and the object is created.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
  annotations:
    description:
spec:
  replicas: 2
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      containers: [{name: shop, image: "shop:1", resources: {requests: {cpu: 100m}}}]
