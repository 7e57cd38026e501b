"""Runs the real kube-controller-manager and kube-scheduler in place of the model's components."""

DEFAULT_REPEATS = 3
"""How often ``confirm`` re-enacts a trace."""
