"""Invariants of Service networking: DNS, Ingress, kube-proxy and client requests."""
