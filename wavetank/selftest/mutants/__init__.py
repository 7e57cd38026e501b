"""Mutation testing: injects one small change at a time into the model to see what detects it."""
