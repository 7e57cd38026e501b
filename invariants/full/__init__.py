"""Invariants of the ``full`` model, in which the control plane runs on replicated etcd."""
