"""Invariants of Service address allocation and EndpointSlices."""
