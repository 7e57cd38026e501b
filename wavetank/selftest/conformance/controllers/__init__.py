"""Conformance of single controller decisions. There is one module per kind of recording.

A line of a recording is ``{"id": ..., "input": ..., "expected": ...}``. The fields of the input
identify its kind, so a file may mix kinds. The input fills the controller's informer caches, and
the API requests of one reconcile must match the expected decision.
"""
