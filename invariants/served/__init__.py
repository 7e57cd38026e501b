"""Invariants for external clients of a simulated cluster that is served over the API."""
