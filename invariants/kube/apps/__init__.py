"""Invariants of the apps API group: Deployments, ReplicaSets, StatefulSets and DaemonSets."""
