"""Helpers for Hypothesis, for the warnings of a pass, and for reading the user's code."""
