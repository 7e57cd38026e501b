"""Ending work early: Ctrl-C, other signals, and deadlines."""
