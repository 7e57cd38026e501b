"""Differential test of validation: mutated objects, on a real API server and on the model."""
