"""Bugs and anomalies of Raft and of the code that uses it."""
