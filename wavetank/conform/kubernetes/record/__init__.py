"""Recording a real kube-apiserver: random requests, and what it answers to them."""
