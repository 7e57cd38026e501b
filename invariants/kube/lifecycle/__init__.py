"""Invariants of garbage collection, namespace deletion and the node lifecycle controller."""
