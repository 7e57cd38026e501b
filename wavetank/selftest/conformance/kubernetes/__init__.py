"""Conformance of the model's API server, with requests recorded on a real kube-apiserver."""
