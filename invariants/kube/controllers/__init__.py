"""Invariants that all controllers share: informers, work queues, adoption and leader election."""
