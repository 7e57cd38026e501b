"""Linearizability checkers for simulated and recorded histories."""
