"""Condition coverage of the model: feedback for the search that is finer than branch coverage."""
