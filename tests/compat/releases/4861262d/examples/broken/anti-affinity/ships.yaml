# Three ships, one in each zone. kubectl get nodes -o yaml prints the same, and more.
apiVersion: v1
kind: Node
metadata:
  name: aurora
  labels:
    kubernetes.io/hostname: aurora
    topology.kubernetes.io/zone: north
status:
  allocatable: {cpu: "2", memory: 4Gi, pods: "20"}
---
apiVersion: v1
kind: Node
metadata:
  name: boreas
  labels:
    kubernetes.io/hostname: boreas
    topology.kubernetes.io/zone: east
status:
  allocatable: {cpu: "2", memory: 4Gi, pods: "20"}
---
apiVersion: v1
kind: Node
metadata:
  name: castor
  labels:
    kubernetes.io/hostname: castor
    topology.kubernetes.io/zone: south
status:
  allocatable: {cpu: "2", memory: 4Gi, pods: "20"}
