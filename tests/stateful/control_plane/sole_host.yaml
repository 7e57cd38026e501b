apiVersion: v1
kind: List
items:
- apiVersion: v1
  kind: Node
  metadata: {name: m1, labels: {node-role.kubernetes.io/control-plane: ""}}
  status: {allocatable: {cpu: "4", memory: 8Gi, pods: "110"}}
- apiVersion: v1
  kind: Node
  metadata: {name: w1}
  status: {allocatable: {cpu: "4", memory: 8Gi, pods: "110"}}
