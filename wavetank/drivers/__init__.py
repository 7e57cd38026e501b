"""Drivers: strategies for choosing the next action. All share the models and the trace format."""
