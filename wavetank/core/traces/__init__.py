"""Traces: recording, saving, loading and replaying counterexamples."""
