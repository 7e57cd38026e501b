"""Helpers for working with Hypothesis. They know nothing about machines."""
