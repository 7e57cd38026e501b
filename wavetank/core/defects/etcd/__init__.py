"""Bugs and anomalies of etcd."""
