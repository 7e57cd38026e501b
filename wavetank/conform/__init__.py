"""Conformance suites: compare the model with real components and their recordings."""
