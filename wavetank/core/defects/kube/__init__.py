"""Bugs and anomalies of Kubernetes."""
