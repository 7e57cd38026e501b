"""Structural schemas of CustomResourceDefinitions: pruning, defaulting and validation."""
