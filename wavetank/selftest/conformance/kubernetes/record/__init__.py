"""Records the responses of a real kube-apiserver to random or hand-written requests."""
