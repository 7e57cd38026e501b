"""Invariants of the example database operator."""
