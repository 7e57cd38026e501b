"""Invariants of the HorizontalPodAutoscaler."""
