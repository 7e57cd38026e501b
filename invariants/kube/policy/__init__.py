"""Invariants of ResourceQuotas, PodDisruptionBudgets and evictions."""
